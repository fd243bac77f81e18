# SPDX-License-Identifier: Apache-2.0
"""Cold values stay within their disk and memory: on full disks, without a peer, in long members."""

# [test]
# topic = "cold"
# tier = "nightly"
# needs = ["binaries", "root", "loop-devices"]
# seconds = 40
# settings = ["io-threads"]
# mode = "both"
# no_sharded_setting = "it starts sharded clusters itself"

import argparse
import time

import _harness  # noqa: F401
import power
import tiering
import usage
import wire
from cluster import Cluster, expect, wait_until
from script import run, say
from sharded import Sharded, add_check_names, expect_equal, pipeline, run_checks, select_checks
from tiering import MIB, Peaks

LIMIT = 64 * MIB
TIMEOUT = 60


def value(number: int, size: int) -> bytes:
    return b"%0*d" % (size, number)


def write(connection: wire.Wire, numbers: range, size: int) -> list[int]:
    """Sets keys in one pipeline. Returns those that were not refused for lack of space."""
    accepted = []
    connection.send_bytes(b"".join(wire.encode("SET", n, value(n, size)) for n in numbers))
    for number in numbers:
        reply = connection.receive()
        expect(reply == "OK" or str(reply).startswith("NOSPACE "), f"SET got {reply}")
        if reply == "OK":
            accepted.append(number)
    return accepted


def fill(connection: wire.Wire, first: int, size: int, most: int, seconds: float) -> list[int]:
    """Writes `most` keys, or until nothing is accepted for so many seconds."""
    keys: list[int] = []
    last = time.monotonic()
    while len(keys) < most and time.monotonic() - last < seconds:
        accepted = write(connection, range(first, first + 200), size)
        keys += accepted
        if accepted:
            first, last = first + 200, time.monotonic()
        else:
            time.sleep(0.1)
    return keys


def deletes_free_a_full_disk(groups: int = 1) -> None:
    """After scattered deletes on a disk that the data has filled, the space comes back."""
    size = 4000
    with Sharded(1, groups) as cluster:
        disk = power.Disk(cluster.folder, "disk", megabytes=200)
        member = cluster.members[0]

        def restart() -> wire.Wire:
            member.kill()
            return cluster.start(TIMEOUT).proxy(member, TIMEOUT)

        try:
            disk.mount()
            member.data = disk.mountpoint / "data"
            tiering.configure(member, LIMIT)
            with cluster.start().proxy(member, TIMEOUT) as connection:
                keys = fill(connection, 0, size, most=60_000, seconds=3)
            expect(25_000 < len(keys) < 60_000, f"the disk took {len(keys):,} values")
            kept = keys[::4]
            with restart() as connection:
                pipeline(connection, [["DEL", key] for key in sorted(set(keys) - set(kept))])
                start = time.monotonic()
                added = fill(connection, 1_000_000, size, most=len(keys) // 2, seconds=30)
            seconds = time.monotonic() - start
            say(f"  {len(keys):,} values fit, and {len(added):,} more within {seconds:.1f} s")
            expect(len(added) >= len(keys) // 2, f"only {len(added):,} more values fit")
            with restart() as connection:
                found = pipeline(connection, [["GET", key] for key in kept + added])
            expect(found == [value(key, size) for key in kept + added], "some values are wrong")
        finally:
            cluster.end()
            disk.unmount()


def groups_share_a_full_disk() -> None:
    """The same holds for several groups on one disk."""
    deletes_free_a_full_disk(groups=6)


def dead_follower_keeps_no_files() -> None:
    """A follower that is down costs the leader no disk space, and catches up when it returns."""
    count, size = 2500, 20_000
    with Cluster() as cluster:
        for member in cluster.members:
            tiering.configure(member, LIMIT)
            member.environment["KVD_SNAPSHOT_LOG"] = "8mi"
        leader = cluster.start().leader()
        dead, other = cluster.followers()
        dead.kill()
        with leader.connect(TIMEOUT) as connection:
            for first in [*range(0, count, 100)] * 6:
                expect_equal(len(write(connection, range(first, first + 100), size)), 100, "writes")

        def is_small() -> bool:
            return tiering.disk_bytes(leader.data / "values") < 2 * count * size

        wait_until("the leader's value files take less than twice the data", is_small, 20, 0.2)
        sizes = [tiering.disk_bytes(member.data) // MIB for member in (leader, other)]
        say(f"  the leader's directory takes {sizes[0]} MiB, and the follower's {sizes[1]} MiB")
        cluster.start(TIMEOUT).wait_equal(TIMEOUT)


def long_members() -> None:
    """A job queue with members of 16 kB stays within the limit, and restores in linear time."""
    count, size = 12_000, 16_000
    peaks = Peaks(LIMIT)
    with Cluster(1) as cluster, Cluster(1) as restored:
        for member in (cluster.members[0], restored.members[0]):
            tiering.configure(member, LIMIT)
        with cluster.start().leader().connect(TIMEOUT) as connection:
            for first in range(0, count, 20):
                jobs = range(first, first + 20)
                pipeline(connection, [["ZADD", "jobs", n // 3, value(n, size)] for n in jobs])
        peaks.record(cluster.leader())
        file, endpoint = cluster.folder / "backup", f"127.0.0.1:{cluster.leader().client_port}"
        peaks.run("save", "kvcli", "--endpoints", endpoint, "snapshot", "save", file)
        member = restored.members[0]
        peaks.run("restore", "kvcli", "snapshot", "restore", file, "--data-dir", member.data)
        with restored.start(TIMEOUT).leader().connect(TIMEOUT) as connection:
            for number in range(0, count, 997):
                expect_equal(connection.call("ZRANK", "jobs", value(number, size)), number, "rank")
        ratio = usage.io_counters(member.process.pid)["rchar"] / (count * size)
        peaks.record(member, "restored member")
        say(f"  peak {peaks.highest // MIB} MiB; the restore read the data {ratio:.1f} times")
        expect(ratio < 10, f"the restore read the data {ratio:.1f} times")
        peaks.check()


def body(options: argparse.Namespace) -> None:
    tiering.ignore_inherited_limits()
    power.enter_namespace()
    power.require_loop_device()
    checks = [
        deletes_free_a_full_disk,
        groups_share_a_full_disk,
        dead_follower_keeps_no_files,
        long_members,
    ]
    run_checks(select_checks(checks, options.names))


if __name__ == "__main__":
    run(__doc__, body, add_check_names, limit=600)
