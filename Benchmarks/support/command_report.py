# SPDX-License-Identifier: Apache-2.0
"""The results of command_costs.py: its tables and its targets."""

import statistics
from dataclasses import dataclass

from command_operands import LARGE, SMALL
from command_overrides import MUST_WAIT
from compare_report import table
from script import say, target

LEVEL, LIMIT = 1.25, 3
_WAITING = " ".join(MUST_WAIT.values()).split()


@dataclass
class Row:
    command: str
    size: str
    call: str
    pipeline: int
    kvd_microseconds: float
    #: These are None if no other server has the command.
    reference: str | None = None
    reference_microseconds: float | None = None
    ratio: float | None = None
    #: Measured only if the ratio is above the limit.
    unpipelined_ratio: float | None = None

    @property
    def must_wait(self) -> bool:
        return self.command in _WAITING

    def __str__(self) -> str:
        ratio = f"{self.ratio:.2f}" if self.ratio else ""
        single = f"{self.unpipelined_ratio:.1f}" if self.unpipelined_ratio else ""
        other = f"{self.reference_microseconds:9.2f}  {self.reference:.6}" if self.ratio else ""
        note = "  (must wait)" if self.must_wait else ""
        return (
            f"{ratio:>6} {single:>5} {self.kvd_microseconds:9.2f} {other:18} {self.size}"
            f" {self.pipeline:4}  {self.call}{note}"
        )


def _compared(rows: list[Row]) -> list[Row]:
    return sorted((row for row in rows if row.ratio), key=lambda row: -row.ratio)


def _worst_calls(rows: list[Row]) -> list[Row]:
    """The call with the highest ratio of each command, the worst first."""
    return _compared(list({row.command: row for row in reversed(_compared(rows))}.values()))


def _distribution(rows: list[Row]) -> str:
    selections = {
        f"Calls with {size.name} operands": [r for r in _compared(rows) if r.size == size.name]
        for size in (SMALL, LARGE)
    }
    selections["Commands, each by its worst call"] = _worst_calls(rows)
    lines = [
        [
            title,
            str(len(selected)),
            f"{statistics.median(row.ratio for row in selected):.2f}",
            f"{sum(row.ratio <= LEVEL for row in selected) / len(selected):.0%}",
            str(sum(row.ratio > LIMIT for row in selected)),
            str(sum(row.ratio > LIMIT and row.must_wait for row in selected)),
        ]
        for title, selected in selections.items()
        if selected
    ]
    shares = f"Within {LEVEL} times", f"Above {LIMIT} times", "Of those, must wait"
    return table(["", "Count", "Median ratio", *shares], lines)


def summary(rows: list[Row]) -> str:
    """The distribution and the worst ten, in Markdown."""
    worst = [
        [
            f"`{row.command.upper().replace('|', ' ')}`",
            row.size,
            *(f"{figure:,.1f}" for figure in (row.kvd_microseconds, row.reference_microseconds)),
            f"{row.ratio:.1f}",
            f"{row.unpipelined_ratio:.1f}" if row.unpipelined_ratio else "",
        ]
        for row in _worst_calls(rows)
        if not row.must_wait
    ]
    headings = ["Command", "Operands", "kvd, µs", "Other server, µs", "Ratio", "Without a pipeline"]
    return (
        f"{_distribution(rows)}\n\nThe worst ten commands, apart from those that must wait:\n\n"
        + table(headings, worst[:10])
    )


def report(rows: list[Row]) -> None:
    alone = sorted((row for row in rows if not row.ratio), key=lambda row: -row.kvd_microseconds)
    heading = f"{'ratio':>6} {'P=1':>5} {'kvd µs':>9} {'other µs':>9}  {'other':7} size     P  call"
    lists = {"Calls, the worst first": _compared(rows), "Calls without a comparison": alone}
    for title, shown in lists.items():
        if shown:
            say("\n".join([f"\n{title}", heading, *map(str, shown)]))
    if not (worst := _worst_calls(rows)):
        return
    say(f"\n{summary(rows)}\n")
    slow = [row.command for row in worst if row.ratio > LIMIT and not row.must_wait]
    say(f"above {LIMIT} times without having to wait: {', '.join(slow) or 'none'}")
    target(not slow, f"at most {LIMIT} times the CPU time, unless a command must wait")
    level = sum(row.ratio <= LEVEL for row in worst)
    target(level >= 0.9 * len(worst), f"nine commands in ten within {LEVEL} times")
    target(statistics.median(row.ratio for row in worst) < 0.9, "a median below 0.9")
