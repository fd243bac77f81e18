# SPDX-License-Identifier: Apache-2.0
"""Applications see no error during a rolling restart or growth, and release 0.2.0 upgrades node by node."""

# [test]
# topic = "sharding"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 60
# settings = ["io-threads"]
# timed = true
# arguments.nightly = "health_gate stock_clients"
# arguments.release = "health_gate stock_clients upgrade removal_during_upgrade"
#
# [variant.ruby]
# tier = "release"
# arguments.release = "ruby_client"

import argparse
import json
import os
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

import _harness  # noqa: F401
import environment
from cluster import binary, expect, wait_until
from redis_cluster import RedisCluster
from releases import older_program
from script import run, say
from sharded import (
    TIMEOUT,
    Sharded,
    add_check_names,
    expect_equal,
    expect_error,
    run_checks,
    select_checks,
    why_not_ready,
    with_http,
)
from sharded_load import Writer, contents, fill

PROGRAMS = Path(__file__).parent / "steady"


def roll(cluster: Sharded) -> None:
    """Restarts every node with the current binary, by the steps of the manual."""
    for member in cluster.members:
        expect_equal(member.terminate(TIMEOUT), 0, "the exit code")
        member.command = [binary("kvd")]
        member.start()
        health = [
            binary("kvcli"),
            "--endpoints",
            f"127.0.0.1:{member.client_port}",
            "endpoint",
            "health",
        ]
        wait_until(
            "health",
            lambda c=health: not subprocess.run(c, capture_output=True, check=False).returncode,
            TIMEOUT,
        )
        expect_equal(why_not_ready(member), None, "/readyz after kvcli endpoint health")
    cluster.settle()


def health_gate() -> None:
    """kvcli endpoint health and /readyz both fail until a restarted node's replicas serve."""
    with with_http(Sharded()) as cluster:
        node = cluster.start().followers()[0]
        node.kill()
        # The replica cannot finish loading while it waits to open this snapshot.
        folder = next((node.data / "groups").iterdir()) / "snapshots"
        folder.mkdir(exist_ok=True)
        os.mkfifo(pipe := folder / f"{1:016}.state")
        node.start()
        node.wait_ready(TIMEOUT)
        wait_until("a starting replica", lambda: int(node.info()["raft_groups_starting"]), TIMEOUT)
        text = cluster.kvcli("endpoint", "health", code=1)
        expect("replicas are catching up" in text and why_not_ready(node), text)
        node.kill()
        pipe.unlink()
        cluster.restart(node)
        wait_until("readiness", lambda: why_not_ready(node) is None, TIMEOUT)
        cluster.kvcli("endpoint", "health")


def ruby_client() -> None:
    """With its defaults, Ruby's cluster client raises no error that Redis Cluster spares it."""
    environment.require_packages(["ruby", "ruby-redis"])
    commands = {"Ruby": ["ruby", PROGRAMS / "client.rb"]}
    with RedisCluster() as redis:
        allowed = errors_during(redis.roll, commands, redis.ports)["Ruby"]
    found = errors_with_kvd(commands)["Ruby"]
    expect(found.keys() <= allowed.keys(), f"kvd causes {found}, and Redis Cluster {allowed}")
    expect(sum(found.values()) <= 3, f"more than one error for each node that stops: {found}")


def stock_clients() -> None:
    """The cluster clients of redis-py and valkey-glide raise no error with their defaults."""
    commands = {
        "redis-py": [sys.executable, PROGRAMS / "client.py", "redis-py"],
        "glide": [
            environment.python(["valkey-glide-sync==2.5.3"]),
            PROGRAMS / "client.py",
            "glide",
        ],
    }
    for name, errors in errors_with_kvd(commands).items():
        expect_equal(errors, {}, f"the errors of {name}")


def errors_with_kvd(commands: dict[str, list]) -> dict[str, dict[str, int]]:
    with with_http(Sharded(3, 4)) as cluster:
        fill(cluster.start(), 20_000)

        def roll_and_grow() -> None:
            roll(cluster)
            cluster.join()
            wait_until("the new node", lambda: len(cluster.progress()["nodes"]) == 4, TIMEOUT)
            cluster.kvcli("rebalance")

        return errors_during(roll_and_grow, commands, [it.client_port for it in cluster.members])


def errors_during(
    change: Callable[[], None], commands: dict[str, list], ports: list[int]
) -> dict[str, dict[str, int]]:
    """For each client program, how often it has seen each error."""
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
    programs = {
        name: subprocess.Popen([*words, *map(str, ports)], **pipes)
        for name, words in commands.items()
    }
    try:
        for name, program in programs.items():
            expect_equal(program.stdout.readline(), "ready\n", f"the start of {name}")
        change()
    finally:
        texts = {name: it.communicate(timeout=TIMEOUT)[0] for name, it in programs.items()}
    results = {name: json.loads(text) for name, text in texts.items()}
    say(f"  {change.__qualname__}: {results}")
    for name, result in results.items():
        expect(result["rounds"] > 100, f"{name}: {result}")
    return {name: result["errors"] for name, result in results.items()}


def upgrade() -> None:
    """A sharded cluster of release 0.2.0 keeps its data and moves slots while it is upgraded."""
    with with_http(Sharded(5, 4)) as cluster:
        for member in cluster.members:
            member.command = [str(older_program("762ec3ee"))]
        data = fill(cluster.start())
        cluster.kvcli("drain", 2)
        cluster.kvcli("drain", 2, "--undo")
        cluster.kvcli("rebalance")
        for member in cluster.members:
            keys = [group.key(f"n{member.id}") for group in cluster.groups()]
            with Writer(cluster, cluster.node(member.id % 5 + 1), keys) as writer:
                member.terminate(TIMEOUT)
                member.command = [binary("kvd")]
                cluster.restart(member)
                cluster.settle()
                cluster.move(keys[0])
                with cluster.proxy(member) as proxy:
                    proxy.call("ACL", "SETUSER", f"user{member.id}", "on")
                text = cluster.kvcli("snapshot", "save", cluster.folder / "backup")
                expect(member.id == 5 or "its own moment" in text, text)
            writer.expect_nothing_lost(cluster)
            for node in cluster.members:
                expect_equal(contents(cluster, node), data, f"the keys through node {node.id}")
        newest = cluster.leader().info()["raft_machine_versions"].split("-")[-1]
        wait_until(
            "the new version",
            lambda: all(m.info()["raft_machine_version"] == newest for m in cluster.members),
            TIMEOUT,
        )
        expect(
            "its own moment" not in cluster.kvcli("snapshot", "save", cluster.folder / "backup"), ""
        )
        cluster.wait_replicas_equal()
        cluster.kvcli("member", "remove", 5)


def removal_during_upgrade() -> None:
    """An upgraded node refuses a removal while a node of 0.2.0 hangs, and accepts it afterwards."""
    with Sharded(5) as cluster:
        for member in cluster.members:
            member.command = [str(older_program("762ec3ee"))]
        upgraded = cluster.start().node(1)
        upgraded.terminate(TIMEOUT)
        upgraded.command = [binary("kvd")]
        cluster.restart(upgraded)
        cluster.settle()
        leader = cluster.leader().id
        others = [node for node in cluster.groups()[0].members if node != upgraded.id]
        hanging, second, *_ = sorted(others, key=lambda node: node == leader)
        cluster.node(hanging).pause()
        with upgraded.connect(15) as connection:
            expect_error(connection, f"KV.MEMBER REMOVE {second}", "would lose its majority")
            cluster.node(hanging).resume()
            cluster.settle()
            connection.call("KV.MEMBER", "REMOVE", second)


def body(options: argparse.Namespace) -> None:
    checks = [health_gate, stock_clients, ruby_client, upgrade, removal_during_upgrade]
    run_checks(select_checks(checks, options.names))


if __name__ == "__main__":
    run(__doc__, body, add_check_names, limit=1800)
