# SPDX-License-Identifier: Apache-2.0
"""Sets keys with TTLs, and checks their remaining length against this machine's clock."""

import time

from cluster import Member, expect
from mishaps import call
from sharded import Sharded
from wire import Wire


class Locks:
    """Keys and hash fields with a TTL of ten minutes."""

    def __init__(self, connection: Wire, names: list[str]) -> None:
        self.names, self.start = names, time.monotonic()
        for name in names:
            connection.call("SET", name, "owner", "EX", 600)
            connection.call("HSETEX", f"{name}:hash", "EX", 600, "FIELDS", 1, "field", 1)
        self.slack = time.monotonic() - self.start + 2

    def check(self, connection: Wire, when: str) -> None:
        for name in self.names:
            field = connection.call("HTTL", f"{name}:hash", "FIELDS", 1, "field")[0]
            for left in (connection.call("TTL", name), field):
                wanted = 600 - (time.monotonic() - self.start)
                is_right = wanted - 2 <= left <= wanted + self.slack
                expect(is_right, f"{when}: {name} has {left} s left, not {wanted:.0f}")


def seconds_ahead(member: Member) -> float:
    return int(call(member, "TIME")[0]) - time.time()


def names_in(cluster: Sharded) -> list[str]:
    return [group.key("lock") for group in cluster.groups()]
