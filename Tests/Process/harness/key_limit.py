# SPDX-License-Identifier: Apache-2.0
"""Checks of what a member does when its keys fill --resident-memory."""

import itertools

import tiering
import wire
from cluster import Cluster, Member, expect, wait_until
from sharded import (
    Sharded,
    expect_error,
    expect_reply,
    pipeline,
)
from tiering import Peaks
from value_damage import TIMEOUT


def long_key(number: int) -> bytes:
    return b"%01000d" % number


def add_keys_until_refused(member: Member, most: int) -> list[int]:
    """Returns the numbers of the keys that were accepted before a whole batch was refused."""
    accepted: list[int] = []
    with member.connect(TIMEOUT) as connection:
        for start in itertools.count(step=500):
            numbers, before = range(start, start + 500), len(accepted)
            connection.send_bytes(b"".join(wire.encode("SET", long_key(n), "a") for n in numbers))
            for number in numbers:
                reply = connection.receive()
                if reply == "OK":
                    accepted.append(number)
                else:
                    expect(str(reply).startswith("OOM "), f"SET was answered with {reply}")
            expect(len(accepted) <= most, f"{len(accepted):,} keys of 1,000 bytes were accepted")
            if len(accepted) == before:
                break
    return accepted


def keys_do_not_fit(limit: int) -> None:
    """New keys are refused by the smallest member's limit. Overwrites and deletions work."""
    with Cluster() as cluster:
        for member, factor in zip(cluster.members, (1, 4, 0), strict=True):
            tiering.configure(member, factor * limit)
        smallest, _, unlimited = cluster.start().members
        accepted = add_keys_until_refused(unlimited, most=limit // 1000)
        expect(len(accepted) > limit // 10_000, f"only {len(accepted):,} keys were accepted")
        for member in cluster.members:
            with member.connect(TIMEOUT) as connection:
                expect_error(connection, ["SET", long_key(-1), "a"], "OOM ")
                expect_error(connection, ["RPUSH", long_key(-1), "a"], "OOM ")
                expect_reply(connection, ["SET", long_key(0), member.id], "OK")
                expect_reply(connection, ["GET", long_key(0)], b"%d" % member.id)
                expect_reply(connection, "DBSIZE", len(accepted))
        with unlimited.connect(TIMEOUT) as connection:
            pipeline(connection, [["DEL", long_key(number)] for number in accepted[::2]])

            def is_accepted() -> bool:
                connection.send("SET", long_key(-1), "a")
                return connection.receive() == "OK"

            wait_until("a new key is accepted after deletions", is_accepted, 10, interval=0.1)
        cluster.wait_equal()
        peaks = Peaks(limit)
        peaks.record(smallest)
        peaks.check()


def keys_are_evicted(limit: int) -> None:
    """With --evict-at-key-limit, new keys replace old ones, also in several groups."""
    count = limit // 1000
    for groups in (1, 3):
        with Sharded(1, groups) as cluster:
            tiering.configure(member := cluster.members[0], limit)
            member.environment["KVD_EVICT_AT_KEY_LIMIT"] = "yes"
            member.environment["KVD_MAX_MEMORY_POLICY"] = "allkeys-lru"
            with cluster.start().proxy(member, TIMEOUT) as connection:
                pipeline(connection, [["SET", long_key(n), "a"] for n in range(count)])
                expect_reply(connection, ["EXISTS", long_key(count - 1)], 1)
                kept = connection.call("DBSIZE")
            expect(0.4 * count < kept < 0.5 * count, f"{kept:,} of {count:,} keys were kept")
