# SPDX-License-Identifier: Apache-2.0
"""Runs Tests/KVClientChecks against a cluster: every typed call, and workloads under kill -9.

Before each kill, the next member in turn becomes the leader. So every three kills include the
member that each of the client's connections uses.
"""

# [test]
# topic = "failover"
# tier = "change"
# needs = ["binaries"]
# seconds = 15
# settings = ["io-threads", "cold", "sharded"]
# arguments.change = "--kills 3 --hangs 0"
# arguments.nightly = "--kills 5 --hangs 1"

import _harness  # noqa: F401
from proxied import IS_SHARDED, any_cluster
from script import run, say
from swift_checks import checks, wait_for_progress


def kill_as_leader(cluster, victim):
    leader = cluster.leader()
    if leader is not victim:
        with leader.connect() as connection:
            connection.call("KV.MOVELEADER", str(victim.id))
    wait_for_progress(cluster)
    was_leader = cluster.find_leader() is victim
    victim.kill()
    cluster.leader()
    cluster.start()
    cluster.wait_caught_up()
    return was_leader


def hang(cluster, victim):
    """Stops a member without closing its connections. The workloads must move by themselves."""
    victim.pause()
    wait_for_progress(cluster)
    victim.resume()
    cluster.wait_caught_up()


def body(options):
    with any_cluster() as cluster:
        cluster.start()
        # `calls` has DBSIZE in a transaction, and `failover` allows no lost message of one.
        # A sharded cluster promises neither, so it has modes of its own.
        with checks("groups" if IS_SHARDED else "calls", cluster):
            pass
        with checks("sharding" if IS_SHARDED else "failover", cluster):
            kills = leader_kills = 0
            while leader_kills < options.kills:
                leader_kills += kill_as_leader(cluster, cluster.members[kills % 3])
                kills += 1
            for member in cluster.members[: options.hangs]:
                hang(cluster, member)
            wait_for_progress(cluster)
            with cluster.leader().connect() as connection:
                connection.call("SET", "stop", "1")
        say(f"nothing was lost or repeated in {kills} kills, {leader_kills} of them of the leader")


def options(parser):
    parser.add_argument("--kills", type=int, default=15, help="how many leaders to kill")
    parser.add_argument("--hangs", type=int, default=3, help="how many members to stop for a while")


if __name__ == "__main__":
    run(__doc__, body, options, limit=300)
