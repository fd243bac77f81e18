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

import itertools
import math
import random
import threading
import time

import _harness  # noqa: F401
import load
import wire

from cluster import Failure, expect, wait_until
from linearizability import Operation, check, check_checker
from namespaces import Network
from proxied import any_cluster
from script import plural, run, say
from partition_shapes import FAULTS

#: The longest time without a write anywhere, in seconds.
LONGEST_GAP = 2.0


class Client:
    """A thread that reads and writes registers, through one member until that is lost."""

    def __init__(self, number, cluster, keys, stopping):
        self.number = number
        self.members = cluster.members
        self.random = random.Random(number)
        self.keys = keys
        self.stopping = stopping
        self.history = {key: [] for key in keys}
        self.failure = None
        self.thread = threading.Thread(target=self._run, daemon=True)
        self.thread.start()

    def _run(self):
        try:
            turn = self.number
            while not self.stopping.is_set():
                member = self.members[turn % len(self.members)]
                turn += 1
                try:
                    with member.connect() as connection:
                        self._use(connection)
                except wire.Disconnected:
                    self.stopping.wait(0.01)
        except Exception as error:  # A client that dies silently would prove nothing.
            self.failure = f"client {self.number}: {type(error).__name__}: {error}"

    def _use(self, connection):
        sequence = 0
        while not self.stopping.is_set():
            sequence += 1
            key = self.random.choice(self.keys)
            if self.random.random() < 0.5:
                self._write(connection, key, f"{self.number}.{time.monotonic_ns()}.{sequence}")
            else:
                self._read(connection, key)

    def _write(self, connection, key, value):
        start = time.monotonic()
        try:
            connection.send("SET", key, value)
            reply = connection.receive()
        except wire.Disconnected:
            self.history[key].append(Operation(start, math.inf, True, value))
            raise
        end = time.monotonic()
        if isinstance(reply, wire.ReplyError):
            if str(reply).endswith("not executed"):
                return
            expect(str(reply).startswith("INDOUBT"), f"a write was answered with: {reply}")
            end = math.inf
        self.history[key].append(Operation(start, end, True, value))

    def _read(self, connection, key):
        start = time.monotonic()
        connection.send("GET", key)
        reply = connection.receive()
        if not isinstance(reply, wire.ReplyError):
            value = reply.decode() if reply is not None else None
            self.history[key].append(Operation(start, time.monotonic(), False, value))


class Histories:
    """Clients of all members, and what they have seen; used in a `with` statement."""

    def __init__(self, cluster, clients=9, registers=6):
        self.keys = [f"register:{number}" for number in range(registers)]
        self.stopping = threading.Event()
        self.clients = [
            Client(number, cluster, self.keys, self.stopping) for number in range(clients)]

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.stopping.set()

    def stop(self):
        self.stopping.set()
        for client in self.clients:
            client.thread.join(15)
        failures = [client.failure for client in self.clients if client.failure]
        expect(not failures, "; ".join(failures))

    def judge(self):
        """Fails unless one order explains all that was seen of each register; how many operations those were, and a
        line of figures."""
        total = unknown = 0
        for key in self.keys:
            operations = [operation for client in self.clients for operation in client.history[key]]
            total += len(operations)
            unknown += sum(operation.end == math.inf for operation in operations)
            culprit = check(operations)
            if culprit:
                raise Failure(f"{key} is not linearizable: no order explains {culprit}\n"
                              + around(operations, culprit))
        return total, (f"{plural(total, 'operation')} on {len(self.keys)} registers, {unknown} of unknown outcome: "
                       "linearizable")


def around(operations, culprit):
    """The operations that overlap the culprit or come shortly before it."""
    near = [
        operation for operation in operations
        if culprit.start - 0.05 <= operation.end and operation.start <= culprit.end]
    return "\n".join(f"    {operation}" for operation in sorted(near, key=lambda o: o.start)[-40:])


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
