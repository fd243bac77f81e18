# SPDX-License-Identifier: Apache-2.0
"""Retries, sessions, Pub/Sub and the operator's commands mean the same with several groups."""

# [test]
# topic = "sharding"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 55
# cores = 0.25
# settings = ["io-threads", "cold"]
# mode = "sharded"

import argparse
import hashlib
import json
import re

import _harness  # noqa: F401
import redis
import wire
from cluster import expect, wait_until
from script import run
from sharded import (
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

DATABASES = (0, 1)


def spread(cluster: Sharded, name: str) -> list[str]:
    """One key in each group."""
    return [group.key(name) for group in cluster.groups()]


def transaction(connection: wire.Wire, *commands: list[object]) -> list[object]:
    return pipeline(connection, [["MULTI"], *commands, ["EXEC"]])[-1]


def flushes(cluster: Sharded) -> None:
    """A flush with a token or a session takes effect once, on both ports."""
    keys = spread(cluster, "f")
    with cluster.proxy() as proxy, cluster.members[1].connect(15) as direct:
        session, number = proxy.call("KV.SESSION", "NEW"), 0
        for database in DATABASES:
            proxy.call("SELECT", database)
            direct.call("SELECT", database)
            for sender, flush in [(s, f) for s in (proxy, direct) for f in ("FLUSHALL", "FLUSHDB")]:
                number += 1
                for identity in (["KV.IDEM", f"flush-{number}"], ["KV.ONCE", session, number]):
                    for count in (0, len(keys)):
                        pipeline(proxy, [["SET", key, 1] for key in keys])
                        sender.call(*identity, flush)
                        expect_reply(proxy, "DBSIZE", count)


def sessions(cluster: Sharded) -> None:
    """Invented and closed sessions are refused, also in transactions across groups."""
    a, b, c = spread(cluster, "s")
    with cluster.proxy() as proxy, cluster.proxy(cluster.members[1]) as other:
        for database in DATABASES:
            proxy.call("SELECT", database)
            session = proxy.call("KV.SESSION", "NEW") + 1
            writes = (f"INCR {a}", f"MSET {b} 5 {a} 5", f"INCR {c}", "FLUSHALL")
            for write in writes:
                expect_error(proxy, f"KV.ONCE {session} 1 {write}", "NOSESSION")
            expect_reply(proxy, "KV.SESSION NEW", session)
            expect_reply(proxy, f"KV.ONCE {session} 1 INCR {a}", 1)
            other.call("KV.SESSION", "CLOSE", session)
            for write in writes:
                expect_error(proxy, f"KV.ONCE {session} 2 {write}", "NOSESSION")
            expect_reply(proxy, f"KV.ONCE {session} 1 INCR {a}", 1)
            expect_reply(proxy, f"MGET {a} {b} {c}", [b"1", None, None])


def renewal(cluster: Sharded) -> None:
    """Writes to one group keep a session open for the others, while an idle session expires."""
    a, b, _ = spread(cluster, "r")
    with cluster.proxy() as proxy:
        busy, idle = (proxy.call("KV.SESSION", "NEW", "TTL", 1) for _ in range(2))
        end = int(proxy.call("TIME")[0]) + 18

        def has_time_passed() -> bool:
            expect_reply(proxy, f"KV.ONCE {busy} 1 INCR {a}", 1)
            return int(proxy.call("TIME")[0]) >= end

        wait_until("the lifetime is over", has_time_passed, TIMEOUT, interval=0.5)
        expect_error(proxy, f"KV.ONCE {idle} 1 INCR {b}", "NOSESSION")
        expect_reply(proxy, f"KV.ONCE {busy} 2 INCR {b}", 1)


def messages(cluster: Sharded) -> None:
    """PUBLISH counts its receivers in a transaction, and is not repeated for a token."""
    keys = spread(cluster, "m")
    with cluster.proxy() as proxy, cluster.proxy() as subscriber:
        subscriber.call("SUBSCRIBE", "news")
        cluster.wait_caught_up(TIMEOUT)
        for database in DATABASES:
            proxy.call("SELECT", database)
            for _ in range(2):
                proxy.call("KV.IDEM", f"publish-{database}", "PUBLISH", "news", "once")
            expect_equal(subscriber.receive()[2], b"once", "the message")
            for used in (keys[:1], keys):
                replies = transaction(proxy, *(["INCR", k] for k in used), ["PUBLISH", "news", "x"])
                expect_equal(replies[-1], 1, "the receivers")
                expect_equal(subscriber.receive()[2], b"x", "the message")


def shard_channels(cluster: Sharded) -> None:
    """One SSUBSCRIBE takes channels of all groups, and a script in database 1 reaches each."""
    channels = [name.encode() for name in spread(cluster, "c")]
    with cluster.proxy() as proxy, cluster.proxy() as subscriber:
        subscriber.send("SSUBSCRIBE", *channels)
        for count, channel in enumerate(channels, 1):
            expect_equal(subscriber.receive(), [b"ssubscribe", channel, count], "the confirmation")
        proxy.call("SELECT", 1)
        for channel in channels:
            proxy.call("EVAL", "return redis.call('SPUBLISH', ARGV[1], 'x')", 0, channel)
            expect_equal(subscriber.receive(), [b"smessage", channel, b"x"], "the message")


def keyspace(cluster: Sharded) -> None:
    """INFO counts all keys on every proxy port, and each key on one client port."""
    with cluster.proxy() as proxy:
        pipeline(proxy, [["FLUSHALL"], *(["SET", key, 1] for key in spread(cluster, "k"))])
        pipeline(proxy, [["SELECT", 1], ["SET", "k", 1, "EX", 1000]])
    wanted = rb"# Keyspace\r\ndb0:keys=3,expires=0,avg_ttl=0\r\n"
    wanted += rb"db1:keys=1,expires=1,avg_ttl=\d{6,7}\r\n"
    for member in cluster.members:
        with cluster.proxy(member) as proxy:
            text = proxy.call("INFO", "keyspace")
            expect(re.fullmatch(wanted, text), f"INFO keyspace is {text}")
    parts = [redis.Redis(m.host, m.client_port).info("keyspace") for m in cluster.members]
    expect_equal(sum(d["keys"] for part in parts for d in part.values()), 4, "the sum")


def definitions(cluster: Sharded) -> None:
    """SCRIPT and FUNCTION work inside MULTI."""
    a, b, _ = spread(cluster, "d")
    with cluster.proxy() as proxy:
        for database in DATABASES:
            proxy.call("SELECT", database)
            script = f"return redis.call('INCR', KEYS[1]) -- {database}"
            name = hashlib.sha1(script.encode()).hexdigest().encode()
            exists, load = ["SCRIPT", "EXISTS", name], ["SCRIPT", "LOAD", script]
            replies = transaction(proxy, ["INCR", b], exists, load, ["EVALSHA", name, 1, a], exists)
            expect_equal(replies, [1, [0], name, 1, [1]], "the replies")
            code = f"#!lua name=l\nredis.register_function('f', function() return {database} end)"
            replies = transaction(
                proxy, ["FUNCTION", "FLUSH"], ["PING"], ["FUNCTION", "LOAD", code]
            )
            expect_equal(replies, ["OK", "PONG", b"l"], "the replies")
            pipeline(proxy, [["MULTI"], ["FUNCTION", "FLUSH"], ["INCR", a]])
            expect_error(proxy, "EXEC", "cannot use keys")
            expect_reply(proxy, f"FCALL f 1 {a}", database)


def dropped_index(cluster: Sharded) -> None:
    """FT.DROPINDEX with DD deletes the index's keys in all groups, once for a token."""
    keys = spread(cluster, "doc")
    with cluster.proxy() as proxy:
        proxy.call("HSET", "other", "n", 1)
        expect_error(proxy, "FT.DROPINDEX i DD", "")
        for count, indexes in ((1, []), (4, [b"i"])):
            expect_reply(proxy, "FT.CREATE i PREFIX 1 doc SCHEMA n NUMERIC", "OK")
            pipeline(proxy, [["HSET", key, "n", 1] for key in keys])
            expect_reply(proxy, "KV.IDEM drop FT.DROPINDEX i DD", "OK")
            expect_reply(proxy, ["EXISTS", "other", *keys], count)
            expect_reply(proxy, "FT._LIST", indexes)


def denials(cluster: Sharded) -> None:
    """A denial inside a script is in the ACL LOG of every node."""
    with cluster.proxy() as proxy:
        expect_reply(proxy, "ACL SETUSER limited on >pw ~* +eval", "OK")
        proxy.call("AUTH", "limited", "pw")
        expect_error(proxy, ["EVAL", "return redis.call('GET', KEYS[1])", 1, "k"], "")
    for member in cluster.members:
        with cluster.proxy(member) as proxy:
            entries = wait_until("an entry", lambda p=proxy: p.call("ACL", "LOG"), TIMEOUT)
            expect_equal(fields(entries[0])["count"], 1, "the number of denials")


def saves(cluster: Sharded) -> None:
    """SAVE, BGSAVE and BGREWRITEAOF write a snapshot of each of the node's replicas."""
    member = cluster.members[0]
    replicas = 1 + sum(member.id in group.members for group in cluster.groups())
    with cluster.proxy(member) as proxy:
        for command in ("SAVE", "BGSAVE", "BGREWRITEAOF"):
            pipeline(proxy, [["PUBLISH", "c", 1], *(["INCR", k] for k in spread(cluster, "v"))])
            before = set(member.data.rglob("*.state"))
            proxy.call(command)
            wait_until(
                "the save has ended",
                lambda: member.info("persistence", 15)["rdb_bgsave_in_progress"] == "0",
                TIMEOUT,
            )
            folders = {path.parent for path in set(member.data.rglob("*.state")) - before}
            expect_equal(len(folders), replicas, f"the snapshots of {command}")


def http_backup(cluster: Sharded) -> None:
    """GET /v1/snapshot returns a backup of all groups, from which a cluster can be restored."""
    keys, value = spread(cluster, "b"), bytes(range(256)) * 1500
    with cluster.proxy() as proxy:
        pipeline(proxy, [["FLUSHALL"], *(["SET", key, value] for key in keys)])
        pipeline(proxy, [["SELECT", 1], ["SET", "b", 1]])
    file = cluster.members[0].folder / "http.kvd"
    file.write_bytes(download_backup(cluster.members[-1]))
    wait_until("moves continue", lambda: not cluster.progress()["paused"], TIMEOUT, interval=0.5)
    with Sharded(size=1) as restored:
        cluster.kvcli("snapshot", "restore", file, "--data-dir", restored.members[0].data)
        with restored.start().proxy() as proxy:
            expect_reply(proxy, ["MGET", *keys], [value] * len(keys))
            expect_equal(pipeline(proxy, [["SELECT", 1], ["GET", "b"]])[1], b"1", "database 1")


def sentinel(cluster: Sharded) -> None:
    """A Sentinel client finds a master and replicas that serve all keys."""
    keys = spread(cluster, "n")
    client = redis.Sentinel([(m.host, m.client_port) for m in cluster.members], socket_timeout=15)
    master, replica = client.master_for("kvd"), client.slave_for("kvd")
    master.mset(dict.fromkeys(keys, 1))
    expect_equal(replica.mget(keys), [b"1"] * 3, "the values")
    expect_equal((master.role()[0], replica.role()[0]), (b"master", b"slave"), "the roles")


def checks(cluster: Sharded) -> None:
    """The hashes and the consistency check of kvcli cover every group."""

    def hashes() -> set[tuple[int, str]]:
        cluster.wait_replicas_equal()
        nodes = json.loads(cluster.kvcli("-w", "json", "endpoint", "hash"))
        return {(row["group"], row["hash"]) for node in nodes for row in node["groups"]}

    before = hashes()
    text = cluster.kvcli("check", "consistency", "--seconds", 0.1, "-c", 1)
    expect("Skipped" not in text, text)
    after = hashes()
    expect_equal({group for group, _ in after - before}, {1, 2, 3}, "the changed groups")
    with cluster.proxy() as proxy:
        pipeline(proxy, [["SELECT", 1], ["INCR", "hashed"]])
    expect(hashes() != after, "a write to database 1 has changed no hash")


def voters(cluster: Sharded) -> None:
    """The directory survives two failures in turn, says when it has no majority, and recovers."""
    first, *others = cluster.members

    def wait_voters(wanted: str) -> None:
        wait_until(f"the voters {wanted}", lambda: first.info()["raft_voters"] == wanted, TIMEOUT)

    cluster.kill(4)
    wait_voters("1,2,3")
    cluster.settle()
    cluster.kill(3)
    cluster.admin("PAUSE", 0)
    cluster.kill(2)
    cluster.wait_warning("the directory has no majority")
    cluster.restart(*others)
    wait_voters("1,2,3,4")


def without_directory(_: Sharded) -> None:
    """A session that a group knows needs no directory, and INFO says that groups are missing."""
    with Sharded(size=2, groups=4, replicas=1) as cluster, cluster.start().proxy() as proxy:
        a, b = (group.key("k") for group in cluster.groups() if group.members == [1])
        known, unused = (proxy.call("KV.SESSION", "NEW") for _ in range(2))
        expect_reply(proxy, f"KV.ONCE {known} 1 INCR {a}", 1)
        cluster.kill(2)
        for write in (f"INCR {a}", f"DEL {a} {b}"):
            expect_error(proxy, f"KV.ONCE {unused} 1 {write}", "not executed")
        expect_reply(proxy, f"KV.ONCE {known} 2 INCR {a}", 2)
        expect_reply(proxy, f"KV.ONCE {known} 3 DEL {a} {b}", 1)
        expect(b"kvd_keyspace_incomplete:1" in proxy.call("INFO"), "INFO claims to be complete")


def confirmation(_: Sharded) -> None:
    """The warning before a cluster is sharded lists what stops working, and nothing that works."""
    with Sharded(size=1, groups=1) as cluster:
        text = cluster.start().kvcli("group", "add", code=1)
    for lost in ("declared keys", "SORT patterns", "4 MiB", "SCAN"):
        expect(lost in text, f"the warning lacks {lost}: {text}")
    for kept in ("SELECT", "SENTINEL", "SAVE", "SYNC", "HTTP"):
        expect(kept not in text, f"the warning names {kept}: {text}")


CHECKS = [
    flushes,
    sessions,
    renewal,
    messages,
    shard_channels,
    keyspace,
    definitions,
    dropped_index,
    denials,
    saves,
    http_backup,
    sentinel,
    checks,
    voters,
    without_directory,
    confirmation,
]


def body(arguments: argparse.Namespace) -> None:
    with Sharded(size=4, replace_after="5s") as cluster:
        run_checks(select_checks(CHECKS, arguments.names), with_http(cluster).start())


if __name__ == "__main__":
    run(__doc__, body, add_check_names, limit=400)
