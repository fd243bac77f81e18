# SPDX-License-Identifier: Apache-2.0
"""Single commands on collections larger than --resident-memory stay within it, and do not block.

A second member has no limit, and must give the same replies and state hash.
"""

# [test]
# topic = "cold"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 85
# settings = ["io-threads"]
# no_sharded_setting = "its commands combine more data than a command across groups may copy"

import argparse
import random
from pathlib import Path

import _harness  # noqa: F401
import tiering
import usage
import wire
from cluster import Cluster, Member, expect, wait_until
from script import run, say
from sharded import expect_equal, expect_error, pipeline
from tiering import MIB, PEAK_FACTOR, statistic

LIMIT = 96 * MIB
#: The elements of each collection. Each has 1,000 bytes.
COUNT = 110_000
TIMEOUT = 300

#: The number and the size of long strings, fields and list elements. They fit in one reply.
LONG_COUNT, LONG_BYTES = 120, 500_000
LOG_COUNT = 9000

#: `NUMBERS` and `IDS` stand for 3,000 scattered fields and stream ids. `expand` has the other lists.
READS = """
    HMGET hash NUMBERS, SMISMEMBER set NUMBERS, ZMSCORE zset NUMBERS, HTTL hash FIELDS 3000 NUMBERS,
    HSCAN hash 0 MATCH none COUNT 1000, LPOS list none, LRANGE list 500 4500,
    ZREVRANGE zset 500 4500, XREAD COUNT 4000 STREAMS stream 500, SINTER tiny set, SDIFF sample set,
    SINTERCARD 2 set set, XPENDING stream busy IDLE 99999999 - + 1, LRANGE list 0 49999,
    MGET STRINGS, HMGET wide WIDE, PFCOUNT LOGS, DUMP half, DUMP wide, LPOS long none,
    SORT_RO few ALPHA LIMIT 0 9, SORT_RO ids GET string*,
    GEOSEARCH geo FROMLONLAT 1 1 BYRADIUS 900 km ASC COUNT 9, TRANSACTION,
    MULTI MGET STRINGS, MULTI GET none; MGET none STRINGS; MGET STRINGS2; GET string1
"""
OTHERS = """
    HRANDFIELD hash 3000, SRANDMEMBER set -3000, LREM list 0 none, LINSERT list BEFORE none x,
    SUNIONSTORE new set tiny, SPOP new 3000, ZRANGESTORE new zset 0 30000, ZPOPMIN zset 3000,
    ZREMRANGEBYRANK zset 0 5000, SADD set NUMBERS, HDEL hash NUMBERS,
    HEXPIRE hash 9999 FIELDS 3000 NUMBERS, XREADGROUP GROUP fresh a COUNT 4000 STREAMS stream >,
    XCLAIM stream busy b 0 IDS JUSTID, XAUTOCLAIM stream busy c 0 0 COUNT 30000 JUSTID,
    XACK stream busy IDS, XDELEX stream DELREF ids 3000 IDS, XGROUP DELCONSUMER stream busy c,
    XTRIM stream MAXLEN 10 DELREF, XGROUP DESTROY stream busy, BITOP XOR new STRINGS STRINGS2,
    PFMERGE new2 LOGS, SORT few ALPHA STORE new, SORT ids DESC GET string* STORE new,
    LREM long 0 none, GEOSEARCHSTORE new geo FROMLONLAT 1 1 BYRADIUS 900 km COUNT 2000,
    RESTORE new 0 PAYLOAD REPLACE
"""
TOO_LONG = "HGETALL hash, LRANGE list 0 -1, SMEMBERS set, XRANGE stream - +, XREAD STREAMS stream 0"


def element(number: int) -> bytes:
    return b"%01000d" % number


def expand(line: str) -> list[object]:
    numbers = random.Random(line).sample(range(COUNT), 3000)
    lists = {"NUMBERS": numbers, "IDS": [f"{number}-1" for number in numbers]}
    lists["WIDE"] = list(range(LONG_COUNT))
    lists["STRINGS"] = [f"string{number}" for number in range(LONG_COUNT)]
    lists["STRINGS2"] = [f"string{LONG_COUNT + number}" for number in range(LONG_COUNT)]
    lists["LOGS"] = [f"log{number}" for number in range(LOG_COUNT)]
    if "PAYLOAD" in line:
        lists["PAYLOAD"] = [compressed_list(20_000, 10_000)]
    return [part for word in line.split() for part in lists.get(word, [word])]


def compressed_list(count: int, size: int) -> bytes:
    """The payload of a list whose elements are runs of one byte, compressed with LZF."""
    repeats, rest = divmod(size - 1, 264)
    packed = b"\x00x" + b"\xe0\xff\x00" * repeats + bytes([0xE0, rest - 9, 0])
    item = b"\xc3" + rdb_length(len(packed)) + rdb_length(size) + packed
    body = b"\x01" + rdb_length(count) + item * count + b"\x09\x00"
    return body + crc64(body).to_bytes(8, "little")


def rdb_length(number: int) -> bytes:
    return b"\x80" + number.to_bytes(4, "big")


def crc64(data: bytes) -> int:
    table = []
    for crc in range(256):
        for _ in range(8):
            crc = crc >> 1 ^ (0x95AC9329AC4BC9B5 if crc & 1 else 0)
        table.append(crc)
    crc = 0
    for byte in data:
        crc = table[(crc ^ byte) & 0xFF] ^ crc >> 8
    return crc


def ask(connection: wire.Wire, line: str) -> object:
    """`MULTI` takes commands. `TRANSACTION` reads a little of all long strings, and then all of some."""
    if line.startswith("MULTI "):
        commands = [expand(command) for command in line.removeprefix("MULTI ").split(";")]
        return pipeline(connection, [["MULTI"], *commands, ["EXEC"]])[-1]
    if line != "TRANSACTION":
        connection.send(*expand(line))
        return connection.receive()
    reads = [["GETRANGE", key, -9, -1] for key in expand("STRINGS STRINGS2")]
    reads += [["GET", key] for key in expand("STRINGS")[:20]] + [["LRANGE", "list", 0, 20_000]]
    reads += [
        ["XREAD", "COUNT", 30_000, "STREAMS", "stream", 0],
        ["SORT_RO", "ids", "GET", "none*"],
    ]
    return pipeline(connection, [["MULTI"], *reads, ["EXEC"]])[-1]


def fill(member: Member) -> None:
    with member.connect(TIMEOUT) as connection:
        for group in ("fresh", "busy"):
            connection.call("XGROUP", "CREATE", "stream", group, 0, "MKSTREAM")
        for start in range(0, COUNT, 500):
            pairs = [(number, element(number)) for number in range(start, start + 500)]
            words = [word for pair in pairs for word in pair]
            commands = [["RPUSH", "list", *words[1::2]], ["SADD", "set", *words[1::2]]]
            commands += [["HSET", "hash", *words], ["ZADD", "zset", *words]]
            commands += [["XADD", "stream", f"{number}-1", "f", value] for number, value in pairs]
            pipeline(connection, commands)
            connection.call("XREADGROUP", "GROUP", "busy", "a", "STREAMS", "stream", ">")
        connection.call("SADD", "sample", *map(element, range(0, COUNT, 40)))
        connection.call("SADD", "tiny", element(5), element(7000))
        fill_other_inputs(connection)


def fill_other_inputs(connection: wire.Wire) -> None:
    for number in range(2 * LONG_COUNT):
        value = b"%0*d" % (LONG_BYTES, number)
        commands = [["SET", f"string{number}", value], ["RPUSH", "long", value]]
        if number < LONG_COUNT:
            commands += [["HSET", "wide", number, value], ["RPUSH", "ids", number]]
        pipeline(connection, commands)
    connection.call("PFADD", "log", *range(20_000))
    pipeline(connection, [["COPY", "log", f"log{number}"] for number in range(LOG_COUNT)])
    pipeline(connection, [["PFADD", f"log{n}", f"own{n}"] for n in range(LOG_COUNT)])
    for start in range(0, 60_000, 500):
        numbers = range(start, start + 500)
        connection.call("RPUSH", "half", *map(element, numbers))
        if start < 18_000:
            connection.call("RPUSH", "few", *(element(n * 7919 % 18_000) for n in numbers))
            places = [word for n in numbers for word in (1, n / 10_000, element(n))]
            connection.call("GEOADD", "geo", *places)


def reset_peak(member: Member) -> None:
    def is_within_limit() -> bool:
        Path(f"/proc/{member.process.pid}/clear_refs").write_text("5")
        return usage.peak_bytes(member.process.pid) <= LIMIT

    wait_until("the member's memory is below its limit", is_within_limit, 30, interval=0.05)


def measure(member: Member, line: str, faults: list[str]) -> object:
    """Runs a command, and adds to `faults` if it takes too much memory or blocks."""
    reset_peak(member)
    before = statistic(member, "value_blocking_loads")
    with member.connect(TIMEOUT) as connection:
        reply = ask(connection, line)
        # A write that takes seconds is answered before it has ended.
        is_late = str(reply).startswith("INDOUBT")
        expect(is_late or not isinstance(reply, Exception), f"{line}: {reply}")

        def has_ended() -> bool:
            connection.send("DBSIZE")
            return isinstance(connection.receive(), int)

        wait_until(f"the end of {line}", has_ended, TIMEOUT)
    peak = usage.peak_bytes(member.process.pid)
    blocking = statistic(member, "value_blocking_loads") - before
    say(f"{line[:53]:<54}{peak / MIB:>4.0f} MiB{blocking:>6} blocking")
    if blocking or peak > PEAK_FACTOR * LIMIT:
        faults.append(line)
    return reply


def check_long_replies(member: Member) -> None:
    with member.connect(TIMEOUT) as connection:
        for line in TOO_LONG.split(","):
            expect_error(connection, line.split(), "TOOLARGE ")
        expect_error(connection, ["SORT", "list", "ALPHA", "LIMIT", 0, 1], "TOOLARGE ")
        # Behind a write, a read may go through the log.
        connection.send_bytes(b"SET key value\r\nLRANGE list 0 -1\r\n")
        replies = [str(connection.receive())[:8] for _ in range(2)]
        expect_equal(replies, ["OK", "TOOLARGE"], "the replies to a write and a long read")
        reset_peak(member)
        for line in ("DUMP list", "MGET STRINGS STRINGS2"):
            expect_error(connection, expand(line), "TOOLARGE ")
        peak = usage.peak_bytes(member.process.pid)
        expect(peak <= PEAK_FACTOR * LIMIT, f"refused replies took {peak / MIB:.0f} MiB")


def body(_: argparse.Namespace) -> None:
    tiering.ignore_inherited_limits()
    faults: list[str] = []
    with Cluster(2) as cluster:
        limited, unlimited = cluster.members
        tiering.configure(limited, 2048 * MIB)
        tiering.configure(unlimited, 0)
        fill(cluster.start().leader())
        tiering.take_snapshot(limited, TIMEOUT)
        limited.kill()
        tiering.configure(limited, LIMIT)
        cluster.start(TIMEOUT).wait_caught_up(TIMEOUT)
        with unlimited.connect(TIMEOUT) as connection:
            for line in map(str.strip, READS.split(",")):
                reply = measure(limited, line, faults)
                expect(repr(reply) == repr(ask(connection, line)), f"the replies to {line} differ")
        check_long_replies(limited)
        for line in map(str.strip, OTHERS.split(",")):
            measure(limited, line, faults)
        cluster.wait_equal(TIMEOUT)
    expect(not faults, f"these commands blocked or took too much memory: {faults}")


if __name__ == "__main__":
    run(__doc__, body, limit=1200)
