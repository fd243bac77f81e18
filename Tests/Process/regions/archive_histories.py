# SPDX-License-Identifier: Apache-2.0
"""An archive handles retention, gaps, damage, other clusters and promotions."""

# [test]
# topic = "regions"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 80
# cores = 0.25
# settings = ["sharded"]

import argparse
import random
import shutil

import _harness  # noqa: F401
from archives import Archive, eventually, metric, now
from cluster import expect
from proxied import group_count
from regions import Region
from script import run
from sharded import add_check_names, expect_equal, run_checks, select_checks


def fill(cluster: Region, value: str) -> dict[bytes, bytes | None]:
    for number in range(12):
        cluster.call("SET", f"key:{number}", value)
    return cluster.strings()


def compact(cluster: Region) -> None:
    """Writes more log than a cluster with `snapshot_log="1mb"` keeps."""
    for _ in range(48):
        cluster.call("SET", "big", "x" * (512 << 10))
    cluster.call("DEL", "big")


def idle() -> None:
    """An idle cluster writes nothing, and its lag stays small."""
    with Archive() as archive, archive.cluster() as cluster:
        archive.catch_up(cluster.start())
        cluster.call("SET", "last", 1)
        eventually("the last write", lambda: archive.ask("list", "--key", "last"))
        # The last upload may still have its temporary file in `.uploads`.
        objects = set(archive.root.glob("[!.]*/**/*"))
        expect(objects, "the archive has no objects")
        age = metric(cluster, "snapshot_age_seconds")
        eventually("time passes", lambda: metric(cluster, "snapshot_age_seconds") > age + 3)
        eventually("a small lag", lambda: metric(cluster, "lag_seconds") < 1)
        expect_equal(set(archive.root.glob("[!.]*/**/*")), objects, "the objects")


def changing_groups() -> None:
    """Times before, between and after sharding and the removal of a group can be restored."""
    with Archive() as archive, archive.cluster() as cluster:
        states = [(fill(cluster.start(), "unsharded"), archive.catch_up(cluster))]
        for change in ("add 2 --yes", "remove 1"):
            cluster.kvcli("group", *change.split())
            states.append((fill(cluster, change), archive.catch_up(cluster)))
        cluster.call("DEL", "key:1", "key:2")
        archive.catch_up(cluster)
        cluster.end()
        archive.ask("verify")
        for wanted, moment in states:
            archive.expect_restore(wanted, "--to-time", moment)
        mistake = archive.ask("list", "--command", "del", "--key", "key:2")[0]
        archive.expect_restore(states[-1][0], "--before", mistake["position"])


def retention() -> None:
    """Old objects and removed groups are deleted, and the whole window stays restorable."""
    with (
        Archive() as archive,
        archive.cluster(1, 2, archive_retention="6s", archive_snapshot_interval="2s") as cluster,
    ):
        early = archive.catch_up(cluster.start())
        wanted = fill(cluster, "kept")
        first = [*archive.root.glob("*/1/*/snapshots/*"), *archive.root.glob("*/1/*/log/*/*/*")]
        cluster.kvcli("group", "remove", 1)
        eventually("the group's objects expire", lambda: not list(archive.root.glob("*/1/1")))
        eventually("the first objects expire", lambda: not any(path.exists() for path in first))
        cluster.end()
        start = now(seconds_ago=6)
        archive.ask("verify")
        archive.expect_restore(wanted, "--to-time", start)
        archive.expect_no_restore("outside the archive", "--to-time", early)


def long_outage() -> None:
    """Beyond its budget, the archive starts over and reports the gap, also after a restart."""
    settings = {"snapshot_log": "1mb", "max_retained_log": "4mb"}
    for groups, restarts in ((2, False), (1, True)):
        with Archive() as archive, archive.cluster(1, groups, **settings) as cluster:
            before, early = fill(cluster.start(), "before"), archive.catch_up(cluster)
            away = archive.root.rename(archive.folder / "away")
            archive.root.touch()
            fill(cluster, "lost")
            eventually("an error", lambda: metric(cluster, "errors_total"))
            compact(cluster)
            lost = now()
            compact(cluster)
            if restarts:
                cluster.end()
            archive.root.unlink()
            away.rename(archive.root)
            if restarts:
                cluster.start()
            after = fill(cluster, "after")
            archive.catch_up(cluster)
            eventually("the metric", lambda: metric(cluster, "gaps") == 1)
            archive.expect_failure("gap from", "verify")
            archive.expect_no_restore("in a gap", "--to-time", lost)
            archive.expect_restore(before, "--to-time", early)
            archive.expect_restore(after)


def damage() -> None:
    """Damage is found by verify, restore and kvd, which then archives a new snapshot."""
    with Archive() as archive, archive.cluster() as cluster:
        cluster.start()
        for value in "abc":
            wanted = fill(cluster, value)
            archive.catch_up(cluster)
        cluster.end()
        segments = sorted(archive.root.glob("*/1/0/log/*/*/*"))
        for path in (segments[0], segments[-2], *archive.root.glob("*/1/0/snapshots/*")):
            intact = path.read_bytes()
            flips = [
                intact[:n] + bytes([intact[n] ^ 1]) + intact[n + 1 :]
                for n in (8, 40, len(intact) - 9)
            ]
            for contents in (
                *flips,
                intact[:-1],
                intact + b"x",
                b"",
                segments[-1].read_bytes(),
                None,
            ):
                path.unlink()
                if contents is not None:
                    path.write_bytes(contents)
                archive.expect_failure(str(path.relative_to(archive.root)), "verify")
                archive.expect_no_restore(str(path.relative_to(archive.root)))
            path.write_bytes(intact)
        archive.ask("verify")
        segments[1].unlink()
        cluster.members[0].environment["KVD_ARCHIVE_VERIFY_INTERVAL"] = "1s"
        cluster.start()
        eventually("the metric", lambda: metric(cluster, "damaged_objects") == 1)
        eventually("a new snapshot", lambda: archive.ask("list")[0]["snapshots"] > 1)
        archive.expect_restore(wanted)

        cluster.end()
        max(archive.root.glob("*/1/0/log/*/*/*")).write_bytes(b"")
        wanted = fill(cluster.start(), "after a damaged end")
        archive.catch_up(cluster)
        archive.expect_restore(wanted)


def two_clusters() -> None:
    """Two clusters on one URL have their own histories, and a restore does not guess."""
    with Archive() as archive, archive.cluster() as first, archive.cluster() as second:
        for cluster, value in ((first, "first"), (second, "second")):
            fill(cluster.start(), value)
            archive.catch_up(cluster)
        archive.expect_no_restore("several histories")
        for cluster in (first, second):
            archive.expect_restore(cluster.strings(), "--cluster", cluster.region()["cluster"][:8])


def restored_cluster() -> None:
    """A restored cluster begins its own history under the same URL."""
    groups = group_count(2)
    with Archive() as archive, archive.cluster(1, groups) as old, archive.cluster() as new:
        wanted = fill(old.start(), "old") | {b"new": b"1"}
        archive.catch_up(old)
        old.end()
        archive.ask("restore", "--data-dir", new.members[0].data)
        new.start().call("SET", "new", 1)
        archive.catch_up(new)
        archive.ask("verify")
        archive.expect_restore(wanted, "--cluster", new.region()["cluster"])


def copied_directories() -> None:
    """A cluster on a copy of the data adds nothing, even after it has compacted its log."""
    groups = group_count(2)
    with (
        Archive() as archive,
        archive.cluster(1, groups) as original,
        archive.cluster(snapshot_log="1mb", max_retained_log=0) as copy,
    ):
        archive.catch_up(original.start())
        original.end()
        shutil.copytree(original.members[0].data, copy.members[0].data)
        wanted = fill(original.start(), "original")
        archive.catch_up(original)
        original.end()
        objects = set(archive.root.rglob("*"))
        for _ in range(2):
            fill(copy.start(), "copy")
            eventually("a refusal", lambda: "with the same id" in copy.members[0].log.read_text())
            compact(copy)
            copy.end()
        expect_equal(set(archive.root.rglob("*")) - objects, set(), "the copy's objects")
        archive.catch_up(original.start())
        archive.expect_restore(wanted)


def switch() -> None:
    """The old primary's history ends with its last write, and the standby's begins."""
    groups = group_count(2)
    with (
        Archive() as archive,
        archive.cluster(1, groups) as primary,
        archive.cluster(standby_of=primary.addresses[0]) as standby,
    ):
        archive.catch_up(primary.start())
        standby.start().wait_for(primary)
        old = fill(primary, "old")
        primary.yield_to(standby)
        new = fill(standby, "new")
        archive.catch_up(standby)
        primary.wait_for(standby)
        archive.catch_up(standby)
        histories = sorted((row["epoch"], row["ended"]) for row in archive.ask("list"))
        expect_equal(histories, [(1, True), (2, False)], "the histories")
        archive.ask("verify")
        archive.expect_restore(old, "--epoch", 1)
        archive.expect_restore(new, "--epoch", 2)


def cold_values_and_indexes() -> None:
    """Values on disk and indexes are restored, to the same bytes from any snapshot and memory limit."""
    settings = {
        "resident_memory": "256mb",
        "value_cache": 0,
        "archive_retention": "10m",
        "archive_snapshot_interval": "3s",
    }
    groups = group_count(2)
    with Archive() as archive, archive.cluster(1, groups, **settings) as cluster:
        archive.catch_up(cluster.start())
        cluster.call("FT.CREATE", "people", "ON", "HASH", "SCHEMA", "age", "NUMERIC")
        values = [random.Random(number).randbytes(100_000) for number in range(60)]
        for number, value in enumerate(values):
            cluster.call("HSET", f"person:{number}", "age", number, "photo", value)
        eventually(
            "a snapshot with values",
            lambda: any(p.stat().st_size > 1 << 20 for p in archive.root.glob("*/1/*/snapshots/*")),
        )
        cluster.call("HINCRBY", "person:7", "age", 100)
        archive.catch_up(cluster)
        cluster.end()
        with archive.restored("--resident-memory", "1mb", size=2) as restored:
            found = restored.call("FT.SEARCH", "people", "@age:[100 200]", "NOCONTENT")
            expect_equal(found, [1, b"person:7"], "the search")
            for number, value in enumerate(values):
                expect(
                    restored.call("HGET", f"person:{number}", "photo") == value,
                    "a value differs",
                )
        usual = archive.ask("restore", "--output", archive.folder / "usual")
        for path in archive.root.glob("*/1/*/snapshots/*"):
            if not path.name.startswith("000000000000-"):
                path.unlink()
        replayed = archive.ask("restore", "--output", archive.folder / "replayed")
        expect("earlier snapshot" in str(replayed["warnings"]), str(replayed))
        expect_equal(replayed["hash"], usual["hash"], "the hash from the first snapshots")


def body(options: argparse.Namespace) -> None:
    checks = [idle, changing_groups, retention, long_outage, damage, two_clusters, restored_cluster]
    checks += [copied_directories, switch, cold_values_and_indexes]
    run_checks(select_checks(checks, options.names))


if __name__ == "__main__":
    run(__doc__, body, add_check_names, limit=900)
