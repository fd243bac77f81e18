# SPDX-License-Identifier: Apache-2.0
"""Checks a Promela model with Spin.

A model defines a number for each property and each flaw. The comment of a flaw names the property
that it must break. Bounds are named tuples, whose fields become macros of the model.
"""

import os
import re
import subprocess
import tempfile

from cluster import Failure
from environment import require_packages
from script import run, say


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


def build(model, bounds, directory):
    """Compiles the verifier, `pan`."""
    macros = [f"-D{name.upper()}={value}" for name, value in bounds._asdict().items()]
    execute(["spin", *macros, "-a", str(model)], directory)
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


def verify(model, bounds, directory):
    label = " ".join(f"{name}={value}" for name, value in bounds._asdict().items())
    build(model, bounds, directory)
    is_violated, states = search(directory, table_bits=24)
    if is_violated:
        replay = ["./pan", "-r", f"{model.name}.trail", "-n"]
        steps = execute(replay, directory, FLAW="0", PROPERTY="0")
        raise Failure(f"a property fails with {label}, after these steps:\n{steps}")
    say(f"{label}: all properties hold in {states:,} states")


def read_flaws(model):
    """Returns the number of each name, and the property that each flaw must break."""
    text = model.read_text()
    numbers = dict(re.findall(r"^#define (\w+) (\d+)", text, re.MULTILINE))
    flaws = dict(re.findall(r"^#define (\w+) \d+ +/\* ([A-Z_]+) \*/$", text, re.MULTILINE))
    untested = set(numbers) - set(flaws) - set(flaws.values())
    if untested or not flaws:
        raise Failure(f"every property needs a flaw that breaks it; none has: {sorted(untested)}")
    return numbers, flaws


def check(model, quick, larger):
    """Verifies the model within all bounds. Each flaw must show within one of the quick bounds."""
    require_packages(["spin", "gcc", "libc6-dev"])
    numbers, flaws = read_flaws(model)
    missed = list(flaws)
    with tempfile.TemporaryDirectory() as directory:
        for bounds in quick:
            verify(model, bounds, directory)
            missed = [
                flaw
                for flaw in missed
                if not search(directory, numbers[flaw], numbers[flaws[flaw]])[0]
            ]
        if missed:
            raise Failure("; ".join(f"{flaw} does not break {flaws[flaw]}" for flaw in missed))
        say(f"all {len(flaws)} flaws were found")
        for bounds in larger:
            verify(model, bounds, directory)


def run_model(description, model, quick, larger):
    """The main function of a model's script."""

    def body(options):
        check(model, quick, [] if options.quick else larger)

    def add_options(parser):
        parser.add_argument("--quick", action="store_true", help="check only the smallest bounds")

    run(description, body, add_options, limit=1800)
