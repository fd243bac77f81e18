# SPDX-License-Identifier: Apache-2.0
"""Runs a cluster under callgrind, and counts the instructions and allocations of its members."""

import os
import re
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

import environment

# isort: split
from cluster import Cluster, expect

ALLOCATORS = {"malloc", "calloc", "realloc", "posix_memalign", "aligned_alloc"}
IDLE_SECONDS = 5


@dataclass(frozen=True)
class Cost:
    """The cost of one operation on all members together."""

    instructions: float
    allocations: float


class Counter:
    """Counts the cost of work on a cluster whose members run under callgrind."""

    def __init__(self, cluster: Cluster) -> None:
        self.port: int = cluster.leader(timeout=30).client_port
        self._cluster = cluster
        self._dumps = 0
        self._idle: tuple[Cost, float] | None = None

    def count(self, work: Callable[[], object], operations: int, keep: Path | None = None) -> Cost:
        """Runs `work`, and subtracts what idle members would have spent on timers in that time.

        With `keep`, writes the profiles to KEEP.leader, KEEP.follower-1 and so on.
        """
        self._idle = self._idle or self._total(lambda: time.sleep(IDLE_SECONDS), None)
        idle, idle_seconds = self._idle
        total, seconds = self._total(work, keep)
        share = seconds / idle_seconds
        return Cost(
            (total.instructions - share * idle.instructions) / operations,
            (total.allocations - share * idle.allocations) / operations,
        )

    def _total(self, work: Callable[[], object], keep: Path | None) -> tuple[Cost, float]:
        """Returns all that the members spent during `work`, and the seconds that were counted."""
        leader = self._cluster.leader(timeout=30)
        start = self._control("--zero")
        work()
        end = self._control("--dump")
        self._dumps += 1
        expect(self._cluster.leader(timeout=30) is leader, "the leader changed")
        instructions = allocations = 0
        for index, member in enumerate([leader, *self._cluster.followers()]):
            text = (self._cluster.folder / f"count-{member.id}.{self._dumps}").read_text()
            instructions += int(re.search(r"^summary: (\d+)", text, re.MULTILINE)[1])
            allocations += _allocations(text)
            if keep:
                Path(f"{keep}.{f'follower-{index}' if index else 'leader'}").write_text(text)
        return Cost(instructions, allocations), end - start

    def _control(self, action: str) -> float:
        """Returns the mean time at which the members, one after the other, took the action."""
        pids = [str(member.process.pid) for member in self._cluster.members]
        start = time.monotonic()
        subprocess.run(["callgrind_control", action, *pids], check=True, capture_output=True)
        return (start + time.monotonic()) / 2


@contextmanager
def counter(program: str, nodes: Cluster | None = None) -> Iterator[Counter]:
    """Runs `program` on `nodes`, by default three unsharded members, without I/O threads."""
    environment.require_packages(["valgrind"])
    with nodes or Cluster() as cluster:
        for member in cluster.members:
            output = f"--callgrind-out-file={cluster.folder}/count-{member.id}"
            member.command = ["valgrind", "--tool=callgrind", output, program]
            # Rare heartbeats keep the correction for timers small.
            member.environment |= {"KVD_ELECTION_TIMEOUT": "5000", "KVD_IO_THREADS": "0"}
        cluster.start(timeout=120)
        with _on_one_core(cluster):
            yield Counter(cluster)


@contextmanager
def _on_one_core(cluster: Cluster) -> Iterator[None]:
    """Runs the members and the client on one core.

    On several cores, chance decides which events a member handles in the same iteration of its
    event loop. That changes the count of a single write by several percent.
    """
    cores = os.sched_getaffinity(0)
    core = {min(cores)}
    for member in cluster.members:
        for thread in os.listdir(f"/proc/{member.process.pid}/task"):
            with suppress(ProcessLookupError):
                os.sched_setaffinity(int(thread), core)
    os.sched_setaffinity(0, core)
    try:
        yield
    finally:
        os.sched_setaffinity(0, cores)


def _allocations(profile: str) -> int:
    """The calls of the allocator. A profile names a function once, and then gives only its number."""
    names = re.findall(r"^c?fn=(\(\d+\)) (\w+)", profile, re.MULTILINE)
    allocators = {number for number, name in names if name in ALLOCATORS}
    calls = re.findall(r"^cfn=(\(\d+\)).*\ncalls=(\d+)", profile, re.MULTILINE)
    return sum(int(count) for number, count in calls if number in allocators)
