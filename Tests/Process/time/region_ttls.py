# SPDX-License-Identifier: Apache-2.0
"""A TTL keeps its remaining length in another region, whatever the wall clocks of both do."""

# [test]
# topic = "time"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 80
# cores = 0.25
# no_sharded_setting = "it builds its own sharded clusters"

import os
from functools import partial

import _harness  # noqa: F401
from cluster import expect, free_ports, wait_until
from regions import Region, standby_of
from rejoins import Report
from relay import Relay
from script import run
from sharded import add_check_names, expect_equal, run_checks, select_checks
from ttls import Locks, names_in, seconds_ahead
from wall_clock import HOUR, clocks_of, set_hours


def promotion_with_wrong_clocks():
    """A standby whose wall clocks are an hour ahead takes over by force, or by a switch."""
    for groups, is_forced in ((1, True), (2, True), (2, False)):
        with Region(1, groups) as old, standby_of(old.addresses) as new:
            set_hours(clocks_of(new), 1, 1, 1)
            old.start()
            with old.proxy() as connection:
                locks = Locks(connection, names_in(old))
            write = ("KV.IDEM", "token", "INCR", "counter")
            expect_equal(old.call(*write), 1, "a write with a token")
            new.start().wait_for(old)
            if is_forced:
                new.wait_for(old)
                old.end()
                new.promote()
            else:
                old.yield_to(new)
            locks.check(new, "after the promotion")
            expect_equal(new.call(*write), 1, "its retry")
            new.end()
            locks.check(new.start(), "after a restart")


def promotion_after_idle_time():
    """The time since the last entry counts, although the standby's log is behind the primary's."""
    with Region(1, 1) as old, standby_of(old.addresses, 1) as new:
        set_hours(clocks_of(old), 1)
        old.start()
        locks = Locks(old, ["lock"])
        new.start().wait_region("a copy", lambda status: status["state"] == "following")
        wait_until("6 s have passed", lambda: old.call("TTL", "lock") < 594, 30, 0.2)
        old.end()
        new.promote()
        locks.check(new, "after the promotion")


def step_on_a_standby():
    """A standby's wall clocks step forward. It restarts before it is promoted."""
    with Region(1, 1) as old, standby_of(old.addresses) as new:
        clocks = clocks_of(new)
        old.start()
        locks = Locks(old, ["lock"])
        new.start().wait_for(old)
        old.end()
        step_and_restart(new, clocks)
        new.promote()
        locks.check(new, "after the promotion")


def restart_of_a_standby_group():
    """All replicas of a standby's group restart on a fast clock, when the primary is gone."""
    with Region(1, 2) as old, standby_of(old.addresses, replicas=1) as new:
        clocks = clocks_of(new)
        for member in new.members:
            member.environment["KVD_GROUPS"] = "2"
        old.start()
        with old.proxy() as connection:
            locks = Locks(connection, names_in(old))
        new.start().wait_for(old)
        old.end()
        (node,) = new.groups()[-1].members
        clocks[node - 1].set(HOUR)
        new.node(node).kill()
        new.restart(new.node(node))
        new.promote()
        locks.check(new, "after the promotion")


def step_and_restart(region, clocks):
    set_hours(clocks, 1, 1, 1)
    for member in region.members:
        wait_until("the log follows", partial(is_log_current, member), 30, 0.1)
    wait_until("TTLs are right", lambda: region.call("TTL", "lock", is_stale=True) > 500, 30, 0.1)
    region.end()
    region.start()


def is_log_current(member):
    return abs(int(member.info()["raft_wall_clock_offset_ms"])) < 3000


class StallingRelay(Relay):
    """Passes on 10 MiB in all."""

    budget = 10 << 20

    def __init__(self, port, target):
        super().__init__(port, target)
        self.is_hostile = True

    def _altered(self, data, sent):
        self.budget -= len(data)
        return data if self.budget > 0 else b""


def promotion_during_a_copy():
    """A standby keeps the time of its data while it copies another primary and its clocks step."""
    with Region(1, 1) as old, Region(1, 1) as other, standby_of(old.addresses) as new:
        clocks = clocks_of(new)
        set_hours(clocks_of(other), 2)
        locks = Locks(old.start(), ["lock"])
        other.start()
        for number in range(20):
            other.call("SET", number, os.urandom(1 << 20))
        (port,) = free_ports(1)
        StallingRelay(port, int(other.addresses[0].rpartition(":")[2]))
        new.start().wait_for(old)
        old.end()
        new.call("KV.REGION", "FOLLOW", other.region()["cluster"], f"127.0.0.1:{port}")
        wait_until("the copy has begun", lambda: copied_bytes(new) > 0, 30, 0.1)
        other.members[0].kill()
        step_and_restart(new, clocks)
        new.promote()
        locks.check(new, "after the promotion")


def copied_bytes(region):
    status = region.region()
    return sum(group[3] for group in status["groups"]) if status["state"] == "copying" else 0


def diverge(old, new):
    """Gives the old primary locks that the promoted standby lacks."""
    old.start()
    new.start().wait_for(old)
    new.end()
    locks = Locks(old, ["lock"])
    old.call("SET", "twin", 1, "EX", 600)
    old.end()
    new.start().promote()
    old.start().wait_state("superseded")
    return locks


def merge_with_wrong_clocks():
    """A rejoin merges keys with TTLs into a primary whose clocks are an hour ahead."""
    with Region(1, 1) as old, standby_of(old.addresses) as new:
        set_hours(clocks_of(new), 1, 1, 1)
        locks = diverge(old, new)
        wait_until("TIME follows", lambda: seconds_ahead(new.members[0]) > HOUR - 3, 30, 0.1)
        # As after an interrupted merge, whose deadlines came from other readings of the clocks.
        new.call("SET", "twin", 1, "PX", old.call("PTTL", "twin", is_stale=True) + 200)
        Report(old, new, "--merge").expect(merge="lock lock:hash", equal="twin")
        locks.check(new, "after the merge")


class PausingRelay(Relay):
    """Calls a function before it passes on the first command of a merge."""

    def __init__(self, port, target, before_merge):
        super().__init__(port, target)
        self.is_hostile, self.before_merge = True, before_merge
        self.addresses = [f"127.0.0.1:{port}"]

    def _pass(self, source, sink):
        source.settimeout(None)
        super()._pass(source, sink)

    def _altered(self, data, sent):
        if b"KV.FORWARD" in data:
            self.before_merge()
        return data


def correction_during_a_merge():
    """A merge stops if the new primary corrects its time, and a second one keeps the TTLs."""
    with Region(1, 1) as old, standby_of(old.addresses) as new:
        clocks = clocks_of(new)
        locks = diverge(old, new)

        def step():
            set_hours(clocks, 1, 1, 1)
            wait_until("TIME follows", lambda: seconds_ahead(new.members[0]) > HOUR - 3, 30, 0.1)

        (port,) = free_ports(1)
        relay = PausingRelay(port, int(new.addresses[0].rpartition(":")[2]), step)
        output = Report(old, relay, "--merge", code=1).output
        expect("has corrected its time" in output, f"the merge says: {output}")
        Report(old, new, "--merge").expect(merge="lock lock:hash twin")
        locks.check(new, "after the second merge")


def step_on_a_former_primary():
    """The wall clocks of a superseded primary step forward, and it restarts before its rejoin."""
    with Region(3, 1) as old, standby_of(old.addresses, 1) as new:
        clocks = clocks_of(old)
        locks = diverge(old, new)
        step_and_restart(old, clocks)
        Report(old, new, "--merge")
        locks.check(new, "after the merge")


CHECKS = [
    step_on_a_standby,
    restart_of_a_standby_group,
    step_on_a_former_primary,
    promotion_during_a_copy,
    merge_with_wrong_clocks,
    correction_during_a_merge,
    promotion_with_wrong_clocks,
    promotion_after_idle_time,
]


def body(options):
    run_checks(select_checks(CHECKS, options.names))


if __name__ == "__main__":
    run(__doc__, body, add_check_names, limit=600)
