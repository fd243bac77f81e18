# SPDX-License-Identifier: Apache-2.0
"""A client that records its operations and never sends one twice."""

import random
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

import wire
from cluster import expect

from .history import ABORTED, COMMITTED, UNKNOWN, Record
from .system import System

#: Longer than the 3 s after which kvd replies -INDOUBT.
TIMEOUT = 4.0


class NotExecuted(Exception):
    """The operation certainly had no effect."""


class Client:
    """One connection at a time. It moves between members, including those with a fault."""

    def __init__(self, number: int, system: System, history: list[Record], seed: int) -> None:
        self.number = number
        self.random = random.Random(f"{seed}:client:{number}")
        self._system = system
        self._history = history
        self._connection: wire.Wire | None = None
        self._host = ""

    @contextmanager
    def operation(self, kind: str, **fields: Any) -> Iterator[Record]:
        """Records the calls in the `with` block as one operation. An error ends the block."""
        if self.random.random() < 0.03:
            self.disconnect()
        record = {"client": self.number, "kind": kind, "invoked": time.monotonic_ns(), **fields}
        try:
            yield record
            record.setdefault("outcome", COMMITTED)
        except NotExecuted as error:
            record |= {"outcome": ABORTED, "error": str(error)}
        except wire.Disconnected as error:
            record |= {"outcome": UNKNOWN, "error": str(error)}
        except wire.ReplyError as error:
            outcome = self._system.outcome_of(str(error))
            record |= {"outcome": outcome or UNKNOWN, "error": str(error)}
            if outcome is None:
                record["undocumented_error"] = True
        self._history.append(record | {"completed": time.monotonic_ns(), "member": self._host})
        if "error" in record:
            self.disconnect()
            time.sleep(0.1)

    def note(self, kind: str, **fields: Any) -> None:
        """Records something that the client received without a request."""
        now = time.monotonic_ns()
        times = {"invoked": now, "completed": now, "outcome": COMMITTED}
        self._history.append(
            {"client": self.number, "kind": kind, **times, "member": self._host, **fields}
        )

    def insist(self, kind: str, action: Callable[[Record], None]) -> Record:
        """Repeats an operation until it succeeds. For use while there are no faults."""
        deadline = time.monotonic() + 60
        while True:
            with self.operation(kind) as record:
                action(record)
            if record["outcome"] == COMMITTED:
                return record
            expect(time.monotonic() < deadline, f"{kind} still fails after 60 s: {record}")

    def call(self, *words: object) -> Any:
        return _decoded(self._connect().call(*words))

    def receive(self) -> Any:
        reply = self._connect().receive()
        if isinstance(reply, wire.ReplyError):
            raise reply
        return _decoded(reply)

    def prepare(self, *words: object) -> Any:
        """Calls a command that precedes EXEC. If it fails, the transaction has had no effect."""
        try:
            return self.call(*words)
        except wire.Disconnected as error:
            raise NotExecuted(str(error)) from error

    def transaction(self, commands: list[list[Any]]) -> Any:
        self.prepare("MULTI")
        for command in commands:
            self.prepare(*command)
        return self.call("EXEC")

    def disconnect(self) -> None:
        if self._connection:
            self._connection.close()
        self._connection = None

    def _connect(self) -> wire.Wire:
        if not self._connection:
            try:
                self._host, self._connection = self._system.connect(self.random, TIMEOUT)
            except (wire.Disconnected, wire.ReplyError) as error:
                raise NotExecuted(str(error)) from error
        return self._connection


def _decoded(reply: Any) -> Any:
    if isinstance(reply, list):
        return [_decoded(element) for element in reply]
    if isinstance(reply, wire.ReplyError):
        raise TypeError(f"a reply contains an error: {reply}")
    return reply.decode() if isinstance(reply, bytes) else reply
