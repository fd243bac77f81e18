# SPDX-License-Identifier: Apache-2.0
"""A sharded cluster of an earlier release is upgraded node by node, and grows under transactions."""

# [test]
# topic = "sharding"
# tier = "nightly"
# needs = ["binaries", "last-release"]
# seconds = 60
# timeout = 3600
# cores = 2
#
# [variant.e80da516]
# tier = "release"
# arguments.release = "--commit e80da516"
#
# [variant.762ec3ee]
# tier = "release"
# arguments.release = "--commit 762ec3ee"

import argparse

import _harness  # noqa: F401
from cluster import Cluster, binary, wait_until
from regions import Region, Transfers, standby_of
from releases import LAST_RELEASE, older_program
from script import run, say
from sharded import TIMEOUT, expect_equal, pipeline

#: The commit of release 0.2.0.
WITHOUT_STANDBYS = "762ec3ee"
KEYS = [f"key:{number}" for number in range(200)]


def count_round(cluster: Region, number: int) -> None:
    """Increments every key once, through all nodes."""
    for index, key in enumerate(KEYS):
        reply = cluster.call(
            "KV.IDEM", f"{key}/{number}", "INCR", key, on=cluster.members[index % 3]
        )
        expect_equal(reply, number, key)


def upgrade(commit: str, **settings: object) -> None:
    with Region(3, 3, **settings) as cluster:
        for member in cluster.members:
            member.command = [str(older_program(commit))]
        Cluster.start(cluster, TIMEOUT)
        with cluster.proxy() as proxy:
            pipeline(proxy, [["SET", f"long:{key}", key * 100] for key in KEYS])
        with standby_of(cluster.addresses, 1) as standby:
            if commit == WITHOUT_STANDBYS:
                standby.start().wait_problem("0.3.0")
            else:
                standby.start().expect_copy_of(cluster)
            for number, member in enumerate(cluster.members, start=1):
                count_round(cluster, number)
                cluster.admin("MOVE", 0, 4000, number % 3 + 1)
                expect_equal(member.terminate(30), 0, "the exit code")
                member.command = [binary("kvd")]
                cluster.restart(member)
                wait_until("the move", lambda: cluster.progress()["settled"], TIMEOUT, 0.1)
            with Transfers(cluster) as transfers:
                transfers.advance()
                cluster.admin("ADD", 1, "CONFIRM")
                cluster.settle()
            for number in (3, 4):
                count_round(cluster, number)
            Transfers.expect_whole(cluster)
            values = cluster.call("MGET", *(f"long:{key}" for key in KEYS))
            expect_equal(values, [key.encode() * 100 for key in KEYS], "the old values")
            with cluster.proxy() as proxy:
                pipeline(proxy, [["SELECT", 1], ["SET", "new", 1]])
                cluster.move_database(1)
                expect_equal(proxy.call("KEYS", "*"), [b"new"], "the keys of database 1")
            standby.expect_copy_of(cluster)
        cluster.wait_replicas_equal()


def old_coordinator(commit: str) -> None:
    """The last old node coordinates scripts in groups whose replicas are all upgraded."""
    script = "redis.call('INCR', KEYS[1]) redis.call('SET', KEYS[2], 1)"
    with Region(4, 4) as cluster:
        *upgraded, old = cluster.members
        old.command = [str(older_program(commit))]
        Cluster.start(cluster, TIMEOUT)
        cluster.settle()
        for key in KEYS:
            cluster.call("EVAL", script, 2, key, f"other:{key}", on=old)
        expect_equal(cluster.call("MGET", *KEYS, on=upgraded[0]), [b"1"] * len(KEYS), "the counts")
        cluster.wait_replicas_equal()


def scan_lagging_groups(commit: str) -> None:
    """A node dies once the directory has the new version, so that its groups keep the old one."""
    with Region(4, 4) as cluster:
        first, victim, _, old = cluster.members
        old.command = [str(older_program(commit))]
        cluster.start()
        with cluster.proxy() as proxy:
            pipeline(proxy, [["SET", key, 1] for key in KEYS])
        before = first.info()["raft_machine_version"]
        old.terminate(30)
        old.command = [binary("kvd")]
        old.start()
        wait_until("the version", lambda: first.info()["raft_machine_version"] != before, TIMEOUT)
        victim.kill()
        cluster.call("MGET", *KEYS, on=first)
        cursor, found = b"0", set()
        with cluster.proxy(first) as proxy:
            for _ in KEYS:
                cursor, keys = pipeline(proxy, [["SET", KEYS[0], 1], ["SCAN", cursor]])[1]
                found.update(keys)
                if cursor == b"0":
                    break
        expect_equal((cursor, len(found)), (b"0", len(KEYS)), "the end of a pipelined scan")


def body(options: argparse.Namespace) -> None:
    if options.commit != WITHOUT_STANDBYS:
        old_coordinator(options.commit)
        scan_lagging_groups(options.commit)
    upgrade(options.commit)
    say("upgraded in memory")
    upgrade(options.commit, resident_memory="128mi", value_cache=0)
    say("upgraded with cold values")


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--commit", default=LAST_RELEASE, help="the commit of the earlier release")


if __name__ == "__main__":
    run(__doc__, body, add_options, limit=3600)
