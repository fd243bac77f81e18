# SPDX-License-Identifier: Apache-2.0
"""kvcli --pipe and commands on standard input give what one Redis connection gives.

Random scripts with SELECT, transactions, WATCH, blocking pops, Lua errors and long lines go to
a real Redis and, through kvcli, to a cluster. Meanwhile connections are cut and members are
killed. Data and replies must be equal, and a load that stops must say where.
"""

# [test]
# topic = "failover"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 60
# cores = 0.5
# settings = ["io-threads", "cold", "sharded"]
# arguments.nightly = "--first {seed} --seeds 1"
# arguments.release = "--first {seed}"

import contextlib
import random
import re
import select
import signal
import socket
import subprocess
import threading

import _harness  # noqa: F401
import wire
from cluster import binary, clean_environment, expect, wait_until
from proxied import IS_SHARDED, any_cluster
from redis_server import Redis
from script import run, say

DATABASES = range(3)
LUA = "redis.call('RPUSH',KEYS[1],ARGV[1]) return redis.error_reply(ARGV[2])"
LUA_ERRORS = ["NOSESSION x", "BUSY x", "CLUSTERDOWN no leader; not executed", "INDOUBT x"]


class Cutter:
    """A proxy to one member that cuts each connection after a random number of replies' bytes."""

    def __init__(self, port, seed):
        self.target = port
        self.chance = random.Random(seed)
        self.cuts = 0
        #: So many of the next connections are closed at once.
        self.refusals = 0
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]
        threading.Thread(target=self._accept, daemon=True).start()

    def _accept(self):
        with contextlib.suppress(OSError):
            while True:
                client, _ = self.listener.accept()
                if self.refusals:
                    self.refusals -= 1
                    client.close()
                    continue
                threading.Thread(target=self._relay, args=(client,), daemon=True).start()

    def _relay(self, client):
        left = self.chance.randrange(600, 3000)
        address = ("127.0.0.1", self.target)
        with client, contextlib.suppress(OSError), socket.create_connection(address) as member:
            for end in (client, member):
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while True:
                source = select.select([client, member], [], [])[0][0]
                data = source.recv(1 << 16)
                if source is member and len(data) >= left:
                    client.sendall(data[:left])
                    self.cuts += 1
                    return
                if not data:
                    return
                left -= len(data) if source is member else 0
                (client if source is member else member).sendall(data)


def plain(chance, number):
    """A command whose effect shows if it is lost, repeated, reordered or in another database."""
    key = chance.randrange(3)
    return chance.choice(
        [
            ["RPUSH", f"list{key}", number],
            ["RPUSH", f"list{key}", number],
            ["APPEND", f"text{key}", f"{number},"],
            ["INCR", f"count{key}"],
            ["SET", f"count{key}", number],
            ["GET", f"count{key}"],
            ["LPOP", f"list{key}"],
            ["LPUSH", "text0", number],
            ["SELECT", chance.choice(DATABASES)],
        ]
    )


def script(seed, length, fault):
    chance = random.Random(seed)
    commands = [["SET", "text0", "x" * 100_000]]
    while len(commands) < length:
        number = len(commands)
        kind = chance.randrange(40)
        if kind < 5:
            if kind < 2:
                commands += [["WATCH", "count0", "text1"], plain(chance, number)]
            commands += [["MULTI"]] + [plain(chance, number + n) for n in range(1, 5)]
            commands += [["GET"]] if chance.randrange(8) == 0 else []
            commands += [[chance.choice(["EXEC", "EXEC", "EXEC", "DISCARD"])]]
        elif kind == 5:
            commands += [["EVAL", LUA, 1, "list0", number, chance.choice(LUA_ERRORS)]]
        elif kind == 6:
            commands += [
                ["RPUSH", "list1", number],
                ["BLMOVE", "list1", "list2", "LEFT", "RIGHT", 0],
            ]
        elif kind == 7:
            rare = [["SELECT", 99], ["EXEC"], ["SET", "a"], ["BLPOP", "none", 0.01]]
            # kvcli cannot protect a command that it does not know, so a fault could stop it there.
            rare += [] if fault else [["NOSUCH"]]
            commands += [chance.choice(rare)]
        else:
            commands += [plain(chance, number)]
    return commands


def as_lines(commands):
    lines = (" ".join(f'"{word}"' for word in command) for command in commands)
    return "".join(line + "\n" for line in lines).encode()


def as_resp(commands):
    return b"".join(wire.encode(*command) for command in commands)


def printed(reply):
    """A reply as kvcli prints it to a pipe."""
    if isinstance(reply, list):
        return "\n".join(map(printed, reply))
    if isinstance(reply, bytes):
        return reply.decode()
    return "" if reply is None else str(reply)


def content(port):
    data = {}
    with wire.Wire(port, 30) as connection:
        for database in DATABASES:
            connection.call("SELECT", database)
            for key in connection.call("KEYS", "*"):
                is_list = connection.call("TYPE", key) == "list"
                read = ["LRANGE", key, 0, -1] if is_list else ["GET", key]
                data[database, key] = connection.call(*read)
    return data


def call(member, *command):
    with member.connect(30) as connection:
        return connection.call(*command)


def start(cluster, ports, data, *arguments):
    """Starts kvcli with the data on its standard input. Its output goes to files."""
    folder = cluster.folder
    (folder / "input").write_bytes(data)
    endpoints = ",".join(f"127.0.0.1:{port}" for port in ports)
    with (
        (folder / "input").open() as source,
        (folder / "output").open("w") as output,
        (folder / "errors").open("w") as errors,
    ):
        return subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", binary("kvcli"), "--endpoints", endpoints]
            + list(arguments),
            stdin=source,
            stdout=output,
            stderr=errors,
            env=clean_environment(),
        )


def finish(cluster, process):
    code = process.wait(300)
    return code, (cluster.folder / "output").read_text(), (cluster.folder / "errors").read_text()


def kill_while_running(cluster, process):
    """Kills one member after the other while kvcli runs, so its own and the leader too."""
    kills = 0
    while process.poll() is None:
        with contextlib.suppress(subprocess.TimeoutExpired):
            process.wait(0.1)
        if process.poll() is None:
            member = cluster.members[kills % 3]
            member.kill()
            kills += 1
            member.start()
            member.wait_ready(60)
            cluster.leader(60)
            if IS_SHARDED:
                # Without leaders in all groups, the load would hardly advance between two kills.
                cluster.settle()
    return kills


def compare(cluster, redis, cutters, seed, length, mode, fault):
    commands = script(seed, length, fault)
    with wire.Wire(redis.client_port, 30) as connection:
        connection.call("FLUSHALL")
        replies = []
        for command in commands:
            connection.send(*command)
            replies.append(connection.receive())
    theirs = content(redis.client_port)
    # Redis has no stamps, so kvcli takes another path with it.
    ports = [server.client_port for server in (cluster.members if fault else [redis])]
    with wire.Wire(ports[0], 30) as connection:
        connection.call("FLUSHALL")
    cuts = sum(cutter.cuts for cutter in cutters)
    process = start(
        cluster,
        [cutter.port for cutter in cutters] if fault == "cuts" else ports,
        as_resp(commands) if mode == "RESP" else as_lines(commands),
        "--timeout=60",
        *([] if mode == "stdin" else ["--pipe"]),
    )
    kills = kill_while_running(cluster, process) if fault == "kills" else 0
    code, output, errors = finish(cluster, process)
    faults = kills + sum(cutter.cuts for cutter in cutters) - cuts
    name = f"{mode}, seed {seed}, {len(commands)} commands, "
    name += f"{faults} {fault}" if fault else "sent to Redis"
    expect(faults > 0 or not fault, f"{name}: no fault happened")
    expect(code == 1 and "stopped" not in errors, f"{name}: exit code {code}: {errors[-600:]}")
    ours = content(ports[0])
    different = [key for key in {*ours, *theirs} if ours.get(key) != theirs.get(key)]
    expect(not different, f"{name}: these keys differ from Redis: {different}")
    answers = [reply for reply in replies if not isinstance(reply, wire.ReplyError)]
    if mode == "stdin":
        expected = "".join(printed(reply) + "\n" for reply in answers)
    else:
        expected = f"errors: {len(replies) - len(answers)}, replies: {len(replies)}\n"
    expect(output == expected, f"{name}: kvcli printed {output[-200:]!r}, not {expected[-200:]!r}")
    say(f"{name}: data and replies are those of Redis")


def stop_halfway(cluster, how):
    """A load is stopped by a signal or by the loss of the majority, and its report must be true."""
    leader = cluster.leader(60)
    followers = cluster.followers(60)
    call(leader, "FLUSHALL")
    data = as_lines(["RPUSH", "list", line] for line in range(1, 300_001))
    process = start(cluster, [leader.client_port], data, "--timeout=4", "--pipe")
    wait_until("the load has begun", lambda: call(leader, "LLEN", "list") > 1000, 60)
    if how == "SIGTERM":
        process.send_signal(signal.SIGTERM)
    else:
        for member in followers:
            member.pause()
    code, _, errors = finish(cluster, process)
    for member in followers:
        member.resume()
    found = re.search(
        r"stopped at line (\d+)\..*?(?:lines \d+ to (\d+) is unknown|Nothing)", errors
    )
    expect(found and code != 0, f"{how}: exit code {code}: {errors}")
    certain = int(found[1]) - 1
    possible = int(found[2] or certain)
    cluster.wait_equal(60)
    loaded = [int(line) for line in call(cluster.leader(60), "LRANGE", "list", 0, -1)]
    expect(loaded == list(range(1, len(loaded) + 1)), f"{how}: the lines are not in order")
    expect(certain <= len(loaded) <= possible, f"{how}: {len(loaded)} lines, but: {errors}")
    say(f"{how}: {len(loaded)} lines were applied; {errors.splitlines()[-1]}")


def wait_through_a_kill(cluster):
    first, second, third = cluster.members
    ports = [first.client_port, second.client_port]
    process = start(cluster, ports, b"SELECT 1\nBLPOP jobs 0\n", "--timeout=60")
    wait_until("kvcli waits", lambda: str(first.info("clients")["blocked_clients"]) == "1", 60)
    first.kill()
    cluster.leader(60)
    with third.connect(30) as connection:
        connection.call("SELECT", 1)
        connection.call("RPUSH", "jobs", "a", "b")
        result = finish(cluster, process)
        expect(result == (0, "OK\njobs\na\n", ""), f"BLPOP through a kill: {result}")
        expect(connection.call("LLEN", "jobs") == 1, "BLPOP took more than one element")
    first.start()
    first.wait_ready(60)
    say("BLPOP goes on waiting when its member is killed, and takes one element")


def retry_until_the_timeout(cluster, cutter):
    for mode in (["--pipe"], []):
        cutter.refusals = 8
        process = start(cluster, [cutter.port], b"GET none\n", "--timeout=60", *mode)
        code, _, errors = finish(cluster, process)
        expect(code == 0 and not cutter.refusals, f"kvcli gave up before its timeout: {errors}")
    say("a load goes on after eight failed attempts in a row")


def body(options):
    with any_cluster() as cluster, Redis(cluster.folder, "no") as redis:
        cluster.start(60)
        cutters = [Cutter(member.client_port, n) for n, member in enumerate(cluster.members)]
        retry_until_the_timeout(cluster, cutters[0])
        for seed in range(options.first, options.first + options.seeds):
            for mode in ("lines", "RESP", "stdin"):
                compare(cluster, redis, cutters, seed, 1000, mode, "cuts")
                compare(cluster, redis, cutters, seed, 1000, mode, None)
            for mode in ("lines", "stdin"):
                compare(cluster, redis, cutters, seed, options.length, mode, "kills")
        wait_through_a_kill(cluster)
        stop_halfway(cluster, "SIGTERM")
        stop_halfway(cluster, "no majority")


def options(parser):
    parser.add_argument("--first", type=int, default=0, help="the first seed")
    parser.add_argument("--seeds", type=int, default=3, help="how many scripts of each kind")
    parser.add_argument("--length", type=int, default=20_000, help="commands in a run with kills")


run(__doc__.splitlines()[0], body, options, limit=1700)
