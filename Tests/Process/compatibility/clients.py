# SPDX-License-Identifier: Apache-2.0
"""A leader within 2 s of the last start; Redis' own clients work against any of the three."""

# [test]
# topic = "compatibility"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 35
# timed = true
# settings = ["io-threads", "cold", "sharded"]
# arguments.nightly = "--starts 3 --requests 2000"

import re
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

import _harness  # noqa: F401
import environment
import redis
from proxied import IS_SHARDED, any_cluster
from redis.cluster import ClusterNode, RedisCluster
from redis.sentinel import Sentinel

import wire
from cluster import Cluster, binary, expect
from script import run, say, spread
from terminal import Terminal

environment.require_tools("redis-cli", "redis-benchmark")

LEADER_WITHIN = 2.0


def fresh_start():
    """Seconds from the last member's start to a leader that all know, in a new cluster."""
    # The bound is for one election. A new sharded cluster also creates groups and moves slots.
    with Cluster() as cluster:
        for member in cluster.members:
            member.start()
        moment = time.monotonic()
        cluster.leader(timeout=10)
        return time.monotonic() - moment


def redis_cli(member, *arguments, text=None):
    done = subprocess.run(
        ["redis-cli", "-p", str(member.client_port), *arguments],
        input=text, capture_output=True, timeout=30)
    output = done.stdout.decode()
    expect(
        done.returncode == 0 and not done.stderr,
        f"redis-cli {arguments}: exit code {done.returncode}: {output}{done.stderr.decode()}")
    return output


def check_one_shot(member):
    key = f"cli:{member.id}"
    for arguments, expected in [
        (["PING"], "PONG\n"),
        (["SET", key, "a value"], "OK\n"),
        (["GET", key], "a value\n"),
        (["-3", "GET", key], "a value\n"),
        (["-n", "0", "STRLEN", key], "7\n"),
        (["INCR", key + ":n"], "1\n"),
        (["MSET", key + ":x", "1", key + ":y", "2"], "OK\n"),
        (["MGET", key + ":x", key + ":y", "none"], "1\n2\n\n"),
        (["EXPIRE", key, "100"], "1\n"),
        (["DEL", key, key + ":n", key + ":x", key + ":y"], "4\n"),
        (["EXISTS", key], "0\n"),
        (["--no-raw", "GET", key], "(nil)\n"),
        (["INCR", key, "2"], "ERR wrong number of arguments for 'incr' command\n\n"),
    ]:
        if "wrong number" in expected:
            output = subprocess.run(
                ["redis-cli", "-p", str(member.client_port), *arguments],
                capture_output=True, timeout=30).stdout.decode()
        else:
            output = redis_cli(member, *arguments)
        expect(output == expected, f"redis-cli {arguments} printed {output!r}, not {expected!r}")
    expect("raft_role:" in redis_cli(member, "INFO", "raft"), "redis-cli INFO raft shows no role")


def check_pipe(member, count=10000):
    """redis-cli --pipe: a raw stream of commands, then an ECHO to see the end of the replies."""
    stream = b"".join(wire.encode("SET", f"pipe:{member.id}:{i}", i) for i in range(count))
    output = redis_cli(member, "--pipe", text=stream)
    expect(f"errors: 0, replies: {count}" in output, f"redis-cli --pipe printed {output!r}")
    value = redis_cli(member, "GET", f"pipe:{member.id}:{count - 1}")
    expect(value == f"{count - 1}\n", f"after --pipe the last key holds {value!r}")


def check_interactive(member):
    """redis-cli at a terminal begins with COMMAND DOCS for its hints."""
    terminal = Terminal(["redis-cli", "-p", str(member.client_port)])
    terminal.wait(rf"127\.0\.0\.1:{member.client_port}> ")
    terminal.type("set interactive yes", r"\bOK\r?\n")
    terminal.type("get interactive", r'"yes"\r?\n')
    terminal.type("incr interactive", r"\(error\) ERR value is not an integer or out of range")
    terminal.type("get nothing-here", r"\(nil\)\r?\n")
    terminal.press("quit\n")
    code = terminal.end()
    expect(code == 0, f"redis-cli's terminal ended with {code}")
    docs = wire.Wire(member.client_port).call("COMMAND", "DOCS", "get")
    expect(docs and docs[0] == b"get", f"COMMAND DOCS get answered {docs!r}")


def check_kvcli(member, folder):
    """kvcli at a terminal: editing, completion, history, Ctrl-C, and what is left behind."""
    def terminal():
        return Terminal(
            [binary("kvcli"), "--endpoints", f"127.0.0.1:{member.client_port}"],
            variables={"TERM": "xterm", "KVCLI_HISTORY": str(history), "NO_COLOR": ""})

    with redis.Redis(port=member.client_port) as r:
        # Written at the member before.
        r.delete("kvcli:k")
    history = folder / f"history-{member.id}"
    prompt = rf"127\.0\.0\.1:{member.client_port}"
    first = terminal()
    first.wait(f"{prompt}> ")
    # Completes to SET, and goes back to mend the key.
    first.type("sETN\tkvcli:k \"wörld\"\x1b[H\x1b[1;5C\x1b[1;5C\x1b[C\x7f:", r"\(integer\) 1\r\n")
    first.type("get kvcli:k", r'"w\\xc3\\xb6rld"\r\n')
    selected = rf"{prompt}\[3\]"
    first.type("select 3", f"{selected}> ")
    first.type("auth secret", rf"auth \*\*\*\*\*\*(?s:.*)ERR AUTH(?s:.*){selected}> ")
    start = len(first.text)
    first.press("blpop kvcli:nothing 0\r")
    # With this it stops taking keys one by one: the command runs.
    first.wait(r"\x1b\[\?2004l", start=start)
    first.press("\x03")
    first.wait(rf"cancelled(?s:.*){selected}> ", start=start)
    first.press("\x04")
    expect(first.end() == 0, f"kvcli's terminal ended with {first.exit_code}")
    expect(history.stat().st_mode & 0o777 == 0o600, "others may read what was typed")
    expect("secret" not in history.read_text(), "a password is in the history")
    second = terminal()
    second.wait(f"{prompt}> ")
    second.press("\x12get\r")
    second.wait(r'"w\\xc3\\xb6rld"\r\n')
    second.press("quit\r")
    expect(second.end() == 0, f"kvcli's terminal ended with {second.exit_code}")


def check_benchmark(member, count):
    """redis-benchmark's five tests, alone and with a pipeline; the figures of the first."""
    figures = []
    for more in ([], ["-P", "16"], ["-3"]):
        done = subprocess.run(
            ["redis-benchmark", "-p", str(member.client_port), "-t", "ping,set,get,incr,mset",
             "-n", str(count), "-c", "50", "--csv", *more],
            capture_output=True, text=True, timeout=120)
        rows = re.findall(r'^"([A-Z_]+).*?","([\d.]+)"', done.stdout, re.MULTILINE)
        complaints = re.findall(r".*(?:WARN|[Ee]rror).*", done.stdout + done.stderr)
        expect(
            done.returncode == 0 and not complaints and len(rows) == 6,
            f"redis-benchmark {more} against member {member.id}: exit code {done.returncode}, "
            f"{len(rows)} of 6 rows: {complaints or done.stdout[-400:] + done.stderr[-400:]}")
        if not figures:
            figures = [f"{name.lower()} {float(rate):,.0f}/s" for name, rate in rows]
    return ", ".join(figures)


def check_redis_py(member):
    """redis-py as people use it: no option but the port, then the common ones."""
    name = f"py:{member.id}"
    for options in ({}, {"protocol": 2}, {"protocol": 3}, {"decode_responses": True}):
        with redis.Redis(port=member.client_port, **options) as r:
            text = (lambda s: s) if options.get("decode_responses") else str.encode
            expect(r.ping() is True, "ping")
            expect(r.set(name, "1") is True, "set")
            expect(r.get(name) == text("1"), "get")
            expect(r.set(name, "2", nx=True) is None, "set nx on a key that is there")
            expect(r.set(name, "3", xx=True, ex=100) is True, "set xx ex")
            expect(0 < r.ttl(name) <= 100, "ttl")
            expect(0 < r.pttl(name) <= 100_000, "pttl")
            expect(r.persist(name) is True and r.ttl(name) == -1, "persist")
            expect(r.incr(name) == 4 and r.decr(name, 3) == 1, "incr, decr")
            expect(r.append(name, "23") == 3 and r.strlen(name) == 3, "append, strlen")
            expect(r.mset({name + ":a": "x", name + ":b": "y"}) is True, "mset")
            got = r.mget(name + ":a", name + ":b", name + ":c")
            expect(got == [text("x"), text("y"), None], f"mget gave {got}")
            expect(r.exists(name + ":a", name + ":b", name + ":c") == 2, "exists")
            with r.pipeline(transaction=False) as pipeline:
                for i in range(100):
                    pipeline.incr(name + ":p").get(name + ":p")
                replies = pipeline.execute()
            wanted = [v for i in range(1, 101) for v in (i, text(str(i)))]
            expect(replies == wanted, f"a pipeline of INCR and GET gave {replies[:6]}…")
            check_transactions(r, name, text)
            expect(r.delete(name, name + ":a", name + ":b", name + ":p") == 4, "delete")
            expect(r.dbsize() >= 0, "dbsize")
            expect(r.info("raft")["raft_id"] == member.id, "info raft")
            expect(r.echo("hello") == text("hello"), "echo")
            try:
                r.execute_command("NO.SUCH.COMMAND")
                raise AssertionError("an unknown command was accepted")
            except redis.ResponseError as error:
                expect("unknown command" in str(error), f"an unknown command: {error}")


def check_transactions(r, name, text):
    """redis-py's pipelines are transactions by default, and `transaction` is a loop around WATCH."""
    a, b = name + ":from", name + ":to"
    with r.pipeline() as pipeline:
        replies = pipeline.set(a, 10).set(b, 0).decrby(a, 3).incrby(b, 3).mget(a, b).execute()
    expect(replies == [True, True, 7, 3, [text("7"), text("3")]], f"a transaction gave {replies}")
    with r.pipeline() as pipeline:
        replies = pipeline.set(a, "x").incr(a).set(a, 7).execute(raise_on_error=False)
    expect(
        replies[0] is True and replies[2] is True and "not an integer" in str(replies[1]),
        f"a transaction with a failure gave {replies}")

    rounds = 0

    def move(pipeline):
        nonlocal rounds
        rounds += 1
        left = int(pipeline.get(a))
        if rounds == 1:
            r.decr(a)
        pipeline.multi()
        pipeline.set(a, left - 1).incr(b)

    expect(r.transaction(move, a) == [True, 4] and rounds == 2, f"WATCH took {rounds} rounds")
    expect(r.mget(a, b) == [text("5"), text("4")], f"after WATCH: {r.mget(a, b)}")
    expect(r.delete(a, b) == 2, "delete")


def race(cluster, clients=6, rounds=40):
    """Clients on all members add to one number, each by WATCH, GET and SET: none is lost."""
    def add(member):
        with redis.Redis(port=member.client_port) as r:
            for _ in range(rounds):
                r.transaction(
                    lambda pipeline: (
                        value := int(pipeline.get("race") or 0),
                        pipeline.multi(),
                        pipeline.set("race", value + 1)),
                    "race")

    members = cluster.members * (clients // len(cluster.members))
    with ThreadPoolExecutor(clients) as pool:
        for done in [pool.submit(add, member) for member in members]:
            done.result()
    with redis.Redis(port=cluster.members[0].client_port) as r:
        got = int(r.get("race"))
    expect(got == clients * rounds, f"{clients * rounds} increments under WATCH came to {got}")
    say(f"{got} increments under WATCH, by {clients} clients of all members: none lost")


def fail_over(cluster):
    """Clients that look for the leader, as Sentinel's and Cluster's do, go on when it is killed, without a proxy."""
    nodes = [("127.0.0.1", member.client_port) for member in cluster.members]
    by_sentinel = Sentinel(
        nodes, sentinel_kwargs={"retry": None}, socket_timeout=5).master_for("kvd")
    as_cluster = RedisCluster(startup_nodes=[ClusterNode(*node) for node in nodes], socket_timeout=5)
    clients = [("sentinel", by_sentinel), ("cluster", as_cluster)]
    waits = {name: [] for name, _ in clients}
    for i in range(10):
        # Each is once the first to ask after a leader that has just died.
        name, client = clients[i % 2]
        expect(client.set(name, i) is True, f"{name} {i}")
        victim = cluster.leader()
        address = by_sentinel.connection_pool.sentinel_manager.discover_master("kvd")
        expect(address[1] == victim.client_port, f"Sentinel's master is {address}, not the leader")
        victim.kill()
        moment = time.monotonic()
        expect(client.set(name, f"after {i}") is True, f"{name} {i}, its leader killed")
        waits[name].append(time.monotonic() - moment)
        expect(client.get(name) == f"after {i}".encode(), f"{name} has another value")
        victim.start()
        cluster.wait_caught_up()
    by_sentinel.close()
    as_cluster.close()
    for name, seconds in waits.items():
        say(f"redis-py ({name}), its leader killed {len(seconds)} times: 0 errors; next SET {spread(seconds)}")


def check_multi(member):
    """redis-cli, which shows that a transaction is open."""
    terminal = Terminal(["redis-cli", "-p", str(member.client_port)])
    prompt = rf"127\.0\.0\.1:{member.client_port}"
    terminal.type("multi", rf"{prompt}\(TX\)> ")
    terminal.type("set multi 1", r"QUEUED")
    terminal.type("incr multi", r"QUEUED")
    terminal.type("exec", r"1\) OK\r?\n2\) \(integer\) 2\r?\n")
    terminal.press("quit\n")
    expect(terminal.end() == 0, "redis-cli's terminal did not end well")


def body(options):
    starts = [fresh_start() for _ in range(options.starts)]
    say(f"leader after the last of three starts, {options.starts} times: {spread(starts)}")
    expect(
        max(starts) < LEADER_WITHIN,
        f"a leader took {max(starts):.2f} s, allowed {LEADER_WITHIN} s")
    with any_cluster() as cluster:
        cluster.start()
        leader = cluster.leader()
        for member in cluster.members:
            check_one_shot(member)
            check_interactive(member)
            check_multi(member)
            check_kvcli(member, cluster.folder)
            check_pipe(member)
            check_redis_py(member)
            role = "leader" if member is leader else "follower"
            figures = check_benchmark(member, options.requests)
            say(f"member {member.id}, {role}: redis-cli, --pipe, redis-py ok; benchmark {figures}")
        race(cluster)
        # A sharded cluster has no Sentinel replies, and its proxy port has no CLUSTER commands.
        if not IS_SHARDED:
            fail_over(cluster)


def options(parser):
    parser.add_argument("--starts", type=int, default=7, help="fresh clusters to time")
    parser.add_argument("--requests", type=int, default=10000, help="per redis-benchmark test")


if __name__ == "__main__":
    run(__doc__, body, options, limit=300)
