# SPDX-License-Identifier: Apache-2.0
"""What a test can need, and whether this machine has it."""

import os
import shutil
from collections.abc import Callable, Iterable

_PROBES: dict[str, Callable[[], bool]] = {
    "root": lambda: os.geteuid() == 0,
    "loop-devices": lambda: os.access("/dev/loop-control", os.W_OK),
    "micromamba": lambda: shutil.which("micromamba") is not None,
}
#: Only one test at a time can use each of these.
EXCLUSIVE = frozenset({"fixed-ports", "build-folder"})
NEEDS = ("binaries", "debug-binaries", "unit-tests", "last-release", *_PROBES, *sorted(EXCLUSIVE))


def missing(needs: Iterable[str]) -> list[str]:
    return [need for need in needs if need in _PROBES and not _PROBES[need]()]
