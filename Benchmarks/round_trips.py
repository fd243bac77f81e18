# SPDX-License-Identifier: Apache-2.0
"""Counts the round trips between members that commands, pipelines and waiting workers take.

A relay delays each direction of every peer connection of three members. Clients have no delay.
Each figure is the median time of one use, divided by the round-trip time. It includes syncs and
CPU time, so use a longer --delay on a busy machine. A wrong reply fails the script.
"""

# [test]
# topic = "benchmarks"
# tier = "manual"
# needs = ["binaries"]
# seconds = 50
# timed = true

import argparse
import random
import statistics
import time
from collections.abc import Iterator
from contextlib import contextmanager

import _harness  # noqa: F401
from cluster import Cluster, expect
from compare_report import table
from delayed_links import delayed, milliseconds
from relay import reroute
from round_trip_uses import USES, Trial, Use
from script import plural, run, say, target

#: The round trips by which a figure may exceed its goal.
TOLERANCE = 0.3
PLACES = ("On the leader", "On a follower")


@contextmanager
def delayed_cluster(options: argparse.Namespace) -> Iterator[Cluster]:
    with Cluster() as cluster, delayed(reroute(cluster), options.delay):
        for member in cluster.members:
            member.environment["KVD_LEASES"] = str(options.leases).lower()
        term = cluster.start().leader().info()["raft_term"]
        yield cluster
        expect(cluster.leader().info()["raft_term"] == term, "an election disturbed the benchmark")
        cluster.wait_equal()


def count(cluster: Cluster, use: Use, place: str, options: argparse.Namespace) -> float | None:
    """The round trips of one use, or None if it does not apply to that place."""
    leader, (follower, other_follower) = cluster.leader(), cluster.followers()
    member = leader if place == PLACES[0] else follower
    if use.writer == "leader" and member is leader:
        return None
    writer = {"same": member, "leader": leader, "follower": other_follower}[use.writer]
    round_trip = 2 * options.delay / 1000
    with member.connect(30) as client, writer.connect(30) as writing_client:
        trial = Trial(member, client, writing_client, round_trip)
        with use.prepare(trial) as measure:
            times = []
            for _ in range(1 if use.needs_new_cluster else options.repeats):
                # Earlier messages arrive first, and the uses do not keep step with heartbeats.
                time.sleep(round_trip * random.uniform(1, 1.5))
                times.append(measure())
    return statistics.median(times) / round_trip


def body(options: argparse.Namespace) -> None:
    expect(options.repeats > 0, f"--repeats {options.repeats} must be at least 1")
    for prefix in options.only:
        expect(any(use.name.startswith(prefix) for use in USES), f"no row starts with '{prefix}'")
    uses = [use for use in USES if use.name.startswith(tuple(options.only) or "")]
    cells = [(use, place) for use in uses for place in PLACES]
    shared = [(use, place) for use, place in cells if not use.needs_new_cluster]
    counts = {}
    for group in filter(None, [shared, *([cell] for cell in cells if cell not in shared)]):
        with delayed_cluster(options) as cluster:
            counts |= {cell: count(cluster, *cell, options) for cell in group}

    def row(use: Use) -> list[str]:
        figures = (counts[use, place] for place in PLACES)
        return [use.title, *("" if f is None else f"{f:.1f}" for f in figures), str(use.goal)]

    say(f"Round trips of {2 * options.delay:g} ms, medians of {plural(options.repeats, 'use')}.\n")
    say(table(["Use", *PLACES, "Goal"], map(row, uses)) + "\n")
    missed = [u.name for u in uses if any((counts[u, p] or 0) > u.goal + TOLERANCE for p in PLACES)]
    exceptions = f" (not {' '.join(missed)})" if missed else ""
    target(not missed, f"each row is within {TOLERANCE} of its goal{exceptions}")


def options(parser: argparse.ArgumentParser) -> None:
    add = parser.add_argument
    add("--delay", type=milliseconds, default=20, metavar="MS", help="each way (default: 20)")
    add("--repeats", type=int, default=3, help="measurements of each figure (default: 3)")
    add("--leases", action="store_true", help="turn on leader leases")
    rows = f"run the rows whose names start like this: {', '.join(use.name for use in USES)}"
    add("--only", action="extend", nargs="+", default=[], metavar="ROW", help=rows)


if __name__ == "__main__":
    run(__doc__, body, options)
