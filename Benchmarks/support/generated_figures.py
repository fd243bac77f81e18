# SPDX-License-Identifier: Apache-2.0
"""The parts of the benchmark pages that a script writes."""

from pathlib import Path

from cluster import expect


def split_page(page: Path, script: str) -> tuple[str, str]:
    """The text of a page before and after the part that the script writes."""
    begin, end = (f"<!-- {script}: {word} -->\n" for word in ("begin", "end"))
    before, _, rest = page.read_text().partition(begin)
    _, found, after = rest.partition(end)
    expect(found, f"{page} lacks the lines {begin.strip()} and {end.strip()}")
    return before + begin, end + after


def rewrite(page: Path, script: str, text: str) -> None:
    before, after = split_page(page, script)
    page.write_text(f"{before}\n{text.rstrip()}\n\n{after}")
