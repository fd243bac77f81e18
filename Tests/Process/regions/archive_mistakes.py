# SPDX-License-Identifier: Apache-2.0
"""An archive reports or survives deleted objects, unequal options, racing copies and switches."""

# [test]
# topic = "regions"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 60
# cores = 0.25
# settings = ["sharded"]

import argparse
import shutil

import _harness  # noqa: F401
from archives import Archive, eventually, metric
from cluster import expect
from proxied import IS_SHARDED, group_count
from script import run
from sharded import TIMEOUT, add_check_names, expect_equal, run_checks, select_checks
from sharded_recovery import repair


def emptied_store() -> None:
    """If the objects of a running cluster are deleted, it archives new snapshots."""
    settings = {"archive_retention": "6s", "archive_verify_interval": "off"}
    groups, folders = (2, 3) if IS_SHARDED else (1, 1)
    with Archive() as archive, archive.cluster(1, groups, **settings) as cluster:
        cluster.start().call("SET", "key", 1)
        archive.catch_up(cluster)
        uploads = cluster.count_in_logs("uploaded a snapshot") + folders
        (archive.root / cluster.region()["cluster"]).rename(archive.folder / "deleted")
        eventually(
            "new snapshots",
            lambda wanted=uploads: cluster.count_in_logs("uploaded a snapshot") >= wanted,
        )
        archive.catch_up(cluster)
        archive.expect_restore({b"key": b"1"})


def leader_with_another_store() -> None:
    """The followers report a leader that does not write to their archive, until one does."""
    with Archive() as archive, archive.cluster(3, archive_retention="6s") as cluster:
        archive.catch_up(cluster.start())
        odd = cluster.members[0]
        odd.kill()
        odd.start([*odd.arguments(), "--archive", f"file://{archive.folder}/other"])
        cluster.call("SET", "key", 1, on=odd)
        if cluster.leader(TIMEOUT) is not odd:
            cluster.kvcli("move-leader", odd.id)
        # The previous leader may still archive the first entries of the new term, so keep writing.
        eventually(
            "the lag rises",
            lambda: cluster.call("INCR", "key") and metric(cluster, "lag_seconds") > 5,
        )
        eventually("the advice", lambda: cluster.count_in_logs("have the same --archive"))
        odd.kill()
        archive.catch_up(cluster)
        eventually("the lag falls", lambda: metric(cluster, "lag_seconds") < 2)


def failing_snapshots() -> None:
    """A log without a snapshot counts as lag, and the uploads are retried less and less often."""
    with Archive() as archive, archive.cluster() as cluster:
        cluster.start().call("SET", "key", 1)
        archive.catch_up(cluster)
        cluster.end()
        (group,) = archive.root.glob("*/1/0")
        shutil.rmtree(group)
        group.mkdir()
        (group / "snapshots").touch()
        cluster.start()
        eventually("the lag rises", lambda: metric(cluster, "lag_seconds") > 4)
        eventually("a longer pause", lambda: cluster.count_in_logs("retrying in 10 s"))
        (group / "snapshots").unlink()
        eventually("the lag falls", lambda: metric(cluster, "lag_seconds") < 2)
        archive.expect_restore({b"key": b"1"})


def one_group_behind() -> None:
    """A restore of the newest state warns if one group's archive ends well before the others."""
    with Archive() as archive, archive.cluster(1, 2) as cluster:
        archive.catch_up(cluster.start())
        segments = "*/1/1/log/*/*/*"
        early = set(archive.root.glob(segments))
        eventually(
            "more log",
            lambda: (
                cluster.call("INCR", "n") and len(set(archive.root.glob(segments)) - early) > 14
            ),
        )
        cluster.end()
        for path in set(archive.root.glob(segments)) - early:
            path.unlink()
        result = archive.ask("restore", "--output", archive.folder / "backup")
        expect("only some groups" in str(result["warnings"]), str(result))


def racing_copies() -> None:
    """Of two copies that reach the store at the same time, exactly one continues the history."""
    with Archive() as archive, archive.cluster(1, 2) as first, archive.cluster() as second:
        archive.catch_up(first.start())
        first.end()
        shutil.copytree(first.members[0].data, second.members[0].data)
        away = archive.root.rename(archive.folder / "away")
        archive.root.symlink_to(archive.folder / "back")
        # A copy does not start while its original runs.
        for value, cluster in enumerate((second, first)):
            cluster.start()
            for number in range(12):
                cluster.call("SET", f"key:{number}", value)
        away.rename(archive.folder / "back")
        (loser,) = eventually(
            "a refusal", lambda: [c for c in (first, second) if c.count_in_logs("the same id")]
        )
        winner = second if loser is first else first
        archive.catch_up(winner)
        archive.ask("verify")
        archive.expect_restore(winner.strings())


def old_epochs() -> None:
    """After a switch there and back, a cluster deletes its expired epoch, and no other."""
    with (
        Archive() as archive,
        archive.cluster(1, group_count(2), archive_retention="4s") as first,
        archive.cluster(standby_of=first.addresses[0]) as second,
    ):
        first.start().call("SET", "key", 1)
        second.start()
        for primary, standby in ((first, second), (second, first)):
            archive.catch_up(primary)
            standby.wait_for(primary)
            primary.yield_to(standby)
        eventually(
            "the first epoch expires",
            lambda: first.call("SET", "key", 3) and not list(archive.root.glob("*/1")),
        )
        archive.catch_up(first)
        expect_equal(sorted(row["epoch"] for row in archive.ask("list")), [2, 3], "the epochs")
        archive.expect_restore({b"key": b"1"}, "--epoch", 2)
        archive.expect_restore({b"key": b"3"}, "--epoch", 3)


def repaired_group() -> None:
    """The times before the loss of a group and after its repair can be restored."""
    with Archive() as archive, archive.cluster(5, 2) as cluster:
        lost = cluster.start().groups()[0]
        cluster.call("SET", lost.key("before"), 1)
        before, moment = cluster.strings(), archive.catch_up(cluster)
        cluster.kill(*lost.members[1:])
        repair(cluster, lost)
        cluster.call("SET", lost.key("after"), 1)
        archive.catch_up(cluster)
        cluster.end()
        archive.expect_restore(before | {lost.key("after").encode(): b"1"})
        archive.expect_restore(before, "--to-time", moment)


def flush_of_one_database() -> None:
    """A restore to before the flush of one database keeps the earlier flush of another."""
    with Archive() as archive, archive.cluster(1, group_count(2)) as cluster:
        cluster.start()
        for line in ("1 SET a 1", "1 FLUSHDB", "0 SET b 2", "2 SET c 3", "2 FLUSHDB"):
            cluster.kvcli("--db", *line.split())
        archive.catch_up(cluster)
        last = archive.ask("list", "--command", "FLUSHDB")[-1]["position"]
        archive.expect_restore({b"b": b"2"}, "--before", last)
        archive.ask("restore", "--before", last, "--output", archive.folder / "backup")
        if IS_SHARDED:
            status = cluster.kvcli("snapshot", "status", archive.folder / "backup")
            expect("keys 2 " in status, status)


def body(options: argparse.Namespace) -> None:
    checks = [emptied_store, leader_with_another_store, failing_snapshots, one_group_behind]
    checks.append(flush_of_one_database)
    run_checks(select_checks([*checks, racing_copies, old_epochs, repaired_group], options.names))


if __name__ == "__main__":
    run(__doc__, body, add_check_names, limit=900)
