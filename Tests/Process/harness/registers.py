# SPDX-License-Identifier: Apache-2.0
"""Clients that read and write registers on all members, and check that this is linearizable."""

import math
import random
import threading
import time
from typing import Self

import wire
from cluster import Cluster, Failure, Member, expect, wait_until
from linearizability import Operation, check
from script import plural


class Client:
    """A thread that reads and writes registers, through one member until that is lost."""

    def __init__(
        self, number: int, members: list[Member], keys: list[str], stopping: threading.Event
    ) -> None:
        self.number = number
        self.members = members
        self.random = random.Random(number)
        self.keys = keys
        self.stopping = stopping
        self.history = {key: [] for key in keys}
        self.reads = 0
        self.failure = None
        self.thread = threading.Thread(target=self._run, daemon=True)
        self.thread.start()

    def _run(self) -> None:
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
        # A client that dies silently would prove nothing.
        except Exception as error:  # noqa: BLE001
            self.failure = f"client {self.number}: {type(error).__name__}: {error}"

    def _use(self, connection: wire.Wire) -> None:
        sequence = 0
        while not self.stopping.is_set():
            sequence += 1
            key = self.random.choice(self.keys)
            if self.random.random() < 0.5:
                self._write(connection, key, f"{self.number}.{time.monotonic_ns()}.{sequence}")
            else:
                self._read(connection, key)

    def _write(self, connection: wire.Wire, key: str, value: str) -> None:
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

    def _read(self, connection: wire.Wire, key: str) -> None:
        start = time.monotonic()
        connection.send("GET", key)
        reply = connection.receive()
        if not isinstance(reply, wire.ReplyError):
            value = reply.decode() if reply is not None else None
            self.history[key].append(Operation(start, time.monotonic(), False, value))
            self.reads += 1


class Histories:
    """Clients of all members, and what they have seen; used in a `with` statement."""

    def __init__(
        self, cluster: Cluster, clients: int = 9, registers: int = 6, stays: bool = False
    ) -> None:
        """With `stays`, a client reconnects to its member instead of moving to the next one."""
        self.keys = [f"register:{number}" for number in range(registers)]
        self.stopping = threading.Event()
        choices = [[member] for member in cluster.members] if stays else [cluster.members]
        self.clients = [
            Client(number, choices[number % len(choices)], self.keys, self.stopping)
            for number in range(clients)
        ]

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.stopping.set()

    def wait_for_progress(self, timeout: float, reads: int = 100) -> None:
        """Waits until every client has completed that many more reads."""
        goals = {client: client.reads + reads for client in self.clients}

        def has_progressed() -> bool:
            self._check_clients()
            return all(client.reads >= goal for client, goal in goals.items())

        wait_until("every client makes progress", has_progressed, timeout)

    def stop(self) -> None:
        self.stopping.set()
        for client in self.clients:
            client.thread.join(15)
        self._check_clients()

    def _check_clients(self) -> None:
        failures = [client.failure for client in self.clients if client.failure]
        expect(not failures, "; ".join(failures))

    def judge(self) -> tuple[int, str]:
        """Fails unless each register is linearizable. Returns the operation count and a summary."""
        total = unknown = 0
        for key in self.keys:
            operations = [operation for client in self.clients for operation in client.history[key]]
            total += len(operations)
            unknown += sum(operation.end == math.inf for operation in operations)
            culprit = check(operations)
            if culprit:
                raise Failure(
                    f"{key} is not linearizable: no order explains {culprit}\n"
                    + around(operations, culprit)
                )
        return total, (
            f"{plural(total, 'operation')} on {len(self.keys)} registers, "
            f"{unknown} of unknown outcome: linearizable"
        )


def around(operations: list[Operation], culprit: Operation) -> str:
    """The operations that overlap the culprit or come shortly before it."""
    near = [
        operation
        for operation in operations
        if culprit.start - 0.05 <= operation.end and operation.start <= culprit.end
    ]
    return "\n".join(f"    {operation}" for operation in sorted(near, key=lambda o: o.start)[-40:])
