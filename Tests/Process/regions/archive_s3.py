# SPDX-License-Identifier: Apache-2.0
"""A restore from MinIO has exactly the writes before a FLUSHALL, despite kills and an outage."""

# [test]
# topic = "regions"
# tier = "nightly"
# needs = ["binaries", "micromamba"]
# seconds = 35
# cores = 0.5
# settings = ["sharded"]

import argparse
import json
import re
import threading

import _harness  # noqa: F401
from archives import MinioArchive, eventually, fetch, metric, now
from cluster import expect
from proxied import group_count
from regions import Transfers
from script import run, say
from sharded import TIMEOUT, add_check_names, expect_equal, run_checks, select_checks, slot_of
from store_proxy import proxied


def mistaken_flush() -> None:
    """The data is restored to just before the flush, and to times with transfers and moves."""
    groups = group_count()
    with (
        MinioArchive() as archive,
        archive.cluster(
            3, groups, archive_snapshot_interval="10s", archive_retention="1h"
        ) as cluster,
    ):
        archive.catch_up(cluster.start())
        # Times under load, with the transfers that were acknowledged well before and well after.
        samples = []
        with Transfers(cluster) as transfers:
            for number, account in enumerate(Transfers.ACCOUNTS[:3]):
                least = transfers.count
                transfers.advance()
                if groups > 1:
                    target = cluster.owner(account).id % groups + 1
                    cluster.admin("MOVE", slot_of(account), slot_of(account), target)
                transfers.advance(2)
                moment = now()
                transfers.advance()
                samples.append((moment, least, transfers.count))
                if number == 0:
                    say(f"  lag under load: {metric(cluster, 'lag_seconds')} s")
                if number == 1:
                    archive.stop()
                    eventually("the lag rises", lambda: metric(cluster, "lag_seconds") > 3)
                    eventually("an error", lambda: metric(cluster, "errors_total"))
                leader = cluster.leader(TIMEOUT)
                leader.kill()
                transfers.advance()
                cluster.restart(leader)
                if number == 1:
                    archive.start()
                if groups > 1:
                    cluster.settle()
            transfers.advance()
        wanted = cluster.strings()
        expect_equal(int(wanted[b"transfers"]), transfers.count, "acknowledged transfers")
        with cluster.proxy() as connection:
            for key in (b"last:%d" % number for number in range(20)):
                connection.call("SET", key, key)
                wanted[key] = key
            connection.call("FLUSHALL")
        archive.catch_up(cluster)
        cluster.call("MSET", "after", 1, "last:0", "again")
        archive.catch_up(cluster)
        eventually("the lag falls", lambda: metric(cluster, "lag_seconds") < 2)
        cluster.end()

        archive.ask("verify")
        flushes = archive.ask("list", "--command", "FLUSHALL")
        expect(len(flushes) >= groups, f"the entries of the flush: {flushes}")
        expect(archive.ask("list", "--command", "EVAL", "--limit", 1), "no transfer was found")
        archive.expect_restore(wanted, "--before", flushes[-1]["position"], size=3)
        archive.expect_restore({b"after": b"1", b"last:0": b"again"})
        for moment, least, most in samples:
            with archive.restored("--to-time", moment) as restored:
                Transfers.expect_whole(restored)
                count = int(restored.call("GET", "transfers"))
                expect(least < count < most, f"{count} transfers, not from {least} to {most}")


def wrong_settings() -> None:
    """A wrong secret or bucket is named, and kvd keeps serving."""
    with MinioArchive() as archive:
        archive.write_credentials("wrong-secret")
        archive.expect_failure("secret access key is wrong", "list")
        with archive.cluster() as cluster:
            cluster.start()
            eventually("a log line", lambda: cluster.count_in_logs("secret access key is wrong"))
            status = json.loads(fetch(cluster.members[0], "/v1/cluster"))["archive"]
            expect("secret access key is wrong" in status["problem"], str(status))
            cluster.call("SET", "key", 1)
            archive.write_credentials(archive.SECRET)
            archive.catch_up(cluster)
            expect_equal(cluster.count_in_logs("wrong-secret"), 0, "secrets in the log")
        archive.expect_restore({b"key": b"1"})
        with archive.cluster(archive="s3://absent/kvd") as cluster:
            cluster.start()
            eventually("a log line", lambda: cluster.count_in_logs("'absent' does not exist"))
            cluster.call("SET", "key", 1)


def tls() -> None:
    """kvd and kvcli reach the store over TLS, and kvcli refuses an unknown CA."""
    with MinioArchive(uses_tls=True) as archive, archive.cluster(1, group_count()) as cluster:
        wanted = {b"key:%d" % number: b"x" * (500_000 + number) for number in range(20)}
        cluster.start()
        for key, value in wanted.items():
            cluster.call("SET", key, value)
        archive.catch_up(cluster)
        archive.expect_restore(wanted)
        del archive.access["archive_ca_cert_file"]
        archive.expect_failure("TLS failed", "list")


def slow_snapshot() -> None:
    """The log is archived during a slow upload, and retention keeps what that snapshot needs."""
    is_held, may_pass = threading.Event(), threading.Event()

    def hold(data: bytes) -> None:
        if re.match(rb"PUT \S+/snapshots/(?!0{12})", data):
            is_held.set()
            may_pass.wait(TIMEOUT)

    with (
        MinioArchive() as archive,
        proxied(archive, hold),
        archive.cluster(archive_retention="2s", archive_snapshot_interval="2s") as cluster,
    ):
        archive.catch_up(cluster.start())
        eventually("an upload", is_held.is_set)
        eventually(
            "the window passes",
            lambda: cluster.call("INCR", "count") and metric(cluster, "snapshot_age_seconds") > 6,
        )
        archive.catch_up(cluster)
        archive.expect_restore(cluster.strings())
        may_pass.set()
        eventually("a deletion", lambda: not list(archive.root.glob("backups/*/*/1/0/log/*/*/000")))
        wanted = cluster.strings()
        cluster.end()
        archive.ask("verify")
        archive.expect_restore(wanted)


def concurrent_reads() -> None:
    """A restore requests later segments while it waits for an earlier one."""
    has_later = threading.Event()
    overlaps = []

    def hold(data: bytes) -> None:
        if re.match(rb"GET \S+/000/002 ", data):
            has_later.set()
        if re.match(rb"GET \S+/000/001 ", data):
            overlaps.append(has_later.wait(10))

    with MinioArchive() as archive, archive.cluster() as cluster:
        cluster.start()
        for _ in range(4):
            cluster.call("INCR", "count")
            archive.catch_up(cluster)
        with proxied(archive, hold):
            archive.expect_restore({b"count": b"4"})
        expect_equal(overlaps, [True], "whether the requests overlapped")


def body(options: argparse.Namespace) -> None:
    checks = [mistaken_flush, wrong_settings, tls, slow_snapshot, concurrent_reads]
    run_checks(select_checks(checks, options.names))


if __name__ == "__main__":
    run(__doc__, body, add_check_names, limit=900)
