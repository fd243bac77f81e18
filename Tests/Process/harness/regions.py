# SPDX-License-Identifier: Apache-2.0
"""What the tests of standbys share: a pair of clusters, KV.REGION, and comparing their data."""

import threading
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any, Self

import wire
from cluster import Failure, Member, expect, wait_until
from sharded import TIMEOUT, Sharded, expect_equal, fields, is_retryable


class Region(Sharded):
    """A cluster that is, or can become, a primary or a standby."""

    @property
    def addresses(self) -> list[str]:
        return [f"{member.host}:{member.client_port}" for member in self.members]

    def call(self, *words: object, on: Member | None = None, is_stale: bool = False) -> Any:
        """Repeats a command while it is refused for a passing reason."""

        def attempt() -> list[Any] | None:
            self.expect_no_crash()
            try:
                with self.proxy(on) as connection:
                    if is_stale:
                        connection.call("READONLY")
                    return [connection.call(*words)]
            except wire.Disconnected:
                return None
            except wire.ReplyError as error:
                if not is_retryable(error):
                    raise
                return None

        return wait_until(f"a reply to {words[:2]}", attempt, TIMEOUT, interval=0.05)[0]

    def region(self, on: Member | None = None) -> dict[str, Any]:
        status = fields(self.call("KV.REGION", "STATUS", on=on))
        return {k: v.decode() if isinstance(v, bytes) else v for k, v in status.items()}

    def wait_region(self, what: str, condition: Any) -> None:
        try:
            wait_until(what, lambda: condition(self.region()), TIMEOUT, interval=0.05)
        except Failure as failure:
            raise Failure(f"{failure}: {self.region()}") from None

    def wait_state(self, state: str) -> None:
        self.wait_region(f"the state {state}", lambda status: status["state"] == state)

    def wait_problem(self, text: str) -> None:
        self.wait_region(f"the problem '{text}'", lambda status: text in str(status["problem"]))

    def wait_former_primaries(self, *clusters: str) -> None:
        """Waits until exactly these replaced primaries are not known to have stopped."""
        self.wait_region(
            f"the former primaries {clusters}",
            lambda status: {row[0].decode() for row in status["former_primaries"]} == {*clusters},
        )

    def wait_for(self, primary: "Region") -> None:
        """Waits until this standby has every write that the primary has acknowledged."""
        seconds, microseconds = map(int, primary.call("TIME"))
        now = seconds * 1000 + microseconds // 1000 + 200
        self.wait_region(
            "the standby has caught up",
            lambda status: status["state"] == "following" and status["replicated_time"] > now,
        )

    def wait_verified(self) -> None:
        """Waits until each group's hash has matched the primary's, at its current index or later."""
        applied = {row[0]: row[1] for row in self.region()["groups"]}
        self.wait_region(
            "equal hashes",
            lambda s: (
                s["groups"] and all(r[2] >= max(1, applied.get(r[0], 0)) for r in s["groups"])
            ),
        )

    def strings(self, is_stale: bool = False) -> dict[bytes, bytes | None]:
        keys = self.call("KEYS", "*", is_stale=is_stale)
        values = self.call("MGET", *keys, is_stale=is_stale) if keys else []
        return dict(zip(keys, values, strict=True))

    def expect_copy_of(self, primary: "Region") -> None:
        self.wait_for(primary)
        self.wait_verified()
        wanted = primary.strings()
        wait_until("the same data", lambda: self.strings(is_stale=True) == wanted, TIMEOUT, 0.1)

    def yield_to(self, standby: "Region") -> None:
        self.call("KV.REGION", "YIELD", standby.region()["cluster"], *standby.addresses)
        standby.wait_state("primary")

    def promote(self) -> None:
        self.call("KV.REGION", "PROMOTE")
        self.wait_state("primary")

    def count_in_logs(self, text: str) -> int:
        return sum(path.read_text().count(text) for path in self.folder.glob("*.err"))


def standby_of(addresses: list[str], size: int = 3, **settings: object) -> Region:
    return Region(size, groups=1, standby_of=",".join(addresses), **settings)


@contextmanager
def pair(
    groups: int = 1, sizes: tuple[int, int] = (3, 3), **settings: object
) -> Iterator[tuple[Region, Region]]:
    """A running primary, and a standby that follows it."""
    with (
        Region(sizes[0], groups, **settings) as primary,
        standby_of(primary.addresses, sizes[1], **settings) as standby,
    ):
        primary.start()
        standby.start()
        standby.wait_for(primary)
        yield primary, standby


class Transfers:
    """Moves units between accounts in transactions, on whichever cluster takes writes."""

    ACCOUNTS = tuple(f"account:{number}" for number in range(8))
    SCRIPT = (
        "redis.call('DECR',KEYS[1]) redis.call('INCR',KEYS[2]) return redis.call('INCR',KEYS[3])"
    )

    def __init__(self, *regions: Region) -> None:
        #: The number of acknowledged transfers. Each is retried with its token until it succeeds.
        self.count = 0
        self._nodes = [(region, member) for region in regions for member in region.members]
        self._stopped = threading.Event()
        self._wrong_reply: str | None = None
        self._thread = threading.Thread(target=self._run, daemon=True)

    def __enter__(self) -> Self:
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._stopped.set()
        self._thread.join()
        expect(self._wrong_reply is None, str(self._wrong_reply))

    def advance(self, count: int = 30) -> None:
        goal = self.count + count
        wait_until("more transfers", lambda: self.count >= goal, TIMEOUT)

    @classmethod
    def expect_whole(cls, region: Region) -> None:
        balances = region.call("MGET", *cls.ACCOUNTS)
        expect_equal(sum(int(balance or 0) for balance in balances), 0, "the sum of the accounts")

    def _run(self) -> None:
        while not self._stopped.wait(0.01):
            self._nodes.append(self._nodes.pop(0))
            region, member = self._nodes[0]
            try:
                with region.proxy(member, timeout=5) as connection:
                    while not self._stopped.is_set():
                        self._transfer(connection)
            except (wire.Disconnected, wire.ReplyError):
                continue

    def _transfer(self, connection: wire.Wire) -> None:
        keys = (self.ACCOUNTS[self.count % 8], self.ACCOUNTS[self.count // 8 % 8], "transfers")
        reply = connection.call("KV.IDEM", f"t{self.count}", "EVAL", self.SCRIPT, 3, *keys)
        self.count += 1
        if reply != self.count and not self._wrong_reply:
            self._wrong_reply = f"transfer {self.count} was executed as number {reply}"
