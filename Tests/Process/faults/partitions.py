# SPDX-License-Identifier: Apache-2.0
"""Five members in network namespaces of their own, and a network that fails between them in eight ways.

Clients of all members read, write and count meanwhile, also those of a leader that nobody else can reach. In each case
writes go on, and all members agree when the network has healed. In the end one order explains what was read and
written, and no count is lost or doubled: with leases and without.
"""

# [test]
# topic = "faults"
# tier = "nightly"
# needs = ["binaries", "root"]
# seconds = 70
# timed = true
# settings = ["io-threads", "cold", "sharded"]
# mode = "both"

import itertools
import math
import time

import _harness  # noqa: F401
import load

from cluster import expect, wait_until
from linearizability import check_checker
from namespaces import Network
from proxied import any_cluster
from registers import Histories
from script import run, say
from partition_shapes import FAULTS

#: The longest time without a write anywhere, in seconds.
LONGEST_GAP = 2.0


class Trial:
    """What happened when, to be compared with when something was written."""

    def __init__(self, name, start, end, healed, successor):
        self.name, self.start, self.end, self.healed, self.successor = name, start, end, healed, successor

    def gap(self, writes):
        """The longest time without a write while the network failed."""
        moments = [self.start, *(end for end in writes if self.start < end < self.end), self.end]
        return max(b - a for a, b in itertools.pairwise(moments))


def trials(cluster, network, seconds):
    for name, verdict, pairs in FAULTS:
        leader = cluster.leader()
        others = [member for member in cluster.members if member is not leader]
        start = time.monotonic()
        network.disturb(list(pairs(leader, others)), verdict)
        wait_until("some seconds", lambda: time.monotonic() > start + seconds, seconds + 1)
        end = time.monotonic()
        network.heal()
        cluster.wait_caught_up()
        wait_until(
            "all members know the leader",
            lambda: len({member.status().get("raft_leader_id", "0") for member in cluster.members} | {"0"}) == 2, 10)
        successor = cluster.leader()
        yield Trial(name, start, end, time.monotonic() - end, successor if successor is not leader else None)


def fail(network, leases, seconds):
    ledger = load.Ledger()
    with any_cluster(5) as cluster:
        for member in cluster.members:
            member.environment["KVD_LEASES"] = leases
        network.take_in(cluster)
        cluster.start()
        with Histories(cluster) as histories, load.Load(cluster, ledger, threads=5):
            past = list(trials(cluster, network, seconds))
            histories.stop()
        counts = ledger.check(cluster.leader())
        cluster.wait_equal()
    _, figures = histories.judge()
    writes = sorted(
        operation.end for client in histories.clients for history in client.history.values()
        for operation in history if operation.is_write and operation.end < math.inf)
    for trial in past:
        say(f"{trial.name}: nothing written for {1000 * trial.gap(writes):.0f} ms at most, "
            f"healed after {1000 * trial.healed:.0f} ms{', another leads' if trial.successor else ''}")
    say(f"leases {leases}: {figures}; {counts}")
    expect(past[0].successor, "a leader that was cut off leads on: nothing was cut")
    for trial in past:
        expect(trial.gap(writes) < LONGEST_GAP, f"{trial.name}: for {trial.gap(writes):.1f} s nothing was written")


def body(options):
    check_checker()
    with Network(5) as network:
        for leases in ("false", "true"):
            fail(network, leases, options.seconds)


def options(parser):
    parser.add_argument("--seconds", type=float, default=3, help="how long each failure lasts")


if __name__ == "__main__":
    run(__doc__, body, options, limit=240)
