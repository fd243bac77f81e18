# SPDX-License-Identifier: Apache-2.0
"""A debug build on the portable back end passes the unit tests and the main process tests.

It runs `swift test`, the README's commands, the kill test and the power-cut test, and the fault test
in a cluster that also has members on the Linux back end. A trace of three members shows none of the
system calls that only Linux has, apart from those of libdispatch, on which Swift's tasks run.
"""

# [test]
# topic = "portability"
# tier = "release"
# needs = ["binaries", "root", "loop-devices", "fixed-ports"]
# seconds = 1800
# timeout = 7200
# timed = true
# arguments.release = "--seed {seed}"
# no_sharded_setting = "the back ends know nothing of groups"

import argparse
import os
import re
import signal
import subprocess
import sys
from pathlib import Path

import _harness  # noqa: F401
import environment
from cluster import IO_THREADS, Cluster, binary, clean_environment, expect
from script import run, say

environment.require_tools("strace")

STEPS = ("unit_tests", "readme", "trace", "kills", "power_cut", "faults")
#: The beginnings of their names.
LINUX_CALLS = "epoll|eventfd|signalfd|pidfd|memfd|accept4|fallocate|preadv2"
#: A traced call, and the stack frames of the C library's wrapper and of its caller. A wait that the
#: exit ends has no stack, but the call that created its descriptor does.
CALL = re.compile(r"^(\w+)\(.*\n((?: > .*\n){2})", re.MULTILINE)
#: In seconds. Traced debug builds are slow.
TIMEOUT = 120


class PortableBuild:
    """A build directory, and the commands that use it."""

    def __init__(self, scratch: Path) -> None:
        self.scratch = scratch
        self.kvd = str(scratch / "debug/kvd")

    def call(self, *command: object, **variables: str) -> None:
        settings = clean_environment(SWIFT_RAFT_PORTABLE="1", CI_SCRATCH=str(self.scratch))
        # The README's commands set neither, and would build everything again.
        for name in ("SWIFT_RAFT_CI", "SWIFT_RAFT_EXAMPLES"):
            settings.pop(name, None)
        words = list(map(str, command))
        say(f"running: {' '.join(words)}")
        done = subprocess.run(
            words, cwd=environment.REPOSITORY, env=settings | variables, check=False
        )
        expect(done.returncode == 0, f"`{' '.join(words)}` ended with {done.returncode}")

    def swift(self, *arguments: str) -> None:
        self.call("swift", *arguments, "--scratch-path", self.scratch)

    def script(self, name: str, *arguments: object, **variables: str) -> None:
        variables.setdefault("KVD_BIN", self.kvd)
        self.call(sys.executable, f"Tests/Process/{name}.py", *arguments, **variables)


def system_calls(kvd: str) -> set[str]:
    """The calls of three members that start, serve, reload, take a snapshot and stop.

    Only `fsync` and Linux's own calls are traced. Those that libdispatch makes are left out.
    """
    strace = ["strace", "-D", "-ff", "-k", "--seccomp-bpf", f"--trace=/^(fsync|{LINUX_CALLS})"]
    with Cluster() as cluster:
        for member in cluster.members:
            # With -D, the member stays the child of this process and gets its signals.
            trace = cluster.folder / f"trace-{member.id}"
            member.command = [*strace, "-o", str(trace), kvd]
            member.environment |= {IO_THREADS: "2", "KVD_ELECTION_TIMEOUT": "2000"}
        cluster.start(TIMEOUT)
        for member in cluster.members:
            member.signal(signal.SIGHUP)
            with member.connect(TIMEOUT) as connection:
                expect(connection.call("INCR", "visits") == member.id, "INCR has a wrong result")
                connection.call("KV.SNAPSHOT")
        for member in cluster.members:
            code = member.terminate(TIMEOUT)
            expect(code == 0, f"member {member.id} exited with {code} on SIGTERM")
        traces = "".join(p.read_text(errors="replace") for p in cluster.folder.glob("trace-*"))
    return {name for name, frames in CALL.findall(traces) if "(_dispatch_" not in frames}


def check_trace(portable: str) -> None:
    calls = system_calls(portable)
    expect(calls == {"fsync"}, f"the portable back end calls {sorted(calls)}")
    found = sorted(system_calls(binary("kvd")) - calls)
    expect("epoll_ctl" in found, f"the same trace of the Linux back end has only {found}")
    say(f"only the Linux back end calls {', '.join(found)}")


def body(options: argparse.Namespace) -> None:
    build = PortableBuild(options.scratch.resolve())
    if "unit_tests" in options.steps:
        build.swift("test")
    if "readme" in options.steps:
        build.script("documentation/readme_commands")
    expect(os.access(build.kvd, os.X_OK), f"{build.kvd} is missing: run the step unit_tests")
    if "trace" in options.steps:
        check_trace(build.kvd)
    if "kills" in options.steps:
        build.script("failover/kill_rounds", "--rounds", 6)
    if "power_cut" in options.steps:
        build.script("disks/power_cut", "--rounds", 3)
    if "faults" in options.steps:
        faults = "partition,kill,pause,clock,stall,damage,membership"
        arguments = "--mixed-with", build.kvd, "--faults", faults, "--seed", options.seed
        build.script("faults/fault_test", *arguments, KVD_BIN=binary("kvd"))


def options(parser: argparse.ArgumentParser) -> None:
    add = parser.add_argument
    add("--steps", nargs="+", choices=STEPS, default=STEPS)
    add("--scratch", type=Path, default=environment.REPOSITORY / ".build-portable")
    add("--seed", type=int, default=1, help="of the fault test")


if __name__ == "__main__":
    run(__doc__, body, options, limit=7200)
