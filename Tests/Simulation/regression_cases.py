#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Every stored case passes, and reaches the coverage point that its note names.

A change of the code can shift a run, so that it misses its point. Another seed with the case's
settings and faults must then reach the point and pass. --update stores that seed.
"""

# [test]
# topic = "simulation"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 5

import argparse
import json
import re
import subprocess
import tempfile
from pathlib import Path

import _harness  # noqa: F401
from raftsim import REPOSITORY, Failure, binary
from script import run, say

CASES = REPOSITORY / "Tests" / "RaftSimulationTests" / "Cases"
SEARCHED_SEEDS = 400


def replay(case: dict, *options: str) -> subprocess.CompletedProcess[str]:
    mode = ["sharded"] if "raftsim sharded" in case["profile"].get("features", []) else []
    with tempfile.NamedTemporaryFile("w", suffix=".json") as file:
        json.dump(case, file)
        file.flush()
        command = [binary(), *mode, "replay", file.name, *options]
        return subprocess.run(command, capture_output=True, text=True, check=False)


def reaches(case: dict, point: str) -> bool:
    return f"the run does not reach {point}" in replay(case, "--fail-at", point).stdout


def require_pass(case: dict, name: str) -> None:
    done = replay(case)
    if done.returncode:
        output = done.stdout[-2000:] + done.stderr
        raise Failure(f"{name} fails with seed {case['seed']}:\n{output}")


def check(path: Path, updates: bool) -> None:
    text = path.read_text()
    case = json.loads(text)
    require_pass(case, path.name)
    named = re.search(r"Reaches coverage point (\w+)", case["note"])
    if not named or reaches(case, named[1]):
        return
    others = (case | {"seed": seed} for seed in range(1, SEARCHED_SEEDS + 1))
    found = next((other for other in others if reaches(other, named[1])), None)
    if not found:
        raise Failure(f"no seed leads {path.name} to {named[1]}; shrink a new run with --fail-at")
    require_pass(found, path.name)
    say(f"{path.name} reaches {named[1]} after a search, with seed {found['seed']}")
    if updates:
        path.write_text(re.sub(r'"seed": \d+', f'"seed": {found["seed"]}', text, count=1))


def body(options: argparse.Namespace) -> None:
    paths = sorted(CASES.glob("*.json"))
    if not paths:
        raise Failure(f"there are no cases in {CASES}")
    for path in paths:
        check(path, options.update)
    say(f"{len(paths)} stored cases pass")


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--update", action="store_true", help="store the seeds of a search")


run(__doc__, body, add_options, limit=1800)
