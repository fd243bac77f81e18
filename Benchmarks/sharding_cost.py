# SPDX-License-Identifier: Apache-2.0
"""Compares the CPU time of pipelines and queues in a sharded cluster with that in an unsharded one.

Both clusters have three nodes, and the sharded one has four groups. Each load alternates between
the unsharded cluster, database 1 and database 0. The figures are medians, for all nodes together.
"""

# [test]
# topic = "benchmarks"
# tier = "manual"
# needs = ["binaries"]
# seconds = 50
# timed = true

import argparse
import itertools
import statistics
import subprocess
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from functools import cache
from pathlib import Path

import _harness  # noqa: F401
import wire
from cluster import Cluster, expect
from script import run, say, target
from sharded import Sharded, add_check_names, pipeline, select_checks

VALUE = "v" * 20
KEYS = 50_000
CLIENTS = 10
JOBS_PER_CLIENT = 200
ROUNDS = 3


@dataclass
class Database:
    cluster: Cluster
    port: int
    number: int

    def connect(self) -> wire.Wire:
        connection = wire.Wire(self.port, timeout=30)
        connection.call("SELECT", self.number)
        return connection

    def pipe(self, commands: bytes) -> None:
        command = ["redis-cli", "-p", str(self.port), "-n", str(self.number), "--pipe"]
        subprocess.run(command, input=commands, check=True, capture_output=True, timeout=60)

    def repeat(self, steps: list[Callable[[wire.Wire], object]]) -> None:
        """Runs each step once per job, on a connection of its own."""

        def client(step: Callable[[wire.Wire], object]) -> None:
            with self.connect() as connection:
                for _ in range(JOBS_PER_CLIENT):
                    expect(step(connection), "a command has no result")

        with ThreadPoolExecutor(len(steps)) as pool:
            list(pool.map(client, steps))

    def cpu_milliseconds(self) -> float:
        return 1e-6 * sum(
            int(thread.read_text().split()[0])
            for member in self.cluster.members
            if member.process
            for thread in Path(f"/proc/{member.process.pid}/task").glob("*/schedstat")
        )


@cache
def for_all_keys(name: str, *arguments: str) -> bytes:
    return b"".join(wire.encode(name, f"key:{number}", *arguments) for number in range(KEYS))


def piped_sets(database: Database) -> None:
    database.pipe(for_all_keys("SET", VALUE) * 2)


def piped_gets(database: Database) -> None:
    database.pipe(for_all_keys("GET") * 2)


def short_pipelines(database: Database) -> None:
    """One client sends 16 SETs at a time, and waits for their replies."""
    numbers = itertools.count()

    def step(connection: wire.Wire) -> object:
        return pipeline(connection, [["SET", f"key:{next(numbers)}", VALUE] for _ in range(16)])

    database.repeat([step])


def multi_enqueues(database: Database) -> None:
    commands: list[list[object]] = [["SADD", "queues", "jobs"], ["LPUSH", "queue:jobs", VALUE]]
    database.repeat([lambda it: pipeline(it, [["MULTI"], *commands, ["EXEC"]])[-1]] * CLIENTS)


def brpop_queue(database: Database) -> None:
    def push(connection: wire.Wire) -> object:
        return connection.call("LPUSH", "low", VALUE)

    def pop(connection: wire.Wire) -> object:
        return connection.call("BRPOP", "critical", "default", "low", 20)

    database.repeat([push, pop] * (CLIENTS // 2))


def measure(load: Callable[[Database], None], databases: list[Database]) -> list[float]:
    samples: list[list[float]] = [[] for _ in databases]
    for _ in range(ROUNDS):
        for times, database in zip(samples, databases, strict=True):
            before = database.cpu_milliseconds()
            load(database)
            times.append(database.cpu_milliseconds() - before)
    return [statistics.median(times) for times in samples]


def body(options: argparse.Namespace) -> None:
    loads = [piped_sets, piped_gets, short_pipelines, multi_enqueues, brpop_queue]
    ratios = []
    with Cluster(3) as unsharded, Sharded(3, 4) as sharded:
        unsharded.start()
        sharded.start()
        # Like the unsharded cluster's client, that of database 1 is connected to its leader.
        port = sharded.proxy_port(sharded.node(sharded.database_owner(1).leader))
        expect(sharded.owner("queues") != sharded.owner("queue:jobs"), "MULTI stays in one group")
        databases = [Database(unsharded, unsharded.leader().client_port, 0)]
        databases += [Database(sharded, port, 1), Database(sharded, port, 0)]
        for database in databases:
            database.pipe(for_all_keys("SET", VALUE))
        for load in select_checks(loads, options.names):
            base, whole, spread = measure(load, databases)
            ratios.append((whole / base, spread / base))
            say(
                f"{load.__name__}: unsharded {base:.0f} ms, database 1 {whole:.0f} ms "
                f"({whole / base:.2f}×), database 0 {spread:.0f} ms ({spread / base:.2f}×)"
            )
    target(all(it <= 1.3 for it, _ in ratios), "database 1 takes at most 1.3 times the CPU time")
    target(all(it <= 3 for _, it in ratios), "database 0 takes at most 3 times the CPU time")


if __name__ == "__main__":
    run(__doc__, body, add_check_names, limit=300)
