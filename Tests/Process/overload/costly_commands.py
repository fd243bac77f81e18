# SPDX-License-Identifier: Apache-2.0
"""Short commands on large data neither stall the cluster nor exhaust its memory.

Each case runs on the leader of three members while another client writes through a follower; that
client's longest wait is checked. Then ZUNIONSTORE replaces a large sorted set again and again:
memory stays level, a snapshot is written meanwhile, and a restart needs no more memory.

In a sharded cluster, everything runs in database 1. The cases also run in database 0, where one
that would ship too much between groups must be refused without a change.
"""

# [test]
# topic = "overload"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 45
# timed = true
# settings = ["io-threads", "sharded"]

import itertools
import re
import time
from pathlib import Path

import _harness  # noqa: F401
import wire
from cluster import expect, wait_until
from ping_watcher import Watcher
from proxied import IS_SHARDED, any_cluster, raft_values
from script import run, say

BATCH = 1000
#: The database whose keys are all in one group.
WHOLE = 1 if IS_SHARDED else 0
#: The most bytes of values that a command ships between groups.
SHIPPED_BYTES = 4 << 20


def send_all(connection, commands):
    """Sends commands in pipelines; none may fail."""
    commands = list(commands)
    for start in range(0, len(commands), BATCH):
        part = commands[start : start + BATCH]
        connection.send_bytes(b"".join(wire.encode(*command) for command in part))
        for command in part:
            reply = connection.receive()
            expect(not isinstance(reply, wire.ReplyError), f"{command[0]} failed: {reply}")


def missing(count):
    return [f"missing:{number}" for number in range(count)]


def difference(connection, scale):
    count = 20_000 // scale
    connection.call("SADD", "big", *range(count))
    return ["SDIFFSTORE", "target", "big", *missing(5000)], count


def difference_with_small_sets(connection, scale):
    count, others = 20_000 // scale, 5000 // scale
    connection.call("ZADD", "big", *(word for member in range(count) for word in (1, member)))
    send_all(connection, (["SADD", f"small:{member}", member] for member in range(others)))
    keys = [f"small:{member}" for member in range(others)]
    return ["ZDIFFSTORE", "target", others + 1, "big", *keys], count - others


def bit_operation(connection, scale):
    length = (16 << 20) // scale**2
    connection.call("SETRANGE", "big", length - 1, "x")
    return ["BITOP", "AND", "target", "big", *missing(5000)], length


def repeated_option(connection, scale):
    limits = ["LIMIT", 0, 1] * (80_000 // scale)
    return ["ZRANGE", "none", 0, 1, "BYSCORE", *limits], []


def push_beside_long_element(connection, scale):
    connection.call("RPUSH", "list", "x" * ((16 << 20) // scale))
    loop = "for i = 1, ARGV[1] do redis.call('LPUSH', KEYS[1], i) redis.call('LPOP', KEYS[1]) end"
    return ["EVAL", loop, 1, "list", 5000 // scale], None


def deleted_consumer(connection, scale):
    count = 500_000 // scale
    send_all(connection, (["XADD", "stream", entry, "f", "v"] for entry in range(1, count + 1)))
    connection.call("XGROUP", "CREATE", "stream", "group", 0)
    # Runs of a few entries alternate between two consumers.
    read = ["XREADGROUP", "GROUP", "group"]
    turns = [[*read, "gone", "COUNT", 49], [*read, "other", "COUNT", 1]] * (count // 50)
    send_all(connection, ([*turn, "STREAMS", "stream", ">"] for turn in turns))
    return ["XGROUP", "DELCONSUMER", "stream", "group", "gone"], count // 50 * 49


CASES = [
    difference,
    difference_with_small_sets,
    bit_operation,
    repeated_option,
    push_beside_long_element,
    deleted_consumer,
]


def expect_refused(connection, reply, length):
    """The reply and the keys after a bit operation whose source cannot be shipped."""
    text = f"TOOLARGE a command across groups may copy at most {SHIPPED_BYTES} bytes"
    expect(str(reply).startswith(text), f"bit operation: the reply is {reply!r}, not '{text}'")
    found = connection.call("EXISTS", "target"), connection.call("STRLEN", "big")
    expect(found == (0, length), f"a refused bit operation has changed its keys: {found}")


def check_waits(options):
    late = []
    with any_cluster() as cluster:
        cluster.start()
        leader = cluster.leader()
        writer = Watcher(cluster.followers()[0], "INCR", "bystander", pause=0.005)
        with leader.connect(timeout=120) as connection:
            for database, case in itertools.product(sorted({0, WHOLE}), CASES):
                connection.call("SELECT", database)
                connection.call("FLUSHALL")
                command, expected = case(connection, options.scale)
                request = wire.encode(*command)
                cluster.wait_caught_up(timeout=60)
                writer.longest()
                start = time.monotonic()
                connection.send_bytes(request)
                reply = connection.receive()
                taken, waited = time.monotonic() - start, writer.longest()
                name = case.__name__.replace("_", " ")
                if IS_SHARDED:
                    name += f" in database {database}"
                if database != WHOLE and case is bit_operation and expected > SHIPPED_BYTES:
                    expect_refused(connection, reply, expected)
                else:
                    expect(reply == expected, f"{name}: the reply is {reply!r}, not {expected!r}")
                say(f"{name}: {taken * 1000:.0f} ms; another client waited {waited * 1000:.0f} ms")
                if waited > options.longest_wait:
                    late.append(name)
        cluster.wait_equal()
    return late


def peak_megabytes(member):
    status = Path(f"/proc/{member.process.pid}/status").read_text()
    return int(re.search(r"VmHWM:\s+(\d+)", status)[1]) >> 10


def check_memory(options):
    with any_cluster(size=1) as cluster:
        cluster.start()
        member = cluster.leader()
        # About 23 MB with the index. Fewer and longer members take less time in a debug build.
        count, padding = 100_000 // options.scale, "x" * (100 * options.scale)
        store = wire.encode("ZUNIONSTORE", "target", 1, "source")
        with member.connect(timeout=300) as connection, member.connect(timeout=300) as operator:
            connection.call("SELECT", WHOLE)
            if IS_SHARDED:
                operator.call("KV.GROUP", "SELECT", cluster.database_owner(WHOLE).id)
            send_all(connection, (["ZADD", "source", n, f"{n}{padding}"] for n in range(count)))
            for _ in range(2):
                connection.send_bytes(store)
                connection.receive()
            settled = peak_megabytes(member)
            for call in range(options.calls):
                if call == 2:
                    operator.send("KV.SNAPSHOT")
                connection.send_bytes(store)
                expect(connection.receive() == count, "ZUNIONSTORE gave another count")
            snapshot_index = max(raft_values(member, "snapshot_index"))
            expect(snapshot_index > 0, "no snapshot was written during the loop")
            for _ in range(options.calls):
                connection.send_bytes(store)
                connection.receive()
        peaks = [peak_megabytes(member)]
        member.kill()
        cluster.start(timeout=300)
        wait_until("the log is replayed", lambda: is_replayed(member), 300, interval=0.2)
        peaks.append(peak_megabytes(member))
    say(f"ZUNIONSTORE: {settled} MB after 2 calls, {peaks[0]} MB at most, {peaks[1]} MB at restart")
    expect(max(peaks) <= settled + 150, "memory grows with the number of calls")


def is_replayed(member):
    try:
        with member.connect() as connection:
            connection.call("SELECT", WHOLE)
            return connection.call("EXISTS", "target") == 1
    except (wire.Disconnected, wire.ReplyError):
        return False


def body(options):
    late = check_waits(options)
    check_memory(options)
    expect(not late, f"other clients waited over {options.longest_wait} s for: {', '.join(late)}")


def options(parser):
    parser.add_argument("--scale", type=int, default=1, help="divide the sizes, for debug builds")
    parser.add_argument("--calls", type=int, default=15, help="ZUNIONSTORE calls in each phase")
    parser.add_argument("--longest-wait", type=float, default=1, help="in seconds")


if __name__ == "__main__":
    run(__doc__, body, options, limit=600)
