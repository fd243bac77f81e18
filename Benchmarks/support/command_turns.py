# SPDX-License-Identifier: Apache-2.0
"""Runs the calls of command_costs.py on a server, checks their replies, and takes the CPU time."""

import itertools
import re
from collections.abc import Iterable, Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from typing import Any

import wire
from cluster import Failure
from command_operands import REPLY, TURN, Expansion, Size, Words, expand, filling
from command_overrides import Case
from command_table import read_table
from systems import System
from usage import settled_cpu_seconds

TIMEOUT = 60


class Unsuitable(Failure):
    """A call fails or does no work, so its time would mean nothing."""


@dataclass(frozen=True)
class Pipeline:
    """Encoded commands."""

    data: bytes
    replies: int

    @staticmethod
    def of(commands: Iterable[list[Any]]) -> "Pipeline":
        commands = list(commands)
        data = b"".join(wire.encode(*command) for command in commands)
        return Pipeline(data, sum(map(_reply_count, commands)))

    def run(self, connection: wire.Wire) -> list[Any]:
        connection.send_bytes(self.data)
        return self.receive(connection)

    def receive(self, connection: wire.Wire) -> list[Any]:
        replies = [connection.receive() for _ in range(self.replies)]
        for reply in replies:
            if isinstance(reply, wire.ReplyError):
                raise Unsuitable(f"the reply is -{reply}")
        return replies


def _reply_count(command: Words) -> int:
    return len(command) - 1 if command[0].endswith("SUBSCRIBE") else 1


class Batch:
    """The calls of one turn. Each copy of the operands serves `sharing` calls."""

    def __init__(self, case: Case, size: Size, calls: int, sharing: int) -> None:
        def expansions(template: str) -> list[Expansion]:
            return [expand(template, size, call, call // sharing) for call in range(calls)]

        self.case, self.size, self.sharing = case, size, sharing
        self.calls = expansions(case.call)
        preparation = [expand(case.setup, size), *expansions(case.before_each)]
        self.keys = {k: v for part in preparation + self.calls for k, v in part.keys.items()}
        self.preparation = Pipeline.of(words for part in preparation for words in part.commands)
        self.bystander = expand(case.bystander, size).commands
        self.requests = [Pipeline.of(call.commands) for call in self.calls]
        self.has_operands = bool(self.keys or self.bystander or self.preparation.replies)


@dataclass(frozen=True)
class Turn:
    seconds_per_call: float
    #: The last reply of each call.
    replies: list[Any]


class Server:
    """A running server. Every turn starts from an empty one."""

    def __init__(self, name: str, system: System) -> None:
        self.name = name
        self._system = system
        self.control = wire.Wire(system.port, TIMEOUT)
        self.table = read_table(self.control)
        self._client = wire.Wire(system.port, TIMEOUT)
        self._dumps: dict[tuple[str, Size], tuple[int, bytes | None]] = {}
        self._has_more_than_keys = False
        self._turns = itertools.count()

    def reconnect(self) -> None:
        """Drops whatever state the calls have given their connection."""
        self._client.close()
        self._client = wire.Wire(self._system.port, TIMEOUT)
        self._client.call("PING")

    def take_turn(self, batch: Batch, is_pipelined: bool = True) -> Turn:
        with self._prepared(batch) as requests:
            pipeline = b"".join(request.data for request in requests)
            start = settled_cpu_seconds(self._system.pids[0])
            if is_pipelined:
                self._client.send_bytes(pipeline)
            finish = Pipeline.receive if is_pipelined else Pipeline.run
            replies = [finish(request, self._client)[-1] for request in requests]
            seconds = settled_cpu_seconds(self._system.pids[0]) - start
        return Turn(seconds / len(requests), replies)

    def changes_keys(self, batch: Batch) -> bool:
        """True if every call of the batch changes the value or the TTL of a key."""
        reading = Pipeline.of([name, key] for key in batch.keys for name in ("DUMP", "PEXPIRETIME"))
        with self._prepared(batch) as requests:
            state = reading.run(self.control)
            for request in requests:
                request.run(self._client)
                previous, state = state, reading.run(self.control)
                if state == previous:
                    return False
        return True

    def operand_bytes(self, batch: Batch) -> int:
        return sum(len(self._dump(name, batch.size)[1] or b"") for name in batch.keys.values())

    @contextmanager
    def _prepared(self, batch: Batch) -> Iterator[list[Pipeline]]:
        """Creates the operands and runs the setup. Gives the calls as they are to be sent."""
        if batch.case.reconnects:
            self.reconnect()
        commands = self._clearing(batch.case)
        for key, operand in batch.keys.items():
            ttl, payload = self._dump(operand, batch.size)
            commands += [["RESTORE", key, ttl, payload]] if payload else []
        Pipeline.of(commands).run(self.control)
        replies = [None, *batch.preparation.run(self._client)]
        with ExitStack() as stack:
            if batch.bystander:
                bystander = stack.enter_context(wire.Wire(self._system.port, TIMEOUT))
                answered = [words for words in batch.bystander if words[0] != "BLPOP"]
                replies += Pipeline.of(answered).run(bystander)
                bystander.send_bytes(Pipeline.of(batch.bystander[len(answered) :]).data)
            marker, reply = (wire.encode(word).partition(b"\n")[2] for word in (REPLY, replies[-1]))
            turn = b"%0*d" % (len(TURN), next(self._turns))
            yield [
                Pipeline(r.data.replace(TURN.encode(), turn).replace(marker, reply), r.replies)
                for r in batch.requests
            ]

    def _clearing(self, case: Case) -> list[list[Any]]:
        """The commands that remove what the last turn has left."""
        commands = [["FLUSHALL", "SYNC"]]
        if self._has_more_than_keys:
            commands += [["FUNCTION", "FLUSH", "SYNC"], ["SCRIPT", "FLUSH", "SYNC"]]
            users = [user for user in self.control.call("ACL", "USERS") if user != b"default"]
            commands += [["ACL", "DELUSER", *users]] if users else []
        self._has_more_than_keys = bool(re.search("FUNCTION|SCRIPT|EVAL|ACL", str(case)))
        return commands

    def _dump(self, operand: str, size: Size) -> tuple[int, bytes | None]:
        """The TTL and the value of an operand. Unlike COPY, RESTORE shares no memory."""
        if (operand, size) not in self._dumps:
            reading = [["PTTL", "operand"], ["DUMP", "operand"], ["DEL", "operand"]]
            commands = filling(operand, "operand", size) + reading
            ttl, payload, _ = Pipeline.of(commands).run(self.control)[-3:]
            self._dumps[operand, size] = max(0, ttl), payload
        return self._dumps[operand, size]


def is_empty(reply: Any) -> bool:
    """True for the replies that mean "nothing found": nil, 0, -1, -2, or only those in arrays."""
    if isinstance(reply, list):
        return all(map(is_empty, reply))
    return reply in (None, b"", b"0", 0, -1, -2)


def count_elements(reply: Any) -> int:
    return max(1, sum(map(count_elements, reply))) if isinstance(reply, list) else 1


def shape(reply: Any, depth: int) -> object:
    """The types in a reply and the lengths of its arrays, down to a depth."""
    if isinstance(reply, list):
        return [shape(part, depth - 1) for part in reply] if depth else "array"
    return {bytes: "string", str: "string", int: "integer", type(None): "nil"}[type(reply)]
