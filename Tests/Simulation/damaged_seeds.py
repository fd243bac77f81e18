#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Thousands of seeds pass with damaged values on a majority, full disks and members down."""

# [test]
# topic = "simulation"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 15
# release_seconds = 100
# timeout = 7200
# cores = 2
# elastic = true
# arguments.nightly = "--first {seed} --seeds 60"
# arguments.release = "--first {seed} --seeds 150"
# arguments.soak = "--first {seed} --seeds 200"

import argparse

import _harness  # noqa: F401
from raftsim import Run, seed_range
from script import run, say


def body(options: argparse.Namespace) -> None:
    seeds = Run("--profile", "damaged-values", "--seeds", seed_range(options))
    say(seeds.must_pass().text.rstrip())


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--first", type=int, default=1, help="the first seed")
    parser.add_argument("--seeds", type=int, default=2000)


run(__doc__, body, add_options, limit=7200)
