# SPDX-License-Identifier: Apache-2.0
"""What clients rely on still holds after a slot has moved to another group."""

# [test]
# topic = "sharding"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 15
# cores = 0.5
# settings = ["io-threads", "cold"]

import argparse
import itertools
import re
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress

import _harness  # noqa: F401
import stored_data_sets as sets
import wire
from cluster import Cluster, expect, wait_until
from command_templates import COMMON, REDIS_ONLY, Generator
from reply_comparison import Wire3, is_same, normal
from script import run
from sharded import (
    Sharded,
    add_check_names,
    expect_equal,
    expect_error,
    expect_reply,
    pipeline,
    run_checks,
    select_checks,
    slot_of,
)


@contextmanager
def blocked(cluster: Sharded, connection: wire.Wire, command: str) -> Iterator[wire.Wire]:
    """Sends a blocking command, and waits until a node counts the client as blocked."""

    def count() -> int:
        return sum(int(member.info("clients")["blocked_clients"]) for member in cluster.members)

    with connection:
        before = count()
        connection.send(*command.split())
        wait_until(f"{command} blocks", lambda: count() > before, 10)
        yield connection


def values(cluster: Sharded) -> None:
    """Keys of every type keep their values and TTLs, and expire in the new group."""
    commands = [
        command
        for command in sets.collections("{types}")
        if command[0] not in ("MOVE", "SELECT", "ACL", "FUNCTION")
    ]
    commands += sets.words("""
        HSET {types}:fields kept 1 timed 2
        HEXPIRE {types}:fields 100000 FIELDS 1 timed
    """)
    commands.append(["SET", "{types}:large", "x" * 1_000_000])
    with cluster.proxy() as proxy:

        def state() -> list[object]:
            keys = sorted(proxy.call("KEYS", "{types}*"))
            return [proxy.call("HPEXPIRETIME", "{types}:fields", "FIELDS", 2, "kept", "timed")] + [
                (key, sets.value(proxy.call, key), proxy.call("PEXPIRETIME", key)) for key in keys
            ]

        pipeline(proxy, commands)
        before = state()
        proxy.call("SET", "short{types}", 1, "PX", 2000)
        deadline = proxy.call("PEXPIRETIME", "short{types}")
        cluster.move("{types}")
        expect_equal(state(), before, "the keys after the move")
        wait_until("the key expires", lambda: not proxy.call("EXISTS", "short{types}"), 10)
        seconds, microseconds = map(int, proxy.call("TIME"))
        # TIME is the directory's clock, which may lag a little behind the group's.
        expect(seconds * 1000 + microseconds // 1000 >= deadline - 100, "a key expired early")


def optimistic_locks(cluster: Sharded) -> None:
    """EXEC fails after a move if and only if a watched key has changed."""
    key = "{watch}key"
    cases = {
        "no change": ([], [], True),
        "a change before the move": ([["SET", key, 2]], [], False),
        "a change after the move": ([], [["SET", key, 2]], False),
        "a deletion before the move": ([["DEL", key]], [], False),
    }
    with cluster.proxy() as watcher, cluster.proxy(cluster.members[1]) as writer:
        for name, (before, after, commits) in cases.items():
            writer.call("SET", key, 1)
            watcher.call("WATCH", key)
            pipeline(writer, before)
            cluster.move(key)
            pipeline(writer, after)
            reply = pipeline(watcher, [["MULTI"], ["INCR", key], ["EXEC"]])[-1]
            expect_equal(reply, [2] if commits else None, f"EXEC after {name}")


def revisions(cluster: Sharded) -> None:
    """A key keeps its revision in a move, and its next write gets a higher one."""
    with cluster.proxy() as proxy:
        for _ in cluster.groups():
            for _ in range(20):
                proxy.call("INCR", "revised")
            before = proxy.call("KV.REVISION", "revised")
            cluster.move("revised")
            expect_reply(proxy, "KV.REVISION revised", before)
            proxy.call("INCR", "revised")
            after = proxy.call("KV.REVISION", "revised")
            expect(int(after) > int(before), f"the revision went from {before} to {after}")


def stream_groups(cluster: Sharded) -> None:
    """A consumer group keeps its position and its pending entries."""

    def read(position: str) -> list[bytes]:
        words = f"XREADGROUP GROUP workers one COUNT 2 STREAMS jobs {position}".split()
        return [entry[0] for entry in proxy.call(*words)[0][1]]

    with cluster.proxy() as proxy:
        added = pipeline(proxy, [["XADD", "jobs", "*", "n", n] for n in range(3)])
        proxy.call("XGROUP", "CREATE", "jobs", "workers", 0)
        expect_equal(read(">"), added[:2], "the first delivery")
        proxy.call("XACK", "jobs", "workers", added[0])
        cluster.move("jobs")
        expect_equal(read("0"), added[1:2], "the pending entries")
        added.append(proxy.call("XADD", "jobs", "*", "n", 3))
        expect_equal(read(">"), added[2:], "the delivery after the move")


def retries(cluster: Sharded) -> None:
    """A write with a token or a session that is repeated after a move takes effect once."""
    with cluster.proxy() as proxy, cluster.proxy(cluster.members[1]) as other:
        session = proxy.call("KV.SESSION", "NEW")
        commands = [
            ["KV.IDEM", "token", "INCR", "retried"],
            ["KV.ONCE", session, 1, "INCR", "retried"],
        ]
        expect_equal(pipeline(proxy, commands), [1, 2], "the first attempts")
        for _ in cluster.groups():
            cluster.move("retried")
            expect_equal(pipeline(other, commands), [1, 2], "the retries")
        expect_error(other, "KV.IDEM token DECR retried", "IDEMMISMATCH")
        expect_reply(other, ["KV.ONCE", session, 2, "INCR", "retried"], 3)


def blocked_clients(cluster: Sharded) -> None:
    """Blocked proxy clients keep waiting, and a blocked cluster client is redirected."""
    leader = cluster.node(cluster.owner("{wait}").leader)
    with cluster.proxy() as writer:
        writer.call("XADD", "{wait}stream", "1-1", "n", 1)
        with (
            blocked(cluster, cluster.proxy(), "BLPOP {wait}list 0") as popper,
            blocked(cluster, cluster.proxy(), "XREAD BLOCK 0 STREAMS {wait}stream $") as reader,
            blocked(cluster, leader.connect(15), "BLPOP {wait}other 0") as redirected,
            blocked(cluster, leader.connect(15), "XREAD BLOCK 0 STREAMS {wait}stream $") as kept,
        ):
            target = cluster.node(cluster.move("{wait}").leader)
            moved = f"MOVED {slot_of('{wait}')} {target.host}:{target.client_port}"
            expect_equal(str(redirected.receive()), moved, "the cluster client's reply")
            writer.call("XADD", "{wait}stream", "2-1", "n", 2)
            entries = [[b"{wait}stream", [[b"2-1", [b"n", b"2"]]]]]
            expect_equal([reader.receive(), kept.receive()], [entries] * 2, "XREAD")
            cluster.move("{wait}")
            writer.call("RPUSH", "{wait}list", "job")
            expect_equal(popper.receive(), [b"{wait}list", b"job"], "BLPOP")


def shard_channels(cluster: Sharded) -> None:
    """A subscriber of a shard channel is disconnected by a move, and can subscribe again."""
    with cluster.proxy() as subscriber:
        subscriber.call("SSUBSCRIBE", "channel")
        cluster.move("channel")
        reason = None
        try:
            subscriber.receive()
        except wire.Disconnected as error:
            reason = str(error)
        expect_equal(reason, "the connection was closed", "the subscriber after the move")
    with cluster.proxy() as subscriber, cluster.proxy(cluster.members[1]) as publisher:
        subscriber.call("SSUBSCRIBE", "channel")
        publisher.call("SPUBLISH", "channel", "hello")
        expect_equal(subscriber.receive(), [b"smessage", b"channel", b"hello"], "the message")


def scan_cursors(cluster: Sharded) -> None:
    """A SCAN returns every key once, although the slot of its cursor moves between calls."""
    keys = sorted(b"scanned{scan}%d" % number for number in range(60))
    found, cursor = [], None
    with cluster.proxy() as proxy:
        pipeline(proxy, [["FLUSHALL"], *(["SET", key, 1] for key in keys)])
        while cursor != b"0":
            cursor, page = proxy.call("SCAN", cursor or 0, "COUNT", 20)
            found += page
            if page:
                cluster.move("{scan}")
    expect_equal(sorted(found), keys, "the scanned keys")


def writers_and_watchers(cluster: Sharded) -> None:
    """Pipelines stay in order, and a watcher sees each change once, while their slot moves."""
    count = 0
    with (
        cluster.proxy() as proxy,
        cluster.proxy(cluster.members[1]) as watcher,
        cluster.cluster_client() as client,
        ThreadPoolExecutor(1) as pool,
    ):
        watcher.call("KV.WATCH", "PREFIX", "ordered", "SINCE", "NOW")
        expect_equal(watcher.receive()[1], b"ready", "the first event")
        moves = pool.submit(lambda: [cluster.move("ordered") for _ in range(6)])
        while not moves.done():
            replies = pipeline(proxy, [["INCR", "ordered"], ["GET", "ordered"]] * 10)
            replies += [client.incr("ordered"), client.get("ordered")]
            numbers = range(count + 1, count + 12)
            expect_equal(replies, [r for n in numbers for r in (n, b"%d" % n)], "the replies")
            # A move repeats the key as a `key` event, which is not a change.
            changes = (event for event in iter(watcher.receive, None) if event[1] != b"key")
            events = list(itertools.islice(changes, len(numbers)))
            wanted = [(b"set", b"%d" % n) for n in numbers]
            expect_equal([(event[1], event[4]) for event in events], wanted, "the events")
            count = numbers[-1]
        moves.result()


def random_commands(cluster: Sharded) -> None:
    """Random pipelines get the replies of an unsharded cluster while their slot moves."""
    generator = Generator(seed=1)
    with (
        Cluster(size=1) as reference,
        Wire3(reference.start().members[0].client_port, 15) as unsharded,
        Wire3(cluster.proxy_port(cluster.members[0]), 15) as proxy,
        ThreadPoolExecutor(1) as pool,
    ):
        proxy.call("FLUSHALL")
        for _ in range(12):
            move = pool.submit(cluster.move, "{random}")
            for _ in range(10):
                commands = [
                    [re.sub(r"^[a-z]\d$", r"{random}\g<0>", w) for w in generator.command(template)]
                    for template in generator.random.choices(COMMON + REDIS_ONLY, k=25)
                ]
                proxy.send_bytes(b"".join(wire.encode(*command) for command in commands))
                for command in commands:
                    found = normal(command, proxy.receive())
                    wanted = normal(command, unsharded.call(*command))
                    # Of two errors that apply, a pipelined read may report the other one.
                    are_errors = all(str(reply).startswith("-ERR") for reply in (found, wanted))
                    expect(are_errors or is_same(wanted, found), f"{command}: {found} != {wanted}")
            move.result()


def bad_plans(cluster: Sharded) -> None:
    """Impossible plans are refused, and neither they nor a dry run change anything."""
    before = cluster.groups()
    with cluster.proxy() as proxy:
        for command, text in {
            "MOVE 0 16384 1": "invalid slots",
            "MOVE 0 1 99": "there is no group 99",
            "REMOVE 99": "there is no group 99",
            "ADD 0": "cannot add 0 groups",
            "REBALANCE REPLICAS 5": "need 5 nodes",
            "DRAIN 1": "need 3 nodes",
            "DRAIN 9": "there is no node 9",
        }.items():
            expect_error(proxy, f"KV.GROUP {command}", text)
        expect(proxy.call("KV.GROUP", "ADD", 1, "DRYRUN"), "a dry run listed no steps")
    expect_equal(cluster.progress()["settled"], 1, "settled")
    expect_equal(cluster.groups(), before, "the groups")


def cancelled_plans(cluster: Sharded) -> None:
    """A paused plan starts no move, and CANCEL leaves the slots where they are."""
    before = cluster.groups()
    cluster.admin("PAUSE", 60_000)
    try:
        cluster.admin("REMOVE", before[0].id)
        progress = cluster.progress()
        expect(progress["slots_remaining"] and not progress["moves"], f"paused: {progress}")
        cluster.admin("CANCEL")
    finally:
        cluster.admin("PAUSE", 0)
    cluster.settle()
    expect_equal(cluster.groups(), before, "the groups")


def eviction(cluster: Sharded) -> None:
    """A full group whose only keys with a TTL are still arriving evicts them after the move."""
    source, target = cluster.groups()[:2]
    moving, staying = source.key("cache"), target.key("fixed")

    def set_limit(limit: int, policy: str) -> None:
        for member in cluster.members:
            with member.connect() as connection:
                connection.call("CONFIG", "SET", "maxmemory", limit, "maxmemory-policy", policy)

    def has_evicted() -> bool:
        with suppress(wire.ReplyError):
            proxy.call("SET", staying, "x" * 600_000)
        return bool(cluster.owner(moving).id == target.id and count(moving) < 20)

    def count(key: str) -> int:
        return int(proxy.call("EXISTS", *(f"{key}{number}" for number in range(20))))

    with cluster.proxy() as proxy:
        proxy.call("FLUSHALL")
        set_limit(2 << 20, "volatile-lru")
        try:
            for number in range(20):
                proxy.call("SET", f"{moving}{number}", "x" * 40_000, "EX", 9999)
                proxy.call("SET", f"{staying}{number}", "x" * 40_000)
            cluster.admin("MOVE", slot_of(moving), slot_of(moving), target.id)
            wait_until("the target evicts moved keys", has_evicted, 60)
            expect_equal(count(staying), 20, "the number of keys without a TTL")
        finally:
            set_limit(0, "noeviction")
    cluster.settle()


CHECKS = [
    values,
    optimistic_locks,
    revisions,
    stream_groups,
    retries,
    blocked_clients,
    shard_channels,
    scan_cursors,
    writers_and_watchers,
    random_commands,
    bad_plans,
    cancelled_plans,
    eviction,
]


def body(options: argparse.Namespace) -> None:
    checks = select_checks(CHECKS, options.names)
    with Sharded() as cluster:
        run_checks(checks, cluster.start())
        cluster.wait_replicas_equal()


if __name__ == "__main__":
    run(__doc__, body, add_check_names, limit=300)
