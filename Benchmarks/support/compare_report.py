# SPDX-License-Identifier: Apache-2.0
"""The results of compare.py, and their Markdown tables."""

import math
import re
import statistics
from collections import defaultdict
from collections.abc import Callable, Iterable
from functools import partial

from compare_load import READS_UNDER_WRITES, Sample, Workload

PLOT = "images/benchmarks.svg"
#: The systems that run the workloads other than SET and GET.
COMPARED = ("kvd", "follower", "baseline-kvd", "baseline-follower", "valkey", "waitaof")
#: The pairs of systems whose throughput is divided.
RATIOS = [
    (name, other)
    for name in ("kvd", "follower")
    for other in (f"baseline-{name}", "valkey", "waitaof")
]


class Results:
    """The samples of each system and workload, in the order of the turns."""

    def __init__(
        self, titles: dict[str, str], workloads: list[Workload], others: list[Workload]
    ) -> None:
        #: The heading of each system, by its name on the command line.
        self.titles = titles
        self.workloads = workloads
        self.others = others
        self._samples: dict[tuple[str, Workload], list[Sample]] = defaultdict(list)

    def add(self, name: str, workload: Workload, sample: Sample) -> None:
        self._samples[name, workload].append(sample)

    def median(self, name: str, workload: Workload, figure: str = "rate") -> float | None:
        """The median of an attribute of `Sample`, or None if it was not measured."""
        values = self._values(name, workload, figure)
        return statistics.median(values) if values else None

    def extremes(self, name: str, workload: Workload) -> tuple[float, float]:
        """The throughput of the slowest and of the fastest turn."""
        rates = self._values(name, workload, "rate")
        return min(rates), max(rates)

    def ratio(
        self, name: str, other: str, workload: Workload, figure: str = "rate"
    ) -> float | None:
        """The median of the ratios within each turn, which a drifting machine affects least."""
        mine, theirs = (self._values(each, workload, figure) for each in (name, other))
        if not (mine and theirs):
            return None
        return statistics.median(a / b for a, b in zip(mine, theirs, strict=True))

    def threads(self, name: str, workload: Workload) -> dict[str, float]:
        """The median CPU time per operation of the threads with each name."""
        turns = [sample.threads for sample in self._samples[name, workload]]
        names = sorted({thread for turn in turns for thread, _ in turn})
        return {
            thread: statistics.median(sum(t for n, t in turn if n == thread) for turn in turns)
            for thread in names
        }

    @property
    def with_io_threads(self) -> list[str]:
        return [name for name in self.titles if name.startswith("io-") and name != "io-0"]

    def _values(self, name: str, workload: Workload, figure: str) -> list[float]:
        return [getattr(sample, figure) for sample in self._samples.get((name, workload), [])]


def markdown(results: Results, method: str) -> str:
    """The generated sections of the benchmarks page."""
    parts = [
        "## Throughput",
        method,
        f"![Operations per second of each system, as in the table below]({PLOT})",
        _by_system(results, results.workloads, "{:,.0f}", "rate"),
        "## Latency",
        (
            "The p50 and p99 latency in µs, in the same runs. Each connection waits for its replies\n"
            "before it sends more."
        ),
        _by_system(results, results.workloads, "{:,.0f} / {:,.0f}", "p50", "p99"),
    ]
    if loaded := [workload for workload in results.workloads if workload.connections == 50]:
        parts += [
            "## CPU time",
            (
                "CPU time per operation in µs. The first figure is for the busiest thread of the\n"
                "process that takes the load, and the second for all processes of the system."
            ),
            _by_system(results, loaded, "{:.1f} / {:.1f}", "busiest_thread", "cpu"),
        ]
        if names := [name for name in results.titles if name == "kvd" or name.startswith("io-")]:
            parts += [
                "The same for each thread of kvd's leader that takes at least 0.05 µs:",
                _by_thread(results, names, loaded),
            ]
        for name in results.with_io_threads:
            parts += _projection(results, name, loaded)
    if results.others:
        parts += [
            "## Other workloads",
            "Operations per second, and the CPU time per operation in µs of all processes of the system.",
            _by_workload(results),
        ]
    return "\n\n".join(parts) + "\n"


def paired_tables(results: Results, *, with_rates: bool) -> str:
    """The tables that are only printed: one row for each workload, and the ratios within turns."""
    workloads = results.workloads + results.others + READS_UNDER_WRITES
    rates = {title: partial(results.median, name) for name, title in results.titles.items()}
    ratios = {f"{name} ÷ {other}": partial(results.ratio, name, other) for name, other in RATIOS}
    parts = []
    if with_rates:
        parts += _section("Operations per second", workloads, rates, "{:,.0f}")
    if reads := [w for w in READS_UNDER_WRITES if any(rate(w) for rate in rates.values())]:
        figures = ("rate", "p50", "p99", "write_rate")
        parts += [
            "## Reads under writes",
            "Reads per second, their p50 and p99 latency in µs, and the follower's writes per second.",
            _by_system(results, reads, " / ".join(["{:,.0f}"] * len(figures)), *figures),
        ]
    parts += _section("Ratios of throughput", workloads, ratios, "{:.2f}")
    return "\n\n".join(parts) + "\n"


def _section(
    title: str,
    workloads: list[Workload],
    columns: dict[str, Callable[[Workload], float | None]],
    form: str,
) -> list[str]:
    """A heading and a table, without the rows and columns that were not measured."""
    columns = {name: figure for name, figure in columns.items() if any(map(figure, workloads))}
    rows = []
    for workload in workloads:
        if any(values := [figure(workload) for figure in columns.values()]):
            rows.append([_label(workload), *(form.format(v) if v else "" for v in values)])
    return [f"## {title}", table(["", *columns], rows)] if rows else []


def _by_system(results: Results, workloads: list[Workload], form: str, *figures: str) -> str:
    def cell(name: str, workload: Workload) -> str:
        values = [results.median(name, workload, figure) for figure in figures]
        return "" if None in values else form.format(*values)

    return table(
        ["", *map(_label, workloads)],
        ([title, *(cell(name, w) for w in workloads)] for name, title in results.titles.items()),
    )


def _by_workload(results: Results) -> str:
    names = [name for name in COMPARED if name in results.titles]

    def cell(name: str, workload: Workload) -> str:
        rate, cpu = (results.median(name, workload, figure) for figure in ("rate", "cpu"))
        return f"{rate:,.0f} / {cpu:,.1f}"

    return table(
        ["", *(results.titles[name] for name in names)],
        ([_label(w), *(cell(name, w) for name in names)] for w in results.others),
    )


def _by_thread(results: Results, names: list[str], workloads: list[Workload]) -> str:
    rows = []
    for name in names:
        columns = [results.threads(name, workload) for workload in workloads]
        for thread in sorted(set().union(*columns)):
            times = [column.get(thread, 0) for column in columns]
            if max(times) >= 0.05:
                rows.append([f"{results.titles[name]}: `{thread}`", *(f"{t:.2f}" for t in times)])
    return table(["", *map(_label, workloads)], rows)


def _projection(results: Results, name: str, workloads: list[Workload]) -> list[str]:
    def row(workload: Workload) -> list[str]:
        apply, serial, io = (
            results.median(name, workload, figure)
            for figure in ("apply_thread", "busiest_serial_thread", "io_threads")
        )
        ceiling = float(f"{1e6 / serial:.2g}")
        times = (f"{time:.2f}" for time in (apply, serial, io))
        return [_label(workload), *times, f"{ceiling:,.0f}", str(math.ceil(io / serial))]

    headings = ["", "Apply thread", "Busiest thread except I/O", "All I/O threads"]
    return [
        f"### Projected ceiling, from {results.titles[name]}",
        (
            "This is a projection, not a measurement. It starts from the leader's CPU time per\n"
            "operation in µs. More cores can share the work of the I/O threads, but not that of any\n"
            "other thread. So the ceiling is one second divided by the time of the busiest other\n"
            "thread. It assumes a core for each thread, batches of the same size as here, and a disk\n"
            "and a network that keep up."
        ),
        table([*headings, "Ceiling per second", "I/O threads needed"], map(row, workloads)),
    ]


def _label(workload: Workload) -> str:
    return re.sub(r"^[A-Z]{3,}\b", r"`\g<0>`", str(workload))


def table(headings: list[str], rows: Iterable[list[str]]) -> str:
    alignment = ["---", *["---:"] * (len(headings) - 1)]
    return "\n".join(f"| {' | '.join(cells)} |" for cells in (headings, alignment, *rows))
