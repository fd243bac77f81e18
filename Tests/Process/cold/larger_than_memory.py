# SPDX-License-Identifier: Apache-2.0
"""Three members hold several times their --resident-memory, through kills, a join and a restore.

Every value is read and compared on the joined member and in the restored cluster. No process may
peak above 1.1 times the limit. The full size is --limit-mib 512 --data-mb 5000, which needs about
50 GB of disk space.
"""

# [test]
# topic = "cold"
# tier = "release"
# needs = ["binaries"]
# seconds = 100
# timeout = 3600
# cores = 2
# settings = ["io-threads"]
# arguments.release = "--seed {seed}"
# no_sharded_setting = "it compares two backups at one log index, and a sharded backup has none"

import argparse
import filecmp
import json
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import _harness  # noqa: F401
import tiering
import wire
from cluster import Cluster, Member, expect, free_ports
from mixed_data_client import DataSet
from script import run, say
from tiering import MIB, Peaks


class Trial:
    """The data set, and the time and memory that each phase takes."""

    def __init__(self, options: argparse.Namespace) -> None:
        self.limit = options.limit_mib * MIB
        self.data = DataSet(options.data_mb * 1_000_000, options.seed)
        self.peaks = Peaks(self.limit)
        #: For anything that handles all data, in seconds.
        self.timeout = 60 + options.data_mb // 5

    @contextmanager
    def phase(self, name: str, cluster: Cluster, role: str = "member") -> Iterator[None]:
        start = time.monotonic()
        yield
        peaks = [self.peaks.record(member, role) for member in cluster.alive]
        disk = max(tiering.disk_bytes(member.data) for member in cluster.members)
        memory = " ".join(f"{peak / MIB:.0f}" for peak in peaks)
        say(f"{name:<34}{time.monotonic() - start:>8.1f}{disk / 1e6:>10,.0f}  {memory}")

    def settle(self, cluster: Cluster) -> None:
        """Starts the members that are down, and waits until all have the same state hash."""
        cluster.start(self.timeout)
        cluster.wait_caught_up(self.timeout)
        cluster.wait_equal(self.timeout)

    def verify(self, member: Member) -> None:
        self.data.verify(lambda: member.connect(self.timeout))
        if self.limit and self.data.total_bytes > 2 * self.limit:
            cold = tiering.statistic(member, "cold_value_bytes")
            expect(cold > self.data.total_bytes / 3, f"member {member.id} has {cold} cold bytes")


class Kills:
    """Kills a follower and then the leader while writes are in flight, and restarts each later."""

    def __init__(self, trial: Trial, cluster: Cluster) -> None:
        self._trial = trial
        self._cluster = cluster
        self._schedule = [
            (0.3, lambda: self._kill(cluster.followers(trial.timeout)[0])),
            (0.4, self._restart),
            (0.7, lambda: self._kill(cluster.leader(trial.timeout))),
            (0.8, self._restart),
        ]

    def __call__(self, progress: float) -> None:
        if self._schedule and progress >= self._schedule[0][0]:
            self._schedule.pop(0)[1]()

    def finish(self) -> None:
        expect(not self._schedule, "the writes ended before the last kill: raise --data-mb")
        self._trial.settle(self._cluster)

    def _kill(self, member: Member) -> None:
        # The other two must be able to form a majority.
        for other in self._cluster.members:
            other.wait_ready(self._trial.timeout)
        self._trial.peaks.record(member)
        member.kill()
        self._victim = member

    def _restart(self) -> None:
        self._victim.start()


def fill(trial: Trial, cluster: Cluster) -> None:
    def connect() -> wire.Wire:
        return cluster.leader(trial.timeout).connect(trial.timeout)

    for name, write in (("load", trial.data.load), ("overwrite", trial.data.overwrite)):
        with trial.phase(f"{name}, with two kills", cluster):
            kills = Kills(trial, cluster)
            write(connect, kills)
            kills.finish()


def join(trial: Trial, cluster: Cluster) -> None:
    with trial.phase("join", cluster):
        member = cluster.newcomer(*free_ports(2))
        tiering.configure(member, trial.limit)
        trial.settle(cluster)
    with trial.phase("read all on the new member", cluster):
        trial.verify(member)


def back_up(trial: Trial, cluster: Cluster, file: Path) -> None:
    """Saves a backup from a member that has written its own files, and from the one that joined."""

    def save(member: Member, path: Path) -> int:
        endpoint = ("--endpoints", f"127.0.0.1:{member.client_port}", "--timeout", trial.timeout)
        trial.peaks.run("kvcli snapshot save", "kvcli", *endpoint, "snapshot", "save", path)
        status = ("-w", "json", "snapshot", "status", path)
        return json.loads(trial.peaks.run("kvcli snapshot status", "kvcli", *status))["index"]

    other = file.with_name("other.kvd")
    with trial.phase("back up from two members", cluster):
        # An election between the two backups adds a log entry.
        is_level = any(
            save(cluster.members[0], file) == save(cluster.members[-1], other) for _ in range(3)
        )
        expect(is_level, "the log of an idle cluster grew between two backups, three times")
        expect(filecmp.cmp(file, other, shallow=False), "two backups at the same index differ")
        other.unlink()


def restore(trial: Trial, cluster: Cluster, file: Path) -> None:
    with trial.phase("restore and start three members", cluster, "restored member"):
        for member in cluster.members:
            words = ("snapshot", "restore", file, "--data-dir", member.data)
            trial.peaks.run("kvcli snapshot restore", "kvcli", *words)
        file.unlink()
        trial.settle(cluster)
    with trial.phase("read all in the restored cluster", cluster, "restored member"):
        trial.verify(cluster.followers(trial.timeout)[0])
        cluster.wait_equal(trial.timeout)


def body(options: argparse.Namespace) -> None:
    tiering.ignore_inherited_limits()
    trial = Trial(options)
    say(f"{'phase':<34}{'seconds':>8}{'disk, MB':>10}  peak memory of each member, MiB")
    with Cluster() as restored:
        file = restored.folder / "backup.kvd"
        with Cluster() as cluster:
            for member in cluster.members + restored.members:
                tiering.configure(member, trial.limit)
            cluster.start()
            fill(trial, cluster)
            join(trial, cluster)
            back_up(trial, cluster, file)
        restore(trial, restored, file)
    trial.peaks.check()
    limit = f"a limit of {options.limit_mib} MiB" if trial.limit else "no limit"
    peak = f"{trial.peaks.highest / MIB:.0f} MiB"
    say(f"{options.data_mb:,} MB with {limit}: every value is right, and the peak was {peak}")


def add_options(parser: argparse.ArgumentParser) -> None:
    tiering.add_limit_option(parser, default=96)
    parser.add_argument("--data-mb", type=int, default=500, help="at least 40")
    parser.add_argument("--seed", type=int, default=1)


if __name__ == "__main__":
    run(__doc__, body, add_options, limit=3600)
