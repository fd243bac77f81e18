# SPDX-License-Identifier: Apache-2.0
"""Clusters with cold values of every type, for the tests that damage and repair them."""

import json
from collections.abc import Iterator
from contextlib import contextmanager

import tiering
import wire
from cluster import Cluster, Member, expect
from sharded import (
    expect_reply,
    fields,
    pipeline,
)
from tiering import MIB
from value_marks import forget_log, text

LIMIT = 64 * MIB
TIMEOUT = 60
LOST = "ERR the value is damaged on disk"
#: For each type of collection, the command that adds an element.
COLLECTIONS = {
    "hash": lambda key, n, text: ["HSET", key, n, text],
    "list": lambda key, n, text: ["RPUSH", key, text],
    "set": lambda key, n, text: ["SADD", key, text],
    "zset": lambda key, n, text: ["ZADD", key, n, text],
    "stream": lambda key, n, text: ["XADD", key, f"{n + 1}-1", "f", text],
}
ELEMENTS = 1500


def health(member: Member) -> dict[str, int]:
    with member.connect(TIMEOUT) as connection:
        return fields(connection.call("KV.SCRUB", "STATUS"))


def check_disk(cluster: Cluster, code: int = 0) -> list[dict[str, int]]:
    endpoint = f"127.0.0.1:{cluster.alive[0].client_port}"
    words = ("--endpoints", endpoint, "-w", "json", "check", "disk")
    status, output, _ = tiering.attempt("kvcli", *words)
    expect(status == code, f"kvcli check disk exited with {status}: {output}")
    return json.loads(next(line for line in output.splitlines() if line.startswith("[")))


def total(results: list[dict[str, int]], name: str) -> int:
    return sum(result[name] for result in results)


@contextmanager
def filled(size: int, strings: int = 1000, cache: int = 0) -> Iterator[Cluster]:
    """Members with cold strings, and with one collection of each type for each member."""
    with Cluster(size) as cluster:
        for member in cluster.members:
            tiering.configure(member, LIMIT)
            member.environment["KVD_SNAPSHOT_LOG"] = "1mi"
        with cluster.start().leader().connect(TIMEOUT) as connection:
            pipeline(connection, [["SET", n, text(f"s{n}")] for n in range(strings)])
            for kind, add in COLLECTIONS.items():
                for key in (f"{kind}{member.id}" for member in cluster.members):
                    elements = [add(key, n, text(f"{key}.{n}", 200)) for n in range(ELEMENTS)]
                    pipeline(connection, elements)
        forget_log(cluster)
        for member in cluster.members:
            member.kill()
            tiering.configure(member, LIMIT, cache)
        cluster.start(TIMEOUT).wait_caught_up(TIMEOUT)
        yield cluster


def touch(connection: wire.Wire, name: str, is_write: bool) -> None:
    """Reads a value. A write first changes it and changes it back, which needs its old bytes."""
    key, _, number = name.partition(".")
    value = text(name, 200 if number else 2000)
    entry = f"{int(number or 0) + 1}-1"
    read, wanted, change, undo = {
        "s": (["GET", key[1:]], value, *(["SETRANGE", key[1:], 1999, it] for it in "!.")),
        "hash": (["HGET", key, number], value, ["HDEL", key, number], ["HSET", key, number, value]),
        "list": (["LINDEX", key, number], value, *(["LSET", key, number, it] for it in (1, value))),
        "set": (["SISMEMBER", key, value], 1, ["SREM", key, value], ["SADD", key, value]),
        "zset": (
            ["ZSCORE", key, value],
            number.encode(),
            ["ZREM", key, value],
            ["ZADD", key, number, value],
        ),
        "stream": (["XRANGE", key, entry, entry], [[entry.encode(), [b"f", value]]], None, None),
    }[key.rstrip("0123456789")]
    if is_write and change:
        pipeline(connection, [["MULTI"], change, undo, ["EXEC"]])
    expect_reply(connection, read, wanted)
