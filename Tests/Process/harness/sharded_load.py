# SPDX-License-Identifier: Apache-2.0
"""Data and steady writes for the tests of a sharded cluster."""

import threading
import time
from typing import Self

import wire
from cluster import Member, expect
from sharded import Sharded, pipeline


def fill(cluster: Sharded, count: int = 600, value: str = "v") -> dict[str, bytes]:
    """Writes keys to all groups, and returns them."""
    data = {f"key:{number}": f"{value}{number}".encode() for number in range(count)}
    with cluster.proxy() as proxy:
        pipeline(proxy, [["SET", key, value] for key, value in data.items()])
    return data


def contents(cluster: Sharded, member: Member | None = None) -> dict[str, bytes]:
    """The keys that `fill` writes, as they are now."""
    with cluster.proxy(member) as proxy:
        keys = [key.decode() for key in proxy.call("KEYS", "key:*")]
        expect(len(keys) == len(set(keys)), "two groups have the same key")
        return dict(zip(keys, pipeline(proxy, [["GET", key] for key in keys]), strict=True))


class Writer:
    """Increments keys in turn through one node's proxy port, during a `with` statement."""

    def __init__(
        self, cluster: Sharded, member: Member, keys: list[str], pause: float = 0.002
    ) -> None:
        self.errors: list[str] = []
        #: The last acknowledged value of each key.
        self.values: dict[str, int] = dict.fromkeys(keys, 0)
        #: The longest wait for a reply, in seconds.
        self.longest = 0.0
        self._connection = cluster.proxy(member)
        self._pause = pause
        self._stop = threading.Event()
        self._thread = threading.Thread(target=self._write, daemon=True)

    def __enter__(self) -> Self:
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._stop.set()
        self._thread.join()
        self._connection.close()

    def expect_nothing_lost(self, cluster: Sharded) -> None:
        expect(not any(error.startswith("LOST") for error in self.errors), str(self.errors[:5]))
        with cluster.proxy() as proxy:
            for key, value in self.values.items():
                found = int(proxy.call("GET", key) or 0)
                expect(found >= value > 0, f"{key} is {found}, and {value} was acknowledged")

    def _write(self) -> None:
        while not self._stop.wait(self._pause):
            for key, last in self.values.items():
                start = time.monotonic()
                try:
                    self.values[key] = self._connection.call("INCR", key)
                    if self.values[key] <= last:
                        self.errors.append(f"LOST: {key} went from {last} to {self.values[key]}")
                except wire.ReplyError as error:
                    self.errors.append(str(error))
                except wire.Disconnected as error:
                    self.errors.append(f"LOST the connection: {error}")
                    return
                self.longest = max(self.longest, time.monotonic() - start)
