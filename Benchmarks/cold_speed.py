# SPDX-License-Identifier: Apache-2.0
"""Measures one kvd member whose data is ten times its --resident-memory, beside Kvrocks.

Kvrocks syncs its writes, and has the same memory for its block cache and write buffers. The two
servers of a comparison take turns, and a ratio is the median over the pairs of turns. The files
are read into the page cache before each turn, so only the part `device` makes reads go to the disk.
"""

# [test]
# topic = "benchmarks"
# tier = "manual"
# needs = ["binaries", "micromamba"]
# seconds = 600
# timeout = 3600
# timed = true

import argparse
import itertools
import os
import statistics
import tempfile
import threading
import time
from collections import Counter
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, nullcontext, suppress
from dataclasses import dataclass, field
from functools import cached_property
from pathlib import Path

import _harness  # noqa: F401
import systems
import tiering
import usage
from cluster import Cluster, Member, expect
from replay import Batch, Requests, Result, replay
from script import run, say, target
from sharded import add_check_names, select_checks
from tiering import MIB

#: The connections for bulk writes.
WRITERS = 8


@dataclass(frozen=True)
class Server:
    name: str
    port: int
    pid: int
    folder: Path

    def settle(self) -> None:
        """Lets compaction and snapshots finish, so that they do not slow the other server."""
        deadline = time.monotonic() + 30
        while not usage.is_idle([self.pid], 0.2):
            if time.monotonic() > deadline:
                say(f"  {self.name} is still busy 30 s after its load")
                return


@dataclass
class Turns:
    """One server's share of a comparison."""

    results: list[Result] = field(default_factory=list)
    #: The growth of the fields of /proc/PID/io.
    io: Counter[str] = field(default_factory=Counter)

    @property
    def operations(self) -> int:
        return sum(result.operations for result in self.results)

    def __str__(self) -> str:
        rate = statistics.median(result.rate for result in self.results)
        load = max(result.generator_load for result in self.results)
        return (
            f"{rate:>9,.0f} op/s, {self.io['read_bytes'] / self.operations:>7,.0f} bytes/op from "
            f"the device, generator at {load:.0%} of a core"
        )


def fill_page_cache(folder: Path) -> None:
    """Reads a directory's files. A machine may have dropped those that were written first."""
    for path in folder.rglob("*"):
        with suppress(FileNotFoundError, IsADirectoryError), path.open("rb", 0) as file:
            while file.read(MIB):
                pass


@contextmanager
def without_page_cache(folder: Path) -> Iterator[None]:
    """Drops the cached pages of a directory's files now, and then 20 times per second."""
    is_over = threading.Event()

    def drop() -> None:
        for path in folder.rglob("*"):
            with suppress(FileNotFoundError, IsADirectoryError), path.open("rb", 0) as file:
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)

    def repeat() -> None:
        while not is_over.wait(0.05):
            drop()

    drop()
    thread = threading.Thread(target=repeat, daemon=True)
    thread.start()
    try:
        yield
    finally:
        is_over.set()
        thread.join()


class Bench:
    """Starts and fills each server when a part first needs it."""

    def __init__(self, options: argparse.Namespace, stack: ExitStack) -> None:
        self.options = options
        self.limit = options.limit_mib * MIB
        self.requests = Requests(
            options.data_mb * 1_000_000 // options.value_bytes, options.value_bytes
        )
        self.data_bytes = self.requests.keys * (options.value_bytes + 16)
        self._stack = stack

    def start_kvd(self, stack: ExitStack, limit: int) -> Member:
        cluster = stack.enter_context(Cluster(1))
        tiering.configure(cluster.members[0], limit)
        # A requested scrub reads eight times as fast, and so at the default background rate.
        cluster.members[0].environment["KVD_SCRUB_RATE"] = "1mi"
        return cluster.start().leader()

    def fill(self, server: Server) -> Server:
        result = replay(server.port, self.requests.bulk_writes(range(self.requests.keys)), WRITERS)
        server.settle()
        say(f"{server.name} stored {self.data_bytes / 1e6:,.0f} MB in {result.seconds:.1f} s")
        return server

    def fill_kvd(self, name: str, member: Member) -> Server:
        return self.fill(Server(name, member.client_port, member.process.pid, member.data))

    @cached_property
    def member(self) -> Member:
        return self.start_kvd(self._stack, self.limit)

    @cached_property
    def kvd(self) -> Server:
        return self.fill_kvd("kvd", self.member)

    @cached_property
    def kvrocks(self) -> Server:
        folder = Path(self._stack.enter_context(tempfile.TemporaryDirectory(prefix="kvd-peer-")))
        memory = self.options.limit_mib or max(16, self.options.data_mb // 10)
        system = self._stack.enter_context(systems.kvrocks(folder, memory))
        return self.fill(Server(f"Kvrocks {system.version}", system.port, system.pids[0], folder))

    def value_loads(self) -> int:
        """The number of values that kvd has read for commands, not for compaction."""
        names = ("value_loads", "value_blocking_loads") if self.limit else ()
        loads = sum(tiering.statistic(self.member, name) for name in names)
        moved = tiering.statistic(self.member, "value_compacted_bytes") if self.limit else 0
        return loads - moved // self.options.value_bytes

    def pipelines(self, numbers: list[int], write_share: float) -> list[Batch]:
        return self.requests.pipelines(numbers, self.options.pipeline, write_share)

    def compare(
        self, title: str, other: Server, batches: list[Batch], wanted: float, cached: bool = True
    ) -> Turns:
        """Reports whether kvd reaches `wanted` times the other's rate. Returns kvd's turns."""
        turns = {self.kvd: Turns(), other: Turns()}
        sources = {server: itertools.cycle(batches) for server in turns}
        connections, seconds = self.options.connections, self.options.seconds
        for pair in range(self.options.pairs):
            for server in list(turns)[:: -1 if pair % 2 else 1]:
                if cached:
                    fill_page_cache(server.folder)
                before = usage.io_counters(server.pid)
                with nullcontext() if cached else without_page_cache(server.folder):
                    result = replay(server.port, sources[server], connections, seconds)
                turns[server].results.append(result)
                turns[server].io += Counter(usage.io_counters(server.pid)) - Counter(before)
                server.settle()
        pairs = zip(turns[self.kvd].results, turns[other].results, strict=True)
        ratios = [ours.rate / theirs.rate for ours, theirs in pairs]
        say(title)
        for server, share in turns.items():
            say(f"  {server.name:<14}{share}")
        ratio = statistics.median(ratios)
        found = f"{ratio:.2f}, from {min(ratios):.2f} to {max(ratios):.2f}"
        target(ratio >= wanted, f"{title}: at least {wanted:g} times {other.name} ({found})")
        return turns[self.kvd]


def hot(bench: Bench) -> None:
    """A hundredth of the keys, beside a kvd that has all data in memory."""
    numbers = bench.requests.uniform(200_000, among=bench.requests.keys // 100)
    with ExitStack() as stack:
        other = bench.fill_kvd("kvd in memory", bench.start_kvd(stack, 0))
        reads = bench.pipelines(numbers, 0)
        for server in (bench.kvd, other):
            replay(server.port, reads, bench.options.connections)
        bench.compare("hot GET", other, reads, 0.9)
        bench.compare("hot SET", other, bench.pipelines(numbers, 1), 0.9)


def zipfian(bench: Bench) -> None:
    numbers = bench.requests.zipfian(2 * bench.requests.keys)
    for name, write_share in (("GET", 0), ("SET", 1), ("GET and SET", 0.5)):
        batches = bench.pipelines(numbers, write_share)
        if not write_share:
            for server in (bench.kvd, bench.kvrocks):
                replay(server.port, batches[::-1], bench.options.connections, bench.options.seconds)
        bench.compare(f"Zipfian {name}", bench.kvrocks, batches, 2)


def uniform_reads(bench: Bench, title: str, cached: bool) -> None:
    batches = bench.pipelines(bench.requests.uniform(2 * bench.requests.keys), 0)
    bench.kvd.settle()
    before = bench.value_loads()
    turns = bench.compare(title, bench.kvrocks, batches, 1, cached)
    loads = (bench.value_loads() - before) / turns.operations
    calls = turns.io["syscr"] / turns.operations
    from_device = turns.io["read_bytes"] / turns.operations / bench.options.value_bytes
    say(f"  the page cache {'held' if from_device < 0.1 else 'did not hold'} kvd's files")
    say(f"  kvd made {calls:.2f} read calls per GET, including those on sockets")
    if bench.limit:
        target(loads <= 1, f"{title}: at most one value load per GET ({loads:.2f})")


def uniform(bench: Bench) -> None:
    uniform_reads(bench, "uniform GET", cached=True)


def overwrites(bench: Bench) -> None:
    """Overwrites random keys: as many as there are to reach a steady state, and as many again."""
    steps = [bench.requests.uniform(bench.requests.keys // 20) for _ in range(40)]
    figures = {}
    for server in (bench.kvd, bench.kvrocks):
        sizes, written = [], []
        for numbers in steps:
            replay(server.port, bench.requests.bulk_writes(numbers), WRITERS)
            sizes.append(tiering.disk_bytes(server.folder))
            written.append(usage.io_counters(server.pid)["wchar"])
        server.settle()
        space = max(sizes[20:]) / bench.data_bytes
        amplification = (written[-1] - written[19]) / bench.data_bytes
        figures[server] = space, amplification
        say(
            f"overwrites, {server.name}: disk use peaks at {space:.2f} times the data, "
            f"{amplification:.2f} bytes are written per byte stored (log included), "
            f"peak memory {usage.peak_bytes(server.pid) / MIB:.0f} MiB"
        )
    space, amplification = figures[bench.kvd]
    target(space <= 2, f"disk use at most twice the data ({space:.2f})")
    target(amplification <= 4, f"at most 4 bytes written per byte stored ({amplification:.2f})")


def device(bench: Bench) -> None:
    uniform_reads(bench, "uniform GET without the page cache", cached=False)


def scrub(bench: Bench) -> None:
    """The CPU time of a scrub at the background rate, which bounds what it takes from commands."""
    pid, seconds = bench.kvd.pid, 20
    bench.kvd.settle()
    before = usage.cpu_seconds(pid), usage.io_counters(pid)["rchar"]
    with bench.member.connect() as connection:
        connection.call("KV.SCRUB")
    time.sleep(seconds)
    share = (usage.cpu_seconds(pid) - before[0]) / seconds
    say(f"a scrub reads {(usage.io_counters(pid)['rchar'] - before[1]) / seconds / MIB:.1f} MiB/s")
    target(share <= 0.05, f"a scrub takes at most 5 % of a core ({share:.1%})")


def restart(bench: Bench) -> None:
    """The time until the first read, with the limit and without it. This part ends the server."""
    member, folder = bench.member, bench.kvd.folder

    def seconds_to_start(limit: int) -> float:
        member.kill()
        tiering.configure(member, limit)
        fill_page_cache(folder)
        start = time.monotonic()
        member.start()
        member.wait_ready(600)
        with member.connect(600) as connection:
            expect(connection.call("GET", f"key:{0:012}"), "a key is missing after the restart")
        seconds = time.monotonic() - start
        read = usage.io_counters(member.process.pid)["rchar"]
        kind = "with" if limit else "without"
        say(f"a start {kind} the limit takes {seconds:.2f} s, and reads {read / 1e6:,.0f} MB")
        return seconds

    ratio = seconds_to_start(bench.limit) / seconds_to_start(0)
    target(ratio <= 0.2, f"a restart takes at most a fifth of loading all data ({ratio:.2f})")


PARTS = [hot, zipfian, uniform, scrub, overwrites, device, restart]


def body(options: argparse.Namespace) -> None:
    tiering.ignore_inherited_limits()
    chosen = select_checks(PARTS, options.names)
    limit = f"a limit of {options.limit_mib} MiB" if options.limit_mib else "no limit"
    say(
        f"{limit}, values of {options.value_bytes:,} bytes, {options.connections} connections "
        f"with pipelines of {options.pipeline}, {options.pairs} pairs of {options.seconds:g} s"
    )
    with ExitStack() as stack:
        bench = Bench(options, stack)
        for part in PARTS:
            if part in chosen:
                part(bench)


def add_options(parser: argparse.ArgumentParser) -> None:
    add_check_names(parser)
    tiering.add_limit_option(parser, default=128)
    parser.add_argument("--data-mb", type=int, default=1280)
    parser.add_argument("--value-bytes", type=int, default=2048)
    parser.add_argument("--connections", type=int, default=32)
    parser.add_argument("--pipeline", type=int, default=16)
    parser.add_argument("--pairs", type=int, default=3, help="of turns in each comparison")
    parser.add_argument("--seconds", type=float, default=3, help="of each turn")
    parser.epilog = f"The parts are: {', '.join(part.__name__ for part in PARTS)}."


if __name__ == "__main__":
    run(__doc__, body, add_options, limit=3600)
