# SPDX-License-Identifier: Apache-2.0
"""Compares the throughput, latency and CPU time of kvd, Valkey, Redis and etcd.

All systems run on this machine and sync every write. They take the load in turns, so a machine
whose speed drifts affects all of them alike. The script prints Markdown tables and the speed
targets, and with --update-docs it rewrites the figures and the plot of docs/benchmarks.md.

With --delay, a relay delays the links between members and to replicas, but not those of clients.
The system `waitaof` is Valkey with clients that send WAITAOF 1 1 after the replies to each write,
pipeline or BullMQ script. That is its nearest equivalent of kvd's guarantee.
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
from compare_load import BULLMQ, OTHER_WORKLOADS, READS_UNDER_WRITES, Method, Workload
from compare_report import COMPARED, PLOT, Results, markdown, paired_tables
from delayed_links import idle_round_trip_ms, milliseconds
from generated_figures import rewrite, split_page
from script import plural, run, say, target

WORKLOADS = [
    *(Workload("SET", *shape) for shape in ((1,), (50,), (256,), (50, 16))),
    *(Workload("GET", *shape) for shape in ((1,), (50,), (50, 16))),
]
#: The workloads that each value of --only selects.
SELECTIONS = {
    "writes": [w for w in WORKLOADS + OTHER_WORKLOADS if w.is_write],
    "queues": [
        BULLMQ,
        *(w for w in OTHER_WORKLOADS if w.command in ("job script", "XADD", "ZADD")),
    ],
    "reads-under-writes": READS_UNDER_WRITES,
    **{str(w): [w] for w in WORKLOADS + OTHER_WORKLOADS + READS_UNDER_WRITES},
}
#: The default systems with --delay.
DELAYED = ("kvd", "follower", "baseline-kvd", "baseline-follower", "waitaof")
#: Without --delay, these systems run only if --system names them.
OPTIONAL = ("follower", "secret", "baseline-follower", "waitaof")
PAGE = environment.REPOSITORY / "docs/benchmarks.md"

Start = Callable[[], AbstractContextManager[systems.System]]


def catalogue(options: argparse.Namespace, secret: Path) -> dict[str, tuple[str, Start]]:
    """The title of each system and how to start it. A title may leave room for the version."""
    kvd = partial(systems.kvd, binary("kvd"), delay_ms=options.delay)
    entries = {
        "kvd": ("kvd × 3", partial(kvd, 3)),
        "leases": ("kvd × 3, leases", partial(kvd, 3, KVD_LEASES="true")),
        "follower": ("kvd × 3, through a follower", partial(kvd, 3, through_follower=True)),
        "secret": ("kvd × 3, cluster secret", partial(kvd, 3, KVD_CLUSTER_SECRET_FILE=str(secret))),
    }
    for count in options.io_threads:
        start = partial(kvd, 3, **{IO_THREADS: str(count)})
        entries[f"io-{count}"] = (f"kvd × 3, {plural(count, 'I/O thread')}", start)
    old = partial(systems.kvd, str(options.baseline), delay_ms=options.delay)
    if options.baseline:
        entries["baseline-kvd"] = ("kvd {} × 3", partial(old, 3))
        entries["baseline-leases"] = ("kvd {} × 3, leases", partial(old, 3, KVD_LEASES="true"))
        start = partial(old, 3, through_follower=True)
        entries["baseline-follower"] = ("kvd {} × 3, through a follower", start)
    valkey = partial(
        systems.redis, "valkey-server", *systems.DURABLE, replicas=2, delay_ms=options.delay
    )
    entries["valkey"] = ("Valkey {} and 2 replicas", valkey)
    entries["waitaof"] = ("Valkey {} with `WAITAOF 1 1`", partial(valkey, waits_for_aof=True))
    entries["etcd"] = ("etcd {} × 3", systems.etcd)
    entries["single"] = ("kvd × 1", partial(kvd, 1))
    if options.baseline:
        entries["baseline-single"] = ("kvd {} × 1", partial(old, 1))
    entries["redis"] = ("Redis {} × 1", partial(systems.redis, "redis-server", *systems.DURABLE))
    entries["floor"] = ("The floor", systems.floor)

    defaults = DELAYED if options.delay else entries.keys() - OPTIONAL
    chosen = options.system or [name for name in entries if name in defaults]
    expect(not (options.delay and "etcd" in chosen), "--delay does not support etcd")
    for name in chosen:
        expect(name in entries, f"unknown system {name}; choose from {', '.join(entries)}")
    return {name: entry for name, entry in entries.items() if name in chosen}


def measure(options: argparse.Namespace) -> Results:
    chosen = [w for name in options.only for w in SELECTIONS[name]] or WORKLOADS + OTHER_WORKLOADS
    workloads, reads, others = (
        [w for w in group if w in chosen]
        for group in (WORKLOADS, READS_UNDER_WRITES, OTHER_WORKLOADS)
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
        method = Method(
            options.keys, options.seconds, options.jobs, options.write_rate, "waitaof" in running
        )
        # The others come last, because their data makes snapshots larger.
        for group, turn in itertools.product((workloads + reads, others), range(options.turns)):
            if group:
                say(f"turn {turn + 1} of {options.turns}")
            for workload in group:
                # No system always runs after the same other one.
                for name in random.sample(list(running), len(running)):
                    if takes(name, system := running[name], workload):
                        results.add(name, workload, compare_load.measure(system, workload, method))
    return results


def takes(name: str, system: systems.System, workload: Workload) -> bool:
    if workload in READS_UNDER_WRITES:
        return system.follower_port is not None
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
    if options.delay:
        text += (
            f" A relay adds {options.delay:g} ms to each direction between servers. "
            f"Without load, a round trip through it takes {idle_round_trip_ms(options.delay):.2f} ms."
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
        elif workload in SELECTIONS["queues"]:
            compare("kvd", workload, 1)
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


def report_delayed_targets(results: Results) -> None:
    for name, workload in itertools.product(("kvd", "follower"), SELECTIONS["writes"]):
        if ratio := results.ratio(name, "waitaof", workload):
            figure = f"{ratio:.2f} times the throughput of Valkey with WAITAOF"
            target(ratio >= 1.25, f"{workload}, {name}: {figure} (at least 1.25)")


def body(options: argparse.Namespace) -> None:
    # Systems without a setting of their own show kvd's default.
    os.environ.pop(IO_THREADS, None)
    is_even = options.jobs > 0 and options.jobs % BULLMQ.connections == 0
    expect(is_even, f"--jobs {options.jobs} must be a positive multiple of {BULLMQ.connections}")
    if options.update_docs:
        expect(not options.delay, "--update-docs writes the figures for loopback; omit --delay")
        split_page(PAGE, "compare.py")
    results = measure(options)
    tables, plot = markdown(results, describe_method(options)), compare_plot.svg(results)
    say(f"\n{tables}")
    say(paired_tables(results, with_rates=bool(options.delay)))
    if options.plot:
        options.plot.write_text(plot)
    if options.update_docs:
        rewrite(PAGE, "compare.py", tables)
        (PAGE.parent / PLOT).write_text(plot)
    if options.delay:
        report_delayed_targets(results)
    else:
        report_targets(results)


def options(parser: argparse.ArgumentParser) -> None:
    add = parser.add_argument
    add("--turns", type=int, default=5, help="measurements of each system and workload")
    add("--seconds", type=int, default=1, help="the length of one measurement")
    add("--keys", type=int, default=100_000)
    add("--jobs", type=int, default=1000, help="the BullMQ jobs of one measurement")
    add("--write-rate", type=int, default=2000, help="writes per second for reads-under-writes")
    add(
        "--delay",
        type=milliseconds,
        default=0,
        metavar="MS",
        help="delay each direction between servers; 0.5 makes a round trip of 1 ms",
    )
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
        action="extend",
        nargs="+",
        help="run only these: kvd, leases, single, io-N, valkey, redis, etcd, baseline-kvd, "
        f"baseline-leases, baseline-single, floor, or the optional {', '.join(OPTIONAL)} "
        f"(default with --delay: {', '.join(DELAYED)})",
    )
    add(
        "--only",
        action="extend",
        nargs="+",
        default=[],
        choices=SELECTIONS,
        metavar="'SET c=50 P=16'",
        help="run only these workloads, or the groups writes, queues and reads-under-writes",
    )
    add("--plot", type=Path, metavar="FILE", help="write the plot there, as SVG")
    add("--update-docs", action="store_true", help="rewrite docs/benchmarks.md and its plot")


if __name__ == "__main__":
    run(__doc__, body, options, limit=3600)
