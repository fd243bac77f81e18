# SPDX-License-Identifier: Apache-2.0
"""A short test of sharding: growth, transactions across groups, a move, and a killed node."""

# [test]
# topic = "sharding"
# tier = "change"
# needs = ["binaries"]
# seconds = 5
# cores = 0.5
# settings = ["io-threads", "cold"]

import argparse

import _harness  # noqa: F401
from across_groups import key_per_group, transact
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


def use_several_groups(cluster: Sharded) -> None:
    a, b, c = key_per_group(cluster, "across")
    with cluster.proxy() as proxy, cluster.proxy(cluster.members[1]) as waiter:
        pipeline(proxy, [["MSET", a, 1, b, 2], ["RENAME", a, c], ["WATCH", a, b]])
        expect_equal(transact(proxy, f"INCR {b}", f"INCR {c}"), [3, 2], "EXEC")
        expect_reply(proxy, f"MGET {a} {b} {c}", [None, b"3", b"2"])
        expect_reply(proxy, f"DEL {a} {b}", 1)
        waiter.send("BRPOP", a, b, 0)
        proxy.call("EVAL", "redis.call('RPUSH', KEYS[2], redis.call('GETDEL', KEYS[1]))", 2, c, b)
        expect_equal(waiter.receive(), [b.encode(), b"2"], "BRPOP")
    with cluster.members[0].connect() as connection:
        expect_error(connection, f"MGET {a} {b}", "CROSSSLOT")


def body(_: argparse.Namespace) -> None:
    with Sharded(groups=1, election_timeout=500) as cluster:
        cluster.start()
        with cluster.proxy() as proxy:
            pipeline(proxy, [["SET", key, key] for key in KEYS])
            expect_reply(proxy, "KV.IDEM token INCR counter", 1)
        cluster.admin("ADD", 2, "CONFIRM")
        cluster.settle()
        use_several_groups(cluster)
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
