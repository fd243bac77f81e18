# SPDX-License-Identifier: Apache-2.0
"""Sharded clusters lose majorities, restart, use zones and TLS, and grow from one group."""

# [test]
# topic = "sharding"
# tier = "nightly"
# needs = ["binaries", "fixed-ports"]
# seconds = 35
# cores = 0.5
# settings = ["io-threads"]

import argparse
import json
import subprocess
import tempfile
from pathlib import Path

import _harness  # noqa: F401
import redis
import stored_clusters
import stored_data_sets as sets
import wire
from cluster import Member, expect, free_ports, wait_until
from encryption import Encrypted
from script import run
from sharded import (
    TIMEOUT,
    Sharded,
    add_check_names,
    expect_equal,
    expect_error,
    expect_reply,
    fields,
    is_retryable,
    pipeline,
    run_checks,
    select_checks,
)

KEYS = [f"key:{number}" for number in range(100)]


def fill(cluster: Sharded) -> None:
    with cluster.proxy() as proxy:
        pipeline(proxy, [["SET", key, key] for key in KEYS])


def expect_filled(cluster: Sharded) -> None:
    for member in cluster.alive:
        with cluster.proxy(member) as proxy:
            found = pipeline(proxy, [["GET", key] for key in KEYS])
        expect_equal(found, [key.encode() for key in KEYS], f"the values on node {member.id}")


def wait_served(cluster: Sharded, member: Member, key: str) -> None:
    """Waits until a node's proxy port accepts a write of the key."""

    def is_served() -> bool:
        with cluster.proxy(member) as proxy:
            proxy.send("SET", key, "served")
            reply = proxy.receive()
        is_expected = reply == "OK" or is_retryable(reply) or str(reply).startswith("INDOUBT")
        expect(is_expected, f"SET {key} on node {member.id}: {reply}")
        return reply == "OK"

    wait_until(f"node {member.id} serves {key}", is_served, TIMEOUT, interval=0.1)


def group_without_majority() -> None:
    """A group without a majority refuses requests while the other groups go on, and recovers."""
    with Sharded(size=5, groups=5) as cluster:
        fill(cluster.start())
        groups = cluster.groups()
        victims = set(groups[0].members[:2])
        healthy = [group for group in groups if len(victims & set(group.members)) < 2]
        expect(healthy, f"all groups have replicas on nodes {victims}")
        for victim in victims:
            cluster.node(victim).kill()
        for member in cluster.alive:
            for group in healthy:
                wait_served(cluster, member, group.key("healthy"))
        lost = groups[0].key("lost")
        for member in cluster.alive:
            with cluster.proxy(member) as proxy:
                # The read fails once the old leader has stepped down. A write before is in doubt.
                expect_error(proxy, f"GET {lost}", "CLUSTERDOWN")
                expect_error(proxy, f"SET {lost} 1", "CLUSTERDOWN")
                expect_reply(proxy, ["GET", healthy[0].key("healthy")], b"served")
        with cluster.proxy() as proxy:
            expect_error(proxy, "DBSIZE", "CLUSTERDOWN")
        with cluster.cluster_client() as client:
            for group in healthy:
                expect_equal(client.get(group.key("healthy")), b"served", "a cluster client's GET")
        expect_filled(cluster.start())
        with cluster.proxy() as proxy:
            expect_reply(proxy, f"GET {lost}", None)
        cluster.wait_replicas_equal()


def directory_without_majority() -> None:
    """A group serves while the directory has no majority, but the plan cannot change."""
    with Sharded(size=5, groups=5) as cluster:
        fill(cluster.start())
        group = cluster.groups()[0]
        key, script = group.key("served"), "return redis.call('GET', KEYS[1])"
        with cluster.proxy() as proxy:
            proxy.call("EVAL", script, 1, key)
        survivors = [cluster.node(node) for node in group.members if node != group.leader]
        for member in cluster.members:
            if member not in survivors:
                member.kill()
        for member in survivors:
            wait_served(cluster, member, key)
        with cluster.proxy() as proxy:
            expect_reply(proxy, ["EVAL", script, 1, key], b"served")
            expect_reply(proxy, ["EVAL", f"{script} -- new", 1, key], b"served")
            # After two seconds, the check of the client's permissions finds that out first.
            expect_error(proxy, "KV.GROUP ADD 1", "no leader: ")
        with cluster.cluster_client() as client:
            expect_equal(client.get(key), b"served", "a cluster client's GET")
        survivors[0].kill()
        survivors[0].start()
        wait_served(cluster, survivors[1], key)
        expect_filled(cluster.start())
        expect_equal(len(cluster.groups()), 5, "the number of groups")


def restart() -> None:
    """All nodes restart from logs and from snapshots, also in the middle of a plan."""
    with Sharded(io_threads=0) as cluster:
        fill(cluster.start())
        with cluster.proxy() as proxy:
            expect_reply(proxy, "KV.IDEM token INCR counter", 1)
        cluster.move("counter")
        cluster.admin("ADD", 1)
        cluster.end()
        expect_filled(cluster.start())
        # The new group may have been planned again before the last node was up.
        wait_until("all replicas", lambda: all(len(g.members) == 3 for g in cluster.groups()), 60)
        cluster.settle()
        groups = cluster.groups()
        expect_equal(len(groups), 4, "the number of groups")
        for member in cluster.members:
            with member.connect(15) as connection:
                for number in (0, *(group.id for group in groups)):
                    pipeline(connection, [["KV.GROUP", "SELECT", number], ["KV.SNAPSHOT"]])
        for member in cluster.members:
            expect_equal(member.terminate(30), 0, f"the exit code of node {member.id}")
            member.environment["KVD_IO_THREADS"] = "2"
        expect_filled(cluster.start())
        expect_equal(cluster.groups(), groups, "the groups after the restart")
        with cluster.proxy() as proxy:
            expect_reply(proxy, "KV.IDEM token INCR counter", 1)
        cluster.wait_replicas_equal()


def zones() -> None:
    """Each group has one replica in each zone, and survives the loss of a zone."""
    with Sharded(size=5, groups=4) as cluster:
        zone = dict(enumerate("aabbc", start=1))
        for member in cluster.members:
            member.environment["KVD_ZONE"] = zone[member.id]
        fill(cluster.start())
        groups = cluster.groups()
        for group in groups:
            found = sorted(zone[node] for node in group.members)
            expect_equal(found, list("abc"), f"the zones of group {group.id}")
        for member in cluster.members[:2]:
            member.kill()
        for member in cluster.alive:
            for group in groups:
                wait_served(cluster, member, group.key("zone"))
        expect_filled(cluster)


def encryption() -> None:
    """With TLS on all ports, clients are redirected and forwarded, and slots move."""
    with Encrypted(KVD_GROUPS="3", KVD_ELECTION_TIMEOUT="1000") as cluster:
        proxy_port = free_ports(1)[0]
        first = cluster.members[0]
        first.environment["KVD_PROXY_ADDRESS"] = f"127.0.0.1:{proxy_port}"
        cluster.start(TIMEOUT)
        options = {"ssl": True, "ssl_ca_certs": str(cluster.folder / "ca.crt"), "protocol": 2}
        with redis.Redis("127.0.0.1", proxy_port, **options) as proxy:

            def is_settled() -> bool:
                with cluster.redis(first, protocol=2) as admin:
                    status = fields(admin.execute_command("KV.GROUP", "STATUS"))
                return status["sharded"] and status["settled"]

            wait_until("the groups serve", is_settled, TIMEOUT, interval=0.1)
            with redis.RedisCluster("127.0.0.1", first.client_port, **options) as client:
                client.mset_nonatomic({key: key for key in KEYS})
                proxy.execute_command("KV.GROUP", "REMOVE", 1)
                wait_until("the group is removed", is_settled, TIMEOUT, interval=0.1)
                wanted = [key.encode() for key in KEYS]
                expect_equal(client.mget_nonatomic(KEYS), wanted, "the cluster client's values")
                expect_equal([proxy.get(key) for key in KEYS], wanted, "the proxy's values")
        with wire.Wire(proxy_port) as plain:
            expect_error(plain, "PING", "TLS")


def refusals() -> None:
    """Growth needs a confirmation, and keeps all databases and sessions."""
    with Sharded(groups=1) as cluster:
        fill(cluster.start())
        with cluster.proxy() as proxy:
            for database in (1, 15):
                pipeline(proxy, [["SELECT", database], ["SET", "key", 1]])
            for text in ("CONFIRM sharding cannot be undone", "twice its memory", "4 MiB"):
                expect_error(proxy, "KV.GROUP ADD 1", text)
            expect_error(proxy, "KV.GROUP ADD 1 REPLICAS 5 CONFIRM", "need 5 nodes")
            expect_equal(cluster.progress()["sharded"], 0, "sharded")
            session = proxy.call("KV.SESSION", "NEW")
            pipeline(proxy, sets.words(f"SELECT 0\nMSET a 1 b 2\nKV.ONCE {session} 1 INCR a"))
        cluster.admin("ADD", 1, "CONFIRM")
        cluster.settle()
        expect_filled(cluster)
        with cluster.proxy() as proxy:
            expect_reply(proxy, f"KV.ONCE {session} 1 INCR a", 2)
            for database in (1, 15):
                found = pipeline(proxy, [["SELECT", database], ["KEYS", "*"]])[1]
                expect_equal(found, [b"key"], f"the keys of database {database}")


def earlier_release() -> None:
    """The data of ff76d86 grows into four groups, with its TTLs, users, scripts and functions."""
    with tempfile.TemporaryDirectory(prefix="kvd-stored-") as name:
        folder = Path(name)
        fixture = stored_clusters.FIXTURES / "ff76d86.tar.xz"
        subprocess.run(["tar", "-xJf", fixture, "-C", folder], check=True)
        expected = json.loads((folder / "expected.json").read_text())
        with Sharded(groups=1, folder=folder) as cluster:
            stored_clusters.use_stored_addresses(cluster)
            stored_clusters.start_upgraded(cluster, expected)
            cluster.admin("ADD", 3, "CONFIRM")
            for _ in ("after the growth", "after a restart"):
                cluster.start().settle()
                expect(all(group.keys for group in cluster.groups()), "a group has no keys")
                with cluster.proxy() as proxy:
                    stored_clusters.compare_through(proxy, expected)
                cluster.wait_replicas_equal()
                cluster.end()


CHECKS = [
    group_without_majority,
    directory_without_majority,
    restart,
    zones,
    encryption,
    refusals,
    earlier_release,
]


def body(options: argparse.Namespace) -> None:
    run_checks(select_checks(CHECKS, options.names))


if __name__ == "__main__":
    run(__doc__, body, add_check_names, limit=600)
