# SPDX-License-Identifier: Apache-2.0
"""Every type in every shape stays within --resident-memory, and restores in linear time.

Each shape fills one member with ten times its limit, or until it refuses keys at the capacity that
the sizing page gives. Backups of all data and of a tenth of it are then restored.

CPU time and the bytes read and written must grow linearly. If only the kernel's CPU time grows faster,
that is a missed target and no failure, because its cost per byte depends on the page cache.
"""

# [test]
# topic = "cold"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 65
# release_seconds = 1200
# timeout = 3600
# arguments.nightly = "--sample 3 --seed {seed}"
# no_sharded_setting = "its limits are the documented capacity of one group"

import argparse
import itertools
import random
import statistics
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple

import _harness  # noqa: F401
import tiering
import usage
import wire
from cluster import Cluster, Member, expect
from script import run, say, target
from tiering import MIB, Peaks

LIMIT = 64 * MIB
TIMEOUT = 300
#: What a restore may cost for ten times the data.
GROWTH = 12
#: CPU time is counted in ticks of 10 ms, and a start takes some.
SHORTEST_SECONDS = 0.25
SHORTEST_USER_SECONDS = 0.1
NEVER = 4_000_000_000

Command = list[object]


def element(number: int, size: int) -> bytes:
    return (b"%d:" % number).ljust(size, b"x")


def add(kind: str, key: bytes, numbers: range, size: int) -> list[Command]:
    """The commands that add elements of some size to a key."""
    values = [element(number, size) for number in numbers]
    pairs = [part for pair in zip(numbers, values, strict=True) for part in pair]
    entries = [["XADD", key, "*", "f", value] for value in values] if kind[0] in "xp" else []
    return {
        "string": [["SET", key, values[0]]],
        "list": [["RPUSH", key, *values]],
        "set": [["SADD", key, *values]],
        "zset": [["ZADD", key, *pairs]],
        "hash": [["HSET", key, *pairs]],
        "long-field": [["HSET", key, *reversed(pairs)]],
        "ttl-hash": [["HSETEX", key, "EXAT", NEVER, "FIELDS", len(values), *pairs]],
        "xstream": entries,
        "pending": [
            *([["XGROUP", "CREATE", key, "g", 0, "MKSTREAM"]] if numbers.start == 0 else []),
            *entries,
            ["XREADGROUP", "GROUP", "g", "c", "STREAMS", key, ">"],
        ],
    }[kind]


@dataclass
class Shape:
    kind: str
    form: str
    #: The elements of each key, and their size.
    count: int
    size: int
    name_bytes: int = 12

    @property
    def name(self) -> str:
        return f"{self.form}-{self.kind.removeprefix('x')}"

    @property
    def capacity(self) -> int:
        """The number of keys that the sizing page promises, if kvd stores an element's size twice."""
        content = self.count * (self.size + 64)
        is_large = self.kind != "string" and (content > 2048 or self.kind == "ttl-hash")
        cost = 88 + self.name_bytes + (408 + 2 * content // 64 if is_large else 0)
        return LIMIT // 2 // (cost + (self.size if self.size <= 32 else 0))

    def batches(self) -> Iterator[tuple[list[Command], int]]:
        """Commands without end, with the bytes of data that they add."""
        step = max(1, min(self.count, 100, 64_000 // self.size))
        for number in itertools.count():
            key = element(number, self.name_bytes)
            for first in range(0, self.count, step):
                numbers = range(first, min(self.count, first + step))
                size = len(numbers) * self.size + (self.name_bytes if first == 0 else 0)
                yield add(self.kind, key, numbers, self.size), size


KINDS = ["list", "set", "zset", "hash", "ttl-hash", "xstream"]
#: Sets and hashes are filled in random order, which takes hours if one key exceeds the cache.
SHAPES = [
    Shape("string", "tiny", 1, 100),
    Shape("string", "named", 1, 100, name_bytes=1000),
    Shape("string", "huge", 1, MIB),
    *(Shape(kind, "tiny", 3, 40) for kind in KINDS),
    *(Shape(kind, "small", 12, 250) for kind in KINDS),
    *(Shape(kind, "named", 3, 40, name_bytes=1000) for kind in KINDS),
    *(Shape(kind, "huge", 300_000, 1000) for kind in ("list", "xstream", "pending")),
    *(Shape(kind, "huge", 4000, 1000) for kind in ("set", "zset", "hash", "ttl-hash")),
    *(Shape(kind, "long", 10_000, 16_000) for kind in (*KINDS, "long-field")),
    Shape("pending", "tiny", 3, 40),
    Shape("pending", "short", 1_000_000, 200),
]


class Filler:
    """Adds a shape's data to a member in pipelines."""

    def __init__(self, shape: Shape, connection: wire.Wire) -> None:
        self._batches = shape.batches()
        self._connection = connection
        self.size = 0
        self.is_refused = False

    def fill(self, is_enough: Callable[[], bool]) -> None:
        while not is_enough() and not self.is_refused:
            commands, start = [], self.size
            while len(commands) < 500 and self.size - start < 256_000:
                batch, size = next(self._batches)
                commands, self.size = commands + batch, self.size + size
            self._connection.send_bytes(b"".join(wire.encode(*command) for command in commands))
            replies = [self._connection.receive() for _ in commands]
            errors = [str(reply) for reply in replies if isinstance(reply, wire.ReplyError)]
            expect(not errors or errors[0].startswith("OOM "), f"a command failed: {errors[:1]}")
            self.is_refused = bool(errors)


def back_up(member: Member, path: Path, peaks: Peaks) -> None:
    endpoint = ("--endpoints", f"127.0.0.1:{member.client_port}", "--timeout", TIMEOUT)
    peaks.run("kvcli snapshot save", "kvcli", *endpoint, "snapshot", "save", path)


class Cost(NamedTuple):
    cpu: float
    user: float
    read: float
    written: float


def restore(path: Path, peaks: Peaks) -> Cost:
    """Returns the cost of a start from a backup."""
    with Cluster(1) as cluster:
        tiering.configure(member := cluster.members[0], LIMIT)
        peaks.run("restore", "kvcli", "snapshot", "restore", path, "--data-dir", member.data)

        with cluster.start(TIMEOUT).leader().connect(TIMEOUT) as connection:
            expect(connection.call("DBSIZE") > 0, "the restored member has no keys")
        peaks.record(member, f"restore of {path.name}")
        pid = member.process.pid
        cpu = max(SHORTEST_SECONDS, usage.cpu_seconds(pid))
        user = max(SHORTEST_USER_SECONDS, usage.user_seconds(pid))
        io = usage.io_counters(pid)
        return Cost(cpu, user, io["rchar"], io["wchar"])


def measure_growth(tenth: Path, whole: Path, peaks: Peaks) -> Cost:
    """Returns the factors by which the cost grows for ten times the data."""
    scale = 10 * tenth.stat().st_size / whole.stat().st_size
    small, large = restore(tenth, peaks), restore(whole, peaks)
    return Cost(*(scale * b / a for a, b in zip(small, large, strict=True)))


def try_shape(shape: Shape, factor: float) -> list[str]:
    """Returns what is wrong."""
    peaks, problems = Peaks(LIMIT), []
    capacity = shape.capacity * (shape.count * shape.size + shape.name_bytes)
    with Cluster(1) as cluster:
        tiering.configure(member := cluster.members[0], LIMIT)
        tenth, whole = cluster.folder / "tenth", cluster.folder / "whole"
        with cluster.start().leader().connect(TIMEOUT) as connection:
            filler = Filler(shape, connection)
            filler.fill(lambda: filler.size >= min(factor * LIMIT, capacity) / 10)
            back_up(member, tenth, peaks)
            filler.fill(lambda: filler.size >= factor * LIMIT)
            keys = connection.call("DBSIZE")
        back_up(member, whole, peaks)
        filled = peaks.record(member)
        member.kill()
        pairs = [measure_growth(tenth, whole, peaks)]
        # The CPU time of one pair varies by more than the margin, so the median of five decides.
        if min(pairs[0].cpu, pairs[0].user) > GROWTH:
            pairs += [measure_growth(tenth, whole, peaks) for _ in range(4)]
            say(f"{shape.name}: user CPU {', '.join(f'{pair.user:.1f}' for pair in pairs)}")
    growth = Cost(*map(statistics.median, zip(*pairs, strict=True)))
    say(
        f"{shape.name:<16}{keys:>8,}{filler.size / MIB:>6.0f}{filled / MIB:>6.0f}"
        f"{peaks.highest / MIB:>6.0f}{''.join(f'{it:>7.1f}' for it in growth)}"
    )
    if filler.is_refused and keys < shape.capacity:
        problems.append(f"keys were refused at {keys:,}, before {shape.capacity:,}")
    if peaks.highest > tiering.PEAK_FACTOR * LIMIT:
        problems.append(f"peak memory was {peaks.highest / MIB:.0f} MiB")
    if (worst := max(min(growth.cpu, growth.user), growth.read, growth.written)) > GROWTH:
        problems.append(f"a cost of the restore grew {worst:.1f} times")
    if growth.cpu > GROWTH:
        target(False, f"{shape.name}: total CPU time grows at most {GROWTH} times")
    return [f"{shape.name}: {problem}" for problem in problems]


def body(options: argparse.Namespace) -> None:
    tiering.ignore_inherited_limits()
    shapes = [shape for shape in SHAPES if not options.names or shape.name in options.names]
    expect(len(shapes) >= len(options.names), f"the shapes are {[it.name for it in SHAPES]}")
    if options.sample:
        shapes = random.Random(options.seed).sample(shapes, options.sample)
    say(f"{'':<24}{'MiB':>6}{'peak MiB':>12}{'growth of the restore':>28}")
    say("shape               keys  data  fill   all    CPU   user   read  write")
    problems = [problem for shape in shapes for problem in try_shape(shape, options.factor)]
    expect(not problems, "; ".join(problems))


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("names", nargs="*", help="the shapes to try, such as long-zset")
    parser.add_argument("--factor", type=float, default=10, help="the data, in limits")
    parser.add_argument("--sample", type=int, default=0, help="try only this many shapes")
    parser.add_argument("--seed", type=int, default=1)


if __name__ == "__main__":
    run(__doc__, body, add_options, limit=3600)
