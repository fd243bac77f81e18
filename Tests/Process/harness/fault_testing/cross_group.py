# SPDX-License-Identifier: Apache-2.0
"""The workloads of --cross-group. They have the same checkers as those that they replace."""

from .client import Client
from .workloads import WORKLOADS, Locks, Queues, Role, Transactions

#: Hash tags of slots that move often. With four groups, lists that are used together start apart.
QUEUE_TAGS = {"empty": "lock", "plain": "queues", "reliable": "stream", "processing": "watched"}


class SpreadTransactions(Transactions):
    """Adds MSET, and MGET, which reads without locks."""

    TAG = ""

    def roles(self) -> list[Role]:
        return [*super().roles(), Role(self._write_many, 1), Role(self._read_many, 2)]

    def _write_many(self, client: Client) -> None:
        ops = [["w", self._registers.pick(client), next(self._values)] for _ in range(3)]
        with client.operation("mset", ops=ops):
            client.call("MSET", *(word for op in ops for word in op[1:]))

    def _read_many(self, client: Client) -> None:
        ops = [["r", self._registers.pick(client), None] for _ in range(4)]
        with client.operation("mget", ops=ops):
            self._fill(ops, client.call("MGET", *(op[1] for op in ops)))


class SpreadQueues(Queues):
    @staticmethod
    def _key(name: str) -> str:
        return f"{name}{{{QUEUE_TAGS[name]}}}"


class SpreadLocks(Locks):
    TOKEN = "token{queues}"


CROSS_GROUP_WORKLOADS = WORKLOADS | {
    "transactions": SpreadTransactions,
    "queues": SpreadQueues,
    "locks": SpreadLocks,
}
