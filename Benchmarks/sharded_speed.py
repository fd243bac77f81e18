# SPDX-License-Identifier: Apache-2.0
"""Measures the costs of sharding. Each figure is paired with a reference from the same run."""

# [test]
# topic = "benchmarks"
# tier = "manual"
# needs = ["binaries"]
# seconds = 200
# timed = true

import argparse
import itertools
import statistics
import threading
import time
from contextlib import ExitStack

import _harness  # noqa: F401
import usage
import wire
from cluster import expect, wait_until
from script import run, say, spread, target
from sharded import (
    TIMEOUT,
    Sharded,
    add_check_names,
    expect_equal,
    pipeline,
    select_checks,
    slot_of,
)

VALUE = b"x" * 256
#: The commands per second that each group is offered, and the commands in each pipeline.
RATE, BATCH = 3200, 32


def start(stack: ExitStack, groups: int, options: argparse.Namespace) -> Sharded:
    cluster = Sharded(groups=groups, election_timeout=options.election_timeout)
    return stack.enter_context(cluster).start()


def timed_move(cluster: Sharded, first: int, last: int, group: int) -> tuple[float, float]:
    """Moves slots, and returns when that began and ended."""
    begin = time.monotonic()
    cluster.admin("MOVE", first, last, group)
    wait_until("the move", lambda: cluster.progress()["settled"], 10 * TIMEOUT, interval=0.02)
    return begin, time.monotonic()


class Probe:
    """Writes one key through the proxy port all the time. Any error fails the benchmark."""

    def __init__(self, cluster: Sharded, key: str) -> None:
        self._spans: list[tuple[float, float]] = []
        self._error: Exception | None = None
        self._stopping = threading.Event()
        self._thread = threading.Thread(target=self._run, args=(cluster, key), daemon=True)
        self._thread.start()

    def stop(self) -> None:
        self._stopping.set()
        self._thread.join()
        expect(not self._error, f"a write failed during a move: {self._error}")

    def longest(self, begin: float, end: float) -> float:
        """The duration of the slowest write that overlaps a period."""
        return max((b - a for a, b in self._spans if a < end and b > begin), default=0)

    def _run(self, cluster: Sharded, key: str) -> None:
        try:
            with cluster.proxy() as proxy:
                while not self._stopping.wait(0.001):
                    begin = time.monotonic()
                    proxy.call("SET", key, VALUE)
                    self._spans.append((begin, time.monotonic()))
        except (wire.ReplyError, wire.Disconnected) as error:
            self._error = error


def pause(stack: ExitStack, options: argparse.Namespace) -> None:
    """The slowest write during each move of a slot, and in an equal period without a move."""
    cluster = start(stack, 2, options)
    groups = cluster.groups()
    key = groups[0].key("moving")
    with cluster.proxy() as proxy:
        pipeline(proxy, [["SET", f"{key}{number}", VALUE] for number in range(1000)])
    probes = {
        "the moving slot": [Probe(cluster, key)],
        "other slots of both groups": [Probe(cluster, group.key("other")) for group in groups],
    }
    moves, rests = [], []
    for number in range(options.moves):
        begin, end = timed_move(cluster, slot_of(key), slot_of(key), groups[1 - number % 2].id)
        moves.append((begin, end))
        # The same polling as during the move, so that the load is equal.
        while time.monotonic() < end + 0.1 + end - begin:
            cluster.progress()
            time.sleep(0.02)
        rests.append((end + 0.1, time.monotonic()))
    medians = []
    for name, members in probes.items():
        for probe in members:
            probe.stop()
        during, without = (
            [max(probe.longest(*period) for probe in members) for period in periods]
            for periods in (moves, rests)
        )
        say(f"slowest write to {name}: {spread(during)}; without a move {spread(without)}")
        medians.append((statistics.median(during), statistics.median(without)))
    target(medians[0][0] <= 0.05, "a moving slot is unavailable for at most 50 ms at the median")
    target(
        medians[1][0] <= 2 * medians[1][1],
        "other slots get no error, and their slowest write takes at most twice as long",
    )


def copy(stack: ExitStack, options: argparse.Namespace) -> None:
    """The rate at which slots move there and back, and at which a client has written them."""
    cluster = start(stack, 2, options)
    source, other = cluster.groups()
    names = filter(source.owns, (f"key:{number}" for number in itertools.count()))
    keys = list(itertools.islice(names, options.megabytes * 1000))
    with cluster.node(source.leader).connect(TIMEOUT) as connection:
        begin = time.monotonic()
        pipeline(connection, [["SET", key, b"x" * 1000] for key in keys])
        written = options.megabytes / (time.monotonic() - begin)
    rates = []
    for group in (other, source, other):
        begin, end = timed_move(cluster, *source.slots[0], group.id)
        rates.append(options.megabytes / (end - begin))
    with cluster.proxy() as proxy:
        expect_equal(proxy.call("DBSIZE"), len(keys), "the keys after the moves")
    say(
        f"moving {options.megabytes} MB in values of 1 kB: {spread(rates, 'MB/s', 1)}; "
        f"one client writes them at {written:.0f} MB/s"
    )
    target(statistics.median(rates) >= 30, "a move copies at least 30 MB/s")


def cpu_seconds(cluster: Sharded) -> float:
    return sum(usage.cpu_seconds(member.process.pid) for member in cluster.members)


def apply_load(cluster: Sharded, command: str, rate: float, seconds: float) -> tuple[float, float]:
    """Returns the CPU seconds of all nodes per operation, and the operations/s of each group."""
    reply = b"+OK\r\n" if command == "SET" else b"$%d\r\n%s\r\n" % (len(VALUE), VALUE)
    value = [VALUE] if command == "SET" else []
    with ExitStack() as stack:
        batches = {}
        for group in cluster.groups():
            connection = stack.enter_context(cluster.node(group.leader).connect(TIMEOUT))
            keys = (f"{group.key('load')}{number}" for number in range(BATCH))
            batches[connection] = b"".join(wire.encode(command, key, *value) for key in keys)
        rounds = round(seconds * rate / BATCH)
        begin, before = time.monotonic(), cpu_seconds(cluster)
        for number in range(1, rounds + 1):
            for connection, batch in batches.items():
                connection.send_bytes(batch)
            for connection in batches:
                replies = connection.reader.read(len(reply) * BATCH)
                expect(replies == reply * BATCH, f"{command} failed: {replies[:200]}")
            time.sleep(max(0, begin + number * BATCH / rate - time.monotonic()))
        cost = (cpu_seconds(cluster) - before) / (rounds * BATCH * len(batches))
        return cost, rounds * BATCH / (time.monotonic() - begin)


def cpu(stack: ExitStack, options: argparse.Namespace) -> None:
    """The CPU time per operation of an unsharded cluster and of one with 8 groups, in turns."""
    clusters = {groups: start(stack, groups, options) for groups in (1, 8)}
    for command in ("SET", "GET"):
        pairs = []
        for _ in range(options.pairs):
            many = apply_load(clusters[8], command, RATE, options.seconds)
            # If the machine is too slow for that rate, one group gets the same lower rate.
            pairs.append((apply_load(clusters[1], command, many[1], options.seconds), many))
        for groups, samples in zip(clusters, zip(*pairs, strict=True), strict=True):
            cost, rate = map(statistics.median, zip(*samples, strict=True))
            say(f"{command}, groups: {groups}: {cost * 1e6:.1f} µs at {rate:,.0f}/s per group")
        ratio = statistics.median(many[0] / one[0] for one, many in pairs)
        target(ratio <= 1.25, f"{command} with 8 groups costs at most 1.25 times ({ratio:.2f})")


def idle(stack: ExitStack, options: argparse.Namespace) -> None:
    """The CPU time and memory of the busiest idle node, with one group and with 64."""
    clusters = {groups: start(stack, groups, options) for groups in (1, 64)}
    time.sleep(options.seconds)
    pids = {groups: [m.process.pid for m in c.members] for groups, c in clusters.items()}
    before = {pid: usage.cpu_seconds(pid) for nodes in pids.values() for pid in nodes}
    seconds = options.pairs * options.seconds
    time.sleep(seconds)
    shares, sizes = {}, {}
    for groups, nodes in pids.items():
        shares[groups] = max(usage.cpu_seconds(pid) - before[pid] for pid in nodes) / seconds
        sizes[groups] = max(map(usage.resident_bytes, nodes)) / 1e6
        say(f"idle, groups: {groups}: {shares[groups]:.2%} of a core, {sizes[groups]:.0f} MB")
    each = (sizes[64] - sizes[1]) / 64
    target(shares[64] <= 0.02, "an idle node with 64 groups uses at most 2% of a core")
    target(each <= 4, f"an idle group takes at most 4 MB ({each:.2f} MB)")


def body(options: argparse.Namespace) -> None:
    for benchmark in select_checks([pause, copy, cpu, idle], options.names):
        with ExitStack() as stack:
            benchmark(stack, options)


def add_options(parser: argparse.ArgumentParser) -> None:
    add_check_names(parser)
    add = parser.add_argument
    add("--moves", type=int, default=20, help="how often the slot moves (default: 20)")
    add("--megabytes", type=int, default=100, help="the data to copy (default: 100)")
    add("--pairs", type=int, default=3, help="measurements of CPU time (default: 3)")
    add("--seconds", type=float, default=3, help="the length of each (default: 3)")
    add("--election-timeout", type=int, default=300, metavar="MS", help="default: 300, as in kvd")


if __name__ == "__main__":
    run(__doc__, body, add_options, limit=900)
