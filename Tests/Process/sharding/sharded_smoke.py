# SPDX-License-Identifier: Apache-2.0
"""A short test of sharding: one group grows to three, a slot moves, and a node is killed."""

# [test]
# topic = "sharding"
# tier = "change"
# needs = ["binaries"]
# seconds = 5
# cores = 0.5
# settings = ["io-threads", "cold"]

import argparse

import _harness  # noqa: F401
from cluster import wait_until
from script import run, say
from sharded import (
    TIMEOUT,
    Sharded,
    expect_equal,
    expect_error,
    expect_reply,
    pipeline,
    slot_of,
)

KEYS = [f"key:{number}" for number in range(100)]


def body(_: argparse.Namespace) -> None:
    with Sharded(groups=1, election_timeout=500) as cluster:
        cluster.start()
        with cluster.proxy() as proxy:
            pipeline(proxy, [["SET", key, key] for key in KEYS])
            expect_reply(proxy, "KV.IDEM token INCR counter", 1)
        cluster.admin("ADD", 2, "CONFIRM")
        cluster.settle()
        with cluster.cluster_client(decode_responses=True) as client:
            expect_equal(client.mget_nonatomic(KEYS), KEYS, "the values after the growth")
            former = cluster.node(cluster.owner("counter").leader)
            leader = cluster.node(cluster.move("counter").leader)
            expect_equal(client.incr("counter"), 2, "the counter after its move")
        with former.connect() as connection:
            moved = f"MOVED {slot_of('counter')} {leader.host}:{leader.client_port}"
            expect_error(connection, "GET counter", moved)
        leader.kill()
        wait_until(
            "all groups have a leader again",
            lambda: all(group.leader not in (None, leader.id) for group in cluster.groups()),
            TIMEOUT,
        )
        with cluster.proxy() as proxy:
            expect_reply(proxy, "KV.IDEM token INCR counter", 1)
            expect_reply(proxy, "INCR counter", 3)
            expect_reply(proxy, "DBSIZE", len(KEYS) + 1)
            expect_reply(proxy, "KV.WATCH PREFIX counter", "OK")
            events = [proxy.receive()[1] for _ in range(3)]
            expect_equal(events, [b"begin", b"key", b"ready"], "the initial sync")
        say("keys and retry records survive the growth, a move and the loss of a node")


if __name__ == "__main__":
    run(__doc__, body, limit=120)
