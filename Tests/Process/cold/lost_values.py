# SPDX-License-Identifier: Apache-2.0
"""The only member of a cluster repairs what it can, and serves all keys that are intact."""

# [test]
# topic = "cold"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 15
# cores = 0.5
# settings = ["io-threads"]
# no_sharded_setting = "it damages the files of one group"

import argparse
import os
from contextlib import suppress

import _harness  # noqa: F401
import tiering
import wire
from cluster import Cluster, expect, free_ports, wait_until
from curl import curl
from repair_cluster import (
    LOST,
    TIMEOUT,
    check_disk,
    filled,
    health,
    total,
    touch,
)
from script import run
from sharded import (
    add_check_names,
    expect_equal,
    expect_error,
    expect_reply,
    pipeline,
    run_checks,
    select_checks,
)
from tiering import MIB
from value_marks import corrupt, damage, flip, text


def only_member() -> None:
    """Without a peer, commands on a damaged key fail, and it can be deleted or overwritten."""
    with filled(1) as cluster:
        member = cluster.members[0]
        damage(member, ["s1", "s2", "s3", "s4", "list1.700"])
        damage(member, ["s5"], flip)
        member.http_port = free_ports(1)[0]
        for _ in range(2):
            with member.connect(TIMEOUT) as connection:
                commands = ["GET 1", "APPEND 2 x", "APPEND 2 x", "MGET 3 6", "LRANGE list1 0 -1"]
                for command in [*commands, "LSET list1 700 x", "SET 3 x GET"]:
                    expect_error(connection, command, LOST)
                touch(connection, "s5", is_write=False)
                touch(connection, "s6", is_write=True)
                expect_reply(connection, "STRLEN 2", 2000)
            member.kill()
            cluster.start(TIMEOUT)
        expect_equal(total(check_disk(cluster, code=1), "unrepaired"), 5, "the lost values")
        expect_equal(curl(member, "/v1/kv/4")[0], 500, "the HTTP status for a lost value")
        expect('key \\"4\\"' in member.log.read_text(), "the log does not name a lost key")
        with member.connect(TIMEOUT) as connection:
            expect_reply(connection, "DEL 1 2 list1", 3)
            pipeline(connection, [["SET", 3, "new"], ["SET", 4, "new"]])
            expect_reply(connection, "GET 3", b"new")
        wait_until("the damage is gone", lambda: health(member)["unrepaired"] == 0, TIMEOUT)
        expect_equal(total(check_disk(cluster), "unrepaired"), 0, "the lost values")


def joining_member() -> None:
    """A learner that cannot get a snapshot past a lost value does not block the only member."""
    with filled(1) as cluster, cluster.leader().connect(TIMEOUT) as connection:
        damage(cluster.leader(), ["s1", "s2"])
        connection.call("KV.MEMBER", "ADD", f"127.0.0.1:{free_ports(1)[0]}", "LEARNER")
        for command in ("APPEND 1 x", "GET 2"):
            expect_error(connection, command, LOST)
        pipeline(connection, [["RENAME", 3, 2], ["DEL", 1]])
        expect_reply(connection, "GET 2", text("s3"))


def damaged_older_snapshot() -> None:
    """The only member does not rebuild a value from a snapshot whose replay would fail."""
    with filled(1) as cluster, cluster.leader().connect(TIMEOUT) as connection:
        member = cluster.leader()
        pipeline(connection, [["SETRANGE", 1, 0, "!"], ["SET", "young", text("young")]])
        tiering.take_snapshot(member)
        damage(member, ["s1", "young"])
        for _ in range(2):
            expect_error(connection, "GET young", LOST)
            expect_equal(total(check_disk(cluster, code=1), "unrepaired"), 1, "the lost values")
        expect_reply(connection, "GET 1", b"!" + text("s1")[1:])


def script_on_only_member() -> None:
    """A script that reaches a lost value after it has written leaves no trace."""
    with filled(1) as cluster:
        member = cluster.members[0]
        damage(member, ["s1"])
        script = "redis.call('SET', 'before', 1) return redis.call('APPEND', '1', 'x')"
        with member.connect(TIMEOUT) as connection, suppress(wire.Disconnected):
            expect_error(connection, ["EVAL", script, 0], "INDOUBT")

        def is_served() -> bool:
            with suppress(wire.ReplyError, wire.Disconnected), member.connect(5) as connection:
                return connection.call("EXISTS", "before", 2) == 1
            return False

        wait_until("the member serves again, without the write", is_served, TIMEOUT)


def derived_data() -> None:
    """The only member rebuilds the index of a sorted set, and values that its log still has."""
    with filled(1) as cluster:
        member = cluster.members[0]
        # In the index, a member is followed by its score. In the set, it comes after it.
        value, count = text("zset1.700", 200), 0
        for path in member.data.glob("values/*.values"):
            image = path.read_bytes()
            start = -1
            while (start := image.find(value, start + 1)) >= 0:
                if text("zset1.701", 200) not in image[start : start + 500]:
                    with path.open("r+b") as file:
                        count += os.pwrite(file.fileno(), bytes(64), start)
        expect(count > 0, "the index was not found")
        with member.connect(TIMEOUT) as connection:
            touch(connection, "zset1.700", is_write=False)
            expect_equal(health(member)["found"], 1, "the findings")
            connection.call("SET", "young", text("young"))
        tiering.take_snapshot(member)
        damage(member, ["young"])

        def is_rebuilt() -> bool:
            with suppress(wire.ReplyError, wire.Disconnected), member.connect(5) as connection:
                return connection.call("GET", "young") == text("young")
            return False

        wait_until("the value is rebuilt from the log", is_rebuilt, TIMEOUT)


def cached_value() -> None:
    """The only member repairs the stored copy of a value from the one in its memory."""
    with filled(1, cache=8 * MIB) as cluster, cluster.leader().connect(TIMEOUT) as connection:
        for name in (names := ["s1", "hash1.700"]):
            touch(connection, name, is_write=False)
        damage(cluster.leader(), names)
        expect_equal(total(check_disk(cluster), "repaired"), 2, "the repaired values")


def snapshots_and_log() -> None:
    """A background scrub repairs snapshots and the log of a member without the option."""
    with Cluster(1) as cluster:
        member = cluster.members[0]
        member.environment["KVD_SCRUB_INTERVAL"] = "1s"
        cluster.start()
        for count, pattern in enumerate(("snapshots/*.state", "wal/*.log"), start=1):
            with member.connect(TIMEOUT) as connection:
                pipeline(connection, [["SET", count, text(f"s{count}")], ["SET", "last", count]])
                connection.call("SET", "last", "again")
            if count == 1:
                tiering.take_snapshot(member)
            expect(corrupt(member.data.glob(pattern), [f"s{count}"], flip), f"no {pattern}")
            wait_until("a repair", lambda n=count: health(member)["repaired"] >= n, TIMEOUT, 0.1)
        member.kill()
        member.environment["KVD_SCRUB_INTERVAL"] = "1d"
        with cluster.start(TIMEOUT).leader().connect(TIMEOUT) as connection:
            expect_reply(connection, "MGET 1 2", [text("s1"), text("s2")])
        wait_until("the age is known", lambda: health(member)["age_seconds"] > 0, TIMEOUT, 0.1)
        expect_equal(health(member)["scrubs"], 0, "the scrubs after a restart")


def log_damaged_twice() -> None:
    """A scrub also protects the entries that were added to a segment after its first damage."""
    with Cluster(1) as cluster:
        member = cluster.start().leader()
        for first in (0, 3):
            with member.connect(TIMEOUT) as connection:
                for number in range(first, first + 3):
                    connection.call("SET", number, text(f"s{number}"))
            expect(corrupt(member.data.glob("wal/*.log"), [f"s{first + 1}"], flip), "no entry")
            check_disk(cluster)
        member.kill()
        with cluster.start(TIMEOUT).leader().connect(TIMEOUT) as connection:
            expect_reply(connection, "MGET 1 4", [text("s1"), text("s4")])


def damaged_manifest() -> None:
    """One scrub finds a damaged value although the manifest that names it is damaged too."""
    with filled(1) as cluster:
        member = cluster.members[0]
        tiering.take_snapshot(member)
        newest = max(member.data.glob("snapshots/*.state"))
        with newest.open("r+b") as file:
            file.seek(newest.stat().st_size // 2)
            file.write(b"\xff" * 64)
        damage(member, ["s7"], flip)
        (result,) = check_disk(cluster)
        expect_equal((result["found"], result["repaired"]), (2, 2), "the findings and repairs")
        expect("replaced the damaged data" in member.log.read_text(), "the log has no repair")


def body(options: argparse.Namespace) -> None:
    tiering.ignore_inherited_limits()
    checks = [
        only_member,
        joining_member,
        damaged_older_snapshot,
        script_on_only_member,
        derived_data,
        cached_value,
        snapshots_and_log,
        log_damaged_twice,
        damaged_manifest,
    ]
    run_checks(select_checks(checks, options.names))


if __name__ == "__main__":
    run(__doc__, body, add_check_names, limit=600)
