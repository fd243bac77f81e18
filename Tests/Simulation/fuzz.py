#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Builds the coverage-guided fuzzers and runs them. See docs/internals/fuzzing.md."""

# [test]
# topic = "fuzzing"
# tier = "manual"
# arguments.soak = ""
# needs = ["build-folder"]
# seconds = 1200
# timeout = 7200
# cores = 2

import argparse
import os
import re
import resource
import signal
import subprocess
import time
from pathlib import Path

import _harness  # noqa: F401
from raftsim import REPOSITORY, Failure
from script import run, say

TARGETS = sorted(path.stem for path in (REPOSITORY / "Tests/KVTests/Fuzzers/Seeds").glob("*.txt"))
SCRATCH = REPOSITORY / os.environ.get("CI_SCRATCH", ".build") / "fuzz"
MEMORY_LIMIT = "-rss_limit_mb=3072"


def options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("targets", nargs="*", help=f"any of {', '.join(TARGETS)} (default: all)")
    parser.add_argument("--seconds", type=int, default=60, help="time per target (default: 60)")
    parser.add_argument(
        "--corpus", type=Path, default=SCRATCH / "corpus", help="keeps inputs, logs and findings"
    )
    parser.add_argument("--binary", type=Path, help="use this raftfuzz instead of building it")
    parser.add_argument("--replay", type=Path, help="run one target on this file only")


def build() -> Path:
    command = ["swift", "build", "-c", "release", "--product", "raftfuzz"]
    command += ["--scratch-path", str(SCRATCH)]
    command += ["-Xswiftc", "-sanitize=fuzzer", "-Xswiftc", "-enable-testing"]
    result = subprocess.run(
        command,
        check=False,
        cwd=REPOSITORY,
        env=dict(os.environ, SWIFT_RAFT_FUZZ="1"),
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
    )
    if result.returncode:
        raise Failure(f"the build failed:\n{result.stdout[-6000:]}")
    return SCRATCH / "release" / "raftfuzz"


def replay(binary: Path, target: str, finding: Path) -> None:
    """Leaves crashes to the Swift runtime, whose backtrace names the failed check."""
    flags = [f"-handle_{name}=0" for name in ("ill", "segv", "abrt", "bus", "fpe")]
    backtrace = "enable=yes,interactive=no,threads=crashed,registers=none,images=none"
    result = subprocess.run(
        [binary, MEMORY_LIMIT, *flags, finding],
        check=False,
        env=dict(os.environ, FUZZ_TARGET=target, SWIFT_BACKTRACE=backtrace),
    )
    if result.returncode:
        raise Failure(f"{target} fails on {finding}")


def cpu_seconds() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def fuzz(binary: Path, target: str, seconds: int, corpus: Path) -> int | None:
    """Runs one target and prints its row. Returns its executions, or None after a finding."""
    inputs, log = corpus / target, corpus / f"{target}.log"
    inputs.mkdir(parents=True, exist_ok=True)
    flags = [MEMORY_LIMIT, f"-max_total_time={seconds}", f"-artifact_prefix={inputs}-"]
    flags += ["-max_len=4096", "-len_control=0", "-print_final_stats=1", "-print_funcs=0"]
    flags += ["-entropic_scale_per_exec_time=1", "-report_slow_units=600"]
    variables = {"FUZZ_TARGET": target, "FUZZ_SEEDS": str(inputs), "SWIFT_BACKTRACE": "enable=no"}
    start, cpu = time.monotonic(), cpu_seconds()
    with log.open("wb") as output:
        code = subprocess.call(
            [binary, *flags, inputs], env=os.environ | variables, stdout=output, stderr=output
        )
    text = log.read_text(errors="replace")

    def last(pattern: str) -> str:
        return str(["0", *re.findall(pattern, text)][-1])

    executions, edges = int(last(r"executed_units: (\d+)")), int(last(r" cov: (\d+)"))
    passed = code == 0 and "\tDONE" in text
    say(
        f"{target:9} {time.monotonic() - start:6.0f} {cpu_seconds() - cpu:6.0f} "
        f"{executions:11,} {edges:7,}  {'no finding' if passed else f'FAILED, see {log}'}"
    )
    for path in re.findall(r"Test unit written to (.+)", text):
        say(f"  Tests/Simulation/fuzz.py {target} --replay {path}")
    return executions if passed else None


def body(arguments: argparse.Namespace) -> None:
    targets = arguments.targets or TARGETS
    if unknown := sorted(set(targets) - set(TARGETS)):
        raise Failure(f"unknown target {unknown[0]}; the targets are {', '.join(TARGETS)}")
    if arguments.seconds < 1:
        raise Failure("--seconds must be at least 1")
    if arguments.replay and (len(targets) != 1 or not arguments.replay.is_file()):
        raise Failure("--replay needs one target and an existing file")
    binary = arguments.binary.resolve() if arguments.binary else build()
    if arguments.replay:
        replay(binary, targets[0], arguments.replay)
        return
    # The script's time limit is for the build. libFuzzer ends each run.
    signal.alarm(0)
    say("target    wall s  CPU s  executions   edges")
    counts = {name: fuzz(binary, name, arguments.seconds, arguments.corpus) for name in targets}
    say(f"executions={sum(filter(None, counts.values()))}")
    if failed := [name for name, count in counts.items() if count is None]:
        raise Failure(f"findings in {', '.join(failed)}")
    say(f"no finding in {arguments.seconds} s each: {', '.join(targets)}")


run(__doc__, body, options, limit=7200)
