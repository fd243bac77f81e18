# SPDX-License-Identifier: Apache-2.0
"""Values on disk behave like values in memory: through damage, restarts, full disks and moves."""

# [test]
# topic = "cold"
# tier = "nightly"
# needs = ["binaries", "root", "loop-devices"]
# seconds = 60
# settings = ["io-threads"]
# no_sharded_setting = "it starts sharded clusters itself"

import argparse
import random
from collections.abc import Iterator
from contextlib import contextmanager

import _harness  # noqa: F401
import disk_filling
import power
import power_outage
import tiering
import usage
import value_damage
from cluster import Cluster, expect, wait_until
from key_limit import keys_are_evicted, keys_do_not_fit
from mixed_data_client import DataSet
from script import Skipped, run, say
from sharded import (
    Sharded,
    add_check_names,
    expect_equal,
    expect_reply,
    pipeline,
    run_checks,
    select_checks,
)
from tiering import MIB, Peaks, statistic
from value_damage import TIMEOUT, cold_cluster, small_data, verify

#: Reads the keys that its arguments name, without declaring them.
UNDECLARED = "local t = {} for i, k in ipairs(ARGV) do t[i] = redis.call('GET', k) end return t"

#: For the keys of mixed_data.py. The order of many of these replies depends on the data layout.
READS = """
    GET string:6, MGET string:7 string:8 string:500, GETRANGE string:9 10 99, STRLEN string:10,
    HGETALL hash:0, HGET hash:1 2, SMEMBERS set:4, LRANGE list:8 0 -1, ZRANGE zset:12 0 -1,
    HGET large:hash 77, HSCAN large:hash 0, HGETALL large:hash, LINDEX large:list 300,
    LRANGE large:list 100 200, SISMEMBER large:set x, SSCAN large:set 0, SMEMBERS large:set,
    ZRANGE large:zset 100 200 WITHSCORES, ZSCORE large:zset x, ZCOUNT large:zset 50 500,
    XRANGE stream 500 600, XREVRANGE stream + - COUNT 5, XREAD COUNT 5 STREAMS stream 1000,
    TYPE string:6, EXISTS string:6 hash:0, EXPIRETIME string:1, SCAN 0 COUNT 100
"""
WRITES = """
    SET string:20 x, SET string:21 x GET, APPEND string:27 x, SETRANGE string:28 5 x,
    GETDEL string:29, DEL string:30, EXPIRE string:31 9999, RENAME string:32 renamed,
    COPY string:38 copied, HSET hash:16 a b, HDEL hash:17 0, SADD set:20 a, SPOP set:21,
    LPUSH list:24 a, RPOP list:25, LMOVE list:26 list:27 LEFT RIGHT, ZADD zset:28 9 a,
    ZPOPMIN zset:29, HSET large:hash 78 x, HDEL large:hash 80, LPOP large:list,
    RPUSH large:list x, LSET large:list 200 x, SADD large:set x, SPOP large:set,
    ZADD large:zset 250 x, ZPOPMAX large:zset, XADD stream * f x, XDEL stream 700-1,
    XREADGROUP GROUP group reader COUNT 5 STREAMS stream >, XTRIM stream MINID 50,
    MULTI, GET string:39, APPEND string:40 x, HGETALL hash:32, EXEC
"""


def commands(text: str) -> list[list[object]]:
    return [command.split() for command in text.split(",")]


def scripts() -> list[list[object]]:
    return [
        ["EVAL", "return redis.call('GET', KEYS[1])", 1, "string:41"],
        ["EVAL", UNDECLARED, 0, *(f"string:{number}" for number in range(50, 70))],
    ]


def different_limits(limit: int) -> None:
    """Members with different limits, and one with none, give the same replies and state hash."""
    with Cluster() as cluster:
        tiering.configure(cluster.members[0], limit, cache=0)
        tiering.configure(cluster.members[1], 2 * limit, cache=MIB)
        tiering.configure(cluster.members[2], 0)
        data = small_data()
        cluster.start()
        data.load(lambda: cluster.members[0].connect(TIMEOUT))
        data.overwrite(lambda: cluster.members[1].connect(TIMEOUT))
        for member in cluster.members:
            verify(data, member)
        with cluster.members[0].connect(TIMEOUT) as connection:
            pipeline(connection, commands(WRITES))
        reads = commands(READS) + scripts()
        for key in ("string:6", "hash:0", "large:list", "large:hash", "large:set", "large:zset"):
            reads += [["DUMP", key], ["OBJECT", "ENCODING", key], ["MEMORY", "USAGE", key]]
        replies = []
        for member in cluster.members:
            with member.connect(TIMEOUT) as connection:
                replies.append(pipeline(connection, reads))
        for command, *limited, unlimited in zip(reads, *replies, strict=True):
            expect_equal(limited, [unlimited] * 2, f"the replies to {command}")
        cluster.wait_equal()
        for member in cluster.members[:2] if limit else []:
            expect(statistic(member, "value_loads") > 100, f"member {member.id} loaded few values")


def option_added_and_removed(limit: int) -> None:
    """A directory that was written without the option opens with it, and the reverse."""
    with cold_cluster(0, data := small_data(), size=1) as cluster:
        member = cluster.members[0]

        def restart(new_limit: int) -> None:
            member.kill()
            tiering.configure(member, new_limit, cache=0)
            verify(data, cluster.start(TIMEOUT).leader())

        expect(not (member.data / "values").exists(), "there are value files without the option")
        restart(limit)
        if limit:
            cold = statistic(member, "cold_value_bytes")
            expect(cold > data.total_bytes / 2, f"only {cold} bytes are cold")
        tiering.take_snapshot(member)
        data.overwrite(lambda: member.connect(TIMEOUT))
        restart(0)
        tiering.take_snapshot(member)
        restart(limit)


def restart_reads_little(limit: int) -> None:
    """A restart reads the log and the manifests, and hardly any values."""
    with cold_cluster(limit, data := DataSet(60_000_000), size=1) as cluster:
        member = cluster.members[0]
        member.kill()
        # The log is read twice: to verify it, and to apply it.
        others = sum(tiering.disk_bytes(member.data / name) for name in ("wal", "snapshots"))
        most = min(2 * others + data.total_bytes // 20, data.total_bytes // 2)
        with cluster.start(TIMEOUT).leader().connect(TIMEOUT) as connection:
            connection.call("DBSIZE")
        read = usage.io_counters(member.process.pid)["rchar"]
        # A compaction may begin as soon as the member serves. It is not part of the restart.
        read -= statistic(member, "value_compacted_bytes") if limit else 0
        say(f"  the restart read {read / 1e6:.1f} MB of {data.total_bytes / 1e6:.0f} MB")
        expect(not limit or read < most, f"the restart read {read:,} bytes, over {most:,}")
        verify(data, member)


def space_is_reclaimed(limit: int) -> None:
    """Overwrites and FLUSHALL give disk space back, without a request for a snapshot."""
    keys, size = 12_000, 4000
    with cold_cluster(limit, None, size=1) as cluster:
        member = cluster.members[0]

        def wait_for_size(what: str, most: int) -> None:
            def is_small() -> bool:
                return tiering.disk_bytes(member.data) <= most

            wait_until(f"{what}, the directory takes at most {most:,} bytes", is_small, 20, 0.1)

        with member.connect(TIMEOUT) as connection:
            # Each pass spares other keys, so that files stay partly live and need compaction.
            for turn in range(5):
                numbers = [n for n in range(keys) if turn == 0 or n % 10 > turn]
                pipeline(connection, [["SET", n, bytes([turn]) * size] for n in numbers])
            if limit:
                wait_for_size("after overwrites", 2 * keys * size)
                expect(statistic(member, "value_compacted_bytes") > 0, "nothing was compacted")
            values = pipeline(connection, [["GET", n] for n in range(keys)])
            for number, value in enumerate(values):
                turn = min(4, max(0, number % 10 - 1))
                expect_equal(value, bytes([turn]) * size, f"key {number}")
            connection.call("FLUSHALL")
            if limit:
                wait_for_size("after FLUSHALL", keys * size // 2)


def has_loop_devices() -> bool:
    try:
        power.enter_namespace()
        power.require_loop_device()
    except Skipped as reason:
        say(f"skipped: one check, because {reason}")
        return False
    return True


@contextmanager
def member_on_own_disk(
    limit: int, cache: int | None, megabytes: int
) -> Iterator[tuple[Cluster, power.Disk]]:
    with Cluster(1) as cluster:
        disk = power.Disk(cluster.folder, "disk", megabytes=megabytes)
        try:
            disk.mount()
            cluster.members[0].data = disk.mountpoint / "data"
            tiering.configure(cluster.members[0], limit, cache)
            yield cluster.start(), disk
        finally:
            cluster.end()
            disk.unmount()


def full_disk(limit: int) -> None:
    """On a full disk, new keys are refused, reads and DEL continue, and service resumes."""
    if not has_loop_devices():
        return
    books = disk_filling.Books()
    with member_on_own_disk(limit, cache=0, megabytes=256) as (cluster, disk):
        member = cluster.members[0]
        expect(books.write(member, 5000) == 0, "an empty disk refused writes")
        disk_filling.fill(disk)
        disk_filling.write_until_full(member, books)
        disk_filling.expect_service(cluster, books)
        books.check(member)
        disk_filling.free(disk)
        disk_filling.wait_for_writes(cluster, books, disk_filling.ROOM_SECONDS)
        member.kill()
        books.check(cluster.start(TIMEOUT).leader())


def bulk_writes(limit: int) -> None:
    """Large writes go to log segments that were not filled with zeros, and survive a power cut."""
    if not has_loop_devices():
        return
    count, size = 500, 200_000
    with member_on_own_disk(limit, cache=None, megabytes=1024) as (cluster, disk):
        member = cluster.members[0]
        disk.plant()
        with member.connect(TIMEOUT) as connection:
            for number in range(count):
                connection.call("SET", "key", b"%0*d" % (size, number))
        ratio = usage.io_counters(member.process.pid)["wchar"] / (count * size)
        expect(power_outage.cut(cluster, [disk], [0]), "unsynced data survived the power cut")
        expect(ratio < 1.5, f"the member wrote {ratio:.2f} bytes for each byte of its log")
        with cluster.start(TIMEOUT).leader().connect(TIMEOUT) as connection:
            expect_reply(connection, "GET key", b"%0*d" % (size, count - 1))


def loads_do_not_block(limit: int) -> None:
    """Common commands and scripts load their cold values in the background."""
    with cold_cluster(limit, small_data()) as cluster:

        def totals(name: str) -> list[int]:
            cluster.wait_caught_up()
            return [statistic(member, name) if limit else 0 for member in cluster.members]

        loads, blocking = totals("value_loads"), totals("value_blocking_loads")
        expect(not any(blocking), f"writing the data caused blocking loads: {blocking}")
        culprits = []
        with cluster.followers()[0].connect(TIMEOUT) as connection:
            for command in commands(READS) + commands(WRITES) + scripts():
                connection.call(*command)
                before, blocking = blocking, totals("value_blocking_loads")
                if blocking != before:
                    culprits.append(" ".join(map(str, command))[:40])
        expect(not culprits, f"these commands caused blocking loads: {culprits}")
        added = [new - old for new, old in zip(totals("value_loads"), loads, strict=True)]
        expect(not limit or min(added) >= 10, f"the members loaded only {added} values")


def slots_move(limit: int) -> None:
    """A cluster with cold values becomes sharded, and moves slots between its groups."""
    with Sharded(groups=1) as cluster:
        for member in cluster.members:
            tiering.configure(member, limit, cache=0)
        data = small_data()
        data.load(cluster.start().proxy)
        cluster.admin("ADD", 2, "CONFIRM")
        cluster.settle()
        data.overwrite(cluster.proxy)
        for key in ("stream", "large:zset"):
            source = cluster.owner(key)
            cluster.move(key, next(it for it in cluster.groups() if it.id != source.id))
        data.verify(cluster.proxy)
        cluster.wait_replicas_equal()
        for member in cluster.members if limit else []:
            cold = statistic(member, "cold_value_bytes")
            expect(cold > data.total_bytes / 2, f"node {member.id} has only {cold} cold bytes")


def recovery(limit: int) -> None:
    """kvd recover --resident-memory keeps all data, and stays within a limit that it exceeds."""
    data = DataSet(max(12_000_000, limit * 5 // 4))
    with cold_cluster(limit, data, size=1) as cluster:
        member = cluster.members[0]
        data.overwrite(lambda: member.connect(TIMEOUT))
        member.kill()
        peaks = Peaks(limit)
        option = ("--resident-memory", limit) if limit else ()
        peaks.run("kvd recover", "kvd", "recover", "--data-dir", member.data, "--yes", *option)
        verify(data, cluster.start(TIMEOUT).leader())
        peaks.record(member)
        peaks.check()


def hit_rate(limit: int) -> None:
    """A command on a cold value is a miss, even if its value was loaded in advance."""
    with Cluster(1) as cluster:
        tiering.configure(member := cluster.members[0], limit)
        with cluster.start().leader().connect(TIMEOUT) as connection:
            pipeline(connection, [["SET", key, "x" * 100] for key in range(500)])
        tiering.take_snapshot(member)
        member.kill()
        reads = [["GET", key] for key in range(200)]
        writes = [["APPEND", key, "x"] for key in range(200, 400)]
        with cluster.start().leader().connect(TIMEOUT) as connection:
            pipeline(connection, reads + writes + reads)

        def counts() -> list[int]:
            return [statistic(member, name) for name in ("value_hits", "value_misses")]

        wait_until("all commands are counted", lambda: sum(counts()) >= 600, TIMEOUT)
        expect_equal(counts(), [200, 400], "hits and misses")


def scattered_writes(_: int) -> None:
    """20,000 changes in one command write at most three times their cold key, within the limit."""
    limit, size, count = 64 * MIB, 16_000_000, 100_000
    numbers = random.Random(1).sample(range(count), 20_000)
    peaks = tiering.Peaks(limit)
    with Cluster(2) as cluster:
        limited, unlimited = cluster.members
        # Under load, the cache of a member with this limit shrinks to about this size.
        tiering.configure(limited, limit, cache=6 * MIB)
        tiering.configure(unlimited, 0)
        with cluster.start().leader().connect(TIMEOUT) as connection:
            connection.call("BF.RESERVE", "filter", 0.01, 11_500_000)
            # This stores nearly all blocks of the filter.
            connection.call("BF.MADD", "filter", *range(count // 2))
            for start in range(0, count, 5000):
                batch = range(start, start + 5000)
                connection.call("HSET", "hash", *(w for n in batch for w in (n, "x" * 150)))
                connection.call("ZADD", "zset", *(w for n in batch for w in (n, f"{n:070}")))
                connection.call("SADD", "set", *(f"{n:0150}" for n in batch))
        # A member that is far behind refuses reads with BUSY.
        cluster.wait_caught_up(TIMEOUT)
        fields = ["FIELDS", len(numbers), *numbers]
        for command in (
            ["BF.MADD", "filter", *(number + count // 4 for number in numbers)],
            ["HSET", "hash", *(word for number in numbers for word in (number, "y"))],
            ["HEXPIRE", "hash", 1000, *fields],
            ["ZADD", "zset", *(word for number in numbers for word in (number, number))],
            ["ZREM", "zset", *(f"{number:070}" for number in numbers)],
            ["SPOP", "set", len(numbers)],
        ):
            tiering.take_snapshot(limited)
            before = statistic(limited, "value_written_bytes")
            compacted = statistic(limited, "value_compacted_bytes")
            with limited.connect(TIMEOUT) as connection:
                connection.call(*command)
            # The snapshot writes what is still in the cache.
            tiering.take_snapshot(limited)
            written = statistic(limited, "value_written_bytes") - before
            written -= statistic(limited, "value_compacted_bytes") - compacted
            peak = peaks.record(limited) / MIB
            say(f"{command[0]} wrote {written / size:.1f} times its key; peak {peak:.0f} MiB")
            expect(size / 2 < written <= 3 * size, f"{command[0]} wrote {written} bytes")
        cluster.wait_equal(TIMEOUT)
    peaks.check()


NEED_A_LIMIT = [*value_damage.CHECKS, keys_do_not_fit, keys_are_evicted, bulk_writes, hit_rate]
NEED_A_LIMIT += [scattered_writes]
CHECKS = [
    different_limits,
    option_added_and_removed,
    loads_do_not_block,
    restart_reads_little,
    space_is_reclaimed,
    slots_move,
    recovery,
    *NEED_A_LIMIT,
    full_disk,
]


def body(options: argparse.Namespace) -> None:
    tiering.ignore_inherited_limits()
    checks = select_checks(CHECKS, options.names)
    if not options.limit_mib:
        left_out = [check.__name__ for check in checks if check in NEED_A_LIMIT]
        say(f"left out, because there is no limit: {', '.join(left_out) or 'no check'}")
        checks = [check for check in checks if check not in NEED_A_LIMIT]
    run_checks(checks, options.limit_mib * MIB)


def add_options(parser: argparse.ArgumentParser) -> None:
    add_check_names(parser)
    tiering.add_limit_option(parser, default=96)


if __name__ == "__main__":
    run(__doc__, body, add_options, limit=600)
