# SPDX-License-Identifier: Apache-2.0
"""Draws the throughput that compare.py measured as an SVG bar chart, one panel per workload."""

import math
from html import escape

from compare_load import Workload
from compare_report import Results

COLUMNS = 2
LABEL_WIDTH, BAR_WIDTH, VALUE_WIDTH = 200, 190, 70
PANEL_WIDTH = LABEL_WIDTH + BAR_WIDTH + VALUE_WIDTH
LINE, MARGIN, HEADER = 18, 16, 56
KVD_COLOR, BASELINE_COLOR, PEER_COLOR = "#1f6fd0", "#9cc3f0", "#a3abb5"


def svg(results: Results) -> str:
    """Writes are in the left column and reads in the right one."""
    panel_height = LINE * (len(results.titles) + 2)
    commands = dict.fromkeys(workload.command for workload in results.workloads)
    columns = [[w for w in results.workloads if w.command == command] for command in commands]
    width = 2 * MARGIN + COLUMNS * PANEL_WIDTH
    height = HEADER + panel_height * max(map(len, columns), default=0)
    legend = (
        "Bars show the median, and lines the slowest and fastest turn. Each panel has its own "
        "scale. c = connections, P = pipeline depth."
    )
    parts = [
        (
            f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {width} {height}" width="{width}" '
            'font-family="Helvetica, Arial, sans-serif" font-size="12" fill="#1f2328">'
        ),
        f'<rect width="{width}" height="{height}" fill="#fff"/>',
        _text(MARGIN, 24, "Operations per second", 'font-size="16" font-weight="bold"'),
        _text(MARGIN, 42, legend, 'fill="#59636e"'),
    ]
    for column, workloads in enumerate(columns):
        for row, workload in enumerate(workloads):
            x, y = MARGIN + column * PANEL_WIDTH, HEADER + row * panel_height
            parts += [f'<g transform="translate({x} {y})">', *_panel(results, workload), "</g>"]
    return "\n".join([*parts, "</svg>\n"])


def _panel(results: Results, workload: Workload) -> list[str]:
    parts = [_text(LABEL_WIDTH, LINE - 4, str(workload), 'font-weight="bold"')]
    names = [name for name in results.titles if results.median(name, workload)]
    scale = BAR_WIDTH / max((results.extremes(n, workload)[1] for n in names), default=math.inf)
    for line, name in enumerate(names, 1):
        top, title, rate = line * LINE, results.titles[name], results.median(name, workload)
        low, high = (LABEL_WIDTH + value * scale for value in results.extremes(name, workload))
        color = KVD_COLOR if title.startswith("kvd") else PEER_COLOR
        if name.startswith("baseline"):
            color = BASELINE_COLOR
        parts += [
            _text(LABEL_WIDTH - 8, top + 13, title, 'text-anchor="end"'),
            (
                f'<rect x="{LABEL_WIDTH}" y="{top + 2}" width="{rate * scale:.1f}" height="14" '
                f'fill="{color}"/>'
            ),
            f'<path d="M{low:.1f} {top + 9}H{high:.1f}" stroke="#1f2328"/>',
            _text(high + 5, top + 13, f"{rate:,.0f}"),
        ]
    return parts


def _text(x: float, y: float, content: str, attributes: str = "") -> str:
    return f'<text x="{x:.0f}" y="{y:.0f}" {attributes}>{escape(content)}</text>'
