#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Model-checks transactions across groups together with slot moves, with Spin.

The search of two_phase_commit.pml must be exhaustive and find no error. Then each flaw that the
model defines must break the property that it names.
"""

# [test]
# topic = "models"
# tier = "change"
# needs = []
# seconds = 20
# release_seconds = 90
# arguments.change = "--quick"
# arguments.nightly = "--quick"

from pathlib import Path
from typing import NamedTuple

import _harness  # noqa: F401
from spin import run_model

MODEL = Path(__file__).resolve().with_suffix(".pml")


class Bounds(NamedTuple):
    groups: int
    slots: int
    #: The attempts of all transactions together.
    attempts: int
    moves: int
    #: The stamped reads: 0 or 1.
    readers: int


#: Every flaw shows within one of these bounds.
QUICK = [
    Bounds(groups=2, slots=2, attempts=1, moves=2, readers=1),
    Bounds(groups=2, slots=2, attempts=2, moves=1, readers=0),
    Bounds(groups=3, slots=3, attempts=1, moves=1, readers=0),
]
LARGER = [
    Bounds(groups=2, slots=2, attempts=2, moves=2, readers=0),
    Bounds(groups=2, slots=2, attempts=2, moves=0, readers=1),
    Bounds(groups=2, slots=3, attempts=2, moves=1, readers=0),
    Bounds(groups=3, slots=3, attempts=1, moves=2, readers=0),
    Bounds(groups=3, slots=3, attempts=2, moves=0, readers=0),
]


if __name__ == "__main__":
    run_model(__doc__, MODEL, QUICK, LARGER)
