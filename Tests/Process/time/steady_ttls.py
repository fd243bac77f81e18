# SPDX-License-Identifier: Apache-2.0
"""A TTL keeps its remaining length through corrections, and between groups with different times."""

# [test]
# topic = "time"
# tier = "nightly"
# needs = ["binaries", "last-release"]
# seconds = 130
# cores = 0.25
# no_sharded_setting = "it builds its own sharded clusters"

import os
import time
from functools import partial

import _harness  # noqa: F401
import wire
from cluster import Cluster, binary, expect, free_ports, wait_until
from mishaps import call
from regions import Region, standby_of
from relay import Relay
from releases import LAST_RELEASE, older_program
from script import run
from sharded import Sharded, add_check_names, expect_equal, run_checks, select_checks
from wall_clock import HOUR, clocks_of, set_hours

STEAL = "return redis.call('SET', KEYS[2], 'thief', 'NX', 'EX', 600)"


class Locks:
    """Keys and hash fields with a TTL of ten minutes."""

    def __init__(self, connection, names):
        self.names, self.start = names, time.monotonic()
        for name in names:
            connection.call("SET", name, "owner", "EX", 600)
            connection.call("HSETEX", f"{name}:hash", "EX", 600, "FIELDS", 1, "field", 1)
        self.slack = time.monotonic() - self.start + 2

    def check(self, connection, when):
        for name in self.names:
            field = connection.call("HTTL", f"{name}:hash", "FIELDS", 1, "field")[0]
            for left in (connection.call("TTL", name), field):
                wanted = 600 - (time.monotonic() - self.start)
                is_right = wanted - 2 <= left <= wanted + self.slack
                expect(is_right, f"{when}: {name} has {left} s left, not {wanted:.0f}")


def seconds_ahead(member):
    return int(call(member, "TIME")[0]) - time.time()


def uptime(member):
    return int(member.info("server")["uptime_in_seconds"])


def log_leads(member, groups):
    with member.connect(15) as connection:
        for group in groups:
            if group:
                connection.call("KV.GROUP", "SELECT", group)
            status = connection.call("KV.CLOCK", "STATUS")
            yield status[status.index(b"log_lead_ms") + 1]


def step_forward(cluster, connect, names, groups):
    clocks = clocks_of(cluster)
    cluster.start()
    with connect() as connection:
        locks = Locks(connection, names())
        set_hours(clocks, 1, 1, 1)
        member = cluster.members[0]
        wait_until("TIME follows", lambda: abs(seconds_ahead(member) - HOUR) < 3, 30, 0.1)
        locks.check(connection, "after the step")
    wait_until("the logs follow", lambda: min(log_leads(member, groups)) > -3000, 30, 0.1)
    cluster.end()
    cluster.start(30)
    with connect() as connection:
        locks.check(connection, "after a restart")


def forward():
    """All wall clocks step forward by an hour. Locks stay, also after a restart."""
    with Cluster() as cluster:
        step_forward(cluster, lambda: cluster.leader().connect(15), lambda: ["lock"], [0])


def forward_sharded():
    """A sharded cluster corrects itself in the same way."""
    with Sharded(groups=2, election_timeout=300) as cluster:
        step_forward(cluster, cluster.proxy, lambda: names_in(cluster), [0, 1, 2])


def old_lead():
    """After a stop that has used up the log's lead, the first absolute expiry time is right."""
    with Cluster() as cluster:
        clocks = clocks_of(cluster)
        set_hours(clocks, 2, 2, 2)
        member = cluster.start().members[0]
        set_hours(clocks, 0, 0, 0)
        wait_until("TIME follows", lambda: abs(seconds_ahead(member)) < 3, 30, 0.1)
        cluster.end()
        set_hours(clocks, 3, 3, 3)
        cluster.start(30)
        call(member, "SET", "key", 1, "EXAT", int(time.time()) + 3 * HOUR + 100)
        left = call(member, "TTL", "key")
        expect(90 <= left <= 101, f"a key that expires in 100 s has {left} s left")


def names_in(cluster):
    return [group.key("lock") for group in cluster.groups()]


def cross_all_groups(cluster, locks):
    """Scripts of all groups try to take each lock. Then each lock moves to the next group."""
    with cluster.proxy() as connection:
        for home in locks.names:
            for name in locks.names:
                reply = connection.call("EVAL", STEAL, 2, f"{home}:other", name)
                expect_equal(reply, None, f"the reply to a script of {home} that takes {name}")
                for old, new in ((name, f"{home}:other"), (f"{home}:other", name)):
                    connection.call("RENAME", old, new)
        locks.check(connection, "after the transactions")
        groups = cluster.groups()
        for name in locks.names:
            owner = cluster.owner(name).id
            cluster.move(name, next((group for group in groups if group.id > owner), groups[0]))
        locks.check(connection, "after the moves")


def restart_with_one_wrong_clock():
    """Each group has one replica, and one of them starts an hour ahead."""
    with Sharded(groups=3, replicas=1, election_timeout=300) as cluster:
        clocks = clocks_of(cluster)
        names = names_in(cluster.start())
        cluster.end()
        set_hours(clocks, 0, 0, 1)
        cluster.start()
        with cluster.proxy() as connection:
            locks = Locks(connection, names)
            for name in names:
                connection.call("SET", f"{name}:at", 1, "EXAT", int(time.time()) + 100)
                left = connection.call("TTL", f"{name}:at")
                expect(95 <= left <= 101, f"{name}:at expires in 100 s, and has {left} s left")
        cross_all_groups(cluster, locks)


def new_groups_with_one_wrong_clock():
    """A group that is created on a node with a fast clock loses no keys."""
    with Sharded(groups=2, replicas=1, election_timeout=300) as cluster:
        clocks = clocks_of(cluster)
        with cluster.start().proxy() as connection:
            locks = Locks(connection, [f"lock{{{number}}}" for number in range(100)])
            set_hours(clocks, 0, 0, 1)
            cluster.admin("ADD", 3, "CONFIRM")
            cluster.settle()
            fast = [group.id for group in cluster.groups() if group.members == [3]]
            expect(max(log_leads(cluster.node(3), fast)) > 3_000_000, "no group is ahead")
            locks.check(connection, "after the groups were added")


def retries_in_a_new_group():
    """Tokens and sessions keep their records when they move to a group whose time is ahead."""
    with Sharded(groups=2, election_timeout=300) as cluster:
        clocks = clocks_of(cluster)
        member = cluster.start().members[0]
        set_hours(clocks, 1, 1, 1)
        wait_until("TIME follows", lambda: abs(seconds_ahead(member) - HOUR) < 3, 30, 0.1)
        cluster.admin("ADD", 1, "CONFIRM")
        cluster.settle()
        old, *_, new = cluster.groups()
        key = old.key("counter")
        with cluster.proxy() as connection:
            session = connection.call("KV.SESSION", "NEW", "TTL", 600)
            writes = [["KV.IDEM", "token", "INCR", key], ["KV.ONCE", session, 1, "INCR", key]]
            first = [connection.call(*words) for words in writes]
            cluster.move(key, new)
            expect_equal([connection.call(*words) for words in writes], first, "the retries")


def mistaken_step():
    """The log does not follow a step of a year, and --clock-jump-limit keeps TIME from it too."""
    for limit, hours in ((None, 8760), ("1", 0)):
        with Cluster() as cluster:
            clocks = clocks_of(cluster)
            for member in cluster.members if limit else []:
                member.environment["KVD_CLOCK_JUMP_LIMIT"] = limit
            leader = cluster.start().leader()
            set_hours(clocks, 8760, 8760, 8760)
            end = uptime(leader) + 8
            wait_until("a correction is overdue", lambda m=leader, e=end: uptime(m) >= e, 30, 0.2)
            expect(abs(seconds_ahead(leader) - hours * HOUR) < 3, f"TIME with the limit {limit}")
            (lead,) = log_leads(leader, [0])
            expect(abs(lead + hours * HOUR * 1000) < 3000, f"the log's lead is {lead} ms")


def upgrade():
    """A rolling upgrade from 0.4.0 keeps the TTLs of groups that have different times."""
    with Sharded(groups=2, election_timeout=300) as cluster:
        clocks = clocks_of(cluster)
        for member in cluster.members:
            member.command = [str(older_program(LAST_RELEASE))]
        cluster.start()
        set_hours(clocks, 1, 1, 1)
        cluster.admin("ADD", 1, "CONFIRM")
        cluster.settle()
        set_hours(clocks, 0, 0, 0)
        first = cluster.members[0]
        wait_until(
            "a group is ahead", lambda: max(log_leads(first, [1, 2, 3])) > 3_000_000, 30, 0.1
        )
        with cluster.proxy() as connection:
            locks = Locks(connection, names_in(cluster))
        for member in cluster.members:
            member.terminate()
            member.command = [binary("kvd")]
            cluster.restart(member)
            cluster.settle()

        def versions():
            return {member.status()["raft_machine_version"] for member in cluster.members}

        wait_until("the upgrade is complete", lambda: "16" not in versions(), 30, 0.1)
        cross_all_groups(cluster, locks)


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
    old.end()
    new.start().promote()
    old.start().wait_state("superseded")
    return locks


def merge(old, new):
    old.kvcli("region", "rejoin", "--primary", new.addresses[0], "--merge", "--output", old.folder)


def merge_with_wrong_clocks():
    """A rejoin merges keys with TTLs into a primary whose clocks are an hour ahead."""
    with Region(1, 1) as old, standby_of(old.addresses) as new:
        set_hours(clocks_of(new), 1, 1, 1)
        locks = diverge(old, new)
        wait_until("TIME follows", lambda: seconds_ahead(new.members[0]) > HOUR - 3, 30, 0.1)
        merge(old, new)
        locks.check(new, "after the merge")


def step_on_a_former_primary():
    """The wall clocks of a superseded primary step forward, and it restarts before its rejoin."""
    with Region(3, 1) as old, standby_of(old.addresses, 1) as new:
        clocks = clocks_of(old)
        locks = diverge(old, new)
        step_and_restart(old, clocks)
        merge(old, new)
        locks.check(new, "after the merge")


def scripts_while_clocks_disagree():
    """Scripts run after a few seconds, whichever of the nodes' clocks agree."""
    expect_scripts(2, 2, 1)
    expect_scripts(-2, -2, -1, -1)


def expect_scripts(*hours):
    with Sharded(len(hours), groups=4, election_timeout=300) as cluster:
        clocks = clocks_of(cluster)
        names = names_in(cluster.start())
        set_hours(clocks, *hours)
        with cluster.proxy() as connection:
            for name in names:
                script = ("EVAL", "return redis.call('INCR', KEYS[1])", 1, name)
                wait_until("a script runs", partial(is_served, connection, script), 30, 0.2)


def is_served(connection, command):
    try:
        return connection.call(*command)
    except wire.ReplyError as error:
        expect(str(error).startswith("TRYAGAIN"), str(error))
        return False


CHECKS = [
    scripts_while_clocks_disagree,
    step_on_a_standby,
    step_on_a_former_primary,
    promotion_during_a_copy,
    merge_with_wrong_clocks,
    promotion_with_wrong_clocks,
    promotion_after_idle_time,
    forward,
    forward_sharded,
    old_lead,
    restart_with_one_wrong_clock,
    new_groups_with_one_wrong_clock,
    retries_in_a_new_group,
    mistaken_step,
    upgrade,
]


def body(options):
    run_checks(select_checks(CHECKS, options.names))


if __name__ == "__main__":
    run(__doc__, body, add_check_names, limit=600)
