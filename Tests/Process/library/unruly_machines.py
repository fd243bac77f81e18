# SPDX-License-Identifier: Apache-2.0
"""Slow commands cause no election, a bad query crashes one member, and nodes restart at once."""

# [test]
# topic = "library"
# tier = "release"
# needs = ["binaries"]
# seconds = 70
# timed = true

import os
import subprocess
import tempfile
import time
from pathlib import Path

import _harness  # noqa: F401
from cluster import compile_with_library, expect, free_ports, wait_until
from script import run, say
from sharded import expect_equal


def command(program, name):
    addresses = [f"127.0.0.1:{port}" for port in free_ports(6)]
    return lambda mode: [program, mode, program.parent / name, *addresses]


def crash(program, mode):
    """Returns the client's lines, the number of crashes and the members' output."""
    words, crashes = command(program, mode), []
    env = {name: value for name, value in os.environ.items() if name != "SWIFT_BACKTRACE"}
    with open(program.parent / f"{mode}.log", "a+") as log:
        members = {n: subprocess.Popen(words(n), stderr=log, env=env) for n in "123"}
        client = subprocess.Popen(words(mode), stdout=subprocess.PIPE, text=True)

        def supervise():
            for number, member in members.items():
                if member.poll() is not None:
                    crashes.append(number)
                    members[number] = subprocess.Popen(words(number), stderr=log, env=env)
            return client.poll() is not None and crashes

        try:
            wait_until("the client has its replies", supervise, 90)
        finally:
            for process in (client, *members.values()):
                process.kill()
                process.wait()
        log.seek(0)
        return client.stdout.read().splitlines(), len(crashes), log.read()


def body(_):
    with tempfile.TemporaryDirectory(prefix="raft-unruly-") as name:
        program = Path(name) / "program"
        compile_with_library(program, Path(__file__).with_suffix(".swift"))
        for mode in ("ordinary", "blocking"):
            output = subprocess.check_output(command(program, mode)(mode), timeout=90)
            expect_equal(int(output), 0, f"the number of elections with {mode} commands")
            say(f"{mode}: no election with commands of 1 ms and 2 s")
        subprocess.run(command(program, "restart")("restart"), timeout=120, check=True)
        say("100 restarts in one process")
        lines, crashes, _ = crash(program, "query")
        expect(lines[::2] == ["100", "50"] and "has crashed" in lines[1], f"replies: {lines}")
        expect_equal(crashes, 1, "the number of crashes")
        say(lines[1])
        start = time.monotonic()
        lines, crashes, log = crash(program, "command")
        expect(lines[::2] == ["100", "50"] and "skipped" in lines[1], f"replies: {lines}")
        expect_equal(log.count("addr2line"), crashes, "the number of short backtraces")
        say(f"a command was skipped after {crashes} crashes and {time.monotonic() - start:.1f} s")


if __name__ == "__main__":
    run(__doc__, body, limit=400)
