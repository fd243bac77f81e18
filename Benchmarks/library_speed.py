# SPDX-License-Identifier: Apache-2.0
"""`await propose` is compared with HashiCorp's and etcd's libraries, as Debian packages them.

Each runs three members in one process, with storage and network in memory. Callers use the leader,
and wait for each result. The libraries take turns, and the medians count.
"""

# [test]
# topic = "benchmarks"
# tier = "manual"
# needs = ["binaries"]
# seconds = 120
# timed = true

import argparse
import os
import statistics
import subprocess
import tempfile
from pathlib import Path

import _harness  # noqa: F401
import environment
from cluster import compile_with_library
from script import run, say, target

HERE = Path(__file__).parent
PEERS = ("hashicorp", "etcd")
PACKAGES = ["golang-go", "golang-github-hashicorp-raft-dev", "golang-etcd-server-dev"]


def build(folder: Path) -> None:
    environment.require_packages(PACKAGES)
    compile_with_library(folder / "own", HERE / "library_speed.swift", flags=["-O"])
    subprocess.run(
        ["go", "build", "-o", folder / "peers", HERE / "support/peer_libraries.go"],
        env=os.environ | {"GO111MODULE": "off", "GOPATH": "/usr/share/gocode"},
        check=True,
    )


def measure(folder: Path, callers: int, rounds: int) -> dict[str, list[float]]:
    """The calls per second and the CPU microseconds per call of each workload."""
    runs: dict[str, list[list[float]]] = {n: [] for n in ("empty", *PEERS, "codable", "read")}
    for _ in range(rounds):
        for name, results in runs.items():
            program = folder / ("peers" if name in PEERS else "own")
            words = subprocess.check_output([program, name, str(callers), "1000"], timeout=60)
            results.append([float(word) for word in words.split()])
    return {n: [statistics.median(c) for c in zip(*rows, strict=True)] for n, rows in runs.items()}


def body(options: argparse.Namespace) -> None:
    with tempfile.TemporaryDirectory() as name:
        build(Path(name))
        for callers, peer in ((1, "hashicorp"), (64, "etcd"), (4096, "etcd")):
            medians = measure(Path(name), callers, options.rounds)
            for workload, (rate, cpu) in medians.items():
                say(f"{callers} callers, {workload}: {rate:,.0f} per second, {cpu:.1f} µs of CPU")
            ratio = medians["empty"][0] / medians[peer][0]
            target(ratio > 1, f"{callers} callers: {ratio:.2f} times {peer}")
        ratio = medians["codable"][1] / medians["empty"][1]
        target(ratio <= 2, f"a Codable command costs {ratio:.1f} times an empty one (at most 2)")


def options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--rounds", type=int, default=3, help="the number of measurements of each")


if __name__ == "__main__":
    run(__doc__, body, options, limit=600)
