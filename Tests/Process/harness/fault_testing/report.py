# SPDX-License-Identifier: Apache-2.0
"""A self-contained HTML report, with an SVG plot of latencies and faults."""

import math
from collections import Counter
from html import escape
from pathlib import Path
from typing import Any

from .faults import FAULTS
from .history import ABORTED, COMMITTED, SECOND, UNKNOWN, Record, Verdict, load

WIDTH, LEFT, RIGHT, TOP, PLOT_HEIGHT, LANE = 960, 90, 20, 36, 260, 16
COLORS = {COMMITTED: "#0072b2", ABORTED: "#e69f00", UNKNOWN: "#c0245e"}
#: The latency axis, in powers of ten of a millisecond.
LOWEST, HIGHEST = -1, 4
STYLE = """
body { font: 15px/1.5 system-ui, sans-serif; max-width: 960px; margin: 2em auto; color: #222 }
table { border-collapse: collapse; width: 100% } svg { width: 100%; height: auto }
td, th { text-align: left; padding: 4px 12px 4px 0; border-bottom: 1px solid #ddd }
pre { white-space: pre-wrap; overflow-wrap: anywhere; background: #f6f6f6; padding: 8px }
.valid { color: #07753a } .invalid { color: #c0245e }
"""


def waits_by_design(record: Record) -> bool:
    """Whether an operation's duration says nothing about the system's latency."""
    return record["kind"] in ("pop", "read-group", "watch", "event", "final")


def plot(run: dict[str, Any], records: list[Record]) -> str:
    seconds = (run["end"] - run["start"]) / SECOND
    lanes = [kind for kind in FAULTS if any(fault["kind"] == kind for fault in run["faults"])]
    bottom = TOP + PLOT_HEIGHT
    axis = bottom + 8 + LANE * len(lanes)

    def x(nanoseconds: float) -> float:
        return LEFT + (nanoseconds - run["start"]) / SECOND / seconds * (WIDTH - LEFT - RIGHT)

    def y(exponent: float) -> float:
        return bottom - PLOT_HEIGHT * min(1, max(0, (exponent - LOWEST) / (HIGHEST - LOWEST)))

    def text(left: float, top: float, words: str, anchor: str = "end") -> str:
        return f'<text x="{left:.0f}" y="{top:.0f}" text-anchor="{anchor}">{words}</text>'

    parts = [
        (
            f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {WIDTH} {axis + 40}" role="img" '
            'font-family="sans-serif" font-size="12" aria-label="Latency over time, with the faults">'
            '<rect width="100%" height="100%" fill="#fff"/>'
        ),
        text(LEFT, 20, "Latency of each operation", "start"),
        text((LEFT + WIDTH - RIGHT) / 2, axis + 34, "Seconds since the start", "middle"),
    ]
    for fault in run["faults"]:
        left = x(fault["start"])
        span = f'x="{left:.1f}" width="{max(1, x(fault["end"]) - left):.1f}"'
        top = bottom + 8 + LANE * lanes.index(fault["kind"])
        parts.append(
            f'<rect {span} y="{TOP}" height="{PLOT_HEIGHT}" opacity=".05"/>'
            f'<rect {span} y="{top}" height="{LANE - 4}" fill="#555">'
            f"<title>{escape(fault['description'])}</title></rect>"
        )
    parts += [text(LEFT - 8, bottom + 18 + LANE * row, kind) for row, kind in enumerate(lanes)]
    for exponent in range(LOWEST, HIGHEST + 1):
        label = f"{10.0**exponent:g} ms" if exponent < 3 else f"{10 ** (exponent - 3)} s"
        parts.append(f'<path d="M{LEFT} {y(exponent):.0f}H{WIDTH - RIGHT}" stroke="#ccc"/>')
        parts.append(text(LEFT - 8, y(exponent) + 2, label))
    step = next((s for s in (5, 10, 20, 60, 120, 300, 600) if seconds / s <= 12), 3600)
    for second in range(0, int(seconds) + 1, step):
        parts.append(text(x(run["start"] + second * SECOND), axis + 14, str(second), "middle"))
    for column, (outcome, color) in enumerate(COLORS.items()):
        # One dot per cell of 2 by 2 pixels keeps the file small for any length of run.
        dots = {
            (
                2 * round(x(r["invoked"]) / 2),
                2 * round(y(math.log10(max(1, r["completed"] - r["invoked"]) / 1e6)) / 2),
            )
            for r in records
            if r["outcome"] == outcome
        }
        legend = WIDTH - 300 + 100 * column
        path = "".join(f"M{left} {top}h0" for left, top in sorted(dots))
        parts.append(
            f'<path d="{path}" stroke="{color}" stroke-width="2.4" stroke-linecap="round"/>'
            f'<circle cx="{legend}" cy="16" r="4" fill="{color}"/>'
        )
        parts.append(text(legend + 8, 20, outcome, "start"))
    return "\n".join([*parts, "</svg>"])


def describe(verdict: Verdict) -> str:
    return ", ".join(f"{count:,} {name}" for name, count in verdict.counts.items())


def describe_faults(run: dict[str, Any]) -> str:
    counts = Counter(fault["kind"] for fault in run["faults"])
    return ", ".join(f"{counts[kind]} {kind}" for kind in FAULTS if counts[kind]) or "none"


def write(folder: Path, run: dict[str, Any], verdicts: dict[str, Verdict]) -> Path:
    records = [
        record
        for workload in run["workloads"]
        for record in load(folder / f"{workload}.jsonl")
        if not waits_by_design(record)
    ]
    picture = plot(run, records)
    (folder / "latency.svg").write_text(picture)
    problems = [("The run did not finish", run["failure"])] if run["failure"] else []
    problems += [(name, text) for name, verdict in verdicts.items() for text in verdict.violations]
    system = "Redis with Sentinel" if run["system"] == "redis" else f"kvd, leases {run['leases']}"
    if run.get("groups", 1) > 1:
        system += f", {run['groups']} groups"
    if run.get("cold"):
        system += ", cold values"
    result = "invalid" if problems else "valid"
    page = [
        '<!doctype html><html lang="en"><meta charset="utf-8">',
        f"<title>Fault test: {system}</title><style>{STYLE}</style>",
        f'<h1>Fault test of {system}: <span class="{result}">{result}</span></h1>',
        (
            f"<p>Seed {run['seed']}, {run['minutes']:g} min, rate {run['rate']:g} per second. "
            f"Faults: {describe_faults(run)}. {escape(run['final_state'] or '')}</p>"
        ),
        "<table><tr><th>Workload<th>Verdict<th>Lost writes<th>Operations",
    ]
    for name, verdict in verdicts.items():
        result = "invalid" if verdict.violations else "valid"
        page.append(
            f'<tr><td><a href="{name}.jsonl">{name}</a><td class="{result}">{result}'
            f"<td>{verdict.lost_writes:,}<td>{describe(verdict)}"
        )
    page += ["</table><h2>Latency and faults</h2>", picture]
    page.append("<p>The plot omits operations that wait on purpose, such as blocking pops.</p>")
    if problems:
        page.append("<h2>Violations</h2>")
    page += [f"<pre><b>{name}:</b> {escape(text)}</pre>" for name, text in problems]
    page.append("<h2>Faults</h2><table><tr><th>From (s)<th>To (s)<th>Kind<th>Description")
    for fault in run["faults"]:
        start, end = ((fault[edge] - run["start"]) / SECOND for edge in ("start", "end"))
        page.append(
            f"<tr><td>{start:.1f}<td>{end:.1f}<td>{fault['kind']}<td>{escape(fault['description'])}"
        )
    path = folder / "report.html"
    path.write_text("\n".join([*page, "</table></html>\n"]))
    return path
