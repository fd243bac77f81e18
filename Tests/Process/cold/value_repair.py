# SPDX-License-Identifier: Apache-2.0
"""Members repair single values while they serve, and a scrub finds damage that nothing reads."""

# [test]
# topic = "cold"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 120
# cores = 2
# settings = ["io-threads"]
# arguments.nightly = "--seed {seed}"
# arguments.release = "--seed {seed}"

import argparse
import http.client
import json
import os
import random
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress

import _harness  # noqa: F401
import tiering
import wire
from cluster import Cluster, Member, expect, free_ports, wait_until
from script import run, say
from sharded import (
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
from tiering import MIB
from value_marks import Corruption, corrupt, damage, flip, forget_log, garble, text

LIMIT = 64 * MIB
TIMEOUT = 60
LOST = "ERR the value is damaged on disk"
#: For each type of collection, the command that adds an element.
COLLECTIONS = {
    "hash": lambda key, n, text: ["HSET", key, n, text],
    "list": lambda key, n, text: ["RPUSH", key, text],
    "set": lambda key, n, text: ["SADD", key, text],
    "zset": lambda key, n, text: ["ZADD", key, n, text],
    "stream": lambda key, n, text: ["XADD", key, f"{n + 1}-1", "f", text],
}
ELEMENTS = 1500


def health(member: Member) -> dict[str, int]:
    with member.connect(TIMEOUT) as connection:
        return fields(connection.call("KV.SCRUB", "STATUS"))


def check_disk(cluster: Cluster, code: int = 0) -> list[dict[str, int]]:
    endpoint = f"127.0.0.1:{cluster.alive[0].client_port}"
    words = ("--endpoints", endpoint, "-w", "json", "check", "disk")
    status, output, _ = tiering.attempt("kvcli", *words)
    expect(status == code, f"kvcli check disk exited with {status}: {output}")
    return json.loads(next(line for line in output.splitlines() if line.startswith("[")))


def total(results: list[dict[str, int]], name: str) -> int:
    return sum(result[name] for result in results)


def expect_no_rebuild(cluster: Cluster, term: str) -> None:
    for member in cluster.members:
        expect_equal(member.info()["raft_term"], term, f"the term of member {member.id}")
        log = member.log.read_text()
        for event in ("installed", "waiting for a snapshot", "rebuilt"):
            expect(event not in log, f"the log of member {member.id} has '{event}'")


@contextmanager
def filled(size: int, strings: int = 1000, cache: int = 0) -> Iterator[Cluster]:
    """Members with cold strings, and with one collection of each type for each member."""
    with Cluster(size) as cluster:
        for member in cluster.members:
            tiering.configure(member, LIMIT)
            member.environment["KVD_SNAPSHOT_LOG"] = "1mi"
        with cluster.start().leader().connect(TIMEOUT) as connection:
            pipeline(connection, [["SET", n, text(f"s{n}")] for n in range(strings)])
            for kind, add in COLLECTIONS.items():
                for key in (f"{kind}{member.id}" for member in cluster.members):
                    elements = [add(key, n, text(f"{key}.{n}", 200)) for n in range(ELEMENTS)]
                    pipeline(connection, elements)
        forget_log(cluster)
        for member in cluster.members:
            member.kill()
            tiering.configure(member, LIMIT, cache)
        cluster.start(TIMEOUT).wait_caught_up(TIMEOUT)
        yield cluster


def touch(connection: wire.Wire, name: str, is_write: bool) -> None:
    """Reads a value. A write first changes it and changes it back, which needs its old bytes."""
    key, _, number = name.partition(".")
    value = text(name, 200 if number else 2000)
    entry = f"{int(number or 0) + 1}-1"
    read, wanted, change, undo = {
        "s": (["GET", key[1:]], value, *(["SETRANGE", key[1:], 1999, it] for it in "!.")),
        "hash": (["HGET", key, number], value, ["HDEL", key, number], ["HSET", key, number, value]),
        "list": (["LINDEX", key, number], value, *(["LSET", key, number, it] for it in (1, value))),
        "set": (["SISMEMBER", key, value], 1, ["SREM", key, value], ["SADD", key, value]),
        "zset": (
            ["ZSCORE", key, value],
            number.encode(),
            ["ZREM", key, value],
            ["ZADD", key, number, value],
        ),
        "stream": (["XRANGE", key, entry, entry], [[entry.encode(), [b"f", value]]], None, None),
    }[key.rstrip("0123456789")]
    if is_write and change:
        pipeline(connection, [["MULTI"], change, undo, ["EXEC"]])
    expect_reply(connection, read, wanted)


def damage_under_load(change: Corruption, strings: int) -> None:
    with filled(3, strings, cache=2 * MIB) as cluster:
        term = cluster.leader().info()["raft_term"]
        numbers = random.sample(range(strings // 2), 285)
        targets = {}
        for member in cluster.members:
            names = [f"s{numbers.pop()}" for _ in range(95)]
            names += [f"{kind}{member.id}.{random.randrange(ELEMENTS)}" for kind in COLLECTIONS]
            targets[member] = names
        is_done = threading.Event()

        def load(member: Member) -> None:
            with member.connect(TIMEOUT) as connection:
                while not is_done.is_set():
                    number = random.randrange(strings // 2, strings)
                    touch(connection, f"s{number}", is_write=number % 2 == 0)

        def use_half(member: Member) -> None:
            with member.connect(TIMEOUT) as connection:
                for name in targets[member][:45] + targets[member][95:]:
                    touch(connection, name, is_write=random.random() < 0.7)

        with ThreadPoolExecutor(6) as pool:
            loads = [pool.submit(load, member) for member in cluster.members]
            try:
                for member, names in targets.items():
                    damage(member, names, change)
                list(pool.map(use_half, cluster.members))
                check_disk(cluster)
            finally:
                is_done.set()
            for future in loads:
                future.result()
        figures = [health(member) for member in cluster.members]
        expect(min(it["found"] for it in figures) >= 90, f"too little was found: {figures}")
        expect_equal(total(check_disk(cluster), "found"), 0, "what a second scrub found")
        sent, size = total(figures, "sent_bytes"), strings * 2000
        say(f"  found {total(figures, 'found')}, and sent {sent:,} of {size:,} bytes")
        expect(sent <= size // 100, f"the repairs sent {sent:,} bytes")
        expect_no_rebuild(cluster, term)
        cluster.wait_equal(TIMEOUT)
        for member, names in targets.items():
            member.kill()
            cluster.start(TIMEOUT)
            with member.connect(TIMEOUT) as connection:
                for name in names:
                    touch(connection, name, is_write=False)
            expect_equal(health(member)["found"], 0, "what was damaged after a restart")


def flipped_bits() -> None:
    """Three members get 100 flipped bits each under load, and no client notices."""
    damage_under_load(flip, strings=20_000)


def garbled_values() -> None:
    """The same holds for damage that only a peer can repair."""
    damage_under_load(garble, strings=100_000)


def peer_without_the_option() -> None:
    """Two members lose the same values, and the third, which has no value files, sends them."""
    with filled(3) as cluster:
        donor, *others = cluster.members
        donor.kill()
        tiering.configure(donor, 0)
        cluster.start(TIMEOUT).wait_caught_up(TIMEOUT)
        names = ["s1", *(f"{kind}1.700" for kind in COLLECTIONS)]
        for member in others:
            damage(member, names)
        for member in others:
            with member.connect(TIMEOUT) as connection:
                for name in names:
                    touch(connection, name, is_write=False)
        expect(health(donor)["sent_bytes"] > 0, "the intact member has sent nothing")


def overwritten_everywhere() -> None:
    """A member that needs a value which all others have long replaced installs a snapshot."""
    with filled(3) as cluster:
        member = cluster.followers()[0]
        member.terminate()
        damage(member, ["s1"])
        with cluster.leader().connect(TIMEOUT) as connection:
            connection.call("APPEND", 1, "!")
        for other in cluster.alive:
            tiering.take_snapshot(other)
        # A restart forgets the addresses of replaced values.
        for other in cluster.alive:
            other.kill()
        cluster.start(TIMEOUT).wait_equal(TIMEOUT)
        with member.connect(TIMEOUT) as connection:
            expect_reply(connection, "GET 1", text("s1") + b"!")
        log = member.log.read_text()
        expect("installed" in log and "waiting for a snapshot" not in log, member.tail(5))


def only_member() -> None:
    """Without a peer, commands on a damaged key fail, and it can be deleted or overwritten."""
    with filled(1) as cluster:
        member = cluster.members[0]
        damage(member, ["s1", "s2", "s3", "s4", "list1.700"])
        damage(member, ["s5"], flip)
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
        web = http.client.HTTPConnection(member.http_host, member.http_port, timeout=TIMEOUT)
        web.request("GET", "/v1/kv/4")
        expect_equal(web.getresponse().status, 500, "the HTTP status for a lost value")
        web.close()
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
        pipeline(connection, [["EXPIRE", 1, 1000], ["RENAME", 3, 2], ["DEL", 1]])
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


def damaged_manifest() -> None:
    """One scrub finds a damaged value although the manifest that names it is damaged too."""
    with filled(1) as cluster:
        member = cluster.members[0]
        tiering.take_snapshot(member)
        newest = max(member.data.glob("snapshots/*.state"))
        with newest.open("r+b") as file:
            file.seek(newest.stat().st_size // 2)
            file.write(b"\xff" * 64)
        damage(member, ["s7"])
        (result,) = check_disk(cluster)
        expect_equal((result["found"], result["repaired"]), (2, 2), "the findings and repairs")
        expect("replaced the damaged data" in member.log.read_text(), "the log has no repair")


def sharded_cluster() -> None:
    """kvcli check disk repairs the replicas of all groups."""
    with Sharded(groups=3) as cluster:
        for member in cluster.members:
            tiering.configure(member, LIMIT, cache=0)
        with cluster.start().proxy() as connection:
            pipeline(connection, [["SET", n, text(f"s{n}")] for n in range(3000)])
        cluster.wait_replicas_equal()
        expect_equal(total(check_disk(cluster), "found"), 0, "the findings on intact disks")
        for position, member in enumerate(cluster.members):
            damage(member, [f"s{n}" for n in range(position, 60, 3)])
        results = check_disk(cluster)
        expect_equal([it["repaired"] for it in results], [20] * 3, "the repaired values")


def body(options: argparse.Namespace) -> None:
    tiering.ignore_inherited_limits()
    random.seed(options.seed)
    checks = [
        flipped_bits,
        garbled_values,
        peer_without_the_option,
        overwritten_everywhere,
        only_member,
        joining_member,
        damaged_older_snapshot,
        script_on_only_member,
        derived_data,
        cached_value,
        snapshots_and_log,
        damaged_manifest,
        sharded_cluster,
    ]
    run_checks(select_checks(checks, options.names))


def add_options(parser: argparse.ArgumentParser) -> None:
    add_check_names(parser)
    parser.add_argument("--seed", type=int, default=1)


if __name__ == "__main__":
    run(__doc__, body, add_options, limit=900)
