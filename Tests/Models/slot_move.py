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

import os
import re
import subprocess
import tempfile
from pathlib import Path
from typing import NamedTuple

import _harness  # noqa: F401
from cluster import Failure
from environment import require_packages
from script import run, say

MODEL = Path(__file__).resolve().with_suffix(".pml")


class Bounds(NamedTuple):
    groups: int
    slots: int
    moves: int
    #: The passes of a copy before the freeze.
    passes: int
    #: The writes that one connection pipelines.
    writes: int

    def __str__(self):
        return " ".join(f"{name}={value}" for name, value in self._asdict().items())


#: A slot moves away and back. Every flaw shows within these bounds.
QUICK = Bounds(groups=2, slots=1, moves=2, passes=1, writes=2)
LARGER = [
    Bounds(groups=2, slots=1, moves=3, passes=1, writes=2),
    Bounds(groups=2, slots=1, moves=2, passes=2, writes=2),
    Bounds(groups=2, slots=1, moves=2, passes=1, writes=3),
    Bounds(groups=3, slots=2, moves=2, passes=1, writes=1),
]


def execute(command, directory, **variables):
    done = subprocess.run(
        command,
        cwd=directory,
        env=os.environ | variables,
        text=True,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        check=False,
    )
    if done.returncode != 0:
        raise Failure(f"{' '.join(command)} failed:\n{done.stdout}")
    return done.stdout


def build(bounds, directory):
    """Compiles the verifier, `pan`."""
    macros = [f"-D{name.upper()}={value}" for name, value in bounds._asdict().items()]
    execute(["spin", *macros, "-a", str(MODEL)], directory)
    options = ["-O1", "-w", "-DSAFETY", "-DNOREDUCE", "-DMEMLIM=6144"]
    execute(["gcc", *options, "pan.c", "-o", "pan"], directory)


def search(directory, flaw="0", only_property="0", table_bits=20):
    """Returns whether an assertion fails, and the number of states that were visited."""
    command = ["./pan", "-n", f"-w{table_bits}"]
    output = execute(command, directory, FLAW=flaw, PROPERTY=only_property)
    is_violated = "assertion violated" in output
    is_complete = "errors: 0" in output and not re.search("not completed|too small", output)
    if not is_violated and not is_complete:
        raise Failure(f"the search did not complete:\n{output}")
    return is_violated, int(float(re.search(r"(\S+) states, stored", output)[1]))


def verify(bounds, directory):
    build(bounds, directory)
    is_violated, states = search(directory, table_bits=24)
    if is_violated:
        replay = ["./pan", "-r", f"{MODEL.name}.trail", "-n"]
        steps = execute(replay, directory, FLAW="0", PROPERTY="0")
        raise Failure(f"a property fails with {bounds}, after these steps:\n{steps}")
    say(f"{bounds}: all properties hold in {states:,} states")


def find_flaws(directory):
    text = MODEL.read_text()
    numbers = dict(re.findall(r"^#define (\w+) (\d+)", text, re.MULTILINE))
    flaws = dict(re.findall(r"^#define (\w+) \d+ +/\* ([A-Z_]+) \*/$", text, re.MULTILINE))
    untested = set(numbers) - set(flaws) - set(flaws.values())
    if untested or not flaws:
        raise Failure(f"every property needs a flaw that breaks it; none has: {sorted(untested)}")
    missed = [
        f"{flaw} does not break {broken}"
        for flaw, broken in flaws.items()
        if not search(directory, numbers[flaw], numbers[broken])[0]
    ]
    if missed:
        raise Failure("; ".join(missed))
    say(f"all {len(flaws)} flaws were found")


def body(options):
    require_packages(["spin", "gcc", "libc6-dev"])
    with tempfile.TemporaryDirectory() as directory:
        verify(QUICK, directory)
        find_flaws(directory)
        for bounds in [] if options.quick else LARGER:
            verify(bounds, directory)


def add_options(parser):
    parser.add_argument("--quick", action="store_true", help="check only the smallest bounds")


if __name__ == "__main__":
    run(__doc__, body, add_options, limit=1800)
