# SPDX-License-Identifier: Apache-2.0
"""A full node evicts the best victims of all its groups and databases, and nothing for a move."""

# [test]
# topic = "sharding"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 25
# cores = 0.5
# settings = ["io-threads"]

import argparse
import urllib.request

import _harness  # noqa: F401
import wire
from cluster import Member, expect, wait_until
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
    with_http,
)

LIMIT = 1 << 20
#: About 250 of them fit under the limit.
VALUE = "v" * 4000


def cache(proxy: wire.Wire, prefix: str, count: int, seconds: int = 9999) -> list[str]:
    keys = [f"{prefix}{number}" for number in range(count)]
    pipeline(proxy, [["SET", key, VALUE, "EX", seconds] for key in keys])
    return keys


def used(member: Member) -> int:
    return int(member.info("memory")["used_memory_dataset"])


def room(member: Member) -> int:
    """The size to which the largest group can grow, by what a node knows of all nodes."""
    with urllib.request.urlopen(f"http://{member.host}:{member.http_port}/metrics") as response:
        lines = response.read().decode().splitlines()
    prefix = "kv_group_dataset_limit_bytes{"
    return max(int(line.split()[-1]) for line in lines if line.startswith(prefix))


def expect_full(member: Member) -> None:
    wait_until("a full node", lambda: 0.8 * LIMIT < used(member) <= LIMIT, TIMEOUT)


def growing_list() -> None:
    """A list in database 0 or 1 displaces the cache keys of all groups, under every policy."""
    with Sharded(3, 8, max_memory=LIMIT) as cluster, cluster.start().proxy() as proxy:
        for policy in ("allkeys-lru", "volatile-lru", "volatile-ttl"):
            for member in cluster.members:
                with member.connect() as connection:
                    connection.call("CONFIG", "SET", "maxmemory-policy", policy)
            for database in (0, 1):
                cache(proxy, "cache", 300)
                proxy.call("SELECT", database)
                pipeline(proxy, [["RPUSH", "jobs", VALUE]] * 180)
                expect_reply(proxy, "LLEN jobs", 180)
                expect_full(cluster.node(2))
                pipeline(proxy, [["DEL", "jobs"], ["SELECT", 0]])


def idle_database() -> None:
    """The unread keys of an idle database go first, although another node has served the reads."""
    cluster = with_http(Sharded(2, 2, max_memory=LIMIT, max_memory_policy="allkeys-lru"))
    with cluster, cluster.start().proxy() as one, cluster.proxy(cluster.node(2)) as two:
        one.call("SELECT", 1)
        read, unread = cache(one, "read", 20), cache(one, "unread", 200)
        pipeline(one, [["GET", key] for key in read])
        # A write makes node 1 count its reads. They reach node 2 in one report with its new limit.
        one.call("DEL", "missing")
        one.call("CONFIG", "SET", "maxmemory", LIMIT - 10_000)
        wait_until("the report", lambda: room(cluster.node(2)) <= LIMIT - 10_000, TIMEOUT)
        expect_full(cluster.node(2))
        new = [key for turn in range(12) for key in cache(two, f"new{turn}:", 10)]
        expect_reply(two, ["EXISTS", *new], len(new))
        expect_reply(one, ["EXISTS", *read], len(read))
        expect(one.call("EXISTS", *unread) < 130, "the unread keys have stayed")


def small_node() -> None:
    """The writes through other nodes evict for a small node, but not while that node is down."""
    cluster = Sharded(3, 2, max_memory_policy="volatile-ttl")
    cluster.node(3).environment["KVD_MAX_MEMORY"] = str(LIMIT)
    with cluster, cluster.start().proxy(cluster.node(1)) as proxy:
        first, second = cluster.groups()
        cache(proxy, first.key("soon"), 200, 1000)
        late = cache(proxy, second.key("late"), 200)
        expect_full(cluster.node(3))
        expect_reply(proxy, ["EXISTS", *late], len(late))
        cluster.kill(3)

        def fits() -> bool:
            proxy.send("SET", "large", "v" * 2 * LIMIT, "EX", 500)
            return bool(proxy.receive() == "OK")

        wait_until("the end of the small node's limit", fits, TIMEOUT, interval=0.5)
        cluster.restart(cluster.node(3))
        wait_until("the eviction", lambda: proxy.call("EXISTS", "large") == 0, TIMEOUT)
        expect_reply(proxy, ["EXISTS", *late], len(late))


def no_victims() -> None:
    """Without victims a write is refused, and a deletion in another group makes room at once."""
    with Sharded(2, 2, max_memory=LIMIT, max_memory_policy="volatile-lru") as cluster:
        first, second = (group.key("a") for group in cluster.start().groups())
        with cluster.proxy() as proxy:
            expect_reply(proxy, ["SET", first, "v" * 900_000], "OK")
            expect_error(proxy, ["SET", second, "v" * 200_000], "OOM")
            expect_reply(proxy, ["DEL", first], 1)
            expect_reply(proxy, ["SET", second, "v" * 200_000], "OK")


def moving_database() -> None:
    """A database that nearly fills its nodes moves between their groups without an eviction."""
    cluster = Sharded(2, 2, max_memory=LIMIT, max_memory_policy="allkeys-lru")
    with cluster, cluster.start().proxy() as proxy:
        proxy.call("SELECT", 1)
        keys = cache(proxy, "cache", 230)
        for target in (2, 1, 2):

            def has_arrived(target: int = target) -> bool:
                proxy.call("INCR", "counter")
                return 1 in fields(cluster.admin("LIST")[target - 1])["databases"]

            cluster.admin("MOVEDB", 1, target)
            wait_until("the move", has_arrived, TIMEOUT)
            cluster.settle()
        expect_equal(proxy.call("EXISTS", *keys), len(keys), "the number of keys")


def key_limit() -> None:
    """At the limit on keys, the new keys of one group displace the old keys of another."""
    cluster = Sharded(
        1, 2, resident_memory="64mi", evict_at_key_limit="yes", max_memory_policy="allkeys-lru"
    )
    with cluster, cluster.start().proxy(timeout=TIMEOUT) as proxy:
        old, new = (group.key("a") + "k" * 30_000 for group in cluster.groups())
        for prefix in (old, new):
            pipeline(proxy, [["SET", f"{prefix}{number}", 1] for number in range(700)])
        counts = [group.keys or 0 for group in cluster.groups()]
        expect(330 < counts[0] < 460 and counts[1] == 700, f"the groups have {counts} keys")


def full_at_queueing() -> None:
    """A full node refuses a write inside MULTI at once, as an unsharded member does."""
    with Sharded(1, 2) as cluster, cluster.start().proxy() as proxy, cluster.proxy() as admin:
        for database in (0, 1):
            pipeline(proxy, [["SELECT", database], ["SET", "a", VALUE], ["MULTI"], ["DEL", "a"]])
            admin.call("CONFIG", "SET", "maxmemory", 1)
            expect_error(proxy, "SET a 1", "OOM")
            admin.call("CONFIG", "SET", "maxmemory", 0)
            expect_error(proxy, "EXEC", "EXECABORT")
            expect_reply(proxy, "EXISTS a", 1)


def body(options: argparse.Namespace) -> None:
    checks = [growing_list, idle_database, small_node, no_victims, moving_database, key_limit]
    checks.append(full_at_queueing)
    run_checks(select_checks(checks, options.names))


if __name__ == "__main__":
    run(__doc__, body, add_check_names, limit=600)
