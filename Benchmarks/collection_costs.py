# SPDX-License-Identifier: Apache-2.0
"""All of redis-benchmark, and the memory of small collections, beside a Redis that syncs every write.

Both are measured in turns, test by test: what counts is the ratio within each turn, and of those the median.
"""

# [test]
# topic = "benchmarks"
# tier = "release"
# needs = ["binaries"]
# seconds = 300
# timed = true

import re
import statistics
import subprocess

import _harness  # noqa: F401
import environment
from cluster import Cluster, expect, resident_megabytes
from redis_server import Redis
from script import run, say, target

environment.require_tools("redis-benchmark")

#: In redis-benchmark's order: what pops finds what was added before.
TESTS = """ping_inline ping_mbulk set get incr lpush rpush lpop rpop sadd hset spop zadd zpopmin
lrange_100 lrange_300 lrange_500 lrange_600 mset""".split()


def rate(server, test, requests, pipeline):
    """Requests a second, with random keys and elements: else Redis has nothing to write for most of them."""
    count = 10_000 if test.startswith("lrange") else requests
    done = subprocess.run(
        ["redis-benchmark", "-p", str(server.client_port), "-t", test, "-n", str(count), "-P", str(pipeline),
         "-r", "100000000" if test in ("sadd", "zadd") else "100000", "--csv"],
        capture_output=True, text=True, timeout=300)
    rates = re.findall(r'^"[^"]+","([\d.]+)"', done.stdout, re.MULTILINE)
    expect(done.returncode == 0 and rates, f"redis-benchmark -t {test}: {(done.stdout + done.stderr)[-300:]}")
    return float(rates[-1])


def ratios(cluster, redis, requests, pipeline, options):
    say(f"50 connections, pipelines of {pipeline}: requests/s of Redis and of the leader")
    found = []
    for test in options.test or TESTS:
        turns = [[rate(server, test, requests, pipeline) for server in (redis, cluster.leader())]
                 for _ in range(options.repeats)]
        found.append(statistics.median(mine / theirs for theirs, mine in turns))
        theirs, mine = map(statistics.median, zip(*turns))
        say(f"  {test:<12} {theirs:>10,.0f} {mine:>10,.0f} {found[-1]:>6.2f}")
    return found


def speed(options):
    with Cluster(size=options.members) as cluster, Redis(cluster.folder) as redis:
        cluster.start()
        single = ratios(cluster, redis, 20_000, 1, options)
        piped = ratios(cluster, redis, 100_000, 16, options)
        cluster.wait_equal()
    figures = statistics.median(single), min(single), statistics.median(piped)
    say("times Redis: median %.2f, lowest %.2f; with pipelines: median %.2f" % figures)
    target(all(figure >= least for figure, least in zip(figures, (0.6, 0.45, 0.75))), "0.6, 0.45 and 0.75")


SMALL = {
    "hashes": "HSET user:{0} name name-{0} mail {0}@example.org visits 17 plan free since 1700000000",
    "sets": "SADD tags:{0} red green blue tag-{0} other-{0}",
    "sorted sets": "ZADD scores:{0} 10 ann 250 bob 3.5 carol {0} dan 1700000000 player-{0}",
}


def memory(options):
    """What each million adds to the processes, and what they have in all: a member keeps its latest entries and changes too."""
    with Cluster(size=1) as cluster, Redis(cluster.folder, sync="no") as redis:
        servers = (cluster.start().leader(), redis)

        def megabytes_after(command):
            commands = "".join(command.format(number) + "\r\n" for number in range(options.keys)).encode()
            for server in servers:
                subprocess.run(["redis-cli", "-p", str(server.client_port), "--pipe"], input=commands,
                               check=True, stdout=subprocess.DEVNULL)
            return [resident_megabytes(server) for server in servers]

        before = megabytes_after("SET one-key-that-changes {0:020}")
        say("busy, but without data: a member has %.0f MB, Redis %.0f MB" % tuple(before))
        found = []
        for kind, command in SMALL.items():
            after = megabytes_after(command)
            mine, theirs = (now - then for now, then in zip(after, before))
            found.append(mine / theirs)
            say(f"{options.keys:,} {kind} of five add {mine:.0f} MB, to Redis {theirs:.0f} MB: {found[-1]:.2f} times")
            before = after
    found.append(after[0] / after[1])
    say(f"in all {after[0]:.0f} MB, Redis {after[1]:.0f} MB: {found[-1]:.2f} times")
    expect(max(found) <= 1.2, "wanted: at most 1.2 times")


PARTS = {"speed": speed, "memory": memory}


def body(options):
    for name in options.parts or PARTS:
        PARTS[name](options)


def options(parser):
    parser.add_argument("parts", nargs="*", choices=[[], *PARTS], help="which parts; all by default")
    parser.add_argument("--members", type=int, default=3, help="of the speed's cluster; all share this machine")
    parser.add_argument("--repeats", type=int, default=3)
    parser.add_argument("--test", action="append", choices=TESTS, help="only this one of redis-benchmark's")
    parser.add_argument("--keys", type=int, default=1_000_000)


run(__doc__.splitlines()[0], body, options, limit=1200)
