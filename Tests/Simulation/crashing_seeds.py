#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A thousand seeds pass with commands that crash all members or some of them."""

# [test]
# topic = "simulation"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 15
# release_seconds = 100
# timeout = 3600
# cores = 2
# elastic = true
# arguments.nightly = "--first {seed} --seeds 40"
# arguments.release = "--first {seed} --seeds 100"
# arguments.soak = "--first {seed} --seeds 200"

import argparse

import _harness  # noqa: F401
from raftsim import Run, seed_range
from script import run, say


def body(options: argparse.Namespace) -> None:
    say(Run("--profile", "crashing", "--seeds", seed_range(options)).must_pass().text.rstrip())


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--first", type=int, default=1, help="the first seed")
    parser.add_argument("--seeds", type=int, default=1000)


run(__doc__, body, add_options, limit=3600)
