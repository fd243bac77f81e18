# SPDX-License-Identifier: Apache-2.0
"""Reads the state of a process from /proc."""

from contextlib import suppress
from pathlib import Path


def is_stopped(pid: int) -> bool:
    """True once the stop has begun: then no thread of the process returns from the kernel."""
    for task in Path(f"/proc/{pid}/task").iterdir():
        with suppress(FileNotFoundError, ProcessLookupError):
            if (task / "stat").read_text().rsplit(")", 1)[1].split()[0] == "T":
                return True
    return False
