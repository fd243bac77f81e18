# SPDX-License-Identifier: Apache-2.0
"""Runs Tests/KVClientChecks against a cluster: every typed call, and workloads under kill -9.

Before each kill, the next member in turn becomes the leader. So every three kills include the
member that each of the client's connections uses.
"""

import re
import subprocess
import tempfile
from contextlib import contextmanager

import environment  # noqa: F401
from cluster import Cluster, binary, expect, wait_until
from script import run, say

WORKLOADS = ("queue", "stream", "transfer", "lock", "messages", "changes")


@contextmanager
def checks(mode, cluster):
    """Runs the program during the block, and then requires it to end without failures."""
    endpoints = [f"127.0.0.1:{member.client_port}" for member in cluster.members]
    with tempfile.TemporaryFile("w+") as output:
        process = subprocess.Popen(
            [binary("KVClientChecks"), mode, *endpoints], stdout=output, stderr=subprocess.STDOUT
        )
        try:
            yield
            process.wait(90)
        finally:
            process.kill()
            process.wait()
            output.seek(0)
            text = output.read()
            say(f"{mode}: {text.strip()[-6000:]}")
    is_passed = re.search(r"^checks=[1-9]\d* failures=0$", text, re.MULTILINE)
    expect(process.returncode == 0 and is_passed, f"the {mode} checks failed")
    expect("reconnections=0" not in text, "the subscriber never lost its member")


def wait_for_progress(cluster):
    """Waits until every workload has advanced."""
    with cluster.leader().connect() as connection:
        connection.call("KV.FORWARD")

        def progress():
            values = [connection.call("GET", f"progress:{{{name}}}") for name in WORKLOADS]
            return [int(value or 0) for value in values]

        before = progress()
        wait_until(
            f"progress of {WORKLOADS} beyond {before}",
            lambda: all(now > then + 1 for now, then in zip(progress(), before, strict=True)),
            timeout=30,
            interval=0.05,
        )


def kill_as_leader(cluster, victim):
    leader = cluster.leader()
    if leader is not victim:
        with leader.connect() as connection:
            connection.call("KV.MOVELEADER", str(victim.id))
    wait_for_progress(cluster)
    was_leader = cluster.find_leader() is victim
    victim.kill()
    cluster.leader()
    cluster.start()
    cluster.wait_caught_up()
    return was_leader


def hang(cluster, victim):
    """Stops a member without closing its connections. The workloads must move by themselves."""
    victim.pause()
    wait_for_progress(cluster)
    victim.resume()
    cluster.wait_caught_up()


def body(options):
    with Cluster() as cluster:
        cluster.start()
        with checks("calls", cluster):
            pass
        with checks("failover", cluster):
            kills = leader_kills = 0
            while leader_kills < options.kills:
                leader_kills += kill_as_leader(cluster, cluster.members[kills % 3])
                kills += 1
            for member in cluster.members[: options.hangs]:
                hang(cluster, member)
            wait_for_progress(cluster)
            with cluster.leader().connect() as connection:
                connection.call("SET", "stop", "1")
        say(f"nothing was lost or repeated in {kills} kills, {leader_kills} of them of the leader")


def options(parser):
    parser.add_argument("--kills", type=int, default=15, help="how many leaders to kill")
    parser.add_argument("--hangs", type=int, default=3, help="how many members to stop for a while")


if __name__ == "__main__":
    run(__doc__, body, options, limit=300)
