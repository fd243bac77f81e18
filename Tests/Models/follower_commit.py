#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Model-checks commits by followers, and the reads that must see them, with Spin.

The search of follower_commit.pml must be exhaustive and find no error. Then each flaw that the
model defines must break the property that it names, and each probe must be reached.
"""

# [test]
# topic = "models"
# tier = "change"
# needs = []
# seconds = 35
# arguments.change = "--quick"
# arguments.nightly = "--quick"

from pathlib import Path
from typing import NamedTuple

import _harness  # noqa: F401
from spin import run_model

MODEL = Path(__file__).resolve().with_suffix(".pml")


class Bounds(NamedTuple):
    terms: int
    #: The clients' entries. Each new leader also appends one of its own.
    writes: int
    #: 1 if the first leader may remove a voter.
    changes: int
    #: 1 if reads are checked.
    reads: int


#: The order matters: a flaw costs a whole search for each of the bounds that does not show it.
QUICK = [
    Bounds(terms=1, writes=1, changes=0, reads=1),
    Bounds(terms=1, writes=1, changes=1, reads=1),
    Bounds(terms=2, writes=1, changes=0, reads=1),
    Bounds(terms=3, writes=1, changes=0, reads=0),
]
LARGER = [
    Bounds(terms=1, writes=2, changes=0, reads=1),
    Bounds(terms=2, writes=1, changes=1, reads=0),
]


if __name__ == "__main__":
    run_model(__doc__, MODEL, QUICK, LARGER)
