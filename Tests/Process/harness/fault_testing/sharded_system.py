# SPDX-License-Identifier: Apache-2.0
"""A sharded cluster, as the workloads reach it through redis-py's cluster client and the proxy."""

import random
import threading
from collections import Counter
from collections.abc import Callable
from typing import Any

import redis
import wire
from redis.backoff import NoBackoff
from redis.retry import Retry
from sharded import Sharded

from .client import TIMEOUT
from .history import ABORTED, UNKNOWN

#: The commands that keep no state in a connection, and whose replies redis-py leaves as they are.
STATELESS = {"GET", "SET", "MGET", "RPUSH", "BLPOP", "BLMOVE", "LREM", "XADD", "XACK", "EVAL"}


class ClusterConnection:
    """redis-py's cluster client with the interface of a `wire.Wire`.

    Each thread has its own client, so that none can close a connection from which another reads.
    """

    def __init__(self, connect: Callable[[], redis.RedisCluster]) -> None:
        self._connect = connect
        self._thread = threading.local()

    def _own_client(self) -> redis.RedisCluster:
        if not hasattr(self._thread, "client"):
            try:
                self._thread.client = self._connect()
            except (redis.RedisError, redis.exceptions.RedisClusterException) as error:
                raise wire.Disconnected(str(error)) from error
        return self._thread.client

    def call(self, *words: Any) -> Any:
        client, routing = self._own_client(), {}
        try:
            # redis-py would ask a random node for the key of a command that it does not know.
            if words[0] in ("KV.IDEM", "KV.ONCE"):
                routing["target_nodes"] = client.get_node_from_key(words[-1])
            reply = client.execute_command(*words, **routing)
        except redis.ResponseError as error:
            if str(error).endswith("; not executed") or not isinstance(
                error, redis.exceptions.ClusterError
            ):
                raise wire.ReplyError(str(error)) from error
            raise wire.Disconnected(str(error)) from error
        except (redis.RedisError, redis.exceptions.RedisClusterException) as error:
            raise wire.Disconnected(str(error)) from error
        return list(reply) if isinstance(reply, tuple) else reply


class MixedConnection:
    """Uses the cluster client until a command needs a connection of its own, and then the proxy."""

    def __init__(self, proxy: wire.Wire, client: ClusterConnection | None, calls: Counter) -> None:
        self._proxy = proxy
        self._client = client
        self._calls = calls
        self.receive = proxy.receive
        self.close = proxy.close

    def call(self, *words: Any) -> Any:
        if words[0] not in STATELESS:
            self._client = None
        reply = (self._client or self._proxy).call(*words)
        self._calls["the cluster client" if self._client else "the proxy port"] += 1
        return reply


class ShardedKvd:
    """The part of `System` that clients use."""

    def __init__(self, cluster: Sharded) -> None:
        self._cluster = cluster
        # A client that repeats writes by itself would make the histories invalid.
        options = {"retry": Retry(NoBackoff(), 0), "protocol": 2, "socket_connect_timeout": 1}
        self.client = ClusterConnection(
            lambda: cluster.cluster_client(socket_timeout=TIMEOUT, **options)
        )
        #: The successful commands by the way that they took.
        self.calls: Counter[str] = Counter()

    def connect(self, chance: random.Random, timeout: float) -> tuple[str, MixedConnection]:
        member = chance.choice(self._cluster.members)
        client = chance.choice([self.client, None])
        proxy = self._cluster.proxy(member, timeout)
        return member.host, MixedConnection(proxy, client, self.calls)

    def outcome_of(self, error: str) -> str | None:
        if error.endswith("; not executed") or error.startswith("EXECABORT"):
            return ABORTED
        return UNKNOWN if error.startswith("INDOUBT") else None
