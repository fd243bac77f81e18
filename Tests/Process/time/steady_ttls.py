# SPDX-License-Identifier: Apache-2.0
"""A TTL keeps its remaining length through corrections, and between groups with different times."""

# [test]
# topic = "time"
# tier = "nightly"
# needs = ["binaries", "last-release"]
# seconds = 125
# cores = 0.25
# no_sharded_setting = "it builds its own sharded clusters"

import time
from functools import partial

import _harness  # noqa: F401
import wire
from cluster import Cluster, binary, expect, wait_until
from mishaps import await_log, call
from releases import LAST_RELEASE, older_program
from script import run
from sharded import Sharded, add_check_names, expect_equal, pipeline, run_checks, select_checks
from ttls import Locks, names_in, seconds_ahead
from wall_clock import HOUR, clocks_of, set_hours

STEAL = "return redis.call('SET', KEYS[2], 'thief', 'NX', 'EX', 600)"


def uptime(member):
    return int(member.info("server")["uptime_in_seconds"])


def log_leads(member, groups):
    return clock_fields(member, groups, b"log_lead_ms")


def clock_fields(member, groups, name):
    with member.connect(15) as connection:
        for group in groups:
            if group:
                connection.call("KV.GROUP", "SELECT", group)
            status = connection.call("KV.CLOCK", "STATUS")
            yield status[status.index(name) + 1]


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


def restart_of_one_group():
    """All replicas of a group restart on a fast clock, while the rest of the cluster runs."""
    with Sharded(groups=3, replicas=1, election_timeout=300) as cluster:
        clocks = clocks_of(cluster)
        names = names_in(cluster.start())
        with cluster.proxy() as connection:
            locks = Locks(connection, names)
        for hours in (1, 24 * 10):
            set_hours(clocks, 0, 0, hours)
            cluster.node(3).kill()
            cluster.restart(cluster.node(3))
            cluster.settle()
            with cluster.proxy() as connection:
                locks.check(connection, f"after a restart {hours} hours ahead")


def restart_before_the_directory():
    """A group that starts long before the directory counts the stop, and not its fast clock."""
    with Sharded(groups=3, replicas=1, election_timeout=300) as cluster:
        clocks = clocks_of(cluster)
        names = names_in(cluster.start())
        with cluster.proxy() as connection:
            locks = Locks(connection, names)
        cluster.end()
        for clock, seconds in zip(clocks, (300, 300, HOUR), strict=True):
            clock.set(seconds)
        locks.start -= 300
        early = cluster.node(3)
        early.start()
        await_log(early, "became leader")
        cluster.restart(cluster.node(1), cluster.node(2))
        cluster.settle()
        with cluster.proxy() as connection:
            locks.check(connection, "after the restart")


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
            locks = Locks(connection, names_in(cluster))
        cross_all_groups(cluster, locks)


def add_groups_late(cluster):
    """Adds a group, and keeps the nodes from creating the replicas for at least a second."""
    obstacles = [member.data / "groups" for member in cluster.members]
    for file in obstacles:
        file.touch()
    cluster.admin("ADD", 1, "CONFIRM")
    member = cluster.members[0]
    await_log(member, "cannot create a replica")
    end = uptime(member) + 2
    wait_until("a second has passed", lambda: uptime(member) >= end, 30, 0.1)
    for file in obstacles:
        file.unlink()
    cluster.settle()


def grow_after_a_refused_step(corrected_hours):
    with Sharded(groups=1, election_timeout=300, clock_jump_limit=1) as cluster:
        clocks = clocks_of(cluster)
        member = cluster.start().members[0]
        set_hours(clocks, *[corrected_hours] * 3)
        ahead = corrected_hours * HOUR
        wait_until("TIME follows", lambda: abs(seconds_ahead(member) - ahead) < 3, 30, 0.1)
        names = [f"lock{{{number}}}" for number in range(20)]
        reads = [["PEXPIRETIME", name] for name in names]
        reads += [["HPEXPIRETIME", f"{name}:hash", "FIELDS", 1, "field"] for name in names]
        with cluster.proxy() as connection:
            Locks(connection, names)
            before = pipeline(connection, reads)
        set_hours(clocks, 72, 72, 72)
        add_groups_late(cluster)
        expect(all(group.keys for group in cluster.groups()), "a group has no keys")
        with cluster.proxy() as connection:
            for read, new, old in zip(reads, pipeline(connection, reads), before, strict=True):
                expect_equal(new, old, f"{read} after the move")
        return list(log_leads(member, [1, 2]))


def late_new_groups():
    """Groups that may not take their time from the wall clocks start at the directory's."""
    expect_equal(grow_after_a_refused_step(0), [0, 0], "the leads of the groups' logs")


def late_new_groups_after_a_correction():
    """They also take over the directory's earlier corrections."""
    grow_after_a_refused_step(1)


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


def status_during_a_step():
    """Until a step is corrected, every group reports how far the wall clocks are ahead."""
    with Sharded(groups=2, election_timeout=300) as cluster:
        clocks = clocks_of(cluster)
        for member in cluster.members:
            member.environment["KVD_CLOCK_JUMP_LIMIT"] = "1"
        member = cluster.start().members[0]
        set_hours(clocks, 48, 48, 48)

        def is_reported():
            offsets = clock_fields(member, [0, 1, 2], b"majority_offset_ms")
            return all(abs(offset - 48 * HOUR * 1000) < 3000 for offset in offsets)

        wait_until("all groups report the step", is_reported, 30, 0.1)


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
    forward,
    forward_sharded,
    old_lead,
    restart_with_one_wrong_clock,
    restart_of_one_group,
    restart_before_the_directory,
    new_groups_with_one_wrong_clock,
    late_new_groups,
    late_new_groups_after_a_correction,
    retries_in_a_new_group,
    mistaken_step,
    status_during_a_step,
    upgrade,
]


def body(options):
    run_checks(select_checks(CHECKS, options.names))


if __name__ == "__main__":
    run(__doc__, body, add_check_names, limit=600)
