# SPDX-License-Identifier: Apache-2.0
"""A rejoin reports every unshipped change, and merges only whole transactions that its rules allow."""

# [test]
# topic = "regions"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 55
# cores = 0.5
# settings = ["cold", "sharded"]

import argparse
import itertools
import socket
import threading
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

import _harness  # noqa: F401
import wire
from cluster import expect, free_ports, wait_until
from proxied import group_count
from redis_server import Redis
from regions import Region
from rejoins import Report, send, small_pair, split
from relay import Relay
from script import run, say
from sharded import TIMEOUT, add_check_names, expect_equal, pipeline, select_checks


class Interceptor(Relay):
    """Calls `action` before it passes on a word. An OSError closes the connection."""

    def __init__(self, region: Region, word: bytes, action: Callable[[], object]) -> None:
        port = free_ports(1)[0]
        super().__init__(port, region.members[0].client_port)
        self.address, self.word, self.action = f"127.0.0.1:{port}", word, action
        self.is_hostile = True

    def _pass(self, source: socket.socket, sink: socket.socket) -> None:
        source.settimeout(None)
        super()._pass(source, sink)

    def _altered(self, data: bytes, _: bytes) -> bytes:
        if b"\r\n" + self.word + b"\r\n" in data:
            self.action()
        return data


def in_redis(file: Path, commands: str) -> list[object]:
    """Loads an RDB file into a real Redis, which accepts one as its AOF."""
    server = Redis(file.parent)
    (server.folder / "appendonly.aof").write_bytes(file.read_bytes())
    with server, wire.Wire(server.client_port) as connection:
        return pipeline(connection, [command.split() for command in commands.split(";")])


def expect_values(region: Region, **wanted: str | None) -> None:
    found = [value and value.decode() for value in region.call("MGET", *wanted)]
    expect_equal(dict(zip(wanted, found, strict=True)), wanted, "the values")


def let_time_pass(region: Region) -> None:
    """Waits for longer than the clocks of the two clusters differ."""
    region.call("BLPOP", "nothing", 0.3)


def compact(region: Region) -> None:
    for _ in range(4):
        with region.proxy() as connection:
            pipeline(connection, [["SET", "filler", "x" * (1 << 19)]] * 12)
        region.call("KV.SNAPSHOT")
    region.call("DEL", "filler")


def merge_rules(groups: int) -> None:
    with small_pair(groups) as (old, new):
        send(old, "MSET same 0 gone 0 brief 0 a 5 b 5 c 5; FT.CREATE people SCHEMA age NUMERIC")
        split(old, new)
        send(new, "SET early new; MULTI; DECR a; INCR c; EXEC")
        let_time_pass(old)
        send(old, "SET early old; SET late old; DEL gone; SET ttl old EX 9000; PEXPIRE brief 1")
        send(old, "MULTI; DECR a; INCR b; EXEC; MSET p:1 old q:1 old; SET p:2 old; SET twin 1")
        send(old, "HSET ann age 31; RPUSH list x y; ACL SETUSER carol; FT.CREATE more SCHEMA t TAG")
        old.call(
            "EVAL", "for _, key in ipairs(KEYS) do redis.call('SET', key, 'old') end", 2, "s1", "s2"
        )
        old.call("FUNCTION", "LOAD", "#!lua name=lib\nredis.register_function('f', function() end)")
        old.call("SET", b'odd"\n\x1b\xff', 1)
        deadline = old.call("PEXPIRETIME", "ttl")
        let_time_pass(old)
        send(new, "SET late new; SET s2 new; DEL s2; SET twin 1")
        before = new.strings()
        free = r"gone ttl p:1 q:1 p:2 ann list odd\x22\x0a\x1b\xff"

        report = Report(old, new, "--dry-run")
        report.expect(
            saved=free, conflict="early late a b s1 s2", removal="brief", equal="twin", differs=""
        )
        for text in ('added user="user carol', "name=lib", "more SCHEMA t TAG", "type=hash"):
            expect(text in report.text, f"{text} is not in {report.text}")
        loaded = in_redis(
            report.folder / "changes.rdb",
            "GET late; LRANGE list 0 9; PEXPIRETIME ttl; EXISTS same gone",
        )
        expect_equal(loaded, [b"old", [b"x", b"y"], deadline, 0], "the saved keys")
        Report(old, new, "--dry-run", "--merge", "--prefix", "p:", "--prefix", "t").expect(
            merge="p:2 ttl"
        )
        expect_equal((old.region()["state"], new.strings()), ("primary", before), "after dry runs")

        report = Report(old, new, "--merge", "--prefer", "newest")
        report.expect(merge=free + " early")
        expect_values(
            new, early="old", late="new", gone=None, brief="0", a="4", b="5", c="6", s1=None
        )
        found = send(new, "PEXPIRETIME ttl; FT.SEARCH people * NOCONTENT")
        expect_equal(found, [deadline, [1, b"ann"]], "the TTL and the index")
        expect_equal(in_redis(report.folder / "replaced.rdb", "GET early"), [b"new"], "the loser")
        expect_equal(
            in_redis(report.folder / "old-primary.rdb", "GET same; GET b"), [b"0", b"6"], "all data"
        )
        old.expect_copy_of(new)
        expect("already a standby" in old.kvcli("region", "rejoin"), "a repeated rejoin")


def flushes(groups: int) -> None:
    with small_pair(groups) as (old, new):
        send(old, "MSET kept 0 before 0 after 0; HSET hash a 1")
        split(old, new)
        send(old, "SET before 1; FLUSHALL; SET after 1; HSET hash b 1")
        report = Report(old, new, "--merge", "--no-wait")
        report.expect(merge="after", removal="before hash", differs="kept")
        expect("change=flush" in report.text, "the flush is reported")
        expect_values(new, kept="0", before="0", after="1")


def evictions(groups: int) -> None:
    with small_pair(groups, max_memory="8mb", max_memory_policy="volatile-ttl") as (old, new):
        old.call("SET", "cached", "x", "EX", 1000)
        split(old, new)
        numbers = itertools.count()

        def is_evicted() -> bool:
            old.call("SET", f"{{cached}}{next(numbers)}", "x" * 100_000, "EX", 9000)
            return not old.call("EXISTS", "cached")

        wait_until("an eviction", is_evicted, TIMEOUT)
        line = Report(old, new, "--merge", "--dry-run").lines["cached"]
        expect(line.startswith("removal") and "change=evicted" in line, line)


def moved_keys_and_cold_values(groups: int) -> None:
    values = {f"key{number}": f"{number:08}" * 4096 for number in range(200)}
    with small_pair(groups) as (old, new):
        send(old, ";".join(f"SET same{number} 0" for number in range(20)))
        split(old, new)
        send(old, ";".join(f"SET {key} {value}" for key, value in values.items()))
        old.call("MOVE", "same0", 2)
        if groups > 1:
            for region in (old, new):
                region.admin("MOVEDB", 2, 1)
                region.settle()
            old.admin("ADD", 1)
            old.settle()
        report = Report(old, new, "--merge", "--memory", "1mb")
        report.expect(merge=" ".join(values) + " same0", equal="", differs="")
        expect_values(new, same0=None, **values)
        expect_equal(send(new, "SELECT 2; GET same0")[1], b"0", "the key in another database")


def interrupted_merge(groups: int) -> None:
    def disconnect() -> None:
        raise OSError

    with small_pair(groups) as (old, new):
        split(old, new)
        send(old, "MSET a old b old; INCR counter; RPUSH list x")
        racing = Interceptor(new, b"KV.FORWARD", lambda: new.call("SET", "b", "new"))
        breaking = Interceptor(old, b"FOLLOW", disconnect)
        report = Report(
            old,
            new,
            "--merge",
            "--primary",
            racing.address,
            "--endpoints",
            breaking.address,
            code=2,
        )
        expect(
            'changed-meanwhile db=0 key="a"' in (report.folder / "merge.txt").read_text(), "a race"
        )
        new.call("INCR", "counter")
        Report(old, new, "--merge", "--prefer", "newest").expect(merge="", equal="list")
        expect_values(new, a=None, b="new", counter="2")


def open_transactions(groups: int) -> None:
    counts = [0] * 12

    def keys(client: int) -> list[str]:
        return [f"{name}{client}" for name in "abcd"]

    def write(client: int) -> None:
        script = "for _, key in ipairs(KEYS) do redis.call('INCR', key) end"
        with suppress(wire.ReplyError, wire.Disconnected), old.proxy() as connection:
            while True:
                connection.call("EVAL", script, 4, *keys(client))
                counts[client] += 1

    with small_pair(groups, election_timeout=1000) as (old, new):
        for client in range(len(counts)):
            threading.Thread(target=write, args=(client,), daemon=True).start()
        wait_until("writes", lambda: all(counts), TIMEOUT)
        split(old, new)
        report = Report(old, new, "--merge", "--no-wait")
        report.expect(conflict="")
        results = (report.folder / "merge.txt").read_text().splitlines()
        expect_equal([line for line in results if not line.startswith("merged")], [], "refusals")
        for client, count in enumerate(counts):
            found = set(map(int, new.call("MGET", *keys(client))))
            expect(found in ({count}, {count + 1}), f"{found} after {count} transactions")


def compacted_logs(groups: int) -> None:
    with small_pair(groups, snapshot_log="1mb", max_retained_log="2mb") as (old, new):
        send(old, "MSET same 0 gone 0 free 0 {filler}both 0")
        split(old, new)
        send(new, "SET {filler}both 0; SET theirs 1; SET {filler}revoked 0; DEL {filler}revoked")
        send(old, "DEL gone; SET free 1; SET {filler}both 1; SET {filler}revoked 1")
        compact(new)
        report = Report(old, new, "--dry-run", "--merge", "--prefer", "newest")
        expect("log is incomplete" in report.output, report.output)
        report.expect(merge="gone free", conflict="{filler}both", unverified="{filler}revoked")
        compact(old)
        report = Report(old, new, "--merge", code=1)
        expect("cannot merge" in report.output and "compacted" in report.output, report.output)
        expect_equal(old.region()["state"], "superseded", "after a refused merge")
        Report(old, new).expect(differs="gone free {filler}both {filler}revoked theirs", merge="")
        expect_values(new, gone="0", free="0")


def wrong_clusters(groups: int) -> None:
    with small_pair(groups) as (old, new), Region(1, 1, election_timeout=300) as stranger:

        def expect_refusal(
            region: Region, command: str, primary: Region, text: str, *more: object
        ) -> None:
            states = [its.region()["state"] for its in (old, new, stranger)]
            output = region.kvcli(
                "region", command, "--primary", primary.addresses[0], *more, code=1
            )
            expect(text in output, output)
            expect_equal(
                [its.region()["state"] for its in (old, new, stranger)], states, "the roles"
            )

        stranger.start()
        login = ("--primary-password-file", old.folder / "standby-password", "--primary-user")
        expect_refusal(new, "switch", stranger, "but the standby follows")
        expect_refusal(new, "switch", old, "rejected the user", *login, "nobody")
        expect_refusal(new, "switch", old, "NOPERM", *login, "standby")
        expect_refusal(old, "rejoin", new, "is not a primary")
        split(old, new)
        expect_refusal(old, "rejoin", stranger, "was not promoted from")
        expect_refusal(stranger, "rejoin", new, "was not promoted from")
        expect_refusal(new, "rejoin", old, "is not newer")
        expect_refusal(old, "rejoin", old, "the same cluster")


def standby_lost_in_switch(groups: int) -> None:
    with small_pair(groups) as (old, new):
        old.call("SET", "key", 1)
        fatal = Interceptor(old, b"YIELD", new.end)
        output = new.kvcli("region", "switch", "--primary", fatal.address, "--timeout", 2, code=9)
        expect("promote on the old primary" in output, output)
        old.kvcli("region", "promote", "--yes")
        expect_equal(old.call("INCR", "key"), 2, "a write after taking the role back")
        new.start().expect_copy_of(old)


def moves_after_a_switch_back(groups: int) -> None:
    """The ids of the moves that a rejoin has discarded are used again."""
    if groups == 1:
        return
    with small_pair(groups) as (old, new):
        old.call("SET", "key", 1)
        target = next(group for group in old.groups() if group.id != old.owner("key").id)
        split(old, new)
        old.move("key", target)
        Report(old, new)
        old.expect_copy_of(new)
        new.yield_to(old)
        old.move("key", target)
        expect_values(old, key="1")


def users_after_a_rejoin(groups: int) -> None:
    """The users of the discarded history cannot log in, and later changes take effect."""

    def logins(region: Region) -> list[str]:
        accepted = []
        for name in ("lost0", "fresh", "later"):
            with suppress(wire.ReplyError), region.proxy() as connection:
                connection.call("AUTH", name, "p")
                accepted.append(name)
        return accepted

    with small_pair(groups) as (old, new):
        split(old, new)
        for number in range(6):
            old.call("ACL", "SETUSER", f"lost{number}", "on", ">p")
        new.call("ACL", "SETUSER", "fresh", "on", ">p")
        Report(old, new)
        old.expect_copy_of(new)
        expect_equal(logins(old), ["fresh"], "the logins on the standby")
        new.yield_to(old)
        old.call("ACL", "SETUSER", "later", "on", ">p")
        expect_equal(logins(old), ["fresh", "later"], "the logins after the switch back")


CHECKS = [
    merge_rules,
    flushes,
    evictions,
    moved_keys_and_cold_values,
    interrupted_merge,
    open_transactions,
    compacted_logs,
    wrong_clusters,
    standby_lost_in_switch,
    moves_after_a_switch_back,
    users_after_a_rejoin,
]


def body(options: argparse.Namespace) -> None:
    groups = group_count()
    for check in select_checks(CHECKS, options.names):
        check(groups)
        say(f"ok: {check.__name__}, groups={groups}")


if __name__ == "__main__":
    run(__doc__, body, add_check_names)
