# SPDX-License-Identifier: Apache-2.0
"""Compares the CPU time of long scripts on one member with Redis, and with the steps they cost.

The last column says for how many seconds Redis would run a script that uses kvd's whole default
step limit. `os.clock()` tells the steps in kvd.
"""

# [test]
# topic = "benchmarks"
# tier = "release"
# needs = ["binaries", "micromamba"]
# seconds = 60
# timed = true

import argparse
import statistics

import _harness  # noqa: F401
import due_jobs
import wire
from cluster import Cluster
from conda_tools import tool
from redis_server import Redis
from script import run, say, target
from usage import cpu_seconds

STEPS_PER_CLOCK_SECOND = 200_000_000
FILL = (
    "for i = 1, 1e4 do redis.call('RPUSH', 'list', 'element' .. i) "
    "redis.call('ZADD', 'zset', i, i) redis.call('SADD', 'set', i) end redis.call('SET', 'key', 1)"
)
PRELUDE = "local n, long, job = 0, ('x'):rep(2000), {id = 1, name = 'resize', sizes = {64, 256}}"
#: The body of a loop, and how often it runs.
LOOPS: dict[str, int] = {
    "n = n + i % 7": 20_000_000,
    "n = 'job:' .. i": 1_000_000,
    "cjson.decode(cjson.encode(job))": 100_000,
    "redis.call('GET', 'key')": 500_000,
    "redis.call('INCR', 'key')": 500_000,
    "redis.call('SET', 'key' .. i, i)": 200_000,
    "redis.call('SET', 'key', long)": 300_000,
    "redis.call('RPUSH', 'list', 'job')": 500_000,
    "redis.call('RPUSH', 'list', long)": 100_000,
    "redis.call('RPOPLPUSH', 'list', 'list')": 300_000,
    "redis.call('HSET', 'hash', i, i)": 200_000,
    "redis.call('SADD', 'set', i)": 200_000,
    "redis.call('ZADD', 'zset', i, i)": 200_000,
    "redis.call('XADD', 'stream', '*', 'id', i)": 200_000,
    "redis.call('LRANGE', 'list', 0, -1)": 200,
    "redis.call('ZRANGE', 'zset', 0, 9, 'WITHSCORES')": 50_000,
    "redis.call('SUNIONSTORE', 'union', 'set', 'set')": 50,
}
Server = tuple[wire.Wire, int]


def timed(server: Server, *words: object) -> tuple[float, object]:
    connection, pid = server
    start = cpu_seconds(pid)
    reply = connection.call(*words)
    return max(0.01, cpu_seconds(pid) - start), reply


def compare_loops(kvd: Server, redis: Server) -> None:
    limit = int(kvd[0].call("CONFIG", "GET", "script-max-steps")[1])
    say(f"{'':50} kvd ns  Redis ns  steps  ns/step  Redis s")
    allowed: list[float] = []
    for body, count in LOOPS.items():
        text = f"{PRELUDE} for i = 1, {count} do {body} end return os.clock() * ARGV[1]"
        for connection, _ in (kvd, redis):
            connection.call("FLUSHALL")
            connection.call("EVAL", FILL, 0)
        theirs, _ = timed(redis, "EVAL", text, 0, 0)
        mine, reply = timed(kvd, "EVAL", text, 0, STEPS_PER_CLOCK_SECOND)
        steps = int(str(reply))
        allowed.append(theirs * limit / steps)
        say(
            f"{body:50} {mine / count * 1e9:6.0f} {theirs / count * 1e9:9.0f} {steps // count:6}"
            f" {mine / steps * 1e9:8.1f} {allowed[-1]:8.1f}"
        )
    target(min(allowed) >= 4, "the step limit allows at least 4 s of Redis for every loop")


def move_time(server: Server, jobs: int) -> float:
    server[0].call("FLUSHALL")
    due_jobs.schedule(server[0], jobs, 20)
    return timed(server, *due_jobs.MOVE)[0]


def body(options: argparse.Namespace) -> None:
    program = tool("redis-server")
    with Cluster(size=1) as cluster, Redis(cluster.folder, program=program) as peer:
        member = cluster.start().leader()
        with member.connect(120) as mine, wire.Wire(peer.client_port, timeout=120) as theirs:
            kvd, redis = (mine, member.process.pid), (theirs, peer.process.pid)
            # Without its append-only file, Redis does only the work of the script.
            theirs.call("CONFIG", "SET", "appendonly", "no")
            compare_loops(kvd, redis)
            pairs = [[move_time(server, options.jobs) for server in (kvd, redis)] for _ in range(3)]
    ratio = statistics.median(ours / other for ours, other in pairs)
    times = ", ".join(f"{ours:.2f}/{other:.2f}" for ours, other in pairs)
    say(f"moving {options.jobs:,} due jobs: {times} s in kvd/Redis, median ratio {ratio:.2f}")
    target(ratio <= 1.5, "at most 1.5 times the CPU time of Redis")


def options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--jobs", type=int, default=500_000)


if __name__ == "__main__":
    run(__doc__, body, options)
