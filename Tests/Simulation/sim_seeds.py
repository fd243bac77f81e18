#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Thousands of seeds pass in time and within bounds, and twice the same, whatever the hash seeds are."""

# [test]
# topic = "simulation"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 135
# timeout = 7200
# cores = 2
# elastic = true
# mode = "unsharded"
# arguments.nightly = "--first {seed} --seeds 100"
# arguments.release = "--first {seed} --seeds 100"
# arguments.soak = "--first {seed} --seeds 200"

import statistics

import _harness  # noqa: F401
from raftsim import Failure, Run, seed_range

from script import run, say, target

MINUTES = 20
MEGABYTES = 300
SECONDS, ACKNOWLEDGED, FAULTS = 60, 1000, 10
#: The operations per seed differ so much that the median of a smaller sample can be off by a third.
LARGE_SAMPLE = 1000


def body(options):
    seeds = seed_range(options)
    first = Run("--seeds", seeds).must_pass()
    say(first.text.rstrip())
    say(f"took {first.took:.0f} s, {first.cpu:.0f} s of CPU, {first.megabytes:.0f} MB at most")
    second = Run("--seeds", seeds, SWIFT_DETERMINISTIC_HASHING="1").must_pass()
    say(f"again, with another hash seed: {second.took:.0f} s, {second.megabytes:.0f} MB, "
        f"trace_hash={second.hash}")
    if first.hash != second.hash or first.events != second.events:
        raise Failure(f"two runs differ:\n{first.line}\n{second.line}")
    if first.megabytes >= MEGABYTES:
        raise Failure(f"{first.megabytes:.0f} MB, {MEGABYTES} allowed")
    # The machine may be shared; CPU time says what two idle cores would have needed.
    target(min(first.took, first.cpu / 2) <= MINUTES * 60, f"at most {MINUTES} minutes")
    virtual, acknowledged, faults, _ = first.medians
    required = ACKNOWLEDGED if first.seeds >= LARGE_SAMPLE else ACKNOWLEDGED // 2
    if virtual < SECONDS or acknowledged < required or faults < FAULTS:
        raise Failure(f"medians of {virtual} virtual seconds, {acknowledged} acknowledged "
                      f"operations, {faults} faults: they have to be {SECONDS}, {required}, "
                      f"{FAULTS}")
    say(f"{first.seeds} seeds in {statistics.mean([first.took, second.took]):.0f} s, "
        f"{first.megabytes:.0f} MB, twice trace_hash={first.hash}; medians {virtual:.0f} virtual s, "
        f"{acknowledged:,.0f} acknowledged, {faults:.0f} faults")


def options(parser):
    parser.add_argument("--first", type=int, default=1, help="the first seed")
    parser.add_argument("--seeds", type=int, default=2000)


run(__doc__, body, options, limit=7200)
