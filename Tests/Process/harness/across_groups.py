# SPDX-License-Identifier: Apache-2.0
"""What the tests of transactions across groups share."""

import random
import threading
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Self

import wire
from cluster import wait_until
from sharded import SLOTS, TIMEOUT, Sharded, pipeline, slot_of


def key_per_group(cluster: Sharded, name: str) -> list[str]:
    return [group.key(name) for group in cluster.groups()]


def mset(keys: list[str], value: object) -> list[object]:
    return ["MSET", *(word for key in keys for word in (key, value))]


def transact(connection: wire.Wire, *commands: str | list[object], end: str = "EXEC") -> Any:
    """Sends a MULTI block in one pipeline, and returns the reply of EXEC."""
    block = [it.split() if isinstance(it, str) else it for it in ("MULTI", *commands, end)]
    return pipeline(connection, block)[-1]


def log_entries(cluster: Sharded) -> int:
    """The number of entries in the logs of all data groups. A follower may apply them first."""

    def applied(group: int, node: int) -> int:
        with cluster.node(node).connect(15) as connection:
            connection.call("KV.GROUP", "SELECT", group)
            return int(connection.call("KV.HASH")[0])

    return sum(max(applied(group.id, node) for node in group.members) for group in cluster.groups())


class Repeater:
    """Repeats a step on a thread during a `with` statement, and raises the step's error."""

    def __init__(self, step: Callable[[], object], pause: float = 0) -> None:
        #: The completed steps.
        self.count = 0
        self._step = step
        self._pause = pause
        self._stop = threading.Event()
        self._pool = ThreadPoolExecutor(1)

    def __enter__(self) -> Self:
        self._result = self._pool.submit(self._repeat)
        return self

    def __exit__(self, kind: object, *_: object) -> None:
        self._stop.set()
        self._pool.shutdown()
        if kind is None:
            self._result.result()

    def has_reached(self, count: int) -> bool:
        if self._result.done():
            self._result.result()
        return self.count >= count

    def wait_steps(self, steps: int) -> None:
        """Waits for that many further steps."""
        for count in range(self.count + 1, self.count + steps + 1):
            wait_until("a background step", lambda n=count: self.has_reached(n), TIMEOUT)

    def _repeat(self) -> None:
        while not self._stop.wait(self._pause):
            self._step()
            self.count += 1


def slot_mover(cluster: Sharded) -> Repeater:
    """Each step moves the slots around a random existing key to another group."""

    def move() -> None:
        with cluster.proxy() as proxy:
            found = proxy.call("RANDOMKEY")
        key = found.decode(errors="replace") if found else str(random.random())
        target = random.choice([group for group in cluster.groups() if not group.owns(key)])
        slot = slot_of(key)
        cluster.admin("MOVE", max(0, slot - 50), min(slot + 50, SLOTS - 1), target.id)
        cluster.settle()

    return Repeater(move, pause=0.1)
