# SPDX-License-Identifier: Apache-2.0
"""Pipelines on the proxy port share log entries, keep their order, and outlive their connection."""

# [test]
# topic = "sharding"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 15
# cores = 0.5

import argparse
import hashlib
import socket
import statistics
import struct
from collections.abc import Callable
from contextlib import ExitStack
from typing import Any

import _harness  # noqa: F401
import wire
from across_groups import Repeater, key_per_group, log_entries
from cluster import expect, wait_until
from script import run, say
from sharded import (
    TIMEOUT,
    Sharded,
    add_check_names,
    expect_equal,
    pipeline,
    run_checks,
    select_checks,
)

DATABASES = (0, 1)
SCRIPT = "return(redis.call('INCR',KEYS[#KEYS]))"
#: The commands for a number, and the last one's reply. Later kinds use the keys of earlier ones.
KINDS: dict[str, tuple[Callable[[int], str], object]] = {
    "SET and GET": (lambda n: f"SET a{n} 1; GET a{n}", b"1"),
    "GET": (lambda n: f"GET a{n - n % 1000 + n % 500}", b"1"),
    "DEL": (lambda n: f"DEL none{n}", 0),
    "EVAL": (lambda n: f"EVAL {SCRIPT} 1 e{n}", 1),
    "new scripts": (lambda n: f"EVAL return(redis.call('INCR',KEYS[1]))--{n} 1 n{n}", 1),
    "pops": (lambda n: f"RPUSH l{n} job; LPOP l{n}", b"job"),
    "tokens": (lambda n: f"KV.IDEM t{n} INCR t{n}; KV.IDEM t{n} INCR t{n}", 1),
    "PUBLISH": (lambda n: f"SET p{n} 1; PUBLISH channel {n}", 0),
    "MULTI": (lambda n: f"MULTI; INCR m{n}; GET m{n}; EXEC", [1, b"1"]),
    "MULTI with two keys": (lambda n: f"MULTI; INCR x{n}; INCR {n}x; EXEC", [1, 1]),
    "MSET and MGET": (lambda n: f"MSET y{n} 1 {n}y 2; MGET y{n} {n}y", [b"1", b"2"]),
    "EVAL with two keys": (lambda n: f"EVAL {SCRIPT} 2 z{n} {n}z", 1),
}


def connect(cluster: Sharded, database: int) -> wire.Wire:
    connection = cluster.proxy(timeout=TIMEOUT)
    connection.call("SELECT", database)
    return connection


def send(connection: wire.Wire, lines: list[str]) -> None:
    connection.send_bytes(b"".join(wire.encode(*line.split()) for line in lines))


def exchange(connection: wire.Wire, lines: list[str]) -> list[Any]:
    send(connection, lines)
    return [connection.receive() for _ in lines]


def shared_entries(cluster: Sharded) -> None:
    """1,000 commands of each kind take fewer than 100 log entries."""
    for database in DATABASES:
        counts = {}
        with connect(cluster, database) as proxy:
            for name, (commands, reply) in KINDS.items():
                step = commands(0).count(";") + 1
                numbers = range(1000 * database, 1000 * database + 1000 // step)
                before = log_entries(cluster)
                replies = exchange(proxy, [it for n in numbers for it in commands(n).split(";")])
                counts[name] = log_entries(cluster) - before
                wrong = [it for it in replies[step - 1 :: step] if it != reply]
                expect_equal(wrong[:3], [], f"wrong replies to {name}")
        say(f"log entries in database {database}: {counts}")
        expect(max(counts.values()) < 100, "a pipeline takes 100 log entries or more")


def repeated_pipelines(cluster: Sharded) -> None:
    """A client that keeps sending pipelines needs two log entries in each group for each one."""
    keys, counts = key_per_group(cluster, "repeated"), []
    with cluster.proxy() as proxy:
        for number in range(1, 10):
            before = log_entries(cluster)
            replies = exchange(proxy, [f"INCR {key}" for key in keys] * 4)
            counts.append(log_entries(cluster) - before)
            expect_equal(replies[-1], 4 * number, "the last counter")
        expect_equal(proxy.call("GET", keys[0]), b"36", "a single command after the pipelines")
    # The first pipeline and background work can add entries.
    expect_equal(statistics.median(counts), 2 * len(keys), f"the median of the entries {counts}")


def new_scripts(cluster: Sharded) -> None:
    """EVALSHA finds the script of an earlier EVAL in every group, also within one pipeline."""
    first, *others = key_per_group(cluster, "new")
    with cluster.proxy() as proxy:
        for number in range(20):
            text = f"return({number})"
            name = hashlib.sha1(text.encode()).hexdigest()
            lines = [f"EVAL {text} 1 {first}", *(f"EVALSHA {name} 1 {key}" for key in others)]
            expect_equal(exchange(proxy, lines), [number] * len(lines), "the replies")


def common_keys(cluster: Sharded) -> None:
    """Short pipelines of many clients share log entries, also if they use the same keys."""
    lines = [f"INCR {key}" for key in key_per_group(cluster, "common")] * 2
    with ExitStack() as stack:
        clients = [stack.enter_context(connect(cluster, 0)) for _ in range(100)]
        before = log_entries(cluster)
        for _ in range(3):
            for client in clients:
                send(client, lines)
            counts = [[client.receive() for _ in lines][-1] for client in clients]
        count = log_entries(cluster) - before
    say(f"{count} log entries")
    expect_equal(max(counts), 600, "the last counter")
    expect(count < 1500, "the pipelines have taken their locks one after the other")


def own_errors(cluster: Sharded) -> None:
    """A command that fails or is undone affects no other."""
    undone = "redis.call('INCR',KEYS[1])redis.call('GET','undeclared')"
    keys = key_per_group(cluster, "errors")
    with cluster.proxy() as proxy:
        for failing in ("LPOP @", f"EVAL {undone} 1 @", f"EVAL {undone} 2 @ {keys[0]}"):
            lines = ["SET @ 1", failing, "INCR @"]
            replies = exchange(proxy, [it.replace("@", key) for key in keys * 2 for it in lines])
            expect(all(isinstance(it, wire.ReplyError) for it in replies[1::3]), f"{replies}")
            expect_equal(replies[2::3], [2] * 8, f"the counters after {failing}")


def own_slots(cluster: Sharded) -> None:
    """A script cannot use the keys that only another script declares. A MULTI block shares them."""
    a, b, c, d = key_per_group(cluster, "slots")
    plain, stray = f"EVAL return(1) 2 {a} {b}", f"EVAL return(redis.pcall('TYPE','{a}')) 2 {c} {d}"
    with cluster.proxy() as proxy:
        alone = [str(exchange(proxy, [line])[0]) for line in (plain, stray)]
        expect("outside the slots" in alone[1], f"the replies: {alone}")
        expect_equal(list(map(str, exchange(proxy, [plain, stray] * 4))), alone * 4, "the replies")
        replies = exchange(proxy, [plain, plain, "MULTI", plain, stray, "EXEC"])
        expect_equal(replies[-1], [1, "none"], "the replies of a block")


def long_replies(cluster: Sharded) -> None:
    """Replies have no common limit, and a client that does not read them holds no lock."""
    keys, value = key_per_group(cluster, "long"), b"v" * 700_000
    with cluster.proxy() as proxy, cluster.proxy() as other:
        pipeline(proxy, [["SET", key, value] for key in keys])
        for second, reply in (("STRLEN", len(value)), ("PERSIST", 0)):
            send(proxy, [f"{name} {key}" for key in keys * 25 for name in ("GET", second)])
            for key in keys * 25:
                expect_equal(other.call("STRLEN", key), len(value), "another client's read")
                expect(proxy.receive() == value and proxy.receive() == reply, "a wrong reply")


def order(cluster: Sharded) -> None:
    """Other clients never see a later command without the earlier ones."""
    keys = [f"order{number}" for number in range(16)]
    writes: list[list[object]] = [["INCR", key] for key in keys]
    one, two, three = cluster.members
    with (
        cluster.proxy(one) as first,
        cluster.proxy(two) as second,
        cluster.proxy(three) as reader,
        Repeater(lambda: pipeline(first, writes)) as a,
        Repeater(lambda: pipeline(second, writes)) as b,
    ):
        while not a.has_reached(20) or not b.has_reached(20):
            seen = [int(it or 0) for it in pipeline(reader, [["GET", key] for key in keys[::-1]])]
            expect_equal(seen, sorted(seen), "the counters, from the last to the first")


def stale_reads(cluster: Sharded) -> None:
    """A connection that accepts stale reads can mix them with writes."""
    keys = key_per_group(cluster, "stale")
    commands: list[list[object]] = [[name, key] for name in ("GET", "INCR") * 2 for key in keys]
    with cluster.proxy() as proxy:
        proxy.call("READONLY")
        for number in range(1, 51):
            expect_equal(pipeline(proxy, commands)[-4:], [2 * number] * 4, "the counters")


def closed_connection(cluster: Sharded) -> None:
    """The writes of a client that does not wait for its replies take effect."""
    keys = [f"closed{number}" for number in range(20)]

    def check(database: int) -> None:
        with socket.create_connection(
            ("127.0.0.1", cluster.proxy_port(cluster.members[0]))
        ) as client:
            client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            client.sendall(
                wire.encode("SELECT", database)
                + b"".join(wire.encode("SET", key, 1) for key in keys)
            )
            client.recv(1)
        with connect(cluster, database) as proxy:
            wait_until("all writes", lambda: proxy.call("EXISTS", *keys) == len(keys), TIMEOUT)

    for database in DATABASES:
        check(database)


def divided_by_move(cluster: Sharded) -> None:
    """A move that divides the commands in flight among two groups fails none of them."""
    group = cluster.groups()[0]
    lines = [f"INCR {group.key('moving')}", f"INCR {group.key('staying')}"] * 2000
    with cluster.proxy(timeout=TIMEOUT) as proxy:

        def step() -> None:
            before = log_entries(cluster)
            errors = [it for it in exchange(proxy, lines) if isinstance(it, wire.ReplyError)]
            expect_equal(errors[:1], [], "the errors")
            expect(log_entries(cluster) - before < 1000, "the commands have run one by one")

        with Repeater(step) as writer:
            for target in (cluster.groups()[1], group) * 4:
                writer.wait_steps(1)
                cluster.move(group.key("moving"), target)


def key_order(_: Sharded) -> None:
    """With --proxy-order key, a command does not wait for a group that hangs."""
    with Sharded(3, 3, replicas=1) as cluster:
        for member in cluster.members:
            member.cluster_environment["KVD_PROXY_ORDER"] = "key"
        healthy, hanging, _other = cluster.start().groups()
        node, key = cluster.node(healthy.leader), healthy.key("k")
        with cluster.proxy(node) as proxy, cluster.proxy(node) as reader:
            cluster.node(hanging.leader).pause()
            send(proxy, [f"INCR {hanging.key('k')}", f"INCR {key}"] * 3)
            wait_until("the later writes", lambda: reader.call("GET", key) == b"3", TIMEOUT)
            cluster.node(hanging.leader).resume()
            expect_equal([proxy.receive() for _ in range(6)], [1, 1, 2, 2, 3, 3], "the replies")


def hanging_group(_: Sharded) -> None:
    """A pipeline does not wait for a hanging group on other nodes once for each command."""
    with Sharded(3, 3, replicas=1) as cluster:
        healthy, hanging, _other = cluster.start().groups()
        with cluster.proxy(cluster.node(healthy.leader), TIMEOUT) as proxy:
            cluster.node(hanging.leader).pause()
            replies = exchange(proxy, [f"INCR {it.key('k')}" for it in (hanging, healthy)] * 12)
            cluster.node(hanging.leader).resume()
        expect_equal(replies[1::2], list(range(1, 13)), "the replies of the healthy group")
        unsent = [it for it in replies if str(it).endswith("not executed")]
        expect(len(unsent) >= 8, f"too many commands were sent to the hanging group: {replies}")


def half_closed_connection(cluster: Sharded) -> None:
    """A blocking pop behind a pipeline gets its element although the client has ended its input."""
    keys = key_per_group(cluster, "ended")
    with cluster.proxy() as proxy:
        send(proxy, [*[f"RPUSH {key} x" for key in keys] * 2, f"BLPOP {keys[0]} 1"])
        proxy.socket.shutdown(socket.SHUT_WR)
        replies = [proxy.receive() for _ in range(2 * len(keys) + 1)]
    expect_equal(replies[-1], [keys[0].encode(), b"x"], "the reply to BLPOP")


def body(options: argparse.Namespace) -> None:
    checks = [own_errors, long_replies, order, stale_reads, closed_connection, shared_entries]
    checks += [repeated_pipelines, new_scripts, common_keys, own_slots, divided_by_move]
    checks += [half_closed_connection, key_order, hanging_group]
    with Sharded(3, 4, election_timeout=3000) as cluster:
        run_checks(select_checks(checks, options.names), cluster.start())


if __name__ == "__main__":
    run(__doc__, body, add_check_names, limit=400)
