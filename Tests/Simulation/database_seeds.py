#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Durable state machines survive simulated errors and lost or damaged files, alone and in hosted groups."""

# [test]
# topic = "simulation"
# tier = "nightly"
# needs = ["build-folder", "unit-tests"]
# seconds = 60
# release_seconds = 600
# timeout = 3600
# arguments.nightly = "--first {seed} --seeds 30"
# arguments.release = "--first {seed} --seeds 300"
# arguments.soak = "--first {seed} --seeds 100"

import argparse
import os
import re
import subprocess

import _harness  # noqa: F401
from raftsim import REPOSITORY, Failure
from script import run, say

TEST = "durable machines survive the faults of a range of seeds"


def body(options: argparse.Namespace) -> None:
    variables = {
        "KVD_DATABASE_SEED": str(options.first),
        "KVD_DATABASE_SEEDS": str(options.seeds),
        "KVD_DATABASE_TRACE": "1" if options.trace else "0",
    }
    scratch = os.environ.get("CI_SCRATCH", ".build")
    test = subprocess.run(
        ["swift", "test", "--no-parallel", "--scratch-path", scratch, "--filter", TEST],
        cwd=REPOSITORY,
        env=os.environ | variables,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        check=False,
    )
    if options.trace:
        print(test.stdout)
    totals = re.findall(rf"hosted=\w+ first={options.first} seeds={options.seeds} .*", test.stdout)
    if test.returncode or len(totals) != 2:
        raise Failure(test.stdout[-6000:])
    say("\n".join(totals))


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--first", type=int, default=1, help="the first seed")
    parser.add_argument("--seeds", type=int, default=300, help="the number of seeds of each form")
    parser.add_argument("--trace", action="store_true", help="print every event")


run(__doc__, body, add_options, limit=3600)
