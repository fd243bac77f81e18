# SPDX-License-Identifier: Apache-2.0
"""Values that exceed a log entry are written and read in every way, and larger ones are refused."""

# [test]
# topic = "overload"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 20
# mode = "both"
# settings = ["io-threads", "cold"]
# no_sharded_setting = "it starts its own sharded cluster"
# arguments.nightly = "follower routes limit queued elements transaction_replies overwritten"
# arguments.release = ""

import http.client
import subprocess
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from threading import Barrier

import _harness  # noqa: F401
import wire
from cluster import Cluster, binary, clean_environment, expect
from encryption import Encrypted
from large_values_support import (
    MIB,
    TIMEOUT,
    add_size_options,
    configure,
    expect_same,
    make_value,
    terms,
)
from script import run
from sharded import (
    Sharded,
    add_check_names,
    expect_equal,
    expect_error,
    run_checks,
    select_checks,
    with_http,
)


def request(member, method, key, body=None, headers=None):
    with closing(http.client.HTTPConnection(member.host, member.http_port, TIMEOUT)) as connection:
        connection.request(method, f"/v1/kv/{key}", body, headers or {})
        response = connection.getresponse()
        return response.status, response.read()


def check_commands(connection, value, key):
    """Strings, elements, transactions, scripts, tokens and sessions."""
    expect_same(connection, ["HSET", key, "small", 1, "large", value], 2)
    expect_same(connection, ["HGET", key, "large"], value)
    expect_same(connection, ["HGETALL", key], [b"small", b"1", b"large", value])
    block = [["MULTI"], ["DEL", key], ["RPUSH", key, value, "x"], ["PING"], ["LPOP", key], ["EXEC"]]
    connection.send_bytes(b"".join(wire.encode(*command) for command in block))
    replies = [connection.receive() for _ in block]
    expect(replies[-1] == [1, 2, "PONG", value], f"EXEC: {str(replies)[:200]}")
    expect_same(connection, ["DEL", key], 1)
    expect_same(connection, ["EVAL", "return #ARGV[1]", 1, key, value], len(value))
    session = connection.call("KV.SESSION", "NEW", "TTL", 3600)
    for wrapper in (["KV.IDEM", key, "PX", 3_600_000], ["KV.ONCE", session, 1]):
        for _ in range(2):
            expect_same(connection, [*wrapper, "APPEND", key, value], len(value))
        expect_same(connection, ["MGET", key, key + "missing"], [value, None])
        expect_same(connection, ["GETDEL", key], value)


def check_string(connection, value, key):
    """The commands behind a large one must not overtake it."""
    commands = [["SET", key, value, "EX", 3600], ["APPEND", key, "!"], ["GET", key]]
    connection.send_bytes(b"".join(wire.encode(*command) for command in commands))
    replies = [connection.receive() for _ in commands]
    expect(replies == ["OK", len(value) + 1, value + b"!"], f"{key}: {str(replies)[:200]}")
    expect_same(connection, ["DEL", key], 1)


def sharded_cluster(options):
    cluster = with_http(Sharded(3, 2, replicas=2))
    configure(cluster, options)
    return cluster


def follower(value, options):
    """A follower takes a value over RESP and over HTTP, without an election."""
    with with_http(Cluster()) as cluster:
        configure(cluster, options)
        member, other = cluster.start(TIMEOUT).followers()
        before = terms(member)
        with member.connect(TIMEOUT) as connection:
            check_string(connection, value, "k")
        expect_equal(request(member, "PUT", "web", value), (204, b""), "PUT")
        expect(request(other, "GET", "web") == (200, value), "GET over HTTP")
        cluster.wait_equal(TIMEOUT)
        expect_equal(terms(member), before, "the terms")


def routes(value, options):
    """A value passes through its group's leader, a follower and a node without a replica."""
    with sharded_cluster(options) as cluster:
        group = cluster.start().owner("{k}")
        expect_equal(len(group.members), 2, "the number of replicas")
        for member in cluster.members:
            with cluster.proxy(member, TIMEOUT) as connection:
                check_string(connection, value, "{k}")
        cluster.wait_replicas_equal()


def limit(_value, options):
    """proto-max-bulk-len refuses a value at its length, and the client gets the error."""
    with with_http(Cluster(1)) as cluster:
        configure(cluster, options)
        member = cluster.members[0]
        member.environment["KVD_PROTO_MAX_BULK_LEN"] = "2mb"
        cluster.start(TIMEOUT)
        with member.connect(TIMEOUT) as connection:
            expect_same(connection, ["SET", "k", bytes(2 * MIB)], "OK")
            connection.send("SET", "k", bytes(40 * MIB))
            expect("exceeds proto-max-bulk-len (2097152)" in str(connection.receive()), "no error")
            expect_equal(connection.reader.read(), b"", "the rest of the connection")
        too_long = {"Content-Length": str(2 * MIB + 1)}
        expect_equal(request(member, "PUT", "k", None, too_long)[0], 413, "the status")
        with member.connect(TIMEOUT) as connection:
            connection.call("CONFIG", "SET", "proto-max-bulk-len", "512mb")
            expect_same(connection, ["SET", "k", bytes(3 * MIB)], "OK")
            connection.send_bytes(b"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$%d\r\n" % (512 * MIB + 1))
            expect("proto-max-bulk-len (536870912)" in str(connection.receive()), "no error")


def commands(value, options):
    """All kinds of commands work through a follower, and so does kvcli."""
    with Cluster() as cluster:
        configure(cluster, options)
        member = cluster.start(TIMEOUT).followers()[0]
        with member.connect(TIMEOUT) as connection:
            check_commands(connection, value, "{k}")
        kvcli = [binary("kvcli"), "--endpoints", f"{member.host}:{member.client_port}"]
        kvcli += ["--timeout", str(TIMEOUT)]
        common = {"env": clean_environment(), "timeout": TIMEOUT, "stdout": subprocess.PIPE}
        subprocess.run([*kvcli, "-x", "set", "k"], input=value, check=True, **common)
        output = subprocess.run([*kvcli, "get", "k"], check=True, **common).stdout
        expect(output == value + b"\n", f"kvcli get printed {len(output)} bytes")
        cluster.wait_equal(TIMEOUT)


def forwarded(value, options):
    """All kinds of commands work through a node without a replica, but not across groups."""
    with sharded_cluster(options) as cluster:
        group = cluster.start().owner("{k}")
        member = next(member for member in cluster.members if member.id not in group.members)
        other = next(g for g in cluster.groups() if g.slots and g.id != group.id).key("other")
        with cluster.proxy(member, TIMEOUT) as connection:
            check_commands(connection, value, "{k}")
            connection.send("MSET", "{k}", value, other, 1)
            expect("TOOLARGE a command across groups" in str(connection.receive()), "MSET ran")
            expect_same(connection, ["EXISTS", "{k}", other], 0)
            expect_equal(request(member, "PUT", "%7Bk%7D", value), (204, b""), "PUT")
            expect(request(member, "GET", "%7Bk%7D") == (200, value), "GET over HTTP")
            expect_error(connection, ["RENAME", "{k}", other], "TOOLARGE")
        cluster.wait_replicas_equal()


def concurrent(value, options):
    """Two clients of each member write at once."""
    with Cluster() as cluster, ThreadPoolExecutor(6) as pool:
        configure(cluster, options)
        cluster.start(TIMEOUT)

        def write(number):
            with cluster.members[number % 3].connect(TIMEOUT) as connection:
                check_string(connection, value, f"k{number}")

        list(pool.map(write, range(6)))
        cluster.wait_equal(TIMEOUT)


def uploads(value, options):
    """Two nodes without a replica write to one group at once, and take turns there."""
    with Sharded(3, 2, replicas=1) as cluster, ThreadPoolExecutor(4) as pool:
        configure(cluster, options)
        group = cluster.start().owner("{k}")
        senders = [member for member in cluster.members if member.id not in group.members]
        expect_equal(len(senders), 2, "the number of nodes without a replica")

        def write(number):
            with cluster.proxy(senders[number % 2], TIMEOUT) as connection:
                expect_same(connection, ["SET", f"{{k}}{number}", value], "OK")
                # A connection that stays open must not keep the turn.
                written.wait(TIMEOUT)
                expect_same(connection, ["GETDEL", f"{{k}}{number}"], value)

        written = Barrier(4)
        list(pool.map(write, range(4)))


def interrupted(value, options):
    """A command whose upload to another node breaks off is not left in doubt."""
    with Sharded(3, 2, replicas=1) as cluster:
        configure(cluster, options)
        group = cluster.start().owner("{k}")
        member = next(member for member in cluster.members if member.id not in group.members)
        with cluster.proxy(member, TIMEOUT) as connection:
            expect_same(connection, ["EXISTS", "{k}"], 0)
            command = wire.encode("SET", "{k}", value)
            connection.send_bytes(command[:-1])
            cluster.node(group.leader).pause()
            connection.send_bytes(command[-1:])
            reply = str(connection.receive())
            cluster.node(group.leader).resume()
            expect("not executed" in reply, reply)


def elements(value, options):
    """Stored and computed collections return their elements whole in a large reply."""
    items = sorted(value[start : start + 2 * MIB] for start in range(17))
    expect_equal(len(set(items)), len(items), "the number of different elements")
    reads = ["SMEMBERS s", "SUNION s", "SINTER s s", "SDIFF s none", "SRANDMEMBER s 17"]
    reads += ["ZUNION 1 z", "ZINTER 2 z s", "ZDIFF 2 z none", "ZUNION 1 s WITHSCORES"]
    reads += ["ZRANGE z 0 -1", "ZRANDMEMBER z 17", "SORT_RO s ALPHA"]
    reads += ["LRANGE l 0 -1", "HGETALL h", "HVALS h", "HRANDFIELD h 17 WITHVALUES"]
    reads += ["XRANGE x - +", "XREAD STREAMS x 0"]

    def long_strings(reply):
        if isinstance(reply, list):
            return [string for item in reply for string in long_strings(item)]
        return [reply] if isinstance(reply, bytes) and len(reply) > MIB else []

    with Cluster(1) as cluster:
        configure(cluster, options)
        with cluster.start(TIMEOUT).members[0].connect(TIMEOUT) as connection:
            for number, item in enumerate(items):
                for write in ("SADD s", "ZADD z 0", "RPUSH l", f"HSET h {number}", "XADD x * f"):
                    connection.call(*write.split(), item)
            for read in reads:
                expect(sorted(long_strings(connection.call(*read.split()))) == items, read)
            connection.call("MULTI")
            connection.call("SUNION", "s")
            expect(sorted(long_strings(connection.call("EXEC"))) == items, "SUNION in MULTI")


def transaction_replies(value, options):
    """Only the real size of a transaction's replies counts, and a long stream entry is one value."""
    with Cluster(1) as cluster:
        configure(cluster, options)
        with cluster.start(TIMEOUT).members[0].connect(TIMEOUT) as connection:

            def transaction(*commands):
                for command in (["MULTI"], *commands):
                    connection.call(*command)
                return connection.call("EXEC")

            connection.call("SET", "small", "v")
            replies = transaction(["SET", "a", value[:MIB]], *[["GET", "small"]] * 70)
            expect_equal(replies, ["OK"] + [b"v"] * 70, "short replies after a long write")

            fields = [word for name in (b"a", b"b", b"c") for word in (name, value[: 25 * MIB])]
            connection.call("XADD", "s", "1-1", *fields)
            connection.call("XGROUP", "CREATE", "s", "g", 0)
            replies = transaction(["XREADGROUP", "GROUP", "g", "c", "NOACK", "STREAMS", "s", ">"])
            expect(replies == [[[b"s", [[b"1-1", fields]]]]], f"found {str(replies)[:200]}")


def queued(_value, options):
    """A transaction takes values that exceed the memory for queued commands, of any size."""
    with Cluster(1) as cluster, ThreadPoolExecutor(3) as pool:
        configure(cluster, options)
        member = cluster.members[0]
        member.environment["KVD_CLIENT_MEMORY"] = "16mi"
        cluster.start(TIMEOUT)

        def write(mebibytes):
            append = ["APPEND", mebibytes, bytes(mebibytes * MIB)]
            block = [["MULTI"], append, append, ["EXEC"]]
            with member.connect(TIMEOUT) as connection:
                connection.send_bytes(b"".join(wire.encode(*command) for command in block))
                replies = [connection.receive() for _ in block]
            expect_equal(replies[-1], [mebibytes * MIB, 2 * mebibytes * MIB], "EXEC")

        list(pool.map(write, [3, 20, 40]))


def tls(value, options):
    """A follower takes a value over TLS."""
    with Encrypted() as cluster:
        configure(cluster, options)
        cluster.start(TIMEOUT)
        with cluster.redis(cluster.followers()[0], socket_timeout=TIMEOUT) as client:
            client.set("k", value)
            expect(client.get("k") == value, "GET returns another value")


def overwritten(value, options):
    """An MGET of very many keys returns a large value whole, although a client deletes it."""
    keys = [f"missing{number}" for number in range(20_000)] + ["large"]
    with Cluster(1) as cluster:
        configure(cluster, options)
        member = cluster.start(TIMEOUT).members[0]
        with member.connect(TIMEOUT) as reader, member.connect(TIMEOUT) as writer:
            for pings in range(0, 60, 10):
                writer.call("SET", "large", value)
                reader.send("MGET", *keys)
                # The deletion arrives at a different point of the read in each round.
                for _ in range(pings):
                    writer.call("PING")
                writer.call("DEL", "large")
                expect(reader.receive()[-1] in (value, None), "MGET returns another value")


CHECKS = [follower, routes, limit, commands, forwarded, concurrent, uploads, queued, tls]
CHECKS += [interrupted, elements, transaction_replies, overwritten]


def body(options):
    value = make_value(options.mebibytes * MIB)
    run_checks(select_checks(CHECKS, options.names), value, options)


def add_options(parser):
    add_size_options(parser, mebibytes=80)
    add_check_names(parser)


if __name__ == "__main__":
    run(__doc__, body, add_options, limit=1800)
