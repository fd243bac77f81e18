# SPDX-License-Identifier: Apache-2.0
"""Large commands hold nobody up: a member goes on answering while it carries one out, and the leader leads on.

Two million keys, a little load on every member. Then, several times over, a DEL of a million keys, an MSET and an
MGET of half a million and a FLUSHALL go to the leader, while another client sends it one PING after the other: the
longest of these is looked at. No command may cost the leader its office, and all members end up equal.

A sharded cluster is checked in database 1 and in database 0.
"""

# [test]
# topic = "overload"
# tier = "release"
# needs = ["binaries"]
# seconds = 60
# timed = true
# settings = ["io-threads", "sharded"]

import statistics
import time

import _harness  # noqa: F401
import wire
from cluster import expect
from proxied import IS_SHARDED, any_cluster
from script import run, say, spread
from ping_watcher import Watcher

# Of the longest PING in each round, the median.
LONGEST_PING = 0.05
PAIRS_PER_MSET = 1000


def fill(connection, requests):
    """Sends requests a few at a time, each of which is answered with OK."""
    for start in range(0, len(requests), 50):
        part = requests[start:start + 50]
        connection.send_bytes(b"".join(part))
        for _ in part:
            reply = connection.receive()
            expect(reply == "OK", f"MSET was answered {reply}")


def pairs(numbers, value):
    return [word for number in numbers for word in (f"key:{number}", f"{value}:{number}")]


def check(options, database):
    everything, many, some = options.keys, options.keys // 2, options.keys // 4
    filling = [
        wire.encode("MSET", *pairs(range(start, start + PAIRS_PER_MSET), "first"))
        for start in range(0, everything, PAIRS_PER_MSET)
    ]
    wanted = [f"second:{number}".encode() for number in range(some)]
    steps = [
        ("DEL", many, wire.encode("DEL", *(f"key:{n}" for n in range(many))), many),
        ("MSET", some, wire.encode("MSET", *pairs(range(some), "second")), "OK"),
        ("MGET", some, wire.encode("MGET", *(f"key:{n}" for n in range(some))), wanted),
        ("FLUSHALL", everything - many + some, wire.encode("FLUSHALL"), "OK"),
    ]
    with any_cluster() as cluster:
        cluster.start()
        leader = cluster.leader()
        term = leader.info()["raft_term"]
        for member in cluster.members:
            Watcher(member, "INCR", f"load:{member.id}", pause=0.005)
        pinger = Watcher(leader, "PING")
        pings = {name: [] for name, *_ in steps}
        times = {name: [] for name, *_ in steps}
        with wire.Wire(leader.client_port, timeout=60) as connection:
            connection.call("SELECT", database)
            for _ in range(options.rounds):
                fill(connection, filling)
                for name, count, request, expected in steps:
                    pinger.longest()
                    start = time.monotonic()
                    connection.send_bytes(request)
                    reply = connection.receive()
                    times[name].append(time.monotonic() - start)
                    # What a command leaves to be done comes after it.
                    time.sleep(0.5)
                    pings[name].append(pinger.longest())
                    if isinstance(reply, wire.ReplyError):
                        expect(False, f"{name} of {count:,} keys: {reply}")
                    expect(reply == expected, f"{name} of {count:,} keys: another answer than expected")
        for name, count, *_ in steps:
            say(f"{name} of {count:,} keys in {spread(times[name])}; longest PING {spread(pings[name])}")
        now = cluster.leader().info()["raft_term"]
        expect(now == term, f"the term went from {term} to {now}")
        cluster.wait_equal()
        place = f"in sharded database {database}, " if IS_SHARDED else ""
        for name, longest in pings.items():
            median = statistics.median(longest)
            expect(
                median <= LONGEST_PING,
                f"{place}a PING beside {name} took {median * 1000:.0f} ms, not {LONGEST_PING * 1000:.0f}")


def body(options):
    for database in (1, 0) if IS_SHARDED else (0,):
        check(options, database)


def options(parser):
    parser.add_argument("--keys", type=int, default=2_000_000, help="how many there are")
    parser.add_argument("--rounds", type=int, default=5, help="how often each command is given")


if __name__ == "__main__":
    run(__doc__, body, options, limit=600)
