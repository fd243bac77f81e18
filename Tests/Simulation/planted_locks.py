#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Mistakes that are easily made in a machine of one's own are found within 30 seeds, called by their names, and shrunk.

Puts one after the other into copies of Examples/LockService, which are compiled with the library of the release build.
"""

# [test]
# topic = "simulation"
# tier = "release"
# needs = ["binaries"]
# seconds = 200

import re
import subprocess
import tempfile
from pathlib import Path

import _harness  # noqa: F401
from raftsim import REPOSITORY, Failure

from cluster import compile_with_library
from script import run, say

EXAMPLE = REPOSITORY / "Examples" / "LockService" / "Sources"
SEEDS = 30

LOSSY = """
extension LockService.Lease {
    enum CodingKeys: CodingKey { case owner, token, end }
    public init(from decoder: any Decoder) throws {
        let values = try decoder.container(keyedBy: CodingKeys.self)
        owner = try values.decode(String.self, forKey: .owner)
        token = Int(try values.decode(UInt8.self, forKey: .token))
        end = try values.decode(ClusterTime.self, forKey: .end)
    }
    public func encode(to encoder: any Encoder) throws {
        var values = encoder.container(keyedBy: CodingKeys.self)
        try values.encode(owner, forKey: .owner)
        try values.encode(UInt8(truncatingIfNeeded: token), forKey: .token)
        try values.encode(end, forKey: .end)
    }
}
"""
CLOCK = """
import Glibc

func wallClock() -> ClusterTime {
    var time = timespec()
    clock_gettime(CLOCK_REALTIME, &time)
    return ClusterTime(milliseconds: Int64(time.tv_sec) * 1000 + Int64(time.tv_nsec) / 1_000_000)
}
"""

#: What is wrong, what it is called, what becomes of which text, and what is added at the end.
BUGS = [
    ("a release that ignores its token", "a lock is taken from nobody before the time is over",
     "locks[name]?.lease.token == token {", "locks[name] != nil, token >= 0 {", ""),
    ("the order of a dictionary", "a machine does the same whenever it is given the same commands",
     "locks.sorted(by: { $0.key < $1.key })", "locks", ""),
    ("a wall clock", "a machine does the same whenever it is given the same commands",
     "end: now + waiter.time", "end: wallClock() + waiter.time", CLOCK),
    ("a snapshot that forgets a field",
     "a machine that is restored goes on as the one did that was captured",
     "var lastToken = 0", "var lastToken = 0\n    enum CodingKeys: CodingKey { case locks }", ""),
    ("a codec that loses bits", "an output is the same when it has been written and read",
     "", "", LOSSY),
    ("a missing deadline", "nothing becomes due before the deadline that a machine names",
     "locks.values.lazy.map(\\.lease.end).min()", "nil", ""),
]


def make_program(folder, number, old="", new="", more=""):
    """The lock service with one thing changed, and its simulator."""
    text = (EXAMPLE / "LockService" / "LockService.swift").read_text()
    if old and text.count(old) != 1:
        raise Failure(f"the lock service has {text.count(old)} times {old}")
    home = folder / str(number)
    home.mkdir()
    (home / "LockService.swift").write_text((text.replace(old, new) if old else text) + more)
    simulation = (EXAMPLE / "locksim" / "LockSimulation.swift").read_text()
    (home / "LockSimulation.swift").write_text(simulation.replace("import LockService\n", ""))
    compile_with_library(home / "locksim", *home.glob("*.swift"),
                         flags=("-O", "-parse-as-library", "-module-name", "locksim"))
    return home / "locksim"


def call(program, *arguments, code):
    done = subprocess.run(
        [program, *map(str, arguments)], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT, text=True)
    if done.returncode != code:
        raise Failure(f"{program.name} {' '.join(map(str, arguments))}: exit {done.returncode}, "
                      f"not {code}:\n{done.stdout[-3000:]}")
    return done.stdout


def body(_):
    with tempfile.TemporaryDirectory(prefix="planted-locks-") as name:
        folder = Path(name)
        call(make_program(folder, len(BUGS)), "run", "--seeds", f"1..{SEEDS}", code=0)
        for number, (bug, expected, *change) in enumerate(BUGS):
            program = make_program(folder, number, *change)
            found = call(program, "run", "--seeds", f"1..{SEEDS}", "--fail-fast", "--jobs", 1, code=1)
            seed, property = re.search(r"FAILED seed=(\d+): (.+)", found).groups()
            if property != expected:
                raise Failure(f"{bug} is called: {property}")
            shrunk = call(program, "shrink", seed, "--out", folder / "case.json", "--effort", 1, code=0)
            size = re.search(r"^ *to: +(.+)", shrunk, re.MULTILINE).group(1)
            say(f"{bug}: seed {seed}, {property}; shrunk to {size}")


if __name__ == "__main__":
    run(__doc__, body, limit=1200)
