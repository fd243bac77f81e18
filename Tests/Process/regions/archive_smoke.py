# SPDX-License-Identifier: Apache-2.0
"""An operator finds a FLUSHALL in a directory archive, and restores to exactly before it."""

# [test]
# topic = "regions"
# tier = "change"
# needs = ["binaries"]
# seconds = 5
# cores = 1
# settings = ["sharded"]

import argparse

import _harness  # noqa: F401
from archives import Archive
from cluster import expect
from proxied import IS_SHARDED, group_count
from script import run
from sharded import expect_equal, pipeline

INVALID_OPTIONS = {
    "--archive backups": "invalid store URL",
    "--archive-retention 0": "too short",
    "--archive-snapshot-interval 1m": "more than 400 snapshots",
}
REFUSALS = {
    "--to-time 2001-01-01T00:00:00Z": "outside the archive. Available in epoch 1: 20",
    "--to-time 2999-01-01T00:00:00+01:00": "the archive ends before that time",
    "--to-time 2027-02-29T00:00:00Z": "invalid --to-time",
    "--to-time 2027-02-28T00:00:00": "with its zone",
    "--before 0:999999.0": "no command at 0:999999.0" if IS_SHARDED else "outside the archive",
    "--before 7:1.0": "no command at 7:1.0",
    "--before 12": "invalid --before",
    "--epoch 2": "no such history",
    "--key a": "does not apply",
}


def body(_: argparse.Namespace) -> None:
    with Archive() as archive, archive.cluster(1, group_count(), election_timeout=100) as cluster:
        member = cluster.members[0]
        for option, text in INVALID_OPTIONS.items():
            member.start([*member.arguments(), *option.split()])
            expect_equal(member.wait(30), 2, option)
            expect(text in member.log.read_text() and not member.data.exists(), option)
        cluster.start().call("SET", "first", 1)
        moment = archive.catch_up(cluster)
        commands = ["SET before 2", "FLUSHALL", "SET after 3", "MULTI", "INCR inner", "EXEC"]
        with cluster.proxy() as connection:
            pipeline(connection, [command.split() for command in commands])
        archive.catch_up(cluster)
        archive.ask("verify")
        found = archive.ask("list", "--key", "inner", "--from", moment)
        flushes = ["FLUSHALL"] * group_count()
        expect_equal([row["command"] for row in found], [*flushes, "INCR inner"], "the search")
        archive.expect_restore({b"first": b"1", b"before": b"2"}, "--before", found[0]["position"])
        archive.expect_restore({b"first": b"1"}, "--to-time", moment)
        archive.expect_restore({b"after": b"3", b"inner": b"1"}, size=2)
        for words, text in REFUSALS.items():
            archive.expect_no_restore(text, *words.split())
        archive.expect_failure("already holds", "restore", "--data-dir", cluster.members[0].data)
        backup = archive.folder / "backup.kvd"
        archive.ask("restore", "--output", backup)
        cluster.kvcli("snapshot", "status", backup)


if __name__ == "__main__":
    run(__doc__, body)
