# SPDX-License-Identifier: Apache-2.0
"""A state machine whose state is larger than the memory it takes: Examples/Archive, as a real member on a real disk.

Documents are written, the member is ended and started again, and reads all of them. Its peak memory is a fraction of what they have.
"""

# [test]
# topic = "library"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 20

import os
import subprocess
import tempfile
import time
from pathlib import Path

import _harness  # noqa: F401
import environment

from cluster import compile_with_library, expect, free_ports
from script import run, say

DOCUMENT = 1 << 18
MOST = 0.5


def life(command, occasion):
    """Runs a member to its end; its peak memory in bytes."""
    start = time.monotonic()
    process = subprocess.Popen(command, stdout=subprocess.PIPE, text=True)
    said = process.stdout.read().strip()
    _, status, usage = os.wait4(process.pid, 0)
    process.returncode = status
    expect(said == "all are there", f"{occasion}: {said or status}")
    peak = usage.ru_maxrss << 10
    say(f"{occasion}: {time.monotonic() - start:.1f} s, at most {peak >> 20} MiB of memory")
    return peak


def body(options):
    with tempfile.TemporaryDirectory(prefix="kvd-archive-") as folder:
        program = Path(folder) / "archive-member"
        compile_with_library(
            program, environment.REPOSITORY / "Examples/Archive/Sources/Archive.swift",
            Path(__file__).with_name("archive_member.swift"), flags=["-O", "-parse-as-library"])
        command = [program, Path(folder) / "data", f"127.0.0.1:{free_ports(1)[0]}"]
        count = options.documents
        say(f"{count} documents, {count * DOCUMENT >> 20} MiB")
        peaks = [
            life([*command, "0", str(count)], "written and read"),
            life([*command, str(count), str(count)], "started again, and read"),
        ]
        expect(
            max(peaks) < MOST * count * DOCUMENT,
            f"{max(peaks) >> 20} MiB of memory are more than {MOST} times what the documents have")


def options(parser):
    parser.add_argument("--documents", type=int, default=2000, help="of 256 KiB each")


if __name__ == "__main__":
    run(__doc__, body, options, limit=600)
