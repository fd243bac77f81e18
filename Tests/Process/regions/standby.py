# SPDX-License-Identifier: Apache-2.0
"""A standby follows its primary through kills, silent links, long outages and wrong settings."""

# [test]
# topic = "regions"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 45
# cores = 0.5
# settings = ["io-threads", "cold", "sharded"]

import argparse
import shutil
from pathlib import Path

import _harness  # noqa: F401
from cluster import expect, wait_until
from proxied import group_count
from regions import Region, Transfers, pair, standby_of
from script import run, say
from sharded import (
    TIMEOUT,
    add_check_names,
    expect_equal,
    expect_error,
    expect_reply,
    pipeline,
    select_checks,
)


def overwrite(primary: Region, megabytes: int, tag: str = "") -> None:
    with primary.proxy() as connection:
        pipeline(
            connection,
            [["SET", f"{tag}big:{n % 8}", f"{n:08}" * 8192] for n in range(16 * megabytes)],
        )


def megabytes_in(folder: Path) -> float:
    try:
        return sum(path.stat().st_blocks for path in folder.rglob("*")) / 2048
    except FileNotFoundError:
        return megabytes_in(folder)


def refusals_and_reads(groups: int) -> None:
    with pair(groups, sizes=(3, 1)) as (primary, standby):
        primary.call("FT.CREATE", "people", "ON", "JSON", "SCHEMA", "$.age", "AS", "age", "NUMERIC")
        primary.call("JSON.SET", "ann", "$", '{"age":31}')
        # It is longer than a shipment.
        primary.call("SET", "long", "x" * (9 << 20))
        with standby.proxy() as subscriber:
            subscriber.call("SUBSCRIBE", "news")
            for number in range(20):
                primary.call("PUBLISH", "news", number)
            expect_equal(
                [int(subscriber.receive()[2]) for _ in range(20)], list(range(20)), "messages"
            )
        standby.wait_for(primary)
        standby.wait_verified()
        with standby.proxy() as connection:
            for command in (
                "SET a 1",
                "MSET a 1 b 2",
                "FLUSHALL",
                "BLPOP a 0",
                "GET a",
                "ACL SETUSER x",
                "KV.GROUP ADD 1 CONFIRM",
            ):
                expect_error(connection, command, "READONLY")
            connection.call("READONLY")
            expect_error(connection, "DEL long", "READONLY")
            expect_reply(connection, "STRLEN long", 9 << 20)
            expect_reply(
                connection, ["FT.SEARCH", "people", "@age:[30 40]", "NOCONTENT"], [1, b"ann"]
            )


def databases(groups: int) -> None:
    """Databases are followed while the primary gets more groups, and serve after a promotion."""
    with pair(groups, sizes=(1, 1)) as (primary, standby):
        primary.kvcli("--db", 1, "MSET", "kept", 1, "moved", 2)
        primary.kvcli("group", "add", 1, "--yes")
        primary.kvcli("database", "move", 1, "--to", primary.groups()[-1].id)
        primary.kvcli("--db", 1, "MOVE", "moved", 3)
        standby.expect_copy_of(primary)
        expect_equal(
            standby.kvcli("--db", 1, "--consistency", "stale", "KEYS", "*"), "kept", "keys"
        )
        primary.yield_to(standby)
        expect_equal(standby.kvcli("--db", 3, "INCR", "moved"), "3", "a write")
        primary.expect_copy_of(standby)
        expect_equal(
            primary.kvcli("--db", 3, "--consistency", "stale", "GET", "moved"), "3", "copy"
        )


def killed_leaders(groups: int) -> None:
    with pair(groups, election_timeout=500) as (primary, standby):
        with Transfers(primary) as transfers:
            for number, region in enumerate((standby, primary, standby, primary)):
                primary.call("SET", f"gone:{number + 1}", 1)
                leader = region.leader(TIMEOUT)
                leader.kill()
                transfers.advance()
                primary.call("DEL", f"gone:{number}")
                region.restart(leader)
        standby.expect_copy_of(primary)
        expect_equal(standby.count_in_logs("starting over"), 0, "new copies")


def silent_primary(groups: int) -> None:
    with pair(groups, sizes=(1, 3)) as (primary, standby):
        primary.members[0].pause()
        standby.wait_region("the lag rises", lambda status: status["lag_ms"] > 3000)
        standby.wait_problem("timed out")
        primary.members[0].resume()
        primary.call("SET", "after", 1)
        standby.expect_copy_of(primary)


def long_outage(groups: int) -> None:
    with pair(groups, snapshot_log="1mb", max_retained_log="8mb") as (primary, standby):
        primary.call("SET", "old", 1)
        standby.expect_copy_of(primary)
        standby.end()
        primary.call("DEL", "old")
        overwrite(primary, 60, "{one}")
        primary.call("KV.MOVELEADER")
        for member in primary.members:
            size = sum(map(megabytes_in, member.data.rglob("wal")))
            expect(size < 40, f"the primary keeps {size:.0f} MB of log")
        for member in primary.members:
            member.pause()
        standby.start()
        expect_equal(standby.call("GET", "old", is_stale=True), b"1", "the old copy")
        for member in primary.members:
            member.resume()
        standby.wait_region("a new copy", lambda _: standby.count_in_logs("compacted") > 0)
        standby.expect_copy_of(primary)
        newcomer = standby.join()
        expect_equal(standby.call("DBSIZE", on=newcomer, is_stale=True), 8, "a new node's keys")


def steady_overwrites(groups: int) -> None:
    with pair(groups, sizes=(1, 1), snapshot_log="2mb") as (primary, standby):
        for _ in range(60):
            overwrite(primary, 1, "{one}")
            standby.wait_for(primary)
        standby.expect_copy_of(primary)
        data = standby.members[0].data
        size = sum(map(megabytes_in, [*data.rglob("wal"), *data.rglob("snapshots")]))
        expect(size < 40, f"the standby takes {size:.0f} MB for 0.5 MB of data")
        expect_equal(standby.count_in_logs("starting over"), 0, "new copies")


def wrong_settings(groups: int) -> None:
    with Region(1, groups) as primary:
        primary.start()
        primary.call("SET", "key", "first")
        primary.call("ACL", "SETUSER", "standby", "on", ">right")
        password = primary.folder / "password"
        password.write_text("wrong\n")
        with standby_of(
            primary.addresses, 1, standby_user="standby", standby_password_file=password
        ) as standby:
            standby.start().wait_problem("rejected the password of user 'standby'")
            with standby.proxy() as connection:
                expect_error(connection, "KV.REGION PROMOTE", "first copy is not complete")
                expect_error(connection, "SET a 1", "READONLY")
                connection.call("READONLY")
                expect_error(connection, "GET key", "LOADING")
            password.write_text("right\n")
            standby.wait_problem("+kv.ship")
            primary.call("ACL", "SETUSER", "standby", "+kv.ship")
            standby.expect_copy_of(primary)
            with primary.proxy() as connection:
                connection.call("AUTH", "standby", "right")
                expect_error(connection, "KV.MEMBER ADD 127.0.0.1:1", "NOPERM")
                expect_error(connection, "KV.SHIP nonsense", "invalid request")

            primary.end()
            shutil.rmtree(primary.members[0].data)
            primary.start()
            primary.call("ACL", "SETUSER", "standby", "on", ">right", "+kv.ship")
            primary.call("SET", "key", "second")
            standby.wait_problem("but this standby follows cluster")
            expect_equal(standby.strings(is_stale=True), {b"key": b"first"}, "the standby's data")

            primary.end()
            primary.members[0].environment["KVD_STANDBY_OF"] = standby.addresses[0]
            primary.start()
            wait_until("a warning", lambda: primary.count_in_logs("ignoring --standby-of"), TIMEOUT)
            expect_equal(primary.call("GETDEL", "key"), b"second", "a cluster that had data")


CHECKS = [
    refusals_and_reads,
    databases,
    killed_leaders,
    silent_primary,
    long_outage,
    steady_overwrites,
    wrong_settings,
]


def body(options: argparse.Namespace) -> None:
    groups = group_count()
    for check in select_checks(CHECKS, options.names):
        check(groups)
        say(f"ok: {check.__name__}, groups={groups}")


if __name__ == "__main__":
    run(__doc__, body, add_check_names)
