#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Simulated sharded clusters pass, and one grows to 48 nodes and 128 groups."""

# [test]
# topic = "simulation"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 85
# release_seconds = 45
# timeout = 7200
# cores = 2
# elastic = true
# mode = "sharded"
# arguments.nightly = "--first {seed} --seeds 30"
# arguments.release = "--first {seed} --seeds 60 --scale"
# arguments.soak = "--first {seed} --seeds 200 --scale"
#
# [variant.careless]
# seconds = 60
# arguments.nightly = "--profile careless --first {seed} --seeds 40"
# arguments.release = "--profile careless --first {seed} --seeds 40"
# arguments.soak = "--profile careless --first {seed} --seeds 200"
#
# [variant.databases]
# seconds = 60
# arguments.nightly = "--profile databases --first {seed} --seeds 40"
# arguments.release = "--profile databases --first {seed} --seeds 40"
# arguments.soak = "--profile databases --first {seed} --seeds 200"
#
# [variant.transactions]
# seconds = 25
# arguments.nightly = "--profile transactions --first {seed} --seeds 60"
# arguments.release = "--profile transactions --first {seed} --seeds 120"
# arguments.soak = "--profile transactions --first {seed} --seeds 200"
#
# [variant.queries]
# seconds = 15
# arguments.nightly = "--profile queries --first {seed} --seeds 100"
# arguments.release = "--profile queries --first {seed} --seeds 200"
# arguments.soak = "--profile queries --first {seed} --seeds 200"
#
# [variant.regions]
# seconds = 60
# arguments.nightly = "--profile regions --first {seed} --seeds 100"
# arguments.release = "--profile regions --first {seed} --seeds 200"
# arguments.soak = "--profile regions --first {seed} --seeds 200"
#
# [variant.region_chains]
# seconds = 20
# arguments.nightly = "--profile region-chains --first {seed} --seeds 100"
# arguments.release = "--profile region-chains --first {seed} --seeds 200"
# arguments.soak = "--profile region-chains --first {seed} --seeds 200"
#
# [variant.commands]
# seconds = 30
# arguments.nightly = "--profile commands --first {seed} --seeds 25"
# arguments.release = "--profile commands --first {seed} --seeds 50"
# arguments.soak = "--profile commands --first {seed} --seeds 200"
#
# [variant.standby_commands]
# seconds = 10
# arguments.nightly = "--profile standby-commands --first {seed} --seeds 25"
# arguments.release = "--profile standby-commands --first {seed} --seeds 50"
# arguments.soak = "--profile standby-commands --first {seed} --seeds 200"

import argparse
import subprocess

import _harness  # noqa: F401
from raftsim import Failure, binary, seed_range
from script import run, say

#: The least that the average seed has to do.
PER_SEED = {"calls": 500, "faults": 5, "moves": 5, "aborted_moves": 1, "cross_group_commits": 10}
PER_PROFILE: dict[str, dict[str, float]] = {
    "databases": {**PER_SEED, "database_moves": 1},
    "transactions": {"calls": 50, "faults": 3, "moves": 2, "cross_group_commits": 15},
    "commands": {"compared_replies": 300, "faults": 3, "cross_group_commits": 20},
    "standby-commands": {"compared_replies": 30, "faults": 5, "compared_hashes": 20},
    "region-chains": {
        "writes": 10,
        "switches": 0.5,
        "promotions": 0.5,
        "inherited_primaries": 0.2,
        "skipped_addresses": 0.5,
    },
    "regions": {
        "calls": 50,
        "faults": 5,
        "moves": 1,
        "cross_group_commits": 3,
        "switches": 0.2,
        "promotions": 0.2,
        "rejoins": 0.2,
        "start_overs": 0.05,
        "cuts": 2,
        "compared_hashes": 20,
    },
}


def simulate(*arguments: str) -> str:
    """Runs `raftsim sharded`, and returns its last line. The log shows a failed seed at once."""
    line = ""
    with subprocess.Popen(
        [str(binary()), "sharded", *arguments],
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
    ) as process:
        for line in process.stdout or []:
            say(line.rstrip())
    if process.returncode:
        raise Failure(f"exit code {process.returncode}: {line.rstrip()}")
    return line.rstrip()


def body(options: argparse.Namespace) -> None:
    if options.scale:
        simulate("scale")
    profile = ["--profile", options.profile] if options.profile else []
    if options.profile == "queries":
        # It also fails unless writes were applied during each kind of read.
        simulate("coverage", *profile, "--seeds", seed_range(options))
        return
    summary = simulate("run", *profile, "--seeds", seed_range(options))
    counts = dict(field.split("=") for field in summary.split())
    per_seed = PER_PROFILE.get(options.profile, PER_SEED)
    for name, least in per_seed.items():
        if int(counts[name]) < least * options.seeds:
            raise Failure(f"expected at least {least} {name} per seed: {summary}")


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--first", type=int, default=1, help="the first seed")
    parser.add_argument("--seeds", type=int, default=2000)
    parser.add_argument("--profile")
    parser.add_argument("--scale", action="store_true", help="also grow a cluster to 48 nodes")


run(__doc__, body, add_options, limit=7200)
