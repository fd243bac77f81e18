# SPDX-License-Identifier: Apache-2.0
"""What the tests of --resident-memory share: settings, INFO fields, snapshots and peak memory."""

import argparse
import os
import subprocess
from contextlib import suppress
from pathlib import Path

import environment

# isort: split
import usage
from cluster import (
    RESIDENT_MEMORY,
    VALUE_CACHE,
    Member,
    binary,
    clean_environment,
    expect,
    wait_until,
)

environment.require_tools("time")

MIB = 1 << 20
#: A process may exceed its limit by this factor.
PEAK_FACTOR = 1.1


def add_limit_option(parser: argparse.ArgumentParser, default: int) -> None:
    parser.add_argument(
        "--limit-mib",
        type=int,
        default=default,
        help="--resident-memory; 0 runs kvd without it, and leaves out the checks that need it",
    )


def ignore_inherited_limits() -> None:
    """For scripts that choose each member's limit themselves."""
    for name in (RESIDENT_MEMORY, VALUE_CACHE):
        os.environ.pop(name, None)


def configure(member: Member, limit: int, cache: int | None = None) -> None:
    """Sets --resident-memory and --value-cache for the next start. A limit of 0 sets neither."""
    # Several loaded members share few cores, which must not cause elections.
    member.environment["KVD_ELECTION_TIMEOUT"] = "1000"
    for name, value in ((RESIDENT_MEMORY, limit), (VALUE_CACHE, cache)):
        member.environment.pop(name, None)
        if limit and value is not None:
            member.environment[name] = str(value)


def statistic(member: Member, name: str) -> int:
    """A field of INFO memory."""
    fields = member.info("memory", timeout=30)
    expect(name in fields, f"INFO memory of member {member.id} has no field {name}")
    return int(fields[name])


def take_snapshot(member: Member, timeout: float = 60) -> None:
    """Returns when the member has a snapshot of all acknowledged writes."""
    with member.connect(timeout) as connection:
        connection.call("DBSIZE")
        index = int(member.info(timeout=timeout)["raft_applied_index"])

        def is_done() -> bool:
            if int(member.status().get("raft_snapshot_index", 0)) >= index:
                return True
            # A snapshot that was already in progress may be too old.
            connection.send("KV.SNAPSHOT")
            connection.receive()
            return False

        wait_until(f"a snapshot of member {member.id}", is_done, timeout, interval=0.1)


def disk_bytes(folder: Path) -> int:
    """The space that is allocated to the files below a directory."""
    total = 0
    for parent, _, names in os.walk(folder):
        for name in names:
            with suppress(FileNotFoundError):
                total += Path(parent, name).stat().st_blocks * 512
    return total


def attempt(program: str, *words: object) -> tuple[int, str, int]:
    """Runs kvd or kvcli to its end. Returns its exit code, its output and its peak memory."""
    done = subprocess.run(
        ["time", "--quiet", "--format=\\n%M", binary(program), *map(str, words)],
        env=clean_environment(),
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        check=False,
    )
    text, _, kilobytes = done.stdout.rstrip().rpartition("\n")
    return done.returncode, text, int(kilobytes) * 1024


class Peaks:
    """The peak resident memory of processes, which must stay near a limit unless that is 0."""

    def __init__(self, limit: int) -> None:
        self._limit = limit
        self._peaks: dict[str, int] = {}

    def record(self, member: Member, role: str = "member") -> int:
        """Call this before the member's process ends. Returns its peak so far."""
        expect(member.is_alive, f"{role} {member.id} has ended: {member.tail(3)}")
        peak = usage.peak_bytes(member.process.pid)
        self._peaks[f"{role} {member.id}, start {member.starts}"] = peak
        return peak

    def run(self, name: str, program: str, *words: object) -> str:
        """Runs kvd or kvcli, which must succeed, and returns its output."""
        code, text, peak = attempt(program, *words)
        expect(code == 0, f"{name} exited with {code}: {text}")
        self._peaks[name] = max(peak, self._peaks.get(name, 0))
        return text

    @property
    def highest(self) -> int:
        return max(self._peaks.values(), default=0)

    def check(self) -> None:
        excess = [
            f"{name}: {peak / MIB:.0f} MiB"
            for name, peak in self._peaks.items()
            if self._limit and peak > PEAK_FACTOR * self._limit
        ]
        allowed = f"{PEAK_FACTOR} times the limit of {self._limit // MIB} MiB"
        expect(not excess, f"peak memory is above {allowed}: {'; '.join(excess)}")
