#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs `swift test` at full size: all seeds of the randomized tests, and longer fuzzing."""

# [test]
# topic = "simulation"
# tier = "manual"
# arguments.soak = ""
# needs = ["build-folder"]
# seconds = 3300
# timeout = 7200
#
# [variant.slow]
# summary = "Runs `swift test` with the slow tests, and in the release tier also the long ones."
# topic = "unit"
# tier = "nightly"
# needs = ["build-folder", "unit-tests"]
# seconds = 1225
# release_seconds = 1500
# arguments.nightly = "--add slow"
# arguments.release = "--add all"

import argparse
import os
import re
import subprocess

import _harness  # noqa: F401
from raftsim import REPOSITORY, Failure
from script import run, say

VARIABLES = {
    "slow": {"KVD_SLOW_TESTS": "1", "KVD_LONG_TESTS": "0"},
    "all": {"KVD_SLOW_TESTS": "all", "KVD_LONG_TESTS": "0"},
    None: {"KVD_LONG_TESTS": "1"},
}


def add_options(parser: argparse.ArgumentParser) -> None:
    added = "keep the quick size, and add the slow tests, or also the long ones"
    parser.add_argument("--add", choices=("slow", "all"), help=added)


def body(options: argparse.Namespace) -> None:
    scratch = os.environ.get("CI_SCRATCH", ".build")
    test = subprocess.Popen(
        ["swift", "test", "--no-parallel", "--scratch-path", scratch],
        cwd=REPOSITORY,
        env=os.environ | VARIABLES[options.add],
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
    )
    output = ""
    # The log shows which test was running if the time runs out.
    for line in test.stdout or []:
        print(line, end="", flush=True)
        output += line
    counted = re.search(r"Test run with \d+ tests? in \d+ suites? passed", output)
    if test.wait() or counted is None:
        failures = [line for line in output.splitlines() if "✘" in line]
        raise Failure("\n".join(failures[:20]) or output[-3000:])
    say(counted[0])


run(__doc__, body, add_options, limit=7200)
