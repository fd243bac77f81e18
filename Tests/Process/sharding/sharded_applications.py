# SPDX-License-Identifier: Apache-2.0
"""Celery and BullMQ run with hash tags on Redis Cluster, and on a sharded cluster during moves.

Celery has no cluster client. With Redis Cluster it has to connect to the node that owns its slot,
and the slot must stay there. With kvd it can also use the proxy port, where the slot may move.
"""

# [test]
# topic = "sharding"
# tier = "release"
# needs = ["binaries", "micromamba"]
# seconds = 50
# cores = 0.5
# settings = ["io-threads", "cold"]

import argparse
from collections.abc import Callable
from pathlib import Path

import _harness  # noqa: F401
from application_programs import Program, interpreter
from cluster import Failure, expect, wait_until
from import_support import Server
from script import run, say
from sharded import SLOTS, TIMEOUT, Sharded

#: The hash tag in all keys of both programs.
TAG = "{jobs}"
MOVES = 5


def exercise(
    name: str, client: str, port: int, folder: Path, move: Callable[[], object] | None = None
) -> str:
    """Runs a program, which has to complete a round of jobs after each move."""
    folder = folder / f"{name}-{client}-{port}"
    variables = {"REDIS_PORT": str(port), "REDIS_URL": f"redis://127.0.0.1:{port}/0"}
    with Program(f"{name}_sharded", folder, CLIENT=client, **variables) as program:

        def rounds() -> int:
            if program.process.poll() is not None:
                raise Failure(f"{name} ended early: {program.wait(0)[1]}")
            return (folder / "rounds").stat().st_size if (folder / "rounds").exists() else 0

        wait_until(f"the first round of {name}", rounds, TIMEOUT)
        for _ in range(MOVES if move else 0):
            move()
            before = rounds()
            wait_until(f"{name} after a move", lambda n=before: rounds() > n + 1, TIMEOUT)
        count = rounds()
        (folder / "stop").touch()
        works, text = program.wait(TIMEOUT)
    expect(works, f"{name} failed: {text}")
    return f"{name}, {client} client: {count} rounds, {MOVES if move else 0} moves"


def on_redis_cluster(folder: Path) -> None:
    """Shows that the programs are valid for Redis Cluster. One node enforces its rules on keys."""
    with Server("system", folder, "--cluster-enabled", "yes") as server:
        server.call("CLUSTER", "ADDSLOTSRANGE", 0, SLOTS - 1)
        wait_until("Redis Cluster", lambda: b"state:ok" in server.call("CLUSTER", "INFO"), 30)
        for name, client in (("bullmq", "cluster"), ("celery", "plain")):
            say(f"Redis Cluster: {exercise(name, client, server.port, folder)}")


def body(_: argparse.Namespace) -> None:
    interpreter("celery_sharded")
    with Sharded() as cluster:
        on_redis_cluster(cluster.folder)
        first = cluster.start().members[0]
        owner = cluster.node(cluster.owner(TAG).leader)
        say(f"client port: {exercise('celery', 'plain', owner.client_port, cluster.folder)}")
        for name, client, port in (
            ("bullmq", "cluster", first.client_port),
            ("bullmq", "plain", cluster.proxy_port(first)),
            ("celery", "plain", cluster.proxy_port(first)),
        ):
            with cluster.proxy() as proxy:
                proxy.call("FLUSHALL")
            outcome = exercise(name, client, port, cluster.folder, lambda: cluster.move(TAG))
            say(f"{'client' if client == 'cluster' else 'proxy'} port: {outcome}")
        cluster.wait_replicas_equal()


if __name__ == "__main__":
    run(__doc__, body, limit=900)
