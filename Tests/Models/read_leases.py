#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Model-checks read leases on any member, with Spin.

The search of read_leases.pml must be exhaustive and find no error. Then each flaw that the model
defines must break the property that it names, and each probe must be reached.
"""

# [test]
# topic = "models"
# tier = "nightly"
# needs = []
# seconds = 35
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
    #: The length of a lease in ticks. With 2, leases and promises can end at different times.
    lease: int
    #: 1 if followers may commit after a sync notice.
    notices: int
    #: 1 if the first leader may change the voters.
    changes: int


#: The order matters: a flaw costs a whole search for each of the bounds that does not show it.
QUICK = [
    Bounds(terms=1, writes=2, lease=2, notices=1, changes=0),
    Bounds(terms=2, writes=1, lease=2, notices=0, changes=0),
    Bounds(terms=2, writes=1, lease=1, notices=1, changes=1),
    Bounds(terms=2, writes=2, lease=1, notices=1, changes=0),
]
LARGER = [
    Bounds(terms=3, writes=1, lease=1, notices=1, changes=0),
    Bounds(terms=2, writes=2, lease=2, notices=0, changes=0),
    Bounds(terms=2, writes=1, lease=2, notices=1, changes=1),
]


if __name__ == "__main__":
    run_model(__doc__, MODEL, QUICK, LARGER)
