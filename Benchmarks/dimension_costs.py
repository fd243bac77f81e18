# SPDX-License-Identifier: Apache-2.0
"""Compares the CPU time of operations at the usual size of each dimension and at ten times that.

Dimensions are numbers such as those of connections, users or Raft groups. The target is that no
operation costs more than twice as much at the larger size, unless its reply grows too. The script
fails if an operation gives an error or finds nothing.
"""

# [test]
# topic = "benchmarks"
# tier = "release"
# needs = ["binaries"]
# seconds = 220
# timed = true

import argparse
import itertools
import json
import resource
import statistics
from collections.abc import Iterator
from dataclasses import asdict, dataclass
from pathlib import Path

import _harness  # noqa: F401
import environment
from cluster import Failure, expect
from command_turns import Unsuitable
from compare_report import table
from dimension_sites import Operation, Site
from dimensions import COMMON, DIMENSIONS, Dimension, prepare
from generated_figures import rewrite
from script import Skipped, run, say, target

PAGE = environment.REPOSITORY / "docs/benchmarks/dimensions.md"
FACTOR = 10
LIMIT = 2
OPEN_FILES = 12_000


@dataclass(frozen=True)
class Row:
    dimension: str
    usual_size: int
    operation: str
    usual_microseconds: float
    tenfold_microseconds: float
    ratio: float
    reply_ratio: float

    @property
    def is_missed(self) -> bool:
        return self.ratio > LIMIT >= self.reply_ratio

    def __str__(self) -> str:
        note = "  (the reply grows)" if self.reply_ratio > LIMIT else ""
        times = f"{self.usual_microseconds:10.1f} {self.tenfold_microseconds:10.1f}"
        return f"{self.ratio:6.2f} {times}  {self.operation}{note}"


def compare(dimension: Dimension, operation: Operation, sites: list[Site], turns: int) -> Row:
    times, sizes = {site: [] for site in sites}, {}
    for number in range(turns):
        for site in sites[:: -1 if number % 2 else 1]:
            try:
                seconds, sizes[site] = operation.measure(site)
            except Unsuitable as reason:
                raise Failure(f"`{operation.name}` at size {site.size}: {reason}") from None
            times[site].append(seconds * 1e6)
    # An idle member may use no time at all.
    ratios = (max(large, 1) / max(usual, 1) for usual, large in zip(*times.values(), strict=True))
    return Row(
        dimension.name,
        dimension.usual_size,
        operation.name,
        *map(statistics.median, (*times.values(), ratios)),
        sizes[sites[1]] / sizes[sites[0]],
    )


def measure(dimension: Dimension, turns: int) -> Iterator[Row]:
    size = dimension.usual_size
    sizes = f"{size:>10,} {size * FACTOR:>10,}"
    say(f"\n{dimension.name}\n{'ratio':>6} {sizes}  (CPU µs at each size)")
    with dimension.start(size) as usual, dimension.start(size * FACTOR) as large:
        for site in (usual, large):
            prepare(site)
            dimension.build(site)
        for operation in COMMON + dimension.operations:
            row = compare(dimension, operation, [usual, large], turns)
            say(str(row))
            yield row


def summary(rows: list[Row]) -> str:
    """The operation with the highest ratio in each dimension, in Markdown."""
    lines = []
    for name, group in itertools.groupby(rows, key=lambda row: row.dimension):
        judged = [row for row in group if row.reply_ratio <= LIMIT]
        worst = max(judged, key=lambda row: row.ratio)
        median = statistics.median(row.ratio for row in judged)
        figures = f"{worst.usual_size:,}", str(len(judged)), f"{median:.2f}", f"{worst.ratio:.2f}"
        lines.append([f"`{name}`", *figures, f"`{worst.operation}`"])
    ratios = "Median ratio", "Highest ratio", "Its operation"
    return table(["Dimension", "Usual size", "Operations", *ratios], lines)


def body(options: argparse.Namespace) -> None:
    expect(not (options.update_docs and options.dimensions), "--update-docs needs all dimensions")
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    if most < OPEN_FILES:
        raise Skipped(f"raise the limit of open files from {most} to {OPEN_FILES}")
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    chosen = [d for d in DIMENSIONS if not options.dimensions or d.name in options.dimensions]
    rows = [row for dimension in chosen for row in measure(dimension, options.turns)]
    missed = sorted((row for row in rows if row.is_missed), key=lambda row: -row.ratio)
    say(f"\n{len(missed)} of {len(rows)} operations are above the target")
    for row in missed:
        say(f"{row.dimension:27}{row}")
    target(not missed, f"at most {LIMIT} times the CPU time at {FACTOR} times the size")
    if options.json:
        options.json.write_text(json.dumps(list(map(asdict, rows)), indent=1) + "\n")
    if options.update_docs:
        rewrite(PAGE, "dimension_costs.py", summary(rows))


def options(parser: argparse.ArgumentParser) -> None:
    names = [dimension.name for dimension in DIMENSIONS]
    parser.add_argument(
        "dimensions", nargs="*", choices=[[], *names], metavar="DIMENSION", help=", ".join(names)
    )
    parser.add_argument("--turns", type=int, default=7, help="for each operation and size")
    parser.add_argument("--json", type=Path, metavar="FILE", help="also write the rows to FILE")
    parser.add_argument("--update-docs", action="store_true", help=f"rewrite {PAGE.name}")


if __name__ == "__main__":
    run(__doc__, body, options, limit=1800)
