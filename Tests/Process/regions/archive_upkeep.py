# SPDX-License-Identifier: Apache-2.0
"""An archive is cheap while idle, frees a full store, resumes restores, and reports its end."""

# [test]
# topic = "regions"
# tier = "release"
# needs = ["binaries"]
# seconds = 255
# cores = 0.25
# settings = ["sharded"]

import argparse
import random
import re
import subprocess
import threading
import time
from collections import Counter
from datetime import UTC, datetime, timedelta, timezone

import _harness  # noqa: F401
from archives import Archive, MockArchive, eventually, fetch, metric, now
from cloud_mocks import Request, error
from cluster import expect, wait_until
from proxied import group_count
from regions import Region
from script import run, say
from sharded import add_check_names, expect_equal, run_checks, select_checks

MONTH = 30 * 86_400


def seconds(text: str) -> float:
    return datetime.fromisoformat(text).timestamp()


def newest(archive: Archive, verb: str = "list") -> float:
    return seconds(archive.ask(verb)[0]["restorableUntil"])


def wait_archived(cluster: Region) -> None:
    """Waits, without a write of its own, until every earlier write can be restored."""
    moment = time.time()
    eventually(
        "the archive is complete",
        lambda: time.time() - metric(cluster, "lag_seconds") > moment + 0.5,
    )


def idle_cost(period: int = 130) -> None:
    """Eight idle groups on three nodes cost under $5 a month, and the next write is archived."""
    with MockArchive() as archive, archive.cluster(3, 8, election_timeout=3000) as cluster:
        requests = archive.cloud.requests
        archive.catch_up(cluster.start())
        wait_archived(cluster)
        first, start, lags = len(requests), time.monotonic(), []
        # The period includes the first background verification, and two checks by every node.
        wait_until(
            "the period has passed",
            lambda: (
                lags.append(metric(cluster, "lag_seconds")) or time.monotonic() > start + period
            ),
            2 * period,
            interval=5,
        )
        idle = requests[first:]
        cost = sum(request.price for request in idle) * MONTH / (time.monotonic() - start)
        kinds = Counter("LIST" if "prefix" in r.query else r.method for r in idle)
        say(f"  {dict(kinds)} in {period} s: ${cost:.2f} a month; lag up to {max(lags):.1f} s")
        expect(cost < 5, f"${cost:.2f} a month")
        expect(sorted(lags)[len(lags) // 2] < 3, f"the lag of an idle cluster: {lags}")
        cluster.call("SET", "late", 1)
        written, first = time.time(), len(requests)
        eventually("the write", lambda: metric(cluster, "restorable_timestamp_seconds") > written)
        uploads = sum(request.method == "PUT" for request in requests[first:])
        say(f"  a write was restorable after {time.time() - written:.1f} s and {uploads} uploads")
        archive.ask("verify")
        cluster.end()
        archive.expect_restore({b"late": b"1"})


def upload_interval() -> None:
    """Under load, each group uploads once an interval, and a group can still be removed."""
    groups = group_count(2)
    with MockArchive() as archive, archive.cluster(1, groups, archive_upload_interval=5) as cluster:
        archive.catch_up(cluster.start())
        archive.catch_up(cluster)
        first, start = len(archive.cloud.requests), time.monotonic()
        eventually("load", lambda: cluster.call("INCR", "n") and time.monotonic() > start + 15)
        uploads = Counter(
            r.path.partition("/log/")[0]
            for r in archive.cloud.requests[first:]
            if r.method == "PUT"
        )
        most = (time.monotonic() - start) / 5 + 2
        expect(uploads and max(uploads.values()) <= most, f"uploads: {uploads}")
        wait_archived(cluster)
        archive.expect_restore(cluster.strings())
    with Archive() as archive, archive.cluster(1, 2, archive_upload_interval="20s") as cluster:
        cluster.start().call("SET", cluster.groups()[0].key("moved"), 1)
        cluster.kvcli("group", "remove", 1)
        archive.catch_up(cluster)
        archive.ask("verify")
        archive.expect_restore(cluster.strings())


def one_group_down() -> None:
    """While one group is down, the metrics, list and verify agree on the last restorable time."""
    settings = {"archive_retention": "4s", "archive_snapshot_interval": "2s"}
    with Archive() as archive, archive.cluster(5, 2, **settings) as cluster:
        lost, other = cluster.start().groups()
        cluster.call("SET", other.key("before"), 1)
        wanted = cluster.strings()
        archive.catch_up(cluster)
        # The directory and the other group keep their majorities.
        victims = sorted(lost.members, key=lambda node: node in other.members)[:2]
        cluster.kill(*victims)
        down = time.time()
        eventually(
            "the lag rises on every node",
            lambda: (
                cluster.call("INCR", other.key("n")) and metric(cluster, "lag_seconds", min) > 12
            ),
        )
        expect(
            f"group {lost.id} is not being" in fetch(cluster.alive[0], "/v1/cluster"), "no cause"
        )
        last = newest(archive)
        expect(last < down and newest(archive, "verify") == last, f"{last} is not before {down}")
        reported = metric(cluster, "restorable_timestamp_seconds")
        expect(last - 2 < reported <= last + 0.001, f"the metric says {reported}, and list {last}")
        expect_equal(archive.ask("list")[0]["laggingGroups"], [lost.id], "the lagging groups")
        # The retention period has passed, and the last complete state is still there.
        archive.expect_restore(wanted)
        cluster.restart(*map(cluster.node, victims))
        eventually("the lag falls", lambda: metric(cluster, "lag_seconds") < 3)
        expect(newest(archive) > down, "the archive has not caught up")


def damaged_end() -> None:
    """verify gives the newest time that intact objects restore, and list needs the snapshots."""
    with Archive() as archive, archive.cluster(1, group_count(2)) as cluster:
        cluster.start().call("SET", "key", "early")
        archive.catch_up(cluster)
        archive.catch_up(cluster)
        early = set(archive.root.glob("*/1/0/log/*/*/*"))
        cluster.call("SET", "key", "late")
        archive.catch_up(cluster)
        archive.catch_up(cluster)
        cluster.end()
        min(set(archive.root.glob("*/1/0/log/*/*/*")) - early).unlink()
        output = archive.run("verify").stdout
        (until,) = re.findall(r"restorable from \S+ to (\S+)", output)
        archive.expect_restore({b"key": b"early"}, "--to-time", until)
        for path in archive.root.glob("*/1/0/snapshots/*"):
            path.unlink()
        expect_equal(archive.ranges(), [], "the ranges without a snapshot")


def ended_history() -> None:
    """verify warns if the history has ended with a switch, and the store has no later one."""
    with (
        Archive() as archive,
        archive.cluster(1, group_count(2)) as primary,
        Region(1, 1, standby_of=primary.addresses[0]) as standby,
    ):
        archive.catch_up(primary.start())
        expect("ended" not in archive.run("verify").stdout, "the history has not ended")
        standby.start().wait_for(primary)
        primary.yield_to(standby)
        eventually("the end", lambda: archive.ask("verify")[0]["ended"])
        done = archive.run("verify")
        expect("ended when" in done.stdout and "has no later one" in done.stderr, str(done))


def fill_with_snapshots(archive: Archive, cluster: Region) -> None:
    def has_several() -> bool:
        for number in range(4):
            cluster.call("SET", f"key:{number}", random.randbytes(20_000))
        (history,) = archive.ask("list")
        return history["snapshots"] >= 5 * history["groups"]

    archive.catch_up(cluster.start())
    eventually("several snapshots", has_several)
    archive.catch_up(cluster)


def full_store() -> None:
    """After a restart with a shorter retention, kvd frees a full store and continues."""
    settings = {"archive_retention": "10m", "archive_snapshot_interval": "2s"}
    with MockArchive() as archive, archive.cluster(1, group_count(2), **settings) as cluster:
        fill_with_snapshots(archive, cluster)
        archive.cloud.capacity = size = archive.cloud.size - 1
        cluster.call("SET", "unarchived", 1)
        eventually("the cause", lambda: cluster.count_in_logs("the store is full"))
        cluster.end()
        expect(archive.cloud.size > size, "objects were deleted within the retention period")
        cluster.members[0].environment["KVD_ARCHIVE_RETENTION"] = "2s"
        archive.catch_up(cluster.start())
        wanted = cluster.strings()
        cluster.end()
        archive.ask("verify")
        archive.expect_restore(wanted)


def prune() -> None:
    """prune frees a store, also a full one, and a running cluster continues without a gap."""
    settings = {"archive_retention": "10m", "archive_snapshot_interval": "2s"}
    with MockArchive() as archive, archive.cluster(1, group_count(2), **settings) as cluster:
        cloud = archive.cloud
        fill_with_snapshots(archive, cluster)
        objects = set(cloud.objects)
        expect_equal(archive.ask("prune")[0]["objects"], 0, "deletions without a retention")
        expect(archive.ask("prune", "--retention", "1s", "--dry-run")[0]["bytes"] > 0, "dry run")
        for value in ("6M", "6"):
            archive.expect_failure("ambiguous", "prune", "--retention", value)
        cloud.intercept = lambda r: error(403, "AccessDenied", "no") if r.method == "PUT" else None
        archive.expect_failure("AccessDenied", "prune", "--retention", "1s")
        cloud.intercept = lambda _: None
        expect_equal(objects - set(cloud.objects), set(), "deleted objects")
        recent = now(seconds_ago=1)
        archive.ask("prune", "--retention", "5s")
        expect(objects - set(cloud.objects), "nothing was deleted")
        cluster.call("SET", "after", 1)
        archive.catch_up(cluster)
        (span,) = archive.ask("verify")[0]["ranges"]
        expect(span["from"] < recent, f"{recent} has been pruned: {span}")
        fill_with_snapshots(archive, cluster)
        wanted = cluster.strings()
        cluster.end()
        cloud.capacity = size = cloud.size
        archive.ask("prune", "--retention", "1s")
        expect(cloud.size < size / 2, f"{cloud.size} of {size} bytes are left")
        archive.ask("verify")
        archive.expect_restore(wanted)


def interrupted_restore() -> None:
    """A restore waits out a short outage, and resumes in the snapshot or the log after a long one."""
    with MockArchive() as archive, archive.cluster(1, group_count(2)) as cluster:
        cloud, member = archive.cloud, cluster.members[0]
        url = member.environment.pop("KVD_ARCHIVE")
        cluster.start()
        for number in range(24):
            cluster.call("SET", f"{{big}}{number % 10}", random.randbytes(1 << 20))
        cluster.call("KV.SNAPSHOT")
        cluster.end()
        member.environment |= {"KVD_ARCHIVE": url, "KVD_ARCHIVE_SNAPSHOT_INTERVAL": "2s"}
        member.environment["KVD_ARCHIVE_RETENTION"] = "10m"
        archive.catch_up(cluster.start())

        def big_snapshots() -> list[str]:
            return [k for k, v in cloud.objects.copy().items() if "/snap" in k and len(v) > 9 << 20]

        eventually("large snapshots", lambda: cluster.call("INCR", "n") and big_snapshots()[1:])
        cluster.end()
        member.environment["KVD_ARCHIVE_SNAPSHOT_INTERVAL"] = "1d"
        cluster.start()
        for _ in range(4):
            cluster.call("INCR", "{big}count")
            archive.catch_up(cluster)
        cluster.end()
        first = len(cloud.requests)
        usual = archive.ask("restore", "--output", archive.folder / "usual")
        (snapshot,) = [
            k for k in big_snapshots() if any(k in r.path for r in cloud.requests[first:])
        ]
        log = sorted(k for k in cloud.objects if snapshot.partition("snapshots/")[0] + "log" in k)
        outage: list[float] = []

        def is_second_part(request: Request) -> bool:
            return snapshot in request.path and not request.headers["range"].startswith("bytes=0-")

        def fail_briefly(request: Request):
            if is_second_part(request) and not outage:
                outage.append(time.monotonic() + 3)
            return error(503, "SlowDown") if outage and time.monotonic() < outage[0] else None

        cloud.intercept = fail_briefly
        expect_equal(
            archive.ask("restore", "--output", archive.folder / "retried"), usual, "result"
        )
        expect(outage, "there was no outage")

        target = archive.folder / "resumed"
        first = len(cloud.requests)
        for fails in (is_second_part, lambda request: log[-2] in request.path):
            cloud.intercept = lambda r, fails=fails: error(503, "SlowDown") if fails(r) else None
            archive.expect_failure(
                "again to resume", "restore", "--data-dir", target, "--retry-for=0"
            )
        starts = [r for r in cloud.requests[first:] if snapshot in r.path and not is_second_part(r)]
        expect_equal(len(starts), 1, "downloads of the snapshot's first part")
        cloud.intercept, first = lambda _: None, len(cloud.requests)
        expect_equal(archive.ask("restore", "--data-dir", target), usual, "the resumed restore")
        repeated = [
            r.path for r in cloud.requests[first:] if "/snap" in r.path and snapshot in r.path
        ]
        repeated += [r.path for r in cloud.requests[first:] if log[-3] in r.path]
        expect_equal(repeated, [], "objects that were read again")
        expect(not (target / "archive-restore.tmp").exists(), "temporary files are left")

        # What an attempt has saved must not reach a restore to an earlier point.
        point = archive.ask("list", "--key", "{big}count")[0]["position"]
        wanted = archive.ask("restore", "--before", point, "--output", archive.folder / "wanted")
        output = ["--output", archive.folder / "earlier"]
        cloud.intercept = lambda r: error(503, "SlowDown") if log[-2] in r.path else None
        archive.expect_failure("again to resume", "restore", *output, "--retry-for=0")
        cloud.intercept = lambda _: None
        expect_equal(
            archive.ask("restore", "--before", point, *output), wanted, "the earlier point"
        )


def killed_restore() -> None:
    """A slow restore saves checkpoints, and resumes from the last one after a kill."""
    with MockArchive() as archive, archive.cluster() as cluster:
        cloud = archive.cloud
        cluster.start()
        for _ in range(6):
            cluster.call("INCR", "count")
            archive.catch_up(cluster)
        cluster.end()
        usual = archive.ask("restore", "--output", archive.folder / "usual")
        log = sorted(key for key in cloud.objects if "/log/" in key)
        words = ["restore", "--output", archive.folder / "resumed"]
        scratch = archive.folder / "resumed.archive-restore.tmp"
        is_held, may_pass = threading.Event(), threading.Event()

        def slow_down(request: Request) -> None:
            if log[0] in request.path:
                may_pass.wait(5)
            elif any(not path.name.endswith(("-0", "-part")) for path in scratch.glob("saved-*")):
                is_held.set()
                may_pass.wait(60)

        cloud.intercept = slow_down
        with subprocess.Popen(archive.command(*words), env=archive.environment) as process:
            try:
                eventually("a checkpoint", is_held.is_set)
            finally:
                process.kill()
        may_pass.set()
        first = len(cloud.requests)
        expect_equal(archive.ask(*words), usual, "the resumed restore")
        repeated = [r.path for r in cloud.requests[first:] if re.search("/snap|/000$", r.path)]
        expect_equal(repeated, [], "objects that were read again")


def time_formats() -> None:
    """--to-time takes Unix time and the usual forms of a zone, and refuses to guess."""
    with Archive() as archive, archive.cluster() as cluster:
        archive.catch_up(cluster.start())
        unix = int(time.time()) + 1
        eventually("the next second", lambda: time.time() > unix)
        archive.catch_up(cluster)
        utc = datetime.fromtimestamp(unix, UTC)
        local = utc.astimezone(timezone(-timedelta(hours=5)))
        plain = f"{utc:%Y-%m-%d %H:%M:%S}"
        forms = [unix, f"@{unix}.000", unix * 1000, f"{local:%Y-%m-%dT%H:%M:%S%z}"]
        forms += [plain + end for end in (" UTC", "+0000", " +00:00", "+00", ".0 +0000 UTC", "z")]
        output = ["--output", archive.folder / "backup"]
        results = [archive.ask("restore", "--to-time", form, *output) for form in forms]
        expect_equal(results, [results[0]] * len(forms), "the results")
        for form in (
            plain,
            f"{plain} CET",
            f"{plain}+2500",
            "20261121",
            "9" * 30,
            "1.2.3",
            "é" * 20,
        ):
            archive.expect_no_restore("invalid --to-time", "--to-time", form)


def body(options: argparse.Namespace) -> None:
    checks = [idle_cost, upload_interval, one_group_down, damaged_end, ended_history, full_store]
    checks += [prune, interrupted_restore, killed_restore, time_formats]
    run_checks(select_checks(checks, options.names))


if __name__ == "__main__":
    run(__doc__, body, add_check_names, limit=1200)
