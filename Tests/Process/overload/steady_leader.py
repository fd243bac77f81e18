# SPDX-License-Identifier: Apache-2.0
"""Under overload, three equal members change leaders no more often than in release 0.3.0.

Both clusters run at the same time, so they get the same share of the machine.
"""

# [test]
# topic = "overload"
# tier = "release"
# needs = ["binaries"]
# seconds = 620
# timeout = 3600
# cores = 2
# no_sharded_setting = "it counts leader changes, which a sharded cluster also makes for balance"

import subprocess
import time
from contextlib import ExitStack

import _harness  # noqa: F401
import environment
from cluster import Cluster, expect
from releases import RELEASE_3, older_program
from script import run, say

environment.require_tools("redis-benchmark")

LOADS = [
    ["-c", "200", "-P", "64", "-r", "100000", "-d", "100", "-t", "set"],
    ["-c", "50", "-P", "4", "-r", "1000", "-d", "20000", "-t", "set"],
    ["-c", "50", "-P", "16", "EVAL", "for i = 1, 20 do redis.call('INCR', KEYS[1]) end", "1", "n"],
]


def overload(members, seconds):
    """redis-benchmark exits at the first error reply, and is then started again."""
    clients, end = {}, time.monotonic() + seconds
    with ExitStack() as stack:
        while time.monotonic() < end:
            for member in members:
                if member not in clients or clients[member].poll() is not None:
                    command = ["redis-benchmark", "-p", str(member.client_port), "-n", "10000000"]
                    clients[member] = subprocess.Popen(
                        command + LOADS[member.id - 1], stdout=subprocess.DEVNULL
                    )
                    stack.callback(clients[member].kill)
            time.sleep(0.5)


def body(options):
    with Cluster() as old, Cluster() as new:
        for member in old.members:
            member.command = [str(older_program(RELEASE_3))]
        overload(old.start().members + new.start().members, options.seconds)
        changes = []
        for name, cluster in (("release 0.3.0", old), ("this build", new)):
            expect(len(cluster.alive) == 3, f"{name}: a member has exited")
            log = "".join(member.log.read_text() for member in cluster.members)
            changes.append(log.count("became leader") - 1)
            entries = cluster.leader(60).info(timeout=30)["raft_commit_index"]
            reports = log.count("a member is degraded")
            say(f"{name}: {changes[-1]} changes, {entries} entries, {reports} degradation reports")
        expect(changes[1] <= changes[0], "leaders change more often than in release 0.3.0")


def add_options(parser):
    parser.add_argument("--seconds", type=int, default=600, help="the duration of the overload")


if __name__ == "__main__":
    run(__doc__, body, add_options, limit=3600)
