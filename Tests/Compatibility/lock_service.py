#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A program written against an earlier release still compiles and works.

lock-service/ is a package of its own that uses only public API. Never edit its sources: they stand
for code that users have. This script builds it against the checkout, runs its tests and its
simulator, and lets three of its processes compete for one lock.
"""

# [test]
# topic = "library"
# tier = "release"
# needs = ["fixed-ports", "build-folder"]
# seconds = 200
# cores = 2

import itertools
import os
import re
import subprocess
import tempfile
from pathlib import Path

import _harness  # noqa: F401
from cluster import Failure, expect, require_free
from script import run, say

HERE = Path(__file__).resolve().parent
PACKAGE = HERE / "lock-service"
SECONDS = 5


def call(*command):
    done = subprocess.run(
        command, check=False, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT
    )
    expect(done.returncode == 0, f"{' '.join(map(str, command))} failed:\n{done.stdout[-3000:]}")
    return done.stdout.strip()


def base_port():
    """A port after which three more are free, below the range for outgoing connections."""
    for base in range(20_000 + os.getpid() % 1000 * 4, 30_000, 4):
        try:
            require_free([base + 1, base + 2, base + 3])
        except Failure:
            continue
        return base
    raise Failure("no three consecutive ports are free")


def compete(lockd):
    """Runs three members for a few seconds and returns what they printed."""
    base = base_port()
    with tempfile.TemporaryDirectory(prefix="lock-service-") as folder:
        members = [
            subprocess.Popen(
                [lockd, str(number), f"{folder}/{number}", str(SECONDS), str(base)],
                text=True,
                stdout=subprocess.PIPE,
                stderr=subprocess.STDOUT,
            )
            for number in (1, 2, 3)
        ]
        try:
            logs = [member.communicate(timeout=SECONDS + 60)[0] for member in members]
        finally:
            for member in members:
                member.kill()
                member.wait()
    for member, log in zip(members, logs, strict=True):
        expect(member.returncode == 0, f"lockd ended with {member.returncode}:\n{log[-2000:]}")
    return logs


def check_exclusion(logs):
    """No member holds the lock while another one may still believe that it does."""
    holds = []
    for number, log in enumerate(logs, 1):
        released = dict(re.findall(r"releases token=(\d+) at=(\d+)", log))
        renewed = dict(re.findall(r"renewed token=(\d+) until=(\d+)", log))
        for token, start, until in re.findall(r"holds token=(\d+) from=(\d+) until=(\d+)", log):
            end = int(renewed.get(token, until))
            end = min(end, int(released.get(token, end)))
            if int(start) < end:
                holds.append((int(start), end, number))
    holds.sort()
    expect({number for *_, number in holds} == {1, 2, 3}, "not every member got the lock")
    for earlier, later in itertools.pairwise(holds):
        expect(earlier[1] <= later[0], f"two holders overlap: {earlier} and {later}")
    say(f"3 processes held the lock {len(holds)} times, never two at once")


def body(options):
    built = options.built
    if not built:
        package = ["--package-path", PACKAGE]
        call("swift", "build", "--build-tests", *package)
        built = Path(call("swift", "build", "--show-bin-path", *package).splitlines()[-1])
    tests = call(built / "locksPackageTests.xctest", "--testing-library", "swift-testing")
    expect("with 2 tests" in tests, f"its tests did not run:\n{tests[-2000:]}")
    say(tests.splitlines()[-1])
    say(call(built / "locksim", "run", "--seeds", "1..3").splitlines()[-1])
    check_exclusion(compete(built / "lockd"))


def options(parser):
    parser.add_argument("--built", type=Path, help="use the package's binaries in this folder")


if __name__ == "__main__":
    run(__doc__, body, options, limit=1200)
