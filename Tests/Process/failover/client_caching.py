# SPDX-License-Identifier: Apache-2.0
"""redis-py's client-side cache on every member, while other members write and leaders are killed.

A linearizable read arrives after the invalidations of all writes that were acknowledged before it.
So after such a read, no cached counter may be lower than its last acknowledged value. Then a
follower and a leader are cut off from the other members, and must make their clients flush.
"""

# [test]
# topic = "failover"
# tier = "nightly"
# needs = ["binaries", "root"]
# seconds = 15
# cores = 0.5
# settings = ["io-threads", "cold", "sharded"]
# arguments.nightly = "--kills 3"

import random
import threading
import time
from dataclasses import dataclass, field

import _harness  # noqa: F401
import redis
import wire
from cluster import Cluster, Member, expect, wait_until
from namespaces import Network
from proxied import any_cluster
from redis.backoff import NoBackoff
from redis.cache import CacheConfig
from redis.retry import Retry
from script import plural, run, say

KEYS_PER_MEMBER = 8


def caching_client(member: Member) -> redis.Redis:
    return redis.Redis(
        member.host,
        member.client_port,
        protocol=3,
        cache_config=CacheConfig(),
        single_connection_client=True,
        socket_timeout=10,
        retry=Retry(NoBackoff(), 0),
    )


def is_cached(client: redis.Redis, key: str) -> bool:
    return any(key in entry.redis_keys for entry in client.get_cache().collection)


@dataclass
class Workload:
    """Counters that are read through one member and incremented through the others."""

    member: Member
    others: list[Member]
    stop: threading.Event
    acknowledged: dict[str, int]
    hits: int = 0
    misses: int = 0
    stale: list[str] = field(default_factory=list)

    def write(self) -> None:
        while not self.stop.is_set():
            try:
                with random.choice(self.others).connect() as connection:
                    for key in random.choices(list(self.acknowledged), k=20):
                        self.acknowledged[key] = connection.call("INCR", key)
            except (wire.Disconnected, wire.ReplyError):
                self.stop.wait(0.05)

    def read(self) -> None:
        while not self.stop.is_set():
            try:
                with caching_client(self.member) as client:
                    while not self.stop.is_set():
                        self.check_all_keys(client)
            except redis.RedisError:
                self.stop.wait(0.05)

    def check_all_keys(self, client: redis.Redis) -> None:
        floors = dict(self.acknowledged)
        client.dbsize()
        for key, floor in floors.items():
            was_cached = is_cached(client, key)
            value = int(client.get(key))
            self.hits += was_cached
            self.misses += not was_cached
            if value < floor:
                self.stale.append(f"member {self.member.id}: {key} is {value}, not {floor}")


def wait_for_progress(workloads: list[Workload]) -> None:
    """Waits until every reader has used its cache, and has reloaded keys many times."""
    goals = [(load, load.hits + 50, load.misses + 50) for load in workloads]
    wait_until(
        "cache hits and invalidations on every member",
        lambda: all(
            load.stale or (load.hits >= hits and load.misses >= misses)
            for load, hits, misses in goals
        ),
        timeout=30,
    )


def read_across_leader_kills(kills: int) -> None:
    with any_cluster(3) as cluster:
        cluster.start()
        stop = threading.Event()
        workloads = []
        for member in cluster.members:
            counters = {f"counter:{member.id}:{n}": 0 for n in range(KEYS_PER_MEMBER)}
            with member.connect() as connection:
                connection.call("MSET", *(word for item in counters.items() for word in item))
            others = [other for other in cluster.members if other is not member]
            workloads.append(Workload(member, others, stop, counters))
        threads = [
            threading.Thread(target=target, daemon=True)
            for load in workloads
            for target in (load.read, load.write)
        ]
        for thread in threads:
            thread.start()
        try:
            wait_for_progress(workloads)
            for _ in range(kills):
                leader = cluster.leader()
                leader.kill()
                wait_for_progress([load for load in workloads if load.member is not leader])
                cluster.start()
                wait_for_progress(workloads)
        finally:
            stop.set()
            for thread in threads:
                thread.join()
        stale = [line for load in workloads for line in load.stale]
        expect(not stale, f"{plural(len(stale), 'stale value')}, such as {stale[:3]}")
        hits = sum(load.hits for load in workloads)
        misses = sum(load.misses for load in workloads)
        say(f"{plural(kills, 'leader kill')}: {hits:,} cache hits, {misses:,} misses, none stale")


def cut_off(network: Network, cluster: Cluster, role: str) -> None:
    member = cluster.leader() if role == "leader" else cluster.followers()[0]
    others = [other for other in cluster.members if other is not member]
    with caching_client(member) as client:

        def has_cached_key() -> bool:
            # redis-py reads its invalidations when it sends a command.
            client.ping()
            return is_cached(client, role)

        client.set(role, "old")
        # Stale reads, because a member that is cut off answers no others.
        client.execute_command("READONLY")
        expect(client.get(role) == b"old" and has_cached_key(), "the key was not cached")

        pairs = [pair for other in others for pair in ((member, other), (other, member))]
        network.disturb(pairs, "drop")
        start = time.monotonic()
        wait_until(f"a flush by the cut-off {role}", lambda: not has_cached_key(), timeout=10)
        say(f"a cut-off {role} flushed its client after {time.monotonic() - start:.1f} s")

        with cluster.leader(among=others).connect() as connection:
            connection.call("SET", role, "new")
        expect(client.get(role) == b"old", "the member is not cut off")
        expect(not has_cached_key(), f"a read from the cut-off {role} stayed cached")

        network.heal()
        wait_until(
            "the new value in the cache",
            lambda: client.get(role) == b"new" and has_cached_key(),
            timeout=30,
        )


def body(options) -> None:
    read_across_leader_kills(options.kills)
    with Network(3) as network, any_cluster(3) as cluster:
        network.take_in(cluster)
        cluster.start()
        for role in ("follower", "leader"):
            cut_off(network, cluster, role)


def add_options(parser) -> None:
    parser.add_argument("--kills", type=int, default=5, help="how many leaders to kill")


if __name__ == "__main__":
    run(__doc__, body, add_options)
