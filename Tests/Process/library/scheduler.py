# SPDX-License-Identifier: Apache-2.0
"""Examples/Scheduler loses and repeats nothing through a join, a leader kill and a restore."""

# [test]
# topic = "library"
# tier = "change"
# needs = ["binaries"]
# seconds = 30

import re
import tempfile
from pathlib import Path

import _harness  # noqa: F401
from cluster import compile_with_library, expect
from scheduler_checks import EXAMPLE, check_program
from script import run, say

SOURCES = sorted((EXAMPLE / "Sources").rglob("*.swift"))
LINE_LIMIT = 300
ALLOWED_IMPORTS = {"Raft", "RaftTransport", "Foundation", "FoundationNetworking"}


def check_sources():
    text = "".join(path.read_text() for path in SOURCES)
    lines = (text + (EXAMPLE / "Package.swift").read_text()).count("\n")
    expect(lines < LINE_LIMIT, f"the example has {lines} lines, and must stay under {LINE_LIMIT}")
    imports = set(re.findall(r"^[^/\n]*\bimport (.+)", text, re.MULTILINE))
    expect(imports == ALLOWED_IMPORTS, f"the example imports {sorted(imports)}")
    expect(not re.search("@testable|@_spi", text), "the example imports internal declarations")
    say(f"{lines} lines that import {', '.join(sorted(imports))}")


def body(_):
    check_sources()
    with tempfile.TemporaryDirectory(prefix="raft-scheduler-") as name:
        program = Path(name) / "scheduler"
        compile_with_library(program, *SOURCES, flags=["-wmo", "-warnings-as-errors"])
        check_program(program, Path(name))


if __name__ == "__main__":
    run(__doc__, body, limit=180)
