# SPDX-License-Identifier: Apache-2.0
"""Client-side caching, WAIT, notifications and the commands for all keys work in a sharded cluster."""

# [test]
# topic = "sharding"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 30
# cores = 0.5
# settings = ["io-threads", "cold"]

import argparse
import itertools

import _harness  # noqa: F401
import redis
import wire
from cluster import expect, wait_until
from redis.cache import CacheConfig
from script import run
from sharded import (
    TIMEOUT,
    Sharded,
    add_check_names,
    expect_equal,
    expect_error,
    expect_reply,
    fields,
    pipeline,
    run_checks,
    select_checks,
)
from sharded_load import contents, fill


def client_cache() -> None:
    """redis-py's cache sees every change, also after a move and a failover, on both ports."""
    with Sharded(5) as cluster:
        keys = [group.key("k") for group in cluster.start().groups()]
        port = cluster.proxy_port(cluster.node(5))
        clients = [
            cluster.cluster_client(protocol=3, cache_config=CacheConfig()),
            redis.Redis(port=port, protocol=3, cache_config=CacheConfig()),
        ]

        def reads() -> list[str | None]:
            return [m.info("commandstats").get("cmdstat_get") for m in cluster.alive]

        def change(value: bytes) -> None:
            with cluster.proxy() as proxy:
                pipeline(proxy, [["SET", key, value] for key in keys])
            for client, key in itertools.product(clients, keys):
                wait_until(f"{value} in {key}", lambda c=client, k=key: c.get(k) == value, TIMEOUT)

        def is_cached() -> bool:
            before = reads()
            return all(c.get(key) for c in clients for key in keys * 20) and reads() == before

        for value in (b"first", b"second"):
            change(value)
            wait_until("all reads come from the cache", is_cached, TIMEOUT)
        cluster.move(keys[0])
        change(b"moved")
        cluster.kill(next(g.leader for g in cluster.groups() if 5 not in g.members))
        cluster.settle()
        change(b"failed over")


def broadcast() -> None:
    """A broadcast covers all groups, can be redirected, and leaves out the client's own writes."""
    with Sharded(5) as cluster:
        groups, node = cluster.start().groups(), cluster.node(5)
        with (
            cluster.proxy(node) as listener,
            cluster.proxy(node) as owner,
            cluster.proxy() as other,
        ):
            owner.call(
                "CLIENT",
                "TRACKING",
                "ON",
                "BCAST",
                "NOLOOP",
                "REDIRECT",
                listener.call("CLIENT", "ID"),
            )
            listener.call("SUBSCRIBE", "__redis__:invalidate")
            for group in groups:
                owner.call("SET", group.key("own"), "v" * 5000)
                other.call("SET", group.key("k"), 1)
                expect_equal(listener.receive()[2], [group.key("k").encode()], "the invalidation")


def opt_in() -> None:
    """With OPTIN, as rueidis uses it, only the reads after CLIENT CACHING are tracked."""
    with Sharded() as cluster:
        group = cluster.start().groups()[0]
        plain, cached = group.key("plain"), group.key("cached")
        with (
            cluster.node(group.leader).connect(15) as listener,
            cluster.node(group.leader).connect(15) as reader,
            cluster.proxy() as writer,
        ):
            reader.call(
                "CLIENT", "TRACKING", "ON", "OPTIN", "REDIRECT", listener.call("CLIENT", "ID")
            )
            listener.call("SUBSCRIBE", "__redis__:invalidate")
            transaction = [["MULTI"], ["PTTL", cached], ["GET", cached], ["EXEC"]]
            pipeline(reader, [["GET", plain], ["CLIENT", "CACHING", "YES"], *transaction])
            pipeline(writer, [["SET", plain, 1], ["SET", cached, 1]])
            expect_equal(listener.receive()[2], [cached.encode()], "the first invalidation")


def acknowledged_numbers() -> None:
    """ACK reaches only the group of its command, and no write of a session runs twice."""
    with Sharded() as cluster, cluster.start().proxy() as proxy:
        first, second, third = (group.key("n") for group in cluster.groups())
        session = proxy.call("KV.SESSION", "NEW")
        expect_reply(proxy, f"KV.ONCE {session} 1 INCR {first}", 1)
        expect_reply(proxy, f"KV.ONCE {session} 3 ACK 2 INCR {second}", 1)
        expect_reply(proxy, f"KV.ONCE {session} 1 INCR {first}", 1)
        expect_error(proxy, f"KV.ONCE {session} 2 INCR {second}", "acknowledged")
        for _ in range(2):
            expect_reply(proxy, f"KV.ONCE {session} 2 INCR {third}", 1)


def waits() -> None:
    """WAIT and WAITAOF count the replicas of the groups that the connection has written to."""
    with Sharded(5, 2) as cluster, cluster.start().proxy(cluster.node(5)) as proxy:
        first, second = cluster.groups()
        expect_reply(proxy, "WAIT 2 0", 2)
        cluster.kill(next(node for node in first.members if node not in second.members))
        cluster.settle()
        proxy.call("SET", second.key("k"), 1)
        expect_reply(proxy, "WAIT 2 0", 2)
        expect_reply(proxy, "WAITAOF 1 2 0", [1, 2])
        proxy.call("SET", first.key("k"), 1)
        expect_reply(proxy, "WAIT 2 200", 1)
        replies = pipeline(proxy, [["MULTI"], ["INCR", "n"], ["WAIT", 1, 0], ["EXEC"]])
        expect_equal(replies[-1], [1, 1], "WAIT in a transaction")


def roles() -> None:
    """ROLE, CLUSTER REPLICAS, MYSHARDID, LINKS and the reply to a flush agree with CLUSTER NODES."""
    with Sharded(3, 2) as cluster:
        leaders = [group.leader for group in cluster.start().groups()]
        with next(m for m in cluster.members if m.id not in leaders).connect() as replica:
            role, _, port, *_ = replica.call("ROLE")
            expect_equal(role, b"slave", "the role of a node without slots")
            name = replica.call("CLUSTER", "MYID")
            expect_error(replica, ["CLUSTER", "REPLICAS", name], "not a master")
            for _ in range(2):
                expect_error(replica, "FLUSHALL", "every master")
            expect_error(replica, "CLUSTER REPLICAS nobody", "Unknown node")
            with wire.Wire(port) as master:
                lines = master.call("CLUSTER", "REPLICAS", master.call("CLUSTER", "MYID"))
                expect_equal([line.split()[0] for line in lines], [name], "the replicas")
                expect_reply(master, "CLUSTER MYSHARDID", replica.call("CLUSTER", "MYSHARDID"))
                links = [fields(link)["node"] for link in master.call("CLUSTER", "LINKS")]
                expect_equal((len(links), links.count(name)), (4, 2), "the links")


def notifications() -> None:
    """The proxy port has the keyspace events of all groups once, and a move pushes sunsubscribe."""
    with Sharded(5) as cluster:
        with cluster.start().proxy() as listener:
            listener.call("SUBSCRIBE", "__keyevent@0__:set")
            keys = sorted(fill(cluster, 90))
            expect_equal(sorted(listener.receive()[2].decode() for _ in keys), keys, "the events")
            expect_reply(listener, "PING", [b"pong", b""])
        with cluster.node(cluster.owner("news").leader).connect(15) as subscriber:
            subscriber.call("SSUBSCRIBE", "news")
            cluster.move("news")
            expect_equal(subscriber.receive(), [b"sunsubscribe", b"news", 0], "the message")
            expect_error(subscriber, "SSUBSCRIBE news", "MOVED")


def hanging_source() -> None:
    """Keyspace events come from another replica when the node that sent them hangs."""
    with Sharded(5) as cluster:
        group = next(g for g in cluster.start().groups() if 5 not in g.members)
        node, source, key = cluster.node(5), cluster.node(group.leader), group.key("k")
        with cluster.proxy(node) as listener, cluster.proxy(node) as writer:
            listener.call("SUBSCRIBE", "__keyevent@0__:set")
            source.pause()

            def is_notified() -> bool:
                writer.send("SET", key, 1)
                writer.receive()
                listener.send("PING")
                return bool(list(iter(listener.receive, [b"pong", b""])))

            wait_until("an event", is_notified, TIMEOUT, interval=0.2)
            source.resume()


def returning_master() -> None:
    """With a topology from before a node's return, a scan is complete and a flush fails or is complete."""
    with Sharded() as cluster:
        data = fill(cluster.start())
        cluster.kill(3)
        cluster.settle()
        known, counter, flusher = cluster.alive, cluster.cluster_client(), cluster.cluster_client()
        for client in (counter, flusher):
            expect_equal(len(client.keys(target_nodes="primaries")), len(data), "KEYS")
        scan = cluster.cluster_client().scan_iter(count=10)
        found = {next(scan)}
        cluster.restart(cluster.node(3))
        cluster.settle()
        expect_equal(len(found | set(scan)), len(data), "the keys of the scan")
        expect_equal(counter.dbsize(target_nodes="primaries"), len(data), "DBSIZE")
        replies = []
        for member in known:
            with member.connect(15) as connection:
                connection.send("FLUSHALL")
                replies.append(connection.receive())
        expect("slots have changed" in str(replies), f"the replies to new connections: {replies}")
        flusher.flushall()
        expect_equal(contents(cluster), {}, "the keys after the flush")


def overlapping_scans() -> None:
    """A scan stays complete when its client begins another scan after a node's return."""
    with Sharded() as cluster:
        data, node = fill(cluster.start()), cluster.node(3)
        cluster.kill(3)
        cluster.settle()
        client = cluster.cluster_client()
        scan = client.scan_iter(count=10)
        first = {next(scan)}
        cluster.restart(node)
        cluster.settle()
        for _ in range(2):
            expect_equal(len(set(client.scan_iter())), len(data), "the keys of a later scan")
        expect_equal(len(first | set(scan)), len(data), "the keys of the first scan")


def flush_during_moves() -> None:
    """A flush that succeeds during moves leaves no key."""
    with Sharded() as cluster, cluster.start().proxy() as proxy:
        complete = 0
        for number in range(30):
            fill(cluster, 200)
            cluster.admin("MOVE", 0, 12_000, 1 + number % 3)
            proxy.send("FLUSHALL")
            if proxy.receive() == "OK":
                expect_reply(proxy, "DBSIZE", 0)
                complete += 1
        expect(complete > 20, f"only {complete} of 30 flushes have succeeded")


def body(options: argparse.Namespace) -> None:
    run_checks(
        select_checks(
            [
                client_cache,
                broadcast,
                opt_in,
                acknowledged_numbers,
                hanging_source,
                waits,
                roles,
                notifications,
                returning_master,
                overlapping_scans,
                flush_during_moves,
            ],
            options.names,
        )
    )


if __name__ == "__main__":
    run(__doc__, body, add_check_names, limit=900)
