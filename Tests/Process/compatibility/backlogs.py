# SPDX-License-Identifier: Apache-2.0
"""Job queues drain a backlog and caches clear a prefix while the leader is killed.

Each flow runs on Redis first, and then on three members. Its clients use the two followers.
In the sharded setting it runs on four groups, in the databases 1 and 0, while a node is added.
The programs are in the folder `applications`. Their first argument is a phase:

    fill    Enqueues the jobs 0 to COUNT - 1, or stores COUNT keys. The odd jobs are delayed.
    work    Runs WORKERS workers. Each job appends its number to the file LEDGER.
    check   Waits until the application itself reports that all jobs have finished.
    clear   Prints "clearing", and removes the keys that have one prefix.
    scan    Prints the keys that SCAN returns.

Once the ledger has GATE bytes, a job needs a shared lock on it. This script holds the exclusive
lock until it has killed the leader, so the workers cannot finish before the failover.
"""

# [test]
# topic = "compatibility"
# tier = "release"
# needs = ["binaries", "micromamba"]
# seconds = 240
# release_seconds = 2400
# timeout = 7200
# cores = 2
# settings = ["io-threads", "cold", "sharded"]

import argparse
import fcntl
import tempfile
import time
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from functools import partial
from pathlib import Path

import _harness  # noqa: F401
import conda_tools
from application_programs import Program, install
from cluster import Cluster, Failure, expect, wait_until
from member_changes import kvcli
from proxied import group_count
from redis_server import Redis
from script import run, say
from sharded import TIMEOUT, Sharded, expect_equal, pipeline
from wire import Wire

WORKERS_PER_PORT = 30
MINIMUM_CONNECTIONS = 50
#: A record of the ledger is seven digits and a line feed.
RECORD_BYTES = 8
#: Jobs count as lost when none has finished for this many seconds.
STALL_SECONDS = 150
#: The number of keys with another prefix, which a clear must keep. They fill several pages of
#: Symfony's scan, so a client that is stuck at one cursor cannot reach the end by deleting.
KEPT_KEYS = 5000


@dataclass
class Server:
    """Redis or a cluster."""

    folder: Path
    #: Two client ports that survive `disturb`.
    ports: list[int]
    disturb: Callable[[], None]
    database: int = 0
    is_sharded: bool = False

    def connect(self) -> Wire:
        connection = Wire(self.ports[0], TIMEOUT)
        connection.call("SELECT", self.database)
        return connection

    def keys(self) -> set[bytes]:
        with self.connect() as connection:
            return set(connection.call("KEYS", "*"))

    def connections(self) -> int:
        """The number of client connections, without those that ask."""
        count = 0
        for port in set(self.ports):
            with Wire(port, TIMEOUT) as connection:
                count += len(connection.call("CLIENT", "LIST").splitlines()) - 1
        return count


@contextmanager
def redis_server() -> Iterator[Server]:
    with (
        tempfile.TemporaryDirectory(prefix="kvd-backlog-") as folder,
        Redis(Path(folder), "no", conda_tools.tool("redis-server")) as redis,
    ):
        yield Server(Path(folder), [redis.client_port] * 2, lambda: None)


@contextmanager
def kvd_cluster() -> Iterator[Server]:
    with Cluster() as cluster:
        victim = cluster.start(TIMEOUT).leader()

        def kill_leader() -> None:
            if cluster.leader(TIMEOUT) is not victim:
                say("  the leadership has moved before the kill, and is moved back")
                kvcli(cluster, "move-leader", str(victim.id))
            victim.kill()
            cluster.leader(TIMEOUT)
            victim.start()

        ports = [member.client_port for member in cluster.members if member is not victim]
        yield Server(cluster.folder, ports, kill_leader)
        for member in cluster.members:
            member.wait_ready(TIMEOUT)
        cluster.wait_caught_up(TIMEOUT)
        cluster.wait_equal(TIMEOUT)


@contextmanager
def sharded_cluster(database: int) -> Iterator[Server]:
    with Sharded(3, 4) as cluster:

        def add_node() -> None:
            cluster.join()
            wait_until("the new node", lambda: len(cluster.progress()["nodes"]) == 4, TIMEOUT)
            cluster.admin("REBALANCE")

        ports = [cluster.proxy_port(member) for member in cluster.start().members[:2]]
        yield Server(cluster.folder, ports, add_node, database, is_sharded=True)
        cluster.settle()
        expect(any(4 in group.members for group in cluster.groups()), "node 4 has no replica")
        cluster.wait_replicas_equal()


@dataclass
class Flow:
    check: Callable[["Trial"], str]
    #: The number of jobs or keys at full size.
    count: int
    runtime: str
    program: str
    #: The client library, if the program supports several.
    client: str = ""


@dataclass
class Trial:
    """One flow on one server."""

    flow: Flow
    server: Server
    count: int
    limit: int

    @property
    def ledger(self) -> Path:
        return self.server.folder / "ledger"

    def finished_jobs(self) -> int:
        return self.ledger.stat().st_size // RECORD_BYTES

    def start(self, phase: str, side: int = 0) -> Program:
        port = self.server.ports[side]
        return Program(
            phase,
            self.server.folder / f"{phase}-{side}",
            [install(self.flow.runtime), self.flow.program, phase],
            REDIS_PORT=str(port),
            REDIS_URL=f"redis://127.0.0.1:{port}/{self.server.database}",
            CLIENT=self.flow.client,
            COUNT=str(self.count),
            KEPT=str(KEPT_KEYS),
            WORKERS=str(WORKERS_PER_PORT),
            LEDGER=str(self.ledger),
            GATE=str(self.count // 2 * RECORD_BYTES),
            NODE_PATH="/usr/share/nodejs",
        )

    def finish(self, program: Program) -> str:
        """Waits for a program to succeed, and returns its output."""
        has_succeeded, text = program.wait(self.limit)
        expect(has_succeeded, f"{program.output.parent.name}: {text}")
        return program.output.read_text()

    def run(self, phase: str) -> str:
        with self.start(phase) as program:
            return self.finish(program)


def wait_for_jobs(trial: Trial, goal: int, workers: list[Program]) -> None:
    def has_progress() -> bool:
        expect(all(it.process.poll() is None for it in workers), "a worker has exited")
        return trial.finished_jobs() > finished

    try:
        while (finished := trial.finished_jobs()) < goal:
            wait_until("another job", has_progress, STALL_SECONDS, interval=0.05)
    except Failure as failure:
        logs = "\n".join(it.output.read_text(errors="replace")[-1500:] for it in workers)
        raise Failure(f"only {finished:,} of {trial.count:,} jobs ran; {failure}\n{logs}") from None


def drain_backlog(trial: Trial) -> str:
    def enough_connections() -> int:
        count = trial.server.connections()
        return count if count >= MINIMUM_CONNECTIONS else 0

    trial.run("fill")
    with trial.ledger.open("w") as gate, ExitStack() as stack:
        fcntl.flock(gate, fcntl.LOCK_EX)
        workers = [stack.enter_context(trial.start("work", side)) for side in (0, 1)]
        wait_for_jobs(trial, trial.count // 4, workers)
        connections = wait_until("the workers' connections", enough_connections, TIMEOUT, 0.1)
        trial.server.disturb()
        fcntl.flock(gate, fcntl.LOCK_UN)
        wait_for_jobs(trial, trial.count, workers)
        trial.run("check")
    records = [int(record) for record in trial.ledger.read_text().split()]
    runs = Counter(records)
    wanted = Counter(range(trial.count))
    lost, extra = (wanted - runs).total(), (runs - wanted).total()
    # The leader is killed after a quarter of the records.
    places = [place for place, job in enumerate(records) if runs[job] > 1][:40]
    expect(runs == wanted, f"{lost:,} jobs were lost, and {extra:,} ran again, as records {places}")
    return f"{trial.count:,} jobs ran once each, with {connections} connections"


def clear_prefix(trial: Trial) -> str:
    trial.run("fill")
    before = trial.server.keys()
    kept = {key for key in before if b"kept" in key}
    expect_equal((len(before - kept), len(kept)), (trial.count, KEPT_KEYS), "the stored keys")
    with trial.start("clear") as program:
        wait_until("the start of the clear", program.output.read_text, TIMEOUT)
        trial.server.disturb()
        trial.finish(program)
    after = trial.server.keys()
    expect(after == kept, f"{len(after - kept):,} keys remain, and {len(kept - after):,} were lost")
    return f"{trial.count:,} keys were cleared, and {KEPT_KEYS:,} others kept"


def scan_keys(trial: Trial) -> str:
    keys = {f"key:{number}" for number in range(trial.count)}
    with trial.server.connect() as connection:
        pipeline(connection, [["SET", key, 1] for key in keys])
    if trial.server.is_sharded:
        trial.server.disturb()
    found = set(trial.run("scan").split())
    expect(found == keys, f"SCAN returned {len(found):,} of {len(keys):,} keys")
    return f"SCAN returned all {len(keys):,} keys"


FLOWS = {
    "scan_node_redis": Flow(scan_keys, 1000, "node", "node_redis_scan.js"),
    "scan_phpredis": Flow(scan_keys, 1000, "php", "phpredis_scan.php"),
    "symfony": Flow(clear_prefix, 100_000, "php", "symfony_clear.php", "Redis"),
    "symfony_predis": Flow(clear_prefix, 100_000, "php", "symfony_clear.php", r"Predis\Client"),
    "django": Flow(clear_prefix, 100_000, "python", "django_clear.py"),
    "django_debian": Flow(clear_prefix, 100_000, "debian-python", "django_clear.py"),
    "laravel": Flow(drain_backlog, 100_000, "php", "laravel_backlog.php"),
    "sidekiq": Flow(drain_backlog, 100_000, "ruby", "sidekiq_backlog.rb"),
    "bullmq": Flow(drain_backlog, 100_000, "python", "bullmq_backlog.py"),
    "celery": Flow(drain_backlog, 20_000, "python", "celery_backlog.py"),
    "celery_debian": Flow(drain_backlog, 20_000, "debian-python", "celery_backlog.py"),
    "rq": Flow(drain_backlog, 20_000, "python", "rq_backlog.py"),
    "rq_debian": Flow(drain_backlog, 20_000, "debian-python", "rq_backlog.py"),
}
SERVERS = {
    "redis": redis_server,
    "kvd": kvd_cluster,
    "db1": partial(sharded_cluster, 1),
    "db0": partial(sharded_cluster, 0),
}
#: Their scripts use undeclared keys, which a sharded database 0 refuses.
NOT_IN_DATABASE_0 = {"bullmq"}


def passes(name: str, system: str, options: argparse.Namespace) -> bool:
    if system == "db0" and name in NOT_IN_DATABASE_0:
        return True
    flow = FLOWS[name]
    count = flow.count if flow.check is scan_keys else flow.count * options.percent // 100
    install(flow.runtime)
    start = time.monotonic()
    try:
        with SERVERS[system]() as server:
            result = flow.check(Trial(flow, server, count, options.limit))
    except Failure as failure:
        say(f"{name:16} {system:6} FAILS: {failure}")
        return False
    say(f"{name:16} {system:6} {result} ({time.monotonic() - start:.0f} s)")
    return True


def body(options: argparse.Namespace) -> None:
    names = options.names or list(FLOWS)
    expect(set(names) <= set(FLOWS), f"unknown flow; choose from: {' '.join(FLOWS)}")
    expect(options.percent > 0, "--percent must be at least 1")
    usual = ["db1", "db0"] if group_count() > 1 else ["redis", "kvd"]
    systems = [options.only] if options.only else usual
    failed = [name for name in names if not all(passes(name, it, options) for it in systems)]
    expect(not failed, f"{len(failed)} of {len(names)} flows fail: {' '.join(failed)}")


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("names", nargs="*", help=f"some of {' '.join(FLOWS)} (default: all)")
    parser.add_argument("--percent", type=int, default=100, help="the share of the full size")
    parser.add_argument("--only", choices=SERVERS, help="run on only this server")
    parser.add_argument("--limit", type=int, default=1200, help="seconds for any phase but work")


if __name__ == "__main__":
    run(__doc__.splitlines()[0], body, add_options, limit=7200)
