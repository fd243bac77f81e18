# SPDX-License-Identifier: Apache-2.0
"""Measures the lag of a standby and an archive, their cost to the primary, and a planned switch.

The primary has three nodes, and the standby one. For the lag and the switch, they are 80 ms apart.
"""

# [test]
# topic = "benchmarks"
# tier = "manual"
# needs = ["binaries", "root"]
# seconds = 200
# timed = true

import argparse
import os
import statistics
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from pathlib import Path

import _harness  # noqa: F401
import wire
from archives import MinioArchive, metric
from cluster import expect
from distant_regions import long_link
from regions import Region, Transfers, pair
from script import run, say, spread, target

CONNECTIONS = 50
SECONDS = 4


def write(cluster: Region, rate: float | None = None) -> float:
    """Keeps one SET of 256 bytes in flight on each connection, and returns the writes per second."""
    with ExitStack() as stack:
        leader = cluster.leader()
        sockets = [stack.enter_context(cluster.proxy(leader)).socket for _ in range(CONNECTIONS)]
        requests = [wire.encode("SET", f"key:{number}", "v" * 256) for number in range(10_000)]
        start, count = time.monotonic(), 0
        while (elapsed := time.monotonic() - start) < SECONDS:
            if rate:
                time.sleep(max(0, count / rate - elapsed))
            for connection in sockets:
                connection.sendall(requests[count % len(requests)])
                count += 1
            expect(all(s.recv(64) == b"+OK\r\n" for s in sockets), "a write has failed")
        return count / elapsed


def cpu_seconds(cluster: Region) -> float:
    rows = [Path(f"/proc/{m.process.pid}/stat").read_text().split() for m in cluster.members]
    return sum(int(row[13]) + int(row[14]) for row in rows) / os.sysconf("SC_CLK_TCK")


def compare(name: str, shipped: Region, plain: Region) -> float:
    """Alternates between two clusters, and returns the peak rate without shipping."""
    rates: list[list[float]] = [[], []]
    costs: list[list[float]] = [[], []]
    for _ in range(3):
        for index, cluster in enumerate((shipped, plain)):
            before = cpu_seconds(cluster)
            rates[index].append(write(cluster))
            costs[index].append((cpu_seconds(cluster) - before) / rates[index][-1])
    with_it, without = map(statistics.median, rates)
    cost = statistics.median(costs[0]) / statistics.median(costs[1])
    say(
        f"{name}: {with_it:,.0f} writes/s, {without:,.0f} without ({with_it / without:.2f}×); CPU per write {cost:.2f}×"
    )
    target(with_it >= 0.9 * without, "the primary loses at most 10 % of its throughput")
    return without


def during_load(cluster: Region, rate: float) -> Iterator[int]:
    with ThreadPoolExecutor(1) as pool:
        load, number = pool.submit(write, cluster, rate), 0
        while not load.done():
            time.sleep(0.037)
            yield (number := number + 1)
        say(f"at {load.result():,.0f} writes/s:")


@contextmanager
def distant(groups: int) -> Iterator[tuple[Region, Region]]:
    with (
        Region(3, groups, insecure=True) as primary,
        Region(1, 1, insecure=True) as standby,
        long_link(primary, standby),
    ):
        standby.members[0].environment["KVD_STANDBY_OF"] = ",".join(primary.addresses)
        primary.start()
        standby.start().wait_for(primary)
        yield primary, standby


def measure_standby(primary: Region, standby: Region, peak: float) -> None:
    lags = []
    with primary.proxy() as writer, standby.proxy() as reader:
        reader.call("READONLY")
        for number in during_load(primary, peak / 2):
            writer.call("SET", f"probe:{number}", 1)
            start = time.monotonic()
            while not reader.call("EXISTS", f"probe:{number}"):
                time.sleep(0.005)
            lags.append(time.monotonic() - start)
    say(f"from acknowledged to readable on the standby: {spread(lags)}")
    target(max(lags) < 0.25, "the standby lags by under 250 ms")
    with Transfers(primary, standby) as transfers:
        transfers.advance()
        start = time.monotonic()
        primary.yield_to(standby)
        standby.call("MSET", *(word for number in range(16) for word in (number, 1)))
        pause = time.monotonic() - start
    say(f"from the start of a switch to a write in all groups: {1000 * pause:.0f} ms")
    target(pause < 1, "a planned switch stops writes for under 1 s")


def measure_archive(groups: int, plain: Region) -> None:
    with MinioArchive() as archive, archive.cluster(3, groups) as primary:
        archive.catch_up(primary.start())
        peak = compare("archive", primary, plain)
        lags = [metric(primary, "lag_seconds") for _ in during_load(primary, peak / 2)]
    say(f"the archive's lag metric: {spread(lags)}")
    target(max(lags) < 2, "the archive lags by under 2 s")


def body(_: argparse.Namespace) -> None:
    peaks = {}
    for groups in (1, 4):
        say(f"groups: {groups}")
        with Region(3, groups) as plain:
            plain.start()
            with pair(groups, sizes=(3, 1)) as (primary, _standby):
                peaks[groups] = compare("standby", primary, plain)
            measure_archive(groups, plain)
    for groups, peak in peaks.items():
        say(f"groups: {groups}, 80 ms apart")
        with distant(groups) as (primary, standby):
            measure_standby(primary, standby, peak)


if __name__ == "__main__":
    run(__doc__, body)
