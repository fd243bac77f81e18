# SPDX-License-Identifier: Apache-2.0
"""Compares kvd with Redis 8.8 under deep pipelines from many connections to all members.

- Pipelines: each connection has its own keys, so its replies must equal those of Redis.
- Transactions: all connections use the same keys. A counter gives the order in which kvd has run
  the transactions, and Redis must give the same replies in that order.
- Times and random draws cannot be equal. Both servers must pass the same checks instead.
- At the memory limit, transactions stay whole, and both servers refuse the same commands.
  A pipeline takes kvd past the limit by at most one command for each group.
"""

# [test]
# topic = "compatibility"
# tier = "nightly"
# needs = ["binaries", "micromamba"]
# seconds = 10
# release_seconds = 40
# settings = ["io-threads", "cold", "sharded"]
# arguments.nightly = "--seed {seed}"
# arguments.release = "--seed {seed} --depth 1000"

import itertools
import json
import re
import shlex
from concurrent.futures import ThreadPoolExecutor

import _harness  # noqa: F401
import wire
from cluster import expect, wait_until
from command_templates import COMBINATIONS, COMMON, REDIS_ONLY, Generator
from differential import KEY, UNBATCHED, Batch, differences, reference, with_batches
from proxied import IS_SHARDED, any_cluster, group_count
from reply_comparison import Wire3
from script import run, say

CONNECTIONS = 24
MEMORY_LIMIT = 16 << 20
TEMPLATES = [it for it in COMMON + REDIS_ONLY + COMBINATIONS if it not in UNBATCHED]
#: What kvd does for a blocking move: it waits for an element before it checks the memory limit.
MOVE_IF_FILLED = """if redis.call('EXISTS', KEYS[1]) == 0 then return {ok = 'TIMEOUT'} end
return redis.pcall(unpack(ARGV))"""
#: Adds the time to each of its keys, and returns it.
STAMP = """local time = redis.call('TIME')
local microseconds = time[1] * 1000000 + time[2]
for _, key in ipairs(KEYS) do redis.call('RPUSH', key, microseconds) end
return microseconds"""
POPULATION = 10_000


def send(port, commands):
    """Writes all commands, and only then reads their replies."""
    with Wire3(port, timeout=120) as connection:
        connection.send_bytes(b"".join(wire.encode(*command) for command in commands))
        return [connection.receive() for _ in commands]


def send_all(ports, pipelines):
    """Sends each pipeline on its own connection, all at once, and to the ports in turn."""
    with ThreadPoolExecutor(len(pipelines)) as pool:
        return list(pool.map(send, itertools.cycle(ports), pipelines))


def is_late_refusal(expected, found):
    """A sharded cluster may find out only at EXEC that the groups of a transaction are full."""
    if str(expected).startswith("-OOM "):
        return found == "+QUEUED"
    return str(expected).startswith("-EXECABORT ") and "because of: OOM " in str(found)


def expect_same(what, commands, expected, found):
    for index, case in enumerate(zip(commands, expected, found, strict=True)):
        for command, wanted, got in differences(*case):
            expect(
                IS_SHARDED and is_late_refusal(wanted, got),
                f"{what}, command {index}: {shlex.join(command)[:300]}\n"
                f"  Redis: {repr(wanted)[:400]}\n  kvd: {repr(got)[:400]}",
            )


def own_pipeline(seed, number, depth, is_wanted=bool):
    """Random commands on keys that no other connection uses."""
    generator = Generator(seed * CONNECTIONS + number)
    cases = [(it, generator.command(it)) for it in generator.random.choices(TEMPLATES, k=depth)]
    for _, command in cases:
        command[1:] = [f"{it}:{number}" if KEY.fullmatch(it) else it for it in command[1:]]
    cases = [case for case in cases if is_wanted(case[1])]
    return [command for _, command in with_batches(cases, generator.random)]


def valid_pipelines(seed, depth):
    """Pipelines without invalid arguments, which kvd reports before `-OOM` and Redis after it."""
    with reference("redis-server") as port, Wire3(port) as judge:

        def is_valid(command):
            # In MULTI, nothing blocks.
            judge.send_bytes(b"".join(wire.encode(*it) for it in (["MULTI"], command, ["EXEC"])))
            replies = str([judge.receive() for _ in range(3)])
            return "-ERR" not in replies and "-WRONGTYPE" not in replies

        return [own_pipeline(seed, it, depth, is_valid) for it in range(CONNECTIONS)]


def as_read(command):
    """Gives a GEORADIUS that stores nothing the name under which a full Redis accepts it."""
    if command[0] in ("GEORADIUS", "GEORADIUSBYMEMBER") and "STORE" not in command:
        return [f"{command[0]}_RO", *command[1:]]
    return command


def for_full_redis(pipeline):
    """Rewrites the calls that add nothing, but that Redis refuses by their command's name."""
    is_queued = False
    for command in pipeline:
        is_queued = command[0] == "MULTI" or (is_queued and command[0] != "EXEC")
        if command[0] == "EVAL" and isinstance(command, Batch):
            yield [*command[:-1], json.dumps(list(map(as_read, command.commands)))]
        elif command[0] in ("BLMOVE", "BRPOPLPUSH") and not is_queued:
            yield ["EVAL", MOVE_IF_FILLED, 1, command[1], *command]
        else:
            yield as_read(command)


def compare_pipelines(what, redis, members, pipelines, for_redis=list):
    """Returns kvd's replies."""
    expected = send_all([redis], [list(for_redis(it)) for it in pipelines])
    expected = [[("null array",) if it == "+TIMEOUT" else it for it in own] for own in expected]
    found = send_all(members, pipelines)
    for number, case in enumerate(zip(pipelines, expected, found, strict=True)):
        expect_same(f"{what}, connection {number}", *case)
    say(f"{what}: {sum(map(len, found)):,} replies equal those of Redis")
    return [reply for replies in found for reply in replies]


def compare_transactions(redis, members, seed, depth):
    generator = Generator(seed)

    def transaction():
        drawn = generator.random.choices(TEMPLATES, k=generator.random.randint(1, 4))
        commands = [["INCR", "order"], *map(generator.command, drawn)]
        return [["MULTI"], *commands, Batch(["EXEC"], commands)]

    blocks = [[transaction() for _ in range(depth // 10)] for _ in range(CONNECTIONS)]
    replies = send_all(members, [list(itertools.chain(*own)) for own in blocks])
    history = []
    for own, answers in zip(blocks, replies, strict=True):
        rest, previous = iter(answers), 0
        for block in own:
            found = list(itertools.islice(rest, len(block)))
            # A transaction with a wrong number of arguments has not run, in any order.
            position = found[-1][0] if isinstance(found[-1], list) else previous
            expect(position >= previous, "a transaction has overtaken one of its connection")
            history.append((position, block, found))
            previous = position
    history.sort(key=lambda it: it[0])
    commands = [command for _, block, _ in history for command in block]
    found = [reply for _, _, replies in history for reply in replies]
    expect_same("transactions", commands, send(redis, commands), found)
    say(f"transactions: {len(history):,} on the same keys have the replies that Redis gives")


def is_increasing(times):
    return all(earlier < later for earlier, later in itertools.pairwise(times))


def check_times(name, ports):
    key_sets = [["a", "b"], ["b"], ["c", "b"], ["a"]]
    pipelines = [
        [["EVAL", STAMP, len(keys), *(f"times:{key}" for key in keys)]] * 20
        for keys in key_sets * (CONNECTIONS // len(key_sets))
    ]
    send_all(ports, pipelines)
    for key in "abc":
        times = list(map(int, send(ports[0], [["LRANGE", f"times:{key}", 0, -1]])[0]))
        expect(len(times) >= 120, f"{name}: only {len(times)} scripts have run")
        expect(is_increasing(times), f"{name}: the scripts on one key read the times {times[:20]}")
    # More calls than a millisecond has microseconds.
    text = """redis.call('SET', KEYS[1], 1, 'PX', 2)
        for i = 1, 5000 do redis.call('TIME') end
        local time = redis.call('TIME')
        return redis.call('PEXPIRETIME', KEYS[1]) - time[1] * 1000 - math.floor(time[2] / 1000)"""
    left = send(ports[0], [["EVAL", text, 1, "times:expiring"]])[0]
    expect(left >= 0, f"{name}: a script sees a key {-left} ms after its expiry time")
    say(f"{name}: each script reads a later time than those before it")


def check_own_times(members):
    """Redis can give the same microsecond twice here, so only kvd is checked."""
    script = ["EVAL_RO", "return redis.call('TIME')", 1, "times:a"]
    # In a sharded cluster, TIME is not answered by the key's group.
    kinds = [[["TIME"]], [script]] + ([] if IS_SHARDED else [[["TIME"], script]])
    for commands in kinds:
        for replies in send_all(members, [commands * 50] * 6):
            times = [tuple(map(int, reply)) for reply in replies]
            expect(is_increasing(times), f"{commands} on one connection gives {times[:20]}")


def check_draws(name, ports):
    names = [f"m{number}" for number in range(POPULATION)]
    pairs = [word for it in names for word in (it, 1)]
    filling = [["SADD", "set", *names], ["HSET", "hash", *pairs], ["ZADD", "zset", *pairs[::-1]]]
    send(ports[0], [*filling, ["MSET", *pairs]])
    write = ["INCR", "writes"]
    draws = [["SRANDMEMBER", "set"], ["HRANDFIELD", "hash"], ["ZRANDMEMBER", "zset"], ["RANDOMKEY"]]
    # Each form is a pipeline, and the function that finds its 20 draws among the replies.
    forms = {}
    for draw in draws:
        forms[draw[0]] = ([draw] * 20, list)
        forms[f"{draw[0]} between writes"] = ([write, draw] * 20, lambda it: it[1::2])
        if draw[1:] or not IS_SHARDED:
            block = [["MULTI"], write, *[draw] * 20, ["EXEC"]]
            forms[f"{draw[0]} in MULTI"] = (block, lambda it: it[-1][1:])
            script = ["EVAL", "return redis.call(unpack(ARGV))", len(draw) - 1, *draw[1:], *draw]
            forms[f"{draw[0]} in scripts"] = ([script] * 20, list)
    forms["math.random"] = ([["EVAL", f"return math.random({POPULATION})", 0]] * 20, list)
    for form, (pipeline, find) in forms.items():
        found = [it for own in send_all(ports, [pipeline] * CONNECTIONS) for it in find(own)]
        # Of 480 independent draws, 469 differ on average, with a standard deviation of 3.
        expect(len(set(found)) > 420, f"{name}: {form} has {len(set(found))} results in 480 draws")
    long = [it for own in send_all(ports, [[["SRANDMEMBER", "set", -4000]] * 3] * 6) for it in own]
    expect(len(set(map(tuple, long))) == len(long), f"{name}: long draws repeat")
    say(f"{name}: {len(forms) + 1} ways to draw give independent elements")


def fill_memory(port):
    """Fills the last 100 kB with one pipeline of small writes."""

    def figure(name):
        return int(re.search(rf"{name}:(\d+)", str(send(port, [["INFO", "memory"]]))).group(1))

    wait_until("the limit applies", lambda: figure("maxmemory") == MEMORY_LIMIT, 30)
    for name, *rest in (["SET", "v"], ["XADD", "*", "f", "v"], ["PFADD", "v"]):
        send(port, [["SETRANGE", "ballast", MEMORY_LIMIT - 100_000, "x"]])
        replies = send(port, [[name, number, *rest] for number in range(3000)])
        excess = figure("used_memory") - MEMORY_LIMIT
        expect(
            str(replies[-1]).startswith("-OOM") and -40 <= excess <= 150 * group_count(),
            f"a pipeline of {name} ends {excess} bytes above the limit, with {replies[-1]}",
        )
        send(port, [["FLUSHALL"]])
        wait_until("the memory is free", lambda: figure("used_memory") < 100, 30)
    say("kvd: a pipeline stops at the memory limit")


def pass_memory_limit(name, ports):
    """Passes the limit in the middle of many transactions."""
    block = [["MULTI"], ["INCR", "debits"], ["INCRBYFLOAT", "balance", -1]]
    block += [["RPUSH", "orders", "o"], ["EXEC"]]
    ballast = ["SETRANGE", "ballast", MEMORY_LIMIT + (4 << 20), "x"]
    pipelines = [block * 10 + [ballast] + block * 10] + [block * 20] * (CONNECTIONS - 1)
    count = sum(isinstance(it, list) for replies in send_all(ports, pipelines) for it in replies)
    state = send(ports[0], [["GET", "debits"], ["GET", "balance"], ["LLEN", "orders"]])
    expect(
        list(map(int, state)) == [count, -count, count],
        f"{name}: {count} transactions have succeeded, and left {state}",
    )
    probes = [["SET", f"probe{number}", 1] for number in range(20)]

    def is_full():
        replies = send_all(ports, [probes] * len(ports))
        return all(str(it).startswith("-OOM") for own in replies for it in own)

    wait_until(f"{name} refuses writes", is_full, 30)


def body(options):
    seed, depth = options.seed, options.depth
    with reference("redis-server") as redis, any_cluster() as cluster:
        for member in cluster.members:
            member.environment["KVD_MAX_MEMORY"] = str(MEMORY_LIMIT)
        cluster.start()
        members = [member.client_port for member in cluster.members]
        servers = {"Redis": [redis], "kvd": members}

        fill_memory(members[0])
        pipelines = [own_pipeline(seed, it, depth) for it in range(CONNECTIONS)]
        compare_pipelines("pipelines", redis, members, pipelines)
        compare_transactions(redis, members, seed, depth)
        for name, ports in servers.items():
            check_times(name, ports)
            check_draws(name, ports)
        check_own_times(members)
        seeded = "math.randomseed(ARGV[1]) return {math.random(1e9), tostring(math.random())}"
        scripts = [["EVAL", seeded, "0", str(it)] for it in (0, 1, -7, 2**31 - 1, seed % 2**31)]
        compare_pipelines("math.randomseed", redis, members, [scripts] * 3)

        send(redis, [["CONFIG", "SET", "maxmemory", MEMORY_LIMIT]])
        for name, ports in servers.items():
            pass_memory_limit(name, ports)
        pipelines = valid_pipelines(seed + 1, depth)
        replies = compare_pipelines(
            "at the memory limit", redis, members, pipelines, for_full_redis
        )
        expect(any(str(it).startswith("-OOM") for it in replies), "no command was refused")
        cluster.wait_equal()


def add_options(parser):
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--depth", type=int, default=200, help="commands in each pipeline")


if __name__ == "__main__":
    run(__doc__, body, add_options)
