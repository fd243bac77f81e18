#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Model-checks the protocol that moves slots, with Spin.

The search of slot_move.pml must be exhaustive and find no error. Then each flaw that the model
defines must break the property that it names.
"""

# [test]
# topic = "models"
# tier = "change"
# needs = []
# seconds = 30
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
    moves: int
    #: The passes of a copy before the freeze.
    passes: int
    #: The writes that one connection pipelines.
    writes: int


#: A slot moves away and back. Every flaw shows within these bounds.
QUICK = [Bounds(groups=2, slots=1, moves=2, passes=1, writes=2)]
LARGER = [
    Bounds(groups=2, slots=1, moves=3, passes=1, writes=2),
    Bounds(groups=2, slots=1, moves=2, passes=2, writes=2),
    Bounds(groups=2, slots=1, moves=2, passes=1, writes=3),
    Bounds(groups=3, slots=2, moves=2, passes=1, writes=1),
]


if __name__ == "__main__":
    run_model(__doc__, MODEL, QUICK, LARGER)
