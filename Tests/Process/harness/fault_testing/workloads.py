# SPDX-License-Identifier: Apache-2.0
"""What the clients do. checkers.py has a checker for each workload.

Keys that are used together share a hash tag, so that the workloads also run on a sharded cluster.
cross_group.py has variants that spread their keys over the groups.
"""

import itertools
import json
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from typing import Any

from .client import Client
from .history import ABORTED, COMMITTED, Record

BLOCK_SECONDS = 1
LOCK_TTL_MS = 1000
WATCHED = "{watched}:"
WATCHED_COUNTER = f"{WATCHED}count"
LOCK = "{lock}"
#: A key in the slot of each workload and counter. These slots move more often than the others.
BUSY_KEYS = ["transactions", "queues", "stream", "lock", "watched", "counters"]


@dataclass
class Role:
    """Clients that repeat one step. Clients that wait for the server are not paced by --rate."""

    step: Callable[[Client], None]
    clients: int
    is_paced: bool = True


class Workload:
    def __init__(self) -> None:
        self._values = itertools.count(1)

    def roles(self) -> list[Role]:
        raise NotImplementedError

    def set_up(self, client: Client) -> None:
        """Runs before the first fault."""

    def finish(self, client: Client) -> None:
        """Reads the final state, after the faults have ended and the other clients have stopped."""
        raise NotImplementedError


class KeyPool:
    """A few keys that all clients contend for. Retiring keys keeps each key's history short."""

    def __init__(self, prefix: str, size: int, uses: int) -> None:
        self._prefix = prefix
        self._limit = uses
        self._lock = threading.Lock()
        self.all_keys = [f"{prefix}:{number}" for number in range(size)]
        self._active = [(key, 0) for key in self.all_keys]

    def pick(self, client: Client) -> str:
        slot = client.random.randrange(len(self._active))
        with self._lock:
            key, uses = self._active[slot]
            if uses == self._limit:
                key, uses = f"{self._prefix}:{len(self.all_keys)}", 0
                self.all_keys.append(key)
            self._active[slot] = key, uses + 1
        return key


class Transactions(Workload):
    """Appends, writes and reads over several keys, through MULTI, WATCH and scripts."""

    SCRIPT = """
        local replies = {}
        for i, command in ipairs(cjson.decode(ARGV[1])) do
            replies[i] = redis.call(command[1], KEYS[i], unpack(command, 2))
        end
        return replies"""
    TAG = "{transactions}"

    def __init__(self) -> None:
        super().__init__()
        self._lists = KeyPool(f"list{self.TAG}", size=5, uses=60)
        self._registers = KeyPool(f"cell{self.TAG}", size=3, uses=60)

    def roles(self) -> list[Role]:
        return [Role(self._transact, 6)]

    def finish(self, client: Client) -> None:
        def read(keys: list[str], record: Record) -> None:
            record["ops"] = ops = [["r", key, None] for key in keys]
            self._fill(ops, client.transaction([self._command(op) for op in ops]))

        keys = self._lists.all_keys + self._registers.all_keys
        for start in range(0, len(keys), 10):
            client.insist("final", partial(read, keys[start : start + 10]))

    def _transact(self, client: Client) -> None:
        ops = [self._draw(client) for _ in range(client.random.randint(2, 4))]
        kind = client.random.choice(["multi", "watch", "script"])
        if kind == "watch":
            ops.sort(key=lambda op: op[0] != "r")
        commands = [self._command(op) for op in ops]
        with client.operation(kind, ops=ops) as record:
            if kind == "script":
                rest = [[name, *map(str, words)] for name, _, *words in commands]
                keys = [op[1] for op in ops]
                replies = client.call("EVAL", self.SCRIPT, len(keys), *keys, json.dumps(rest))
            elif kind == "watch":
                replies = self._optimistically(client, ops, commands)
            else:
                replies = client.transaction(commands)
            if replies is None:
                record["outcome"] = ABORTED
            else:
                self._fill(ops, replies)

    def _optimistically(self, client: Client, ops: list[Any], commands: list[Any]) -> Any:
        """Does the leading reads before MULTI, so that only WATCH keeps their results valid."""
        early = sum(op[0] == "r" for op in ops[:-1])
        client.prepare("WATCH", *(op[1] for op in ops[: max(early, 1)]))
        reads = [client.prepare(*command) for command in commands[:early]]
        time.sleep(client.random.random() * 0.05)
        replies = client.transaction(commands[early:])
        return None if replies is None else reads + replies

    def _draw(self, client: Client) -> list[Any]:
        is_list = client.random.random() < 0.7
        key = (self._lists if is_list else self._registers).pick(client)
        if client.random.random() < 0.5:
            return ["r", key, None]
        return ["append" if is_list else "w", key, next(self._values)]

    @staticmethod
    def _command(op: list[Any]) -> list[Any]:
        action, key, value = op
        if action == "r":
            return ["LRANGE", key, 0, -1] if key.startswith("list") else ["GET", key]
        return ["RPUSH" if action == "append" else "SET", key, value]

    @staticmethod
    def _fill(ops: list[Any], replies: list[Any]) -> None:
        for op, reply in zip(ops, replies, strict=True):
            if op[0] == "r" and reply is not None:
                op[2] = list(map(int, reply)) if isinstance(reply, list) else int(reply)


class Registers(Workload):
    """GET and SET of single keys."""

    def __init__(self) -> None:
        super().__init__()
        self._keys = KeyPool("register", size=2, uses=200)

    def roles(self) -> list[Role]:
        return [Role(self._write, 2), Role(self._read, 4)]

    def finish(self, client: Client) -> None:
        def read(key: str, record: Record) -> None:
            record |= {"key": key, "value": client.call("GET", key)}

        for key in self._keys.all_keys:
            client.insist("read", partial(read, key))

    def _write(self, client: Client) -> None:
        key, value = self._keys.pick(client), str(next(self._values))
        with client.operation("write", key=key, value=value):
            client.call("SET", key, value)

    def _read(self, client: Client) -> None:
        with client.operation("read", key=self._keys.pick(client)) as record:
            record["value"] = client.call("GET", record["key"])


class Queues(Workload):
    """One queue with BLPOP, and a reliable one with BLMOVE and a processing list."""

    def roles(self) -> list[Role]:
        return [Role(self._push, 2), Role(self._pop, 3, False), Role(self._move, 3, False)]

    def finish(self, client: Client) -> None:
        def read(record: Record) -> None:
            names = ["plain", "reliable", "processing"]
            lists = client.transaction([["LRANGE", self._key(name), 0, -1] for name in names])
            record |= dict(zip(names, lists, strict=True))

        client.insist("final", read)

    @staticmethod
    def _key(name: str) -> str:
        return "{queues}:" + name

    def _push(self, client: Client) -> None:
        queue = client.random.choice(["plain", "reliable"])
        with client.operation("push", queue=queue, value=str(next(self._values))) as record:
            client.call("RPUSH", self._key(queue), record["value"])

    def _pop(self, client: Client) -> None:
        with client.operation("pop", queue="plain") as record:
            reply = client.call("BLPOP", self._key("empty"), self._key("plain"), BLOCK_SECONDS)
            record["value"] = reply and reply[1]
        self._work(client)

    def _move(self, client: Client) -> None:
        with client.operation("pop", queue="reliable") as record:
            words = (self._key("reliable"), self._key("processing"), "LEFT", "RIGHT", BLOCK_SECONDS)
            record["value"] = client.call("BLMOVE", *words)
        if value := record.get("value"):
            with client.operation("remove", value=value):
                client.call("LREM", self._key("processing"), 1, value)
        self._work(client)

    @staticmethod
    def _work(client: Client) -> None:
        """Sometimes takes long, so that elements also wait for consumers."""
        if client.random.random() < 0.2:
            time.sleep(client.random.random() * 2)


class Streams(Workload):
    """A consumer group. A consumer that misses a reply reads its pending entries again."""

    def __init__(self) -> None:
        super().__init__()
        #: For each consumer, whether it may have pending entries that it has not acknowledged.
        self._is_unsure: dict[str, bool] = {}

    def roles(self) -> list[Role]:
        return [Role(self._add, 2), Role(self._consume, 3, False)]

    def set_up(self, client: Client) -> None:
        client.call("XGROUP", "CREATE", "stream", "group", "$", "MKSTREAM")

    def finish(self, client: Client) -> None:
        for consumer, position in [("last", ">"), *((name, "0") for name in self._is_unsure)]:
            read = partial(self._read, client, consumer, position)
            while entries := client.insist("read-group", read)["entries"]:
                client.insist("ack", partial(self._acknowledge, client, entries))

        def page(start: str, record: Record) -> None:
            record["entries"] = self._entries(
                client.call("XRANGE", "stream", start, "+", "COUNT", 1000)
            )

        start = "-"
        while entries := client.insist("final", partial(page, start))["entries"]:
            start = f"({entries[-1][0]}"

    def _add(self, client: Client) -> None:
        with client.operation("add", value=str(next(self._values))) as record:
            record["id"] = client.call("XADD", "stream", "*", "value", record["value"])

    def _consume(self, client: Client) -> None:
        consumer = f"consumer-{client.number}"
        position = "0" if self._is_unsure.get(consumer) else ">"
        with client.operation("read-group") as record:
            self._read(client, consumer, position, record)
        if entries := record.get("entries"):
            with client.operation("ack") as record:
                self._acknowledge(client, entries, record)
        self._is_unsure[consumer] = record["outcome"] != COMMITTED or client.random.random() < 0.05

    def _read(self, client: Client, consumer: str, position: str, record: Record) -> None:
        record |= {"consumer": consumer, "position": position}
        options = ("COUNT", 5, "BLOCK", BLOCK_SECONDS * 1000, "STREAMS", "stream", position)
        reply = client.call("XREADGROUP", "GROUP", "group", consumer, *options)
        record["entries"] = self._entries(reply[0][1]) if reply else []

    @staticmethod
    def _acknowledge(client: Client, entries: list[Any], record: Record) -> None:
        record["ids"] = [entry_id for entry_id, _ in entries]
        client.call("XACK", "stream", "group", *record["ids"])

    @staticmethod
    def _entries(reply: list[Any]) -> list[list[str]]:
        return [[entry_id, fields[1]] for entry_id, fields in reply]


class Locks(Workload):
    """A lock with a TTL and fencing tokens. Some holders let the lock expire."""

    TOKEN = "{lock}:token"
    ACQUIRE = """
        if redis.call('SET', KEYS[1], ARGV[1], 'NX', 'PX', ARGV[2]) then
            return redis.call('INCR', KEYS[2])
        end
        return false"""
    RELEASE = """
        if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end
        return 0"""

    def roles(self) -> list[Role]:
        return [Role(self._hold, 3)]

    def finish(self, client: Client) -> None:
        def read(record: Record) -> None:
            record["token"] = int(client.call("GET", self.TOKEN) or 0)

        client.insist("final", read)

    def _hold(self, client: Client) -> None:
        owner = next(self._values)
        with client.operation("acquire", owner=owner, ttl_ms=LOCK_TTL_MS) as record:
            words = (self.ACQUIRE, 2, LOCK, self.TOKEN, owner, LOCK_TTL_MS)
            record["token"] = client.call("EVAL", *words)
        if record.get("token") and client.random.random() < 0.9:
            time.sleep(client.random.random() * 0.1)
            with client.operation("release", owner=owner) as record:
                record["was_held"] = client.call("EVAL", self.RELEASE, 1, LOCK, owner) == 1


class Watcher:
    """Follows KV.WATCH, and resumes on another member after an error or a few events."""

    def __init__(self, client: Client) -> None:
        self._client = client
        self._revision: str | None = None
        self.copy: dict[str, str] = {}

    def follow(self, is_done: Callable[[], bool]) -> None:
        client = self._client
        with client.operation("watch", since=self._revision):
            since = ["SINCE", self._revision] if self._revision else []
            client.call("KV.WATCH", "PREFIX", WATCHED, *since)
            while not is_done() and client.random.random() > 0.04:
                _, event, revision, key, value, _ = client.receive()
                client.note("event", event=event, revision=revision, key=key, value=value)
                if event == "begin":
                    self._revision, self.copy = None, {}
                self._revision = revision or self._revision
                if key:
                    self.copy[key] = value
        client.disconnect()


class Watchers(Workload):
    """Write number n sets a counter to n, and then another key. So events have a known order."""

    KEYS = (WATCHED_COUNTER, *(f"{WATCHED}{number}" for number in range(4)))
    SCRIPT = """
        local n = redis.call('INCR', KEYS[1])
        redis.call('SET', KEYS[2], n .. ':' .. ARGV[1])
        return n"""

    def __init__(self) -> None:
        super().__init__()
        self._watchers: dict[int, Watcher] = {}

    def roles(self) -> list[Role]:
        return [Role(self._write, 2), Role(self._watch, 3, False)]

    def finish(self, client: Client) -> None:
        def read(record: Record) -> None:
            values = zip(self.KEYS, client.call("MGET", *self.KEYS), strict=True)
            record["state"] = {key: value for key, value in values if value is not None}

        state = client.insist("final", read)["state"]
        deadline = time.monotonic() + 30

        def is_done(watcher: Watcher) -> bool:
            return watcher.copy == state or time.monotonic() > deadline

        for watcher in self._watchers.values():
            while not is_done(watcher):
                watcher.follow(partial(is_done, watcher))

    def _write(self, client: Client) -> None:
        key, value = client.random.choice(self.KEYS[1:]), str(next(self._values))
        with client.operation("write", key=key, value=value) as record:
            record["number"] = client.call("EVAL", self.SCRIPT, 2, WATCHED_COUNTER, key, value)

    def _watch(self, client: Client) -> None:
        self._watchers.setdefault(client.number, Watcher(client)).follow(lambda: False)


WORKLOADS: dict[str, type[Workload]] = {
    "transactions": Transactions,
    "registers": Registers,
    "queues": Queues,
    "streams": Streams,
    "locks": Locks,
    "watchers": Watchers,
}
