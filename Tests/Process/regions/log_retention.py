# SPDX-License-Identifier: Apache-2.0
"""The log is kept for an archive, a standby and a merge, and given up before a disk is full."""

# [test]
# topic = "regions"
# tier = "nightly"
# needs = ["binaries", "root"]
# seconds = 90
# cores = 0.5
# settings = ["cold", "sharded"]

import argparse
import os
import re
from collections.abc import Iterator
from contextlib import contextmanager

import _harness  # noqa: F401
from archives import Archive, eventually, fetch, now
from cluster import Member, expect
from debian_root import call
from proxied import group_count
from regions import Region, pair
from rejoins import Report, send, small_pair, split
from script import run, say
from sharded import add_check_names, expect_equal, pipeline, select_checks, with_http

LOSS = "gave up retained log"


def write(region: Region, megabytes: int, tag: str = "") -> None:
    region.call("MGET", *(f"{tag}big:{n}" for n in range(16)))
    with region.proxy(timeout=60) as connection:
        for turn in range(megabytes):
            commands = [["SET", f"{tag}big:{n}", f"{turn:08}" * 8192] for n in range(16)]
            expect_equal(set(pipeline(connection, commands)), {"OK"}, "the replies")


def figure(member: Member, name: str) -> int:
    text = fetch(member, "/metrics")
    return int(re.findall(rf"^raft_retained_log_{name} (\d+)", text, re.MULTILINE)[0])


def wait_held(region: Region, groups: int, receiver: str) -> None:
    """Waits until every replica has recorded a hold."""

    def is_held(member: Member) -> bool:
        files = member.data.rglob("holds")
        return sum(receiver.encode() in f.read_bytes() for f in files) >= groups + (groups > 1)

    eventually("the holds", lambda: all(map(is_held, region.alive)))


def wait_released(region: Region) -> None:
    eventually("no retained files", lambda: not list(region.folder.rglob("*.kept")))


def restart(region: Region) -> None:
    region.end()
    region.restart(*region.members)


@contextmanager
def outage(archive: Archive) -> Iterator[None]:
    away = archive.root.rename(archive.folder / "away")
    archive.root.touch()
    yield
    archive.root.unlink()
    away.rename(archive.root)


def archive_outage(groups: int) -> None:
    """250 MB are written with the default settings while the store is down."""
    with Archive() as archive, archive.cluster(1, groups) as cluster:
        archive.catch_up(cluster.start())
        with outage(archive):
            cluster.call("SET", "early", 1)
            early = now(-0.05)
            cluster.call("BLPOP", "nothing", 0.2)
            write(cluster, 250, "{one}")
            expect(figure(cluster.members[0], "bytes") > 50 << 20, "the metric of retained bytes")
        archive.catch_up(cluster)
        archive.ask("verify")
        expect_equal(len(archive.ranges()), 1, "the ranges")
        archive.expect_restore({b"early": b"1"}, "--to-time", early)
        wait_released(cluster)


def archive_after_failover(groups: int) -> None:
    """The writer is lost, and one of the other two nodes has missed a part of the log."""
    with Archive() as archive, archive.cluster(3, groups, snapshot_log="1mb") as cluster:
        archive.catch_up(cluster.start())
        wait_held(cluster, groups, "archive")
        with outage(archive):
            writer = cluster.leader()
            absent = next(member for member in cluster.members if member is not writer)
            absent.kill()
            cluster.strings()
            write(cluster, 40, "{one}")
            cluster.restart(absent)
            restart(cluster)
            if groups == 1:
                cluster.call("KV.MOVELEADER", absent.id)
            writer.kill()
            # The read waits for new leaders.
            cluster.strings()
            cluster.call("SET", "last", 1)
        archive.catch_up(cluster)
        archive.ask("verify")
        expect_equal(cluster.count_in_logs("has a gap"), 0, "gaps")
        archive.expect_restore(cluster.strings())


def standby_away(groups: int) -> None:
    with pair(groups, sizes=(3, 1), snapshot_log="1mb") as (primary, standby):
        wait_held(primary, groups, standby.region()["cluster"])
        # Until it has applied a write after its copy, a standby reports `copying` at each start.
        primary.call("SET", "first", 1)
        standby.wait_for(primary)
        standby.end()
        write(primary, 20, "{one}")
        if groups > 1:
            primary.admin("ADD", 1)
            primary.settle()
        restart(primary)
        write(primary, 30)
        primary.leader().kill()
        primary.strings()
        primary.call("SET", "last", 1)
        standby.restart(*standby.members)
        standby.expect_copy_of(primary)
        expect("state=copying" not in standby.members[0].log.read_text(), "a new copy")
        primary.restart(*(m for m in primary.members if m not in primary.alive))
        wait_released(primary)


def merge_after_backups(groups: int) -> None:
    """The superseded primary takes two backups, and is restarted."""
    with small_pair(groups) as (old, new):
        write(old, 6, "{one}")
        old.kvcli("snapshot", "save", old.folder / "before.kvd")
        split(old, new)
        old.call("SET", "unshipped", 1)
        old.call("ACL", "SETUSER", "standby", "+kv.ship")
        old.wait_state("superseded")
        for name in ("first", "second", "third"):
            old.kvcli("snapshot", "save", old.folder / f"{name}.kvd", "--consistency", "stale")
            restart(old)
        Report(old, new, "--merge").expect(merge="unshipped")
        expect_equal(new.call("GET", "unshipped"), b"1", "the merged key")
        wait_released(old)


def merge_after_many_writes(groups: int) -> None:
    """Both primaries have compacted their logs since the promotion."""
    with small_pair(groups, snapshot_log="4mb") as (old, new):
        write(old, 12, "{one}")
        split(old, new)
        send(old, "SET {one}revoked old; SET free old")
        send(new, "SET {one}revoked new; DEL {one}revoked")
        write(old, 30, "{one}")
        write(new, 45, "{one}")
        restart(new)
        write(new, 45, "{one}")
        report = Report(old, new, "--merge")
        report.expect(merge="free", unverified="")
        expect(report.lines["{one}revoked"].startswith("conflict"), report.text)
        expect_equal(new.call("MGET", "{one}revoked", "free"), [None, b"old"], "the values")
        wait_released(new)


def forgotten_primary(groups: int) -> None:
    with small_pair(groups, snapshot_log="1mb") as (old, new):
        split(old, new)
        old.end()
        write(new, 24, "{one}")
        eventually("retained files", lambda: list(new.folder.rglob("*.kept")))
        new.call("KV.REGION", "FORGET")
        wait_released(new)


def limited_budget(groups: int) -> None:
    settings = {"snapshot_log": "1mb", "max_retained_log": "8mi"}
    with Archive() as archive, archive.cluster(1, groups, **settings) as cluster:
        archive.catch_up(cluster.start())
        with outage(archive):
            write(cluster, 60)
            member = cluster.members[0]
            eventually("a loss", lambda: figure(member, "losses_total") > 0)
            eventually("the budget", lambda: figure(member, "bytes") <= 8 << 20)
        expect_equal(figure(member, "budget_bytes"), 8 << 20, "the budget")
        expect(re.search(f"{LOSS}.*receiver=archive", member.log.read_text()), "the log line")


def small_disk(groups: int) -> None:
    """The retained log makes way for another program's file, and for the cluster's own data."""
    with Archive() as archive, Region(1, groups, archive=archive.url) as cluster:
        with_http(cluster)
        member = cluster.members[0]
        member.data.mkdir(exist_ok=True)
        call("mount", "-t", "tmpfs", "-o", "size=256m,mode=700", "disk", member.data)
        try:
            archive.catch_up(cluster.start())
            with outage(archive):
                while figure(member, "bytes") < 24 << 20:
                    expect_equal(figure(member, "losses_total"), 0, "losses within the budget")
                    write(cluster, 4, "{one}")
                space = os.statvfs(member.data)
                size = space.f_bavail * space.f_frsize - (50 << 20)
                with (member.data / "other").open("wb") as file:
                    os.posix_fallocate(file.fileno(), 0, size)
                eventually("a loss without a write", lambda: LOSS in member.log.read_text())
                (member.data / "other").unlink()
            archive.catch_up(cluster)
            with outage(archive):
                write(cluster, 300, "{one}")
            expect(figure(member, "losses_total") >= 2, "the second loss")
            expect_equal(cluster.count_in_logs("disk is full"), 0, "reports of a full disk")
        finally:
            cluster.end()
            call("umount", "--lazy", member.data)


CHECKS = [
    archive_outage,
    archive_after_failover,
    standby_away,
    merge_after_backups,
    merge_after_many_writes,
    forgotten_primary,
    limited_budget,
    small_disk,
]


def body(options: argparse.Namespace) -> None:
    groups = group_count(2)
    for check in select_checks(CHECKS, options.names):
        check(groups)
        say(f"ok: {check.__name__}, groups={groups}")


if __name__ == "__main__":
    run(__doc__, body, add_check_names)
