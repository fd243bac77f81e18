# SPDX-License-Identifier: Apache-2.0
"""What clients and faults need from a system under test."""

import random
from typing import Protocol

import wire

SIZE = 5


class Node(Protocol):
    """A server with its own network namespace."""

    host: str

    @property
    def pid(self) -> int: ...
    def start(self) -> None: ...
    def kill(self) -> None: ...
    def pause(self) -> None: ...
    def resume(self) -> None: ...


class System(Protocol):
    nodes: list[Node]

    def start(self) -> None: ...

    def connect(self, chance: random.Random, timeout: float) -> tuple[str, wire.Wire]:
        """A connection for any command, and the host that it goes to."""

    def outcome_of(self, error: str) -> str | None:
        """What an error reply says about the command. None if no fault explains the error."""

    def leader(self) -> Node | None: ...

    def wait_healthy(self) -> None:
        """Waits until all nodes serve and follow one leader. Fails if they do not recover."""

    def verify(self) -> str:
        """Checks the nodes after the clients have stopped, and describes the result."""

    def stop(self) -> None: ...
