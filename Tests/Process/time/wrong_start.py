# SPDX-License-Identifier: Apache-2.0
"""After a start with wrong clocks, the time that clients see returns to the majority's."""

# [test]
# topic = "time"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 20
# cores = 0.5
# settings = ["sharded"]

import time

import _harness  # noqa: F401
from cluster import expect, wait_until
from halts import kvcli
from mishaps import attempt, await_log, call
from proxied import any_cluster
from script import run
from sharded import add_check_names, expect_equal, run_checks, select_checks
from wall_clock import HOUR, clocks_of, set_hours


def await_hours(cluster, hours):
    def offsets():
        return {round((int(call(m, "TIME")[0]) - time.time()) / HOUR) for m in cluster.alive}

    wait_until(f"TIME is {hours} hours ahead", lambda: offsets() == {hours}, 30, 0.1)


def start_behind(cluster, *write):
    """Five hours later, one member boots with a reset clock, and the third boots last."""
    clocks = clocks_of(cluster)
    cluster.start().end()
    set_hours(clocks, -100_000, 5, 5)
    for member in cluster.members[:2]:
        member.start()
    wait_until("a write", lambda: attempt(cluster.leader(30), *write), 30)
    await_hours(cluster, 0)
    set_hours(clocks, 5, 5, 5)
    cluster.start(30)


def behind():
    """Time moves forward by itself, and a lock keeps its remaining length."""
    with any_cluster() as cluster:
        start_behind(cluster, "SET", "lock", 1, "EX", 600)
        await_hours(cluster, 5)
        member = cluster.members[2]
        ttl = call(member, "TTL", "lock")
        expect(500 < ttl <= 600, f"the TTL of the lock is {ttl}")
        kvcli(member, "clock", "correct")


def refused_jump():
    """After a jump was refused, time moves only by the command that the alarm names."""
    with any_cluster() as cluster:
        clocks = clocks_of(cluster)
        call(cluster.start().leader(), "SET", "lock", 1, "EX", 600)
        cluster.end()
        set_hours(clocks, 1000, 1000, 1000)
        for member in cluster.members:
            member.environment["KVD_CLOCK_JUMP_LIMIT"] = "7"
        member = cluster.start(30).leader()
        await_log(member, "kvcli clock")
        call(member, "BLPOP", "empty", 4)
        await_hours(cluster, 0)
        kvcli(member, "clock", "correct", "--yes")
        await_hours(cluster, 1000)
        expect_equal(call(member, "EXISTS", "lock"), 1, "the lock after the correction")


def ahead():
    """Time goes back by itself, TTLs keep their length, and no acknowledged key is dropped."""
    with any_cluster() as cluster:
        clocks = clocks_of(cluster)
        set_hours(clocks, 1000, 1000, 1000)
        call(cluster.start().leader(), "SET", "session", 1, "EX", 600)
        set_hours(clocks, 0, 0, 0)
        member, deadline = cluster.followers()[0], int(time.time()) + 600
        write = ("SET", "lock", 1, "EXAT", deadline)
        wait_until("a write", lambda: attempt(member, *write, timeout=15), 30)
        for _ in range(2):
            await_hours(cluster, 0)
            for key in ("session", "lock"):
                ttl = call(member, "TTL", key)
                expect(400 < ttl <= 610, f"the TTL of {key} is {ttl}")
            kvcli(member, "clock", "status")
            cluster.end()
            cluster.start(30)


CHECKS = [behind, refused_jump, ahead]


def body(options):
    run_checks(select_checks(CHECKS, options.names))


if __name__ == "__main__":
    run(__doc__, body, add_check_names, limit=600)
