# SPDX-License-Identifier: Apache-2.0
"""Compares the throughput, latency and CPU time of kvd, Valkey, Redis and etcd.

All systems run on this machine and sync every write. They take the load in turns, so a machine
whose speed drifts affects all of them alike. The script prints Markdown tables and the speed
targets, and with --update-docs it rewrites the figures and the plot of docs/benchmarks.md.
"""

# [test]
# topic = "benchmarks"
# tier = "manual"
# needs = ["binaries", "micromamba"]
# seconds = 420
# timeout = 3600
# timed = true

import argparse
import itertools
import os
import random
import secrets
import tempfile
import textwrap
from collections.abc import Callable
from contextlib import AbstractContextManager, ExitStack
from functools import partial
from pathlib import Path

import _harness  # noqa: F401
import compare_load
import compare_plot
import environment
import systems
from cluster import IO_THREADS, binary, expect
from compare_load import OTHER_WORKLOADS, Workload
from compare_report import COMPARED, PLOT, Results, markdown
from script import plural, run, say, target

WORKLOADS = [
    *(Workload("SET", *shape) for shape in ((1,), (50,), (256,), (50, 16))),
    *(Workload("GET", *shape) for shape in ((1,), (50,), (50, 16))),
]
#: These systems run only if --system names them.
OPTIONAL = ("follower", "secret")
PAGE = environment.REPOSITORY / "docs/benchmarks.md"
BEGIN, END = "<!-- compare.py: begin -->\n", "<!-- compare.py: end -->\n"

Start = Callable[[], AbstractContextManager[systems.System]]


def catalogue(options: argparse.Namespace, secret: Path) -> dict[str, tuple[str, Start]]:
    """The title of each system and how to start it. A title may leave room for the version."""
    kvd = partial(systems.kvd, binary("kvd"))
    entries = {
        "kvd": ("kvd × 3", partial(kvd, 3)),
        "leases": ("kvd × 3, leases", partial(kvd, 3, KVD_LEASES="true")),
        "follower": ("kvd × 3, through a follower", partial(kvd, 3, through_follower=True)),
        "secret": ("kvd × 3, cluster secret", partial(kvd, 3, KVD_CLUSTER_SECRET_FILE=str(secret))),
    }
    for count in options.io_threads:
        start = partial(kvd, 3, **{IO_THREADS: str(count)})
        entries[f"io-{count}"] = (f"kvd × 3, {plural(count, 'I/O thread')}", start)
    old = partial(systems.kvd, str(options.baseline))
    if options.baseline:
        entries["baseline-kvd"] = ("kvd {} × 3", partial(old, 3))
        entries["baseline-leases"] = ("kvd {} × 3, leases", partial(old, 3, KVD_LEASES="true"))
    valkey = partial(systems.redis, "valkey-server", *systems.DURABLE, replicas=2)
    entries["valkey"] = ("Valkey {} and 2 replicas", valkey)
    entries["etcd"] = ("etcd {} × 3", systems.etcd)
    entries["single"] = ("kvd × 1", partial(kvd, 1))
    if options.baseline:
        entries["baseline-single"] = ("kvd {} × 1", partial(old, 1))
    entries["redis"] = ("Redis {} × 1", partial(systems.redis, "redis-server", *systems.DURABLE))
    entries["floor"] = ("The floor", systems.floor)

    chosen = options.system or [name for name in entries if name not in OPTIONAL]
    for name in chosen:
        expect(name in entries, f"unknown system {name}; choose from {', '.join(entries)}")
    return {name: entry for name, entry in entries.items() if name in chosen}


def measure(options: argparse.Namespace) -> Results:
    workloads, others = (
        [w for w in group if not options.only or str(w) in options.only]
        for group in (WORKLOADS, OTHER_WORKLOADS)
    )
    with ExitStack() as stack:
        secret = Path(stack.enter_context(tempfile.TemporaryDirectory())) / "secret"
        secret.write_text(secrets.token_hex())
        running, titles = {}, {}
        for name, (title, start) in catalogue(options, secret).items():
            running[name] = stack.enter_context(start())
            titles[name] = title.format(running[name].version)
            compare_load.fill(running[name], options.keys)
        results = Results(titles, workloads, others)
        # The others come last, because their data makes snapshots larger.
        for group, turn in itertools.product((workloads, others), range(options.turns)):
            if group:
                say(f"turn {turn + 1} of {options.turns}")
            for workload in group:
                # No system always runs after the same other one.
                for name in random.sample(list(running), len(running)):
                    if takes(name, system := running[name], workload):
                        sample = compare_load.measure(
                            system, workload, options.keys, options.seconds
                        )
                        results.add(name, workload, sample)
    return results


def takes(name: str, system: systems.System, workload: Workload) -> bool:
    if workload in OTHER_WORKLOADS:
        return name in COMPARED
    if not system.stores_data:
        return workload.command == "GET"
    return system.speaks_resp or workload.pipeline == 1


def describe_method(options: argparse.Namespace) -> str:
    text = (
        f"Operations per second, with {len(compare_load.VALUE)}-byte values over "
        f"{options.keys:,} keys. Each figure is the median of {plural(options.turns, 'turn')} of "
        f"{options.seconds} s, measured on {plural(len(os.sched_getaffinity(0)), 'core')}. "
        "*c* is the number of connections and *P* is the pipeline depth."
    )
    return textwrap.fill(text, 120)


def report_targets(results: Results) -> None:
    """Reports each target whose systems and workload were measured."""

    def compare(name: str, workload: Workload, least: float) -> None:
        if ratio := results.ratio(name, "valkey", workload):
            figure = f"{results.titles[name]} has {ratio:.2f} times the throughput of Valkey"
            target(ratio >= least, f"{workload}: {figure} (at least {least})")

    for workload in results.workloads + results.others:
        if workload.command == "GET":
            compare("leases", workload, 1)
        else:
            compare("kvd", workload, 1.25 if workload.connections >= 20 else 0.8)
    if ratio := results.ratio("leases", "floor", Workload("GET", 50), "cpu"):
        figure = f"{ratio:.2f} times the CPU time of the floor"
        target(ratio <= 1.1, f"GET c=50 with leases: {figure} (at most 1.1)")
    for name in results.with_io_threads:
        for workload in (Workload("SET", 50), Workload("GET", 50)):
            if ratio := results.ratio(name, "valkey", workload, "apply_thread"):
                figure = f"the apply thread takes {ratio:.2f} times the CPU time of Valkey's"
                target(ratio <= 0.4, f"{workload}, {name}: {figure} (at most 0.4)")
    for workload in results.others:
        if ratio := results.ratio("kvd", "baseline-kvd", workload, "cpu"):
            say(f"{workload}: {ratio:.2f} times the baseline's CPU time")
    for name in ("kvd", "leases", "single"):
        ratios = {w: results.ratio(name, f"baseline-{name}", w) for w in results.workloads}
        if ratios and all(ratios.values()):
            figures = ", ".join(f"{workload} {ratio:.2f}" for workload, ratio in ratios.items())
            wanted = f"{results.titles[name]} is nowhere slower than the baseline: {figures}"
            target(min(ratios.values()) >= 1, wanted)


def split_page() -> tuple[str, str]:
    """The text of the benchmarks page before and after the generated sections."""
    before, _, rest = PAGE.read_text().partition(BEGIN)
    _, end, after = rest.partition(END)
    expect(end, f"{PAGE} lacks the lines {BEGIN.strip()} and {END.strip()}")
    return before + BEGIN, END + after


def body(options: argparse.Namespace) -> None:
    # Systems without a setting of their own show kvd's default.
    os.environ.pop(IO_THREADS, None)
    if options.update_docs:
        split_page()
    results = measure(options)
    tables, plot = markdown(results, describe_method(options)), compare_plot.svg(results)
    say(f"\n{tables}")
    if options.plot:
        options.plot.write_text(plot)
    if options.update_docs:
        before, after = split_page()
        PAGE.write_text(f"{before}\n{tables}\n{after}")
        (PAGE.parent / PLOT).write_text(plot)
    report_targets(results)


def options(parser: argparse.ArgumentParser) -> None:
    add = parser.add_argument
    add("--turns", type=int, default=5, help="measurements of each system and workload")
    add("--seconds", type=int, default=1, help="the length of one measurement")
    add("--keys", type=int, default=100_000)
    add(
        "--io-threads",
        type=int,
        nargs="*",
        default=[2],
        metavar="N",
        help="also run three members with each of these numbers of I/O threads (default: 2)",
    )
    add("--baseline", type=Path, metavar="KVD", help="also run this older kvd binary")
    add(
        "--system",
        action="append",
        help="run only these: kvd, leases, single, io-N, valkey, redis, etcd, baseline-kvd, "
        "baseline-leases, baseline-single, floor, or follower and secret, which do not run by default",
    )
    add(
        "--only",
        action="append",
        choices=list(map(str, WORKLOADS + OTHER_WORKLOADS)),
        metavar="'SET c=50 P=16'",
    )
    add("--plot", type=Path, metavar="FILE", help="write the plot there, as SVG")
    add("--update-docs", action="store_true", help="rewrite docs/benchmarks.md and its plot")


if __name__ == "__main__":
    run(__doc__, body, options, limit=3600)
