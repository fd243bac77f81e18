# SPDX-License-Identifier: Apache-2.0
"""Planned switches lose nothing, and a forced promotion has one point in time while groups change."""

# [test]
# topic = "regions"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 40
# cores = 1
# settings = ["io-threads", "cold", "sharded"]

import argparse
import random

import _harness  # noqa: F401
from cluster import expect, wait_until
from proxied import group_count
from regions import Region, Transfers, pair
from script import run, say
from sharded import (
    SLOTS,
    TIMEOUT,
    add_check_names,
    expect_equal,
    expect_error,
    pipeline,
    select_checks,
)

KEYS = [f"key:{number}" for number in range(300)]


def fill(region: Region) -> None:
    with region.proxy() as connection:
        pipeline(connection, [["SET", key, key] for key in KEYS])


def expect_whole(region: Region) -> None:
    expect_equal(region.call("MGET", *KEYS), [key.encode() for key in KEYS], "the keys")
    Transfers.expect_whole(region)


def there_and_back(groups: int) -> None:
    with pair(groups, sizes=(3, 2)) as (first, second):
        fill(first)
        revision = first.call("KV.REVISION", KEYS[0])
        with Transfers(first, second) as transfers:
            for old, new in ((first, second), (second, first)):
                with old.proxy() as waiter:
                    waiter.send("BLPOP", "queue", 0)
                    transfers.advance()
                    old.yield_to(new)
                    expect("READONLY" in str(waiter.receive()), "a blocked client is told")
                transfers.advance()
                expect_equal(new.call("KV.REVISION", KEYS[0]), revision, "an unchanged revision")
                new.call("SET", KEYS[0], KEYS[0])
                previous, revision = revision, new.call("KV.REVISION", KEYS[0])
                expect(previous < revision < 1 << 32, f"revision {revision} after {previous}")
                old.wait_for(new)
        expect_whole(first)
        second.expect_copy_of(first)


def lost_primary(groups: int) -> None:
    with pair(groups) as (old, new):
        fill(old)
        old.call("SET", "lock", "owner", "PX", 8000)
        deadline = old.call("PEXPIRETIME", "lock")
        new.wait_for(old)
        with Transfers(old) as transfers:
            transfers.advance()
            old.end()
        new.promote()

        def now() -> int:
            seconds, microseconds = map(int, new.call("TIME"))
            return seconds * 1000 + microseconds // 1000

        def has_expired() -> bool:
            before, owner, after = now(), new.call("GET", "lock"), now()
            # A group's clock differs slightly from the directory's.
            expect(
                before < deadline + 200 if owner else after > deadline - 200, "the lock's expiry"
            )
            return owner is None

        wait_until("the lock expires", has_expired, TIMEOUT, interval=0.05)
        expect_whole(new)
        new.call("KV.SNAPSHOT")
        expect(new.call("KV.REVISION", KEYS[0]) > 1 << 44, "the revisions have jumped")
        old.start().wait_state("superseded")
        with old.proxy() as connection:
            expect_error(connection, "PUBLISH a b", "READONLY")
        expect(
            int(old.call("GET", "transfers", is_stale=True)) >= transfers.count, "its data stays"
        )
        new.end()
        new.start()
        old.call("KV.REGION", "FOLLOW", new.region()["cluster"], *new.addresses)
        old.expect_copy_of(new)


def growth(groups: int) -> None:
    with pair(groups, sizes=(1, 3), election_timeout=500) as (primary, standby):
        fill(primary)
        with Transfers(primary):
            primary.admin("ADD", 2, "CONFIRM")
            primary.settle()
            primary.admin("REMOVE", 1)
            primary.settle()
        standby.expect_copy_of(primary)
        expect_equal(standby.count_in_logs("starting over"), 0, "new copies")
        expect_equal(
            [g.slots for g in standby.groups()], [g.slots for g in primary.groups()], "slots"
        )


def promotion_during_moves(groups: int) -> None:
    for change in (["ADD", 2, "CONFIRM"], ["REMOVE", 2] if groups > 1 else ["ADD", 1, "CONFIRM"]):
        with pair(groups, sizes=(1, 1), election_timeout=300) as (old, new):
            fill(old)
            new.wait_for(old)
            with Transfers(old) as transfers:
                old.admin(*change)
                transfers.advance(random.randrange(1, 150))
                old.end()
            new.promote()
            if new.progress()["sharded"]:
                new.settle()
            slots = [slot for g in new.groups() for a, b in g.slots for slot in range(a, b + 1)]
            expect_equal(sorted(slots), list(range(SLOTS)), "one owner for each slot")
            expect_whole(new)


def evictions_and_caches(groups: int) -> None:
    limits = {"max_memory": "1mb", "max_memory_policy": "allkeys-lru"}
    with pair(groups, sizes=(1, 1), **limits) as (old, new), old.proxy() as cache:

        def overfill(region: Region, name: str) -> None:
            with region.proxy() as connection:
                for number in range(300):
                    connection.call("SET", f"{name}:{number}", "v" * 10_000)
            expect(region.call("DBSIZE") < 150, "keys are evicted")

        overfill(old, "old")
        new.expect_copy_of(old)
        identifier = cache.call("CLIENT", "ID")
        cache.call("SUBSCRIBE", "__redis__:invalidate")
        with old.proxy() as reader:
            reader.call("CLIENT", "TRACKING", "ON", "REDIRECT", identifier)
            reader.call("GET", "cached")
            old.yield_to(new)
            expect_equal(cache.receive()[2], None, "the invalidation of all keys")
        overfill(new, "new")
        old.expect_copy_of(new)


CHECKS = [evictions_and_caches, there_and_back, lost_primary, growth, promotion_during_moves]


def body(options: argparse.Namespace) -> None:
    groups = group_count()
    for check in select_checks(CHECKS, options.names):
        check(groups)
        say(f"ok: {check.__name__}, groups={groups}")


if __name__ == "__main__":
    run(__doc__, body, add_check_names)
