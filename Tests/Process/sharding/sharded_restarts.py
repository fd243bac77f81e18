# SPDX-License-Identifier: Apache-2.0
"""Applications see no error during a rolling restart or growth, and release 0.2.0 upgrades node by node."""

# [test]
# topic = "sharding"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 60
# settings = ["io-threads"]
# timed = true
# arguments.nightly = "stock_clients upgrade"
# arguments.release = "stock_clients upgrade"
#
# [variant.ruby]
# arguments.nightly = "ruby_client"
# arguments.release = "ruby_client"
# expected_failure.reason = "the client connects to a node that has stopped, and does not retry"
# expected_failure.output = "CannotConnectError"

import argparse
import json
import subprocess
import sys
from pathlib import Path

import _harness  # noqa: F401
import environment
from cluster import binary, expect, wait_until
from releases import older_program
from script import run, say
from sharded import (
    TIMEOUT,
    Sharded,
    add_check_names,
    expect_equal,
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


def ruby_client() -> None:
    """Ruby's cluster client raises no error with its defaults."""
    environment.require_packages(["ruby", "ruby-redis"])
    expect_no_errors({"Ruby": ["ruby", PROGRAMS / "client.rb"]})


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
    expect_no_errors(commands)


def expect_no_errors(commands: dict[str, list]) -> None:
    with with_http(Sharded(3, 4)) as cluster:
        fill(cluster.start(), 20_000)
        ports = [str(member.client_port) for member in cluster.members]
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
        programs = {
            name: subprocess.Popen([*words, *ports], **pipes) for name, words in commands.items()
        }
        try:
            for name, program in programs.items():
                expect_equal(program.stdout.readline(), "ready\n", f"the start of {name}")
            roll(cluster)
            cluster.join()
            wait_until("the new node", lambda: len(cluster.progress()["nodes"]) == 4, TIMEOUT)
            cluster.kvcli("rebalance")
        finally:
            results = {
                name: program.communicate(timeout=TIMEOUT)[0] for name, program in programs.items()
            }
        say(str(results))
        for name, text in results.items():
            result = json.loads(text)
            expect(result["rounds"] > 100 and not result["errors"], f"{name}: {result}")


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
        wait_until(
            "the new version",
            lambda: all(int(m.info()["raft_machine_version"]) >= 15 for m in cluster.members),
            TIMEOUT,
        )
        expect(
            "its own moment" not in cluster.kvcli("snapshot", "save", cluster.folder / "backup"), ""
        )
        cluster.wait_replicas_equal()
        cluster.kvcli("member", "remove", 5)


def body(options: argparse.Namespace) -> None:
    run_checks(select_checks([stock_clients, ruby_client, upgrade], options.names))


if __name__ == "__main__":
    run(__doc__, body, add_check_names, limit=1800)
