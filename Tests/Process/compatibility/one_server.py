# SPDX-License-Identifier: Apache-2.0
"""Cursors, subscriber counts, consumers and client lists are the same through every member.

The checks run on an unsharded cluster, or on the proxy ports of a sharded one.
"""

# [test]
# topic = "compatibility"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 15
# cores = 0.5
# settings = ["io-threads", "cold", "sharded"]

import argparse
import itertools
import subprocess

import _harness  # noqa: F401
import wire
from cluster import Cluster, Member, binary, expect, wait_until
from proxied import IS_SHARDED, any_cluster, group_count
from regions import pair
from script import run
from sharded import Sharded, expect_equal, expect_reply, fields, pipeline, run_checks

PUBLISH = "return redis.call('PUBLISH', ARGV[1], 'x')"
NUMSUB = "return redis.call('PUBSUB', 'NUMSUB', ARGV[1])[2]"
#: In a sharded cluster, these keys are in different groups.
KEYS = ["a", "b", "c"]


def connect(cluster: Cluster, member: Member) -> wire.Wire:
    return cluster.proxy(member) if isinstance(cluster, Sharded) else member.connect(15)


def wait_reply(cluster: Cluster, words: list[object], wanted: object) -> None:
    """Waits until every running member gives a reply."""

    def is_given() -> bool:
        for member in cluster.alive:
            with connect(cluster, member) as client:
                client.send(*words)
                if client.receive() != wanted:
                    return False
        return True

    wait_until(f"{wanted} from {words}", is_given, 30, interval=0.1)


def cursors(cluster: Cluster) -> None:
    """A scan that keeps its cursor in a double and changes members finds every key once."""
    keys = [f"key:{number}".encode() for number in range(1000)]
    with connect(cluster, cluster.members[0]) as client:
        pipeline(client, [["SET", key, 1] for key in keys])
    cursor, found = 0.0, []
    for member in itertools.cycle(cluster.members):
        with connect(cluster, member) as client:
            text, page = client.call("SCAN", int(cursor), "MATCH", "key:*")
        expect(int(text) < 2**53, f"the cursor {text} does not fit a double")
        cursor, found = float(text), found + page
        if not cursor:
            break
    expect_equal(sorted(found), sorted(keys), "the keys")


def subscribers(cluster: Cluster) -> None:
    """PUBLISH, PUBSUB, transactions and scripts count the subscribers of all members."""
    first, second, third = (connect(cluster, member) for member in cluster.members)
    with first, second, third:
        for subscriber in (first, second):
            for words in ("SUBSCRIBE news", "PSUBSCRIBE ne*", "SSUBSCRIBE shard"):
                subscriber.call(*words.split())
        expect_reply(third, "PUBLISH news x", 4)
        expect_reply(third, "PUBSUB NUMSUB news other", [b"news", 2, b"other", 0])
        expect_reply(third, "PUBSUB NUMPAT", 1)
        expect_reply(third, "PUBSUB CHANNELS", [b"news"])
        expect_reply(third, "PUBSUB SHARDNUMSUB shard", [b"shard", 2])
        wait_reply(cluster, ["SPUBLISH", "shard", "x"], 2)
        for keys in (KEYS, KEYS[:1], KEYS[1:2], []):
            writes = [["SET", key, 1] for key in keys]
            replies = pipeline(third, [["MULTI"], *writes, ["PUBLISH", "news", "x"], ["EXEC"]])
            expect_equal(replies[-1][-1], 4, f"PUBLISH in a transaction with the keys {keys}")
            wait_reply(cluster, ["EVAL", PUBLISH, len(keys), *keys, "news"], 4)
            wait_reply(cluster, ["EVAL", NUMSUB, len(keys), *keys, "news"], 2)
    wait_reply(cluster, ["EVAL", PUBLISH, 1, "a", "news"], 0)
    wait_reply(cluster, ["SPUBLISH", "shard", "x"], 0)


def own_message(cluster: Cluster) -> None:
    """A RESP3 client gets the reply to EXEC before its own message."""
    for member in cluster.members:
        with connect(cluster, member) as client:
            client.send_bytes(b"HELLO 3\r\nSUBSCRIBE own\r\nMULTI\r\nPUBLISH own end\r\nEXEC\r\n")
            received = b""
            while b"$3\r\nend\r\n" not in received:
                part = client.socket.recv(4096)
                expect(part, "the connection has ended")
                received += part
            expect(b"+QUEUED\r\n*1\r\n:" in received, f"the message came first: {received!r}")


def consumers(cluster: Cluster) -> None:
    """Another member lists a consumer that polls empty streams, and sees its idle time fall."""
    streams = [f"{{{key}}}stream" for key in KEYS]
    worker, cleaner = (connect(cluster, member) for member in cluster.members[:2])

    def poll(name: str, keys: list[str]) -> int:
        options = ["GROUP", "g", name, "BLOCK", 100, "STREAMS"]
        expect_reply(worker, ["XREADGROUP", *options, *keys, *">" * len(keys)], None)
        rows = [fields(row) for row in cleaner.call("XINFO", "CONSUMERS", keys[-1], "g")]
        idle = [row["idle"] for row in rows if row["name"] == name.encode()]
        expect(idle, f"the consumer {name} is not listed: {rows}")
        return idle[0]

    with worker, cleaner:
        pipeline(worker, [["XGROUP", "CREATE", key, "g", "$", "MKSTREAM"] for key in streams])
        for name, keys in (("one", streams[:1]), ("several", streams)):
            times = itertools.pairwise(poll(name, keys) for _ in range(50))
            expect(any(later < earlier for earlier, later in times), f"{name} stays idle")


def client_list(cluster: Cluster) -> None:
    """CLIENT LIST filters the clients of all members, whose ids differ."""
    first, second, third = clients = [connect(cluster, member) for member in cluster.members]
    with first, second, third:
        for client in clients:
            client.call("CLIENT", "SETNAME", "worker")
        ids = sorted({b"id=%d" % client.call("CLIENT", "ID") for client in clients})
        for client in clients:
            lines = client.call("CLIENT", "LIST", "NAME", "worker").splitlines()
            expect_equal(sorted(line.split()[0] for line in lines), ids, "the workers")
        expect_reply(first, ["CLIENT", "KILL", "ID", second.call("CLIENT", "ID")], 0)


def dead_member(cluster: Cluster) -> None:
    """The subscribers of a killed leader stop counting, and those of the others stay."""
    leader = cluster.leader()
    with connect(cluster, leader) as lost, connect(cluster, cluster.followers()[0]) as kept:
        for subscriber in (lost, kept):
            subscriber.call("SUBSCRIBE", "jobs")
        wait_reply(cluster, ["EVAL", PUBLISH, 1, "a", "jobs"], 2)
        leader.kill()
        for _ in ("while it is down", "after its restart"):
            wait_reply(cluster, ["PUBLISH", "jobs", "x"], 1)
            wait_reply(cluster, ["EVAL", PUBLISH, 1, "a", "jobs"], 1)
            wait_reply(cluster, ["PUBSUB", "NUMSUB", "jobs"], [b"jobs", 1])
            cluster.start(60)


def promoted_standby(groups: int) -> None:
    """A standby counts its own subscribers, before and after its promotion."""
    with (
        pair(groups, sizes=(1, 2), client_scope="cluster") as (primary, standby),
        primary.proxy() as old,
        standby.proxy() as new,
    ):
        old.call("SUBSCRIBE", "old")
        new.call("SUBSCRIBE", "new")
        wait_reply(primary, ["EVAL", PUBLISH, 1, "a", "old"], 1)
        standby.expect_copy_of(primary)
        wait_reply(standby, ["PUBSUB", "CHANNELS"], [b"new"])
        primary.yield_to(standby)
        for channel, count in (("old", 0), ("new", 1)):
            wait_reply(standby, ["PUBLISH", channel, "x"], count)
            wait_reply(standby, ["EVAL", PUBLISH, 1, "a", channel], count)


def restored_backup() -> None:
    """A cluster that is restored from a backup does not count the subscribers of the old one."""
    with any_cluster(2) as old, any_cluster(1) as new:
        old.start(60)
        file = old.folder / "backup"
        with old.members[0].connect() as first, old.members[1].connect() as second:
            for subscriber in (first, second):
                subscriber.call("SUBSCRIBE", "news")
            wait_reply(old, ["EVAL", PUBLISH, 0, "news"], 2)
            for arguments in (
                ["save", file, "--endpoints", f"127.0.0.1:{old.members[0].client_port}"],
                ["restore", file, "--data-dir", new.members[0].data],
            ):
                command = [binary("kvcli"), "snapshot", *arguments]
                subprocess.run(command, check=True, stdout=subprocess.DEVNULL, timeout=60)
        new.start(60)
        wait_reply(new, ["EVAL", PUBLISH, 0, "news"], 0)


def body(_: argparse.Namespace) -> None:
    with Sharded() if IS_SHARDED else Cluster() as cluster:
        for member in cluster.members:
            member.environment["KVD_CLIENT_SCOPE"] = "cluster"
        cluster.start(60)
        checks = [cursors, subscribers, own_message, consumers, client_list, dead_member]
        run_checks(checks, cluster)
        cluster.wait_replicas_equal() if IS_SHARDED else cluster.wait_equal()
    run_checks([promoted_standby], group_count(2))
    run_checks([restored_backup])


if __name__ == "__main__":
    run(__doc__, body, limit=300)
