# SPDX-License-Identifier: Apache-2.0
"""Databases 1 to 15 of a sharded cluster behave as in an unsharded one, also while they move."""

# [test]
# topic = "sharding"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 20
# release_seconds = 60
# settings = ["io-threads", "cold"]
# arguments.nightly = "--fields 200000"

import argparse
import itertools
import random
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from functools import partial, update_wrapper

import _harness  # noqa: F401
import environment
import wire
from across_groups import Repeater, mset
from cluster import Cluster, expect, wait_until
from script import run
from sharded import (
    SLOTS,
    TIMEOUT,
    Sharded,
    add_check_names,
    download_backup,
    expect_equal,
    expect_error,
    expect_reply,
    fields,
    pipeline,
    run_checks,
    select_checks,
    with_http,
)

environment.require_tools("redis-cli")
DATABASES = (0, 1, 2, 5)
FILL = "for i = 1, 300 do redis.call('SETRANGE', i, 200000, 'x') end"


def connect(cluster, database, node=1):
    connection = cluster.proxy(cluster.node(node), TIMEOUT)
    connection.call("SELECT", database)
    return connection


def url(cluster):
    """The database in a URL is the one that is flushed, on both ports."""
    node = cluster.node(1)
    with connect(cluster, 0) as zero, connect(cluster, 1) as one:
        for port in (cluster.proxy_port(node), node.client_port):
            for connection in (zero, one):
                connection.call("MSET", "a", 1, "b", 2)
            command = ["redis-cli", "-u", f"redis://127.0.0.1:{port}/1", "flushdb"]
            subprocess.run(command, check=True, capture_output=True, timeout=TIMEOUT)
            expect_reply(zero, "EXISTS a b", 2)
            expect_reply(one, "DBSIZE", 0)


def scripts(cluster):
    """A script sees all keys of its database. In database 0 it gets an error and is undone."""
    script = (
        "for i = 1, 100 do redis.call('SET', ARGV[1] .. i, i) end return #redis.call('KEYS', '*')"
    )
    with connect(cluster, 0) as zero, connect(cluster, 1) as one:
        zero.call("FLUSHALL")
        expect_reply(one, ["EVAL", script, 0, "key"], 100)
        expect_error(zero, ["EVAL", script, 1, "{a}", "{a}"], "use one of the databases 1 to 15")
        expect_reply(zero, "DBSIZE", 0)
        expect_error(
            one, ["EVAL", f"redis.call('SELECT', 5) {script}", 0, "a"], "only the database"
        )


def large_values(cluster):
    """The size of a value matters only to a command across groups."""
    with connect(cluster, 1) as one:
        pipeline(one, [["FLUSHALL"], ["SETRANGE", "a", 4_500_000, "x"], ["RENAME", "a", "b"]])
        for command in ("MOVE b 2", "SWAPDB 1 2"):
            expect_error(one, command, "TOOLARGE")
        expect_reply(one, "STRLEN b", 4_500_001)


def flush_once(cluster):
    """A repeated flush with the same token keeps the writes in between."""
    for database in (0, 1):
        with connect(cluster, database) as connection:
            for name in ("FLUSHALL", "FLUSHDB"):
                flush = ["KV.IDEM", f"{name}{database}", name]
                commands = [["SET", "b", 1], flush, ["SET", "a", 1], flush, ["KEYS", "*"]]
                expect_equal(pipeline(connection, commands)[-1], [b"a"], f"the keys after {name}")


def moving(cluster):
    """Writers, blocked clients, tokens, watchers and notifications follow a database."""
    with (
        connect(cluster, 3) as one,
        connect(cluster, 3, 2) as writer,
        connect(cluster, 3, 3) as worker,
        connect(cluster, 3, 4) as watcher,
        connect(cluster, 0, 4) as listener,
    ):
        listener.call("CONFIG", "SET", "notify-keyspace-events", "KA")
        listener.call("SUBSCRIBE", "__keyspace@3__:last")
        pipeline(one, [["SET", f"key:{number}", "x" * 200] for number in range(3000)])
        expect_reply(one, "KV.IDEM token INCR once", 1)
        watcher.call("KV.WATCH", "PREFIX", "last")
        worker.send("BLPOP", "high", "low", 0)
        one.call("WATCH", "once")
        with Repeater(lambda: writer.call("INCR", "count")) as writes:
            for _ in range(3):
                cluster.move_database(3)
                writes.wait_steps(2)
        replies = pipeline(one, [["MULTI"], ["RPUSH", "low", "job"], ["GET", "count"], ["EXEC"]])
        expect_equal(replies[-1], [1, str(writes.count).encode()], "the transaction")
        expect_equal(worker.receive(), [b"low", b"job"], "the job")
        expect_reply(one, "KV.IDEM token INCR once", 1)
        expect_reply(one, "DBSIZE", 3002)
        one.call("SET", "last", "value")
        wait_until("the change", lambda: b"value" in watcher.receive(), TIMEOUT)
        expect_equal(listener.receive()[2], b"set", "the notification")


def random_command():
    key, other = random.choices("abcdef", k=2)
    one, two = random.choices(DATABASES, k=2)
    usual = f"""INCR {key}, RPUSH {key} {other}, GET {key}, SELECT {one}, SELECT {two}, DBSIZE,
        MOVE {key} {one}, COPY {key} {other} DB {one} REPLACE, RENAME {key} {other},
        LLEN {key}, MSET {key} 1 {other} 5, SWAPDB {one} {two}, EXISTS a b c d"""
    return random.choice([*usual.split(",") * 4, "FLUSHDB", "FLUSHALL"]).split()


def like_unsharded(cluster):
    """Random commands and transactions across databases get the replies of an unsharded cluster."""

    def exchange(connection, commands):
        connection.send_bytes(b"".join(wire.encode(*command) for command in commands))
        return repr([connection.receive() for _ in commands])

    with (
        Cluster(1) as plain,
        plain.start().leader().connect(TIMEOUT) as reference,
        connect(cluster, 0) as proxy,
        Repeater(lambda: cluster.move_database(1), 0.5),
    ):
        proxy.call("FLUSHALL")
        for _ in range(150):
            commands = [random_command() for _ in range(4)]
            if random.random() < 0.5:
                commands = [["MULTI"], *commands, ["EXEC"]]
            expect_equal(exchange(proxy, commands), exchange(reference, commands), str(commands))


def removal(cluster):
    """The databases of a removed group go to the others."""
    with connect(cluster, 7) as connection:
        connection.call("SET", "a", 7)
        cluster.admin("REMOVE", cluster.database_owner(7).id)
        cluster.settle()
        expect_reply(connection, "GET a", b"7")
    expect(len(cluster.groups()) == 3, f"the group remains: {cluster.groups()}")


def busy_writers(_):
    """A database moves although a client changes thousands of keys in each iteration."""
    with Sharded(1, 2) as cluster, connect(cluster.start(), 1) as one:
        pipeline(one, [["SETRANGE", number, 100_000, "x"] for number in range(30)])

        def send(number):
            keys = [f"{number}:{key}" for key in range(8000)]
            block = [["MULTI"], mset(keys, 1), ["DEL", *keys], ["EXEC"]]
            one.send_bytes(b"".join(wire.encode(*command) for command in block))

        for number in range(3):
            send(number)
        cluster.admin("MOVEDB", 1, 2)
        for number in itertools.count(3):
            send(number)
            expect_equal([one.receive() for _ in range(4)][-1], ["OK", 8000], "the transaction")
            if number % 5 == 0 and cluster.database_owner(1).id == 2:
                break
            expect(number < 300, "the copy does not catch up")


def backup_while_moving(_):
    """A backup does not wait for a database whose copy busy clients slow down."""
    with with_http(Sharded(1, 2)) as cluster, connect(cluster.start(), 1) as one:
        one.call("EVAL", FILL, 0)
        files = [cluster.folder / name for name in ("kvcli.kvd", "http.kvd")]
        # Each script delays a chunk by about 100 ms, in any kind of build.
        start = time.monotonic()
        one.call("EVAL", "for i = 1, 1e6 do end", 0)
        script = f"for i = 1, {int(1e5 / (time.monotonic() - start))} do end"
        has_started = threading.Event()

        def by_kvcli():
            cluster.kvcli("snapshot", "save", files[0])

        def by_http():
            files[1].write_bytes(download_backup(cluster.node(1), has_started.set))

        for source, save, is_downloading in (
            (1, by_kvcli, lambda: list(cluster.folder.glob("*.group*"))),
            (2, by_http, has_started.is_set),
        ):
            with (
                ThreadPoolExecutor(1) as pool,
                Repeater(lambda: pipeline(one, [["EVAL", script, 0]] * 4)),
            ):
                cluster.admin("MOVEDB", 1, 3 - source)
                wait_until("the move", lambda: cluster.progress()["moves"], TIMEOUT)
                backup = pool.submit(save)
                wait_until("the download", is_downloading, TIMEOUT)
                expect_equal(cluster.database_owner(1).id, source, "the owner during the backup")
            backup.result()
            cluster.settle()
        for file in files:
            with Sharded(1, 1) as restored:
                cluster.kvcli("snapshot", "restore", file, "--data-dir", restored.node(1).data)
                restored.start().settle()
                with connect(restored, 1) as copy:
                    expect_reply(copy, "DBSIZE", 300)


def one_move_at_once(_):
    """Databases move one after the other, because a node has room for one copy."""
    with Sharded(1, 4) as cluster:
        cluster.start().admin("PAUSE", 60_000)
        for database in (1, 3):
            with connect(cluster, database) as connection:
                connection.call("EVAL", FILL, 0)
            cluster.admin("MOVEDB", database, cluster.database_owner(database + 1).id)
        cluster.admin("PAUSE", 0)
        counts = []

        def is_done():
            progress = cluster.progress()
            counts.append(len(progress["moves"]))
            return progress["settled"]

        wait_until("the moves", is_done, TIMEOUT, 0.005)
        expect_equal(max(counts), 1, "the most moves at once")


def cluster_client_flush(cluster):
    """FLUSHALL on every master empties all databases, and FLUSHDB only database 0."""
    with cluster.proxy() as proxy, cluster.cluster_client() as client:
        for flush, left in ((client.flushdb, [0] + [1] * 15), (client.flushall, [0] * 16)):
            pipeline(proxy, [it for n in range(16) for it in (["SELECT", n], ["SET", "a", 1])])
            flush()
            counts = pipeline(
                proxy, [it for n in range(16) for it in (["SELECT", n], ["EXISTS", "a"])]
            )
            expect_equal(counts[1::2], left, "the keys of each database")


def one_group(_):
    """The client port of a cluster with one group flushes all databases."""
    with Sharded(1, 2) as cluster:
        cluster.start().admin("REMOVE", 1)
        cluster.settle()
        with connect(cluster, 1) as one, cluster.node(1).connect(TIMEOUT) as plain:
            one.call("SET", "a", 1)
            plain.call("FLUSHALL")
            expect_reply(one, "DBSIZE", 0)


def cancelled(_):
    """Databases stay in the directory after a cancel, until the next rebalance."""

    def is_moving():
        return any(fields(move)["database"] == 15 for move in cluster.progress()["moves"])

    with Sharded(1, 1) as cluster:
        with connect(cluster.start(), 15) as last:
            last.call("EVAL", FILL, 0)
        cluster.admin("ADD", 1, "CONFIRM")
        wait_until("the move of database 15", is_moving, TIMEOUT, 0.001)
        cluster.admin("CANCEL")
        cluster.admin("MOVE", 0, SLOTS - 1, 1)
        cluster.settle()
        expect_equal(cluster.database_owner(15).id, 0, "the owner of database 15")
        with connect(cluster, 0) as zero, connect(cluster, 0) as watcher:
            zero.call("SET", "a", 1)
            watcher.call("KV.WATCH", "SINCE", "NOW")
            watcher.receive()
            zero.call("MOVE", "a", 15)
            event = watcher.receive()
            expect(b"deleted" in event, f"the event of a move to the directory: {event}")
        cluster.admin("REBALANCE")
        cluster.settle()
        expect_equal([group.id for group in cluster.groups()], [1, 2], "the groups with keys")


def large_keys(cluster, field_count):
    """A huge hash with a field TTL, and a large string, move at the first attempt under writes."""
    length, counter = 8 * field_count, itertools.count(1)
    is_done = threading.Event()

    def write():
        with connect(cluster, 1, node=2) as writer:
            while True:
                number = next(counter)
                writer.call("APPEND", "string", "x")
                writer.call("SETRANGE", "string", number * 7919 % length, "y")
                writer.call("HINCRBY", "hash", 1, 1)
                if is_done.is_set():
                    return number

    with connect(cluster, 1) as proxy, ThreadPoolExecutor(1) as pool:
        proxy.call("FLUSHDB")
        for start in range(0, field_count, 5000):
            numbers = range(start, min(field_count, start + 5000))
            proxy.call("HSET", "hash", *(word for number in numbers for word in (number, 0)))
        proxy.call("HEXPIRE", "hash", 100_000, "FIELDS", 1, 0)
        proxy.call("SETRANGE", "string", length - 1, "x")
        earlier = cluster.progress()["last_move"]
        writes = pool.submit(write)
        try:
            cluster.move_database(1)
        finally:
            is_done.set()
        count = writes.result()
        expect_equal(cluster.progress()["last_move"] - earlier, 1, "the number of attempts")
        expect_reply(proxy, "HLEN hash", field_count)
        expect_reply(proxy, "HGET hash 1", b"%d" % count)
        expect(proxy.call("HTTL", "hash", "FIELDS", 1, 0)[0] > 0, "the field has lost its TTL")
        wanted = bytearray(length - 1) + b"x" * (count + 1)
        for number in range(1, count + 1):
            wanted[number * 7919 % length] = ord("y")
        expect(proxy.call("GET", "string") == wanted, "the string has lost a write")
        proxy.call("FLUSHDB")


CHECKS = [
    url,
    cluster_client_flush,
    scripts,
    large_values,
    flush_once,
    moving,
    like_unsharded,
    removal,
]
CHECKS += [busy_writers, backup_while_moving, one_move_at_once, one_group, cancelled]


def body(options: argparse.Namespace) -> None:
    sized = update_wrapper(partial(large_keys, field_count=options.fields), large_keys)
    with Sharded(4, 4) as cluster:
        run_checks(select_checks([*CHECKS, sized], options.names), cluster.start())
        cluster.wait_replicas_equal()


def add_options(parser: argparse.ArgumentParser) -> None:
    add_check_names(parser)
    parser.add_argument("--fields", type=int, default=4_000_000, help="the size of the huge hash")


if __name__ == "__main__":
    run(__doc__, body, add_options, limit=900)
