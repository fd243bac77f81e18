# SPDX-License-Identifier: Apache-2.0
"""Stock clients use a cluster of three nodes and four groups, on the client and proxy ports."""

# [test]
# topic = "sharding"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 5
# cores = 0.5
# settings = ["io-threads", "cold"]

import argparse
import hashlib
import subprocess

import _harness  # noqa: F401
import environment
import redis
import wire
from cluster import expect, wait_until
from script import run
from sharded import (
    SLOTS,
    Sharded,
    add_check_names,
    expect_equal,
    expect_error,
    expect_reply,
    fields,
    pipeline,
    run_checks,
    select_checks,
    slot_of,
)

environment.require_tools("redis-cli")

KEYS = sorted(f"key:{number}" for number in range(200))
LIBRARY = """#!lua name=counters
redis.register_function('add', function(keys) return redis.call('INCRBY', keys[1], %d) end)"""


def redis_cli(*words: object, text: str = "") -> str:
    command = ["redis-cli", *map(str, words)]
    done = subprocess.run(
        command, input=text, check=False, capture_output=True, text=True, timeout=30
    )
    expect(done.returncode == 0, f"{command} exited with {done.returncode}: {done.stdout}")
    return done.stdout


def fill(cluster: Sharded) -> None:
    with cluster.proxy() as proxy:
        pipeline(proxy, [["FLUSHALL"], *(["SET", key, key] for key in KEYS)])


def command_line(cluster: Sharded) -> None:
    """redis-cli --cluster check finds nothing wrong, and redis-cli -c follows redirections."""
    fill(cluster)
    for member in cluster.members:
        output = redis_cli("--cluster", "check", f"{member.host}:{member.client_port}")
        for line in ("All nodes agree", "All 16384 slots covered", f"{len(KEYS)} keys in 3"):
            expect(line in output, f"redis-cli --cluster check lacks '{line}': {output}")
        commands = "".join(f"GET {key}\n" for key in KEYS[:20])
        lines = redis_cli("-c", "-p", member.client_port, text=commands).splitlines()
        values = [line for line in lines if not line.startswith("-> Redirected")]
        expect_equal(values, KEYS[:20], "the output of redis-cli -c")


def redirections(cluster: Sharded) -> None:
    """Only a group's leader serves its keys on the client port. The others reply MOVED."""
    for group in cluster.groups():
        key, leader = group.key("moved"), cluster.node(group.leader)
        moved = f"MOVED {slot_of(key)} {leader.host}:{leader.client_port}"
        for member in cluster.members:
            with member.connect() as connection:
                expect_reply(connection, f"CLUSTER KEYSLOT {key}", slot_of(key))
                if member is leader:
                    expect_reply(connection, f"SET {key} value", "OK")
                    expect_reply(connection, f"CLUSTER COUNTKEYSINSLOT {slot_of(key)}", 1)
                    listing = f"CLUSTER GETKEYSINSLOT {slot_of(key)} 10"
                    expect_reply(connection, listing, [key.encode()])
                    continue
                for command in ("GET {}", "SET {} 1", "BLPOP {} 1", "WATCH {}", "SSUBSCRIBE {}"):
                    expect_error(connection, command.format(key), moved)
                expect_reply(connection, "MULTI", "OK")
                expect_error(connection, f"INCR {key}", moved)
                expect_error(connection, "EXEC", "EXECABORT")
        for member in cluster.members:
            with member.connect() as connection:
                expect_reply(connection, "READONLY", "OK")
                connection.send("EXISTS", key)
                expect(connection.receive() in (0, 1), "a READONLY client was redirected")


def cross_slot(cluster: Sharded) -> None:
    """Only the client port refuses keys in different slots."""
    leader = cluster.node(cluster.owner("{tag}").leader)
    for connection in (cluster.proxy(), leader.connect()):
        with connection:
            undeclared = ["EVAL", "return redis.call('SET', 'a', 1)", 1, "{tag}"]
            expect_error(connection, undeclared, "outside the slot")
            expect_reply(connection, "MSET {tag}a 1 {tag}b 2", "OK")
            commands = [["MULTI"], ["INCR", "{tag}a"], ["INCR", "{tag}b"], ["EXEC"]]
            expect_equal(pipeline(connection, commands)[-1], [2, 3], "EXEC")
    with cluster.proxy() as proxy, leader.connect() as connection:
        for command, reply in {
            "MSET a 1 b 2": "OK",
            "MGET a b": [b"1", b"2"],
            "RENAME a b": "OK",
            "DEL a b": 1,
            "WATCH a b": "OK",
            "BLPOP a b 0.01": None,
            "EVAL return(1) 2 a b": 1,
        }.items():
            expect_error(connection, command, "CROSSSLOT")
            expect_reply(proxy, command, reply)
        pipeline(connection, commands[:2])
        expect_error(connection, "INCR a", "CROSSSLOT")
        expect_error(connection, "EXEC", "EXECABORT")
        expect_reply(connection, "MGET {tag}a {tag}b", [b"2", b"3"])


def topology(cluster: Sharded) -> None:
    """On every node, CLUSTER SLOTS, SHARDS and NODES give each slot to its group's leader."""

    def by_slot(ranges: list[tuple[int, int, int]]) -> list[int]:
        expect_equal(sum(last - first + 1 for first, last, _ in ranges), SLOTS, "the slot count")
        return [port for first, last, port in sorted(ranges) for _ in range(first, last + 1)]

    wanted = by_slot(
        [(*r, cluster.node(g.leader).client_port) for g in cluster.groups() for r in g.slots]
    )
    for member in cluster.members:
        with member.connect() as connection:
            slots, shards, nodes, info, identifier = pipeline(
                connection, [["CLUSTER", w] for w in ("SLOTS", "SHARDS", "NODES", "INFO", "MYID")]
            )
        lines = [line.split() for line in nodes.decode().splitlines()]
        views = {
            "SLOTS": [(first, last, master[1]) for first, last, master, *_ in slots],
            "SHARDS": [
                (first, last, fields(shard["nodes"][0])["port"])
                for shard in map(fields, shards)
                for first, last in zip(shard["slots"][::2], shard["slots"][1::2], strict=True)
            ],
            "NODES": [
                (int(bounds[0]), int(bounds[-1]), int(line[1].split("@")[0].split(":")[1]))
                for line in lines
                for bounds in (word.split("-") for word in line[8:])
            ],
        }
        for name, ranges in views.items():
            expect(by_slot(ranges) == wanted, f"CLUSTER {name} differs from KV.GROUP: {ranges}")
        own = [line[0] for line in lines if "myself" in line[2]]
        expect_equal(own, [identifier.decode()], "the node that is 'myself'")
        expect(b"cluster_state:ok" in info, f"CLUSTER INFO is {info}")
        expect_equal(member.info("cluster")["cluster_enabled"], "1", "cluster_enabled")


def cluster_client(cluster: Sharded) -> None:
    """redis-py's cluster client reads, writes, pipelines, scans and flushes, in RESP2 and RESP3."""
    for protocol in (2, 3):
        with cluster.cluster_client(protocol=protocol, decode_responses=True) as client:
            client.flushall()
            client.mset_nonatomic({key: key for key in KEYS})
            expect_equal(client.mget_nonatomic(KEYS), KEYS, "MGET")
            expect_equal(sorted(client.scan_iter(count=30)), KEYS, "SCAN")
            expect_equal(sorted(client.keys(target_nodes=client.PRIMARIES)), KEYS, "KEYS")
            expect_equal(client.dbsize(target_nodes=client.PRIMARIES), len(KEYS), "DBSIZE")
            with client.pipeline() as commands:
                for key in KEYS:
                    commands.append(key, "!").get(key)
                expect_equal(commands.execute()[1::2], [f"{k}!" for k in KEYS], "a pipeline")
            with client.pipeline(transaction=True) as commands:
                replies = commands.incr("{t}a").incr("{t}b").execute()
                expect_equal(replies, [1, 1], "a transaction")
            with client.lock("lock", timeout=10):
                expect(not client.lock("lock").acquire(blocking=False), "a lock has two holders")


def whole_keyspace(cluster: Sharded) -> None:
    """On the proxy port, SCAN, KEYS, DBSIZE, RANDOMKEY and FLUSHALL cover all groups."""
    wanted = [key.encode() for key in KEYS]
    for member in cluster.members:
        fill(cluster)
        wait_until("all groups have keys", lambda: all(g.keys for g in cluster.groups()), 10)
        with redis.Redis(port=cluster.proxy_port(member), socket_timeout=15) as client:
            expect_equal(client.dbsize(), len(KEYS), "DBSIZE")
            expect_equal(sorted(client.keys()), wanted, "KEYS")
            expect_equal(sorted(client.scan_iter(count=17)), wanted, "SCAN")
            some = [key for key in wanted if key.startswith(b"key:1")]
            expect_equal(sorted(client.scan_iter("key:1*", _type="string")), some, "SCAN MATCH")
            expect(client.randomkey() in wanted, "RANDOMKEY returned no key")
            client.flushall()
            expect_equal((client.dbsize(), client.randomkey()), (0, None), "an empty cluster")
            expect(not any(map(client.exists, KEYS[:30])), "a key has survived FLUSHALL")


def watch_keys(cluster: Sharded) -> None:
    """On the proxy port, KV.WATCH covers all groups and resumes on another node."""

    def take(watcher: wire.Wire, count: int) -> tuple[list[tuple[str, str]], bytes]:
        events = [watcher.receive() for _ in range(count)]
        return sorted((e[1].decode(), (e[3] or b"").decode()) for e in events), events[-1][2]

    fill(cluster)
    first, second, third = cluster.members
    with cluster.proxy(first) as watcher, cluster.proxy(second) as writer:
        expect_reply(watcher, "KV.WATCH PREFIX key:", "OK")
        initial = [("begin", ""), *(("key", key) for key in KEYS), ("ready", "")]
        expect_equal(take(watcher, len(initial))[0], initial, "the initial sync")
        pipeline(writer, [["SET", key, 1] for key in KEYS])
        events, revision = take(watcher, len(KEYS))
        expect_equal(events, [("set", key) for key in KEYS], "the changes")
        pipeline(writer, [["DEL", key] for key in KEYS])
    with cluster.proxy(third) as watcher:
        expect_reply(watcher, ["KV.WATCH", "PREFIX", "key:", "SINCE", revision], "OK")
        events, _ = take(watcher, len(KEYS))
        expect_equal(events, [("deleted", key) for key in KEYS], "the changes after resuming")
        unknown = revision.replace(b"-", b",999:1-")
        expect_reply(watcher, ["KV.WATCH", "PREFIX", "key:", "SINCE", unknown], "OK")
        expect_equal(watcher.receive()[1], b"begin", "resuming in a group that never existed")


def plain_pub_sub(cluster: Sharded) -> None:
    """PUBLISH reaches subscribers on all nodes, also from scripts and transactions."""
    for member in cluster.members:
        with member.connect() as subscriber, cluster.proxy(cluster.members[1]) as publisher:
            subscriber.call("SUBSCRIBE", "news")
            script = "return redis.call('PUBLISH', 'news', KEYS[1])"
            for key in (group.key("publish") for group in cluster.groups()):
                for commands in (
                    [["PUBLISH", "news", key]],
                    [["EVAL", script, 1, key]],
                    [["MULTI"], ["SET", key, 1], ["PUBLISH", "news", key], ["EXEC"]],
                ):
                    pipeline(publisher, commands)
                    message = [b"message", b"news", key.encode()]
                    expect_equal(subscriber.receive(), message, str(commands))
            expect_reply(subscriber, "PING", [b"pong", b""])


def sharded_pub_sub(cluster: Sharded) -> None:
    """SPUBLISH reaches cluster clients and proxy clients that subscribe in each group."""
    with cluster.cluster_client() as client, client.pubsub() as subscriber:
        for channel in (group.key("channel") for group in cluster.groups()):
            with cluster.proxy() as proxy:
                proxy.call("SSUBSCRIBE", channel)
                subscriber.ssubscribe(channel)
                node = client.get_node_from_key(channel)

                def next_message(node: object = node) -> dict[str, object]:
                    return wait_until(
                        "a message", lambda: subscriber.get_sharded_message(target_node=node), 10
                    )

                expect_equal(next_message()["type"], "ssubscribe", "the confirmation")
                client.spublish(channel, "hello")
                expect_equal(next_message()["data"], b"hello", "the cluster client's message")
                wanted = [b"smessage", channel.encode(), b"hello"]
                expect_equal(proxy.receive(), wanted, "the proxy client's message")
    with cluster.proxy() as proxy, cluster.proxy() as publisher:
        for command in ("SSUBSCRIBE {a}1", "SSUBSCRIBE {a}2", "SUNSUBSCRIBE {a}1"):
            proxy.call(*command.split())
        pipeline(publisher, [["SPUBLISH", "{a}1", "dropped"], ["SPUBLISH", "{a}2", "kept"]])
        expect_equal(proxy.receive()[2], b"kept", "the message after SUNSUBSCRIBE")


def selected_group(cluster: Sharded) -> None:
    """KV.GROUP SELECT directs KV.HASH to a data group until RESET."""
    node = cluster.members[0]
    with node.connect() as connection:

        def has_directory_hash() -> bool:
            # The directory may still be logging that earlier subscribers have left.
            while True:
                before, found = node.hash(), connection.call("KV.HASH")[1].decode()
                if node.hash() == before:
                    return found == before[1]

        connection.call("KV.GROUP", "SELECT", 1)
        expect(not has_directory_hash(), "KV.HASH is the directory's")
        connection.call("RESET")
        expect(has_directory_hash(), "KV.HASH is not the directory's after RESET")


def users(cluster: Sharded) -> None:
    """A user and its changes hold in every group, also inside scripts."""
    script = "return redis.call('SET', KEYS[1], 1)"
    with cluster.proxy() as admin, cluster.proxy() as user:
        expect_reply(admin, "ACL SETUSER shop on >secret ~shop* +@all", "OK")
        expect_reply(user, "AUTH shop secret", "OK")
        keys = [group.key("shop") for group in cluster.groups()]
        for key in keys:
            expect_reply(user, ["EVAL", script, 1, key], "OK")
            expect_error(user, f"GET other{key}", "NOPERM")
        with cluster.cluster_client(username="shop", password="secret") as client:
            expect_equal(client.mget_nonatomic(keys), [b"1"] * len(keys), "the user's keys")
        expect_reply(admin, "ACL SETUSER shop -set -@admin", "OK")
        for key in keys:
            expect_error(user, f"SET {key} 2", "NOPERM")
            expect_error(user, ["EVAL", script, 1, key], "can't run this command")
            expect_reply(user, f"GET {key}", b"1")
        expect_error(user, "KV.GROUP ADD 1", "NOPERM")
        expect_reply(admin, "ACL DELUSER shop", 1)


def scripts(cluster: Sharded) -> None:
    """Scripts and functions that one node loads, replaces or deletes change in every group."""
    keys = [group.key("script") for group in cluster.groups()]
    loaded, evaluated = (f"return redis.call('INCRBY', KEYS[1], {n})" for n in (1, 10))
    digests = [hashlib.sha1(script.encode()).hexdigest() for script in (loaded, evaluated)]
    with cluster.proxy() as admin, cluster.proxy(cluster.members[2]) as caller:
        expect_reply(admin, ["SCRIPT", "LOAD", loaded], digests[0].encode())
        expect_reply(admin, ["EVAL", evaluated, 1, "evaluated"], 10)
        expect_reply(admin, ["FUNCTION", "LOAD", LIBRARY % 100], b"counters")
        # A node learns of such a change when its replica of the directory applies it.
        cluster.wait_caught_up()
        for key in keys:
            expect_reply(caller, ["EVALSHA", digests[0], 1, key], 1)
            expect_reply(caller, ["EVALSHA", digests[1], 1, key], 11)
            expect_reply(caller, ["FCALL", "add", 1, key], 111)
        expect_reply(admin, ["FUNCTION", "LOAD", "REPLACE", LIBRARY % 1000], b"counters")
        expect_reply(admin, ["FCALL", "add", 1, "evaluated"], 1010)
        cluster.wait_caught_up()
        for key in keys:
            expect_reply(caller, ["FCALL", "add", 1, key], 1111)
        pipeline(admin, [["SCRIPT", "FLUSH"], ["FUNCTION", "DELETE", "counters"]])
        cluster.wait_caught_up()
        for key in keys:
            expect_error(caller, ["EVALSHA", digests[0], 1, key], "NOSCRIPT")
            expect_error(caller, ["FCALL", "add", 1, key], "Function not found")
        expect_reply(caller, ["EVAL", "return 7", 0], 7)
    with cluster.cluster_client() as client:
        digest = client.script_load(loaded)
        expect_equal([client.evalsha(digest, 1, key) for key in keys], [1112] * 4, "EVALSHA")
        client.function_load(LIBRARY % 100)
        expect_equal([client.fcall("add", 1, key) for key in keys], [1212] * 4, "FCALL")
        client.function_delete("counters")


CHECKS = [
    redirections,
    command_line,
    cross_slot,
    topology,
    cluster_client,
    whole_keyspace,
    watch_keys,
    plain_pub_sub,
    sharded_pub_sub,
    selected_group,
    users,
    scripts,
]


def body(options: argparse.Namespace) -> None:
    checks = select_checks(CHECKS, options.names)
    with Sharded(groups=4) as cluster:
        run_checks(checks, cluster.start())
        cluster.wait_replicas_equal()


if __name__ == "__main__":
    run(__doc__, body, add_check_names, limit=300)
