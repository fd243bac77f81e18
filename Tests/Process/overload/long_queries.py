# SPDX-License-Identifier: Apache-2.0
"""Other keys are served during a long query, which runs on one member and ends at its TIMEOUT.

It checks the order of replies, in one group and in a sharded cluster.
"""

# [test]
# topic = "overload"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 40
# settings = ["io-threads", "cold"]
# no_sharded_setting = "it starts sharded clusters itself"

import select
import socket
import time

import _harness  # noqa: F401
import wire
from cluster import Cluster, expect, wait_until
from script import run, say
from sharded import Sharded, expect_equal, expect_error, expect_reply, pipeline
from usage import cpu_seconds

TIMEOUT = 120
#: So many rounds of commands have to end during one query.
ROUNDS = 10
STEPS = [word for _ in range(50) for word in ("APPLY", "sqrt(@n * @n)", "AS", "n")]
QUERY = ["FT.AGGREGATE", "i", "*", "LOAD", 1, "@n", *STEPS, "FILTER", "@n >= 0"]
QUERY += ["GROUPBY", 0, "REDUCE", "COUNT", 0, "AS", "count"]


def fill(connection, members):
    """Adds documents until the query is long in this build, and returns its reply."""
    expect_reply(connection, "FT.CREATE i PREFIX 1 d: SCHEMA n NUMERIC", "OK")

    def clocks():
        # On a busy machine, a query with little work is slow too, but only while the load lasts.
        return time.monotonic(), sum(cpu_seconds(member.process.pid) for member in members)

    count = 0
    while True:
        numbers = range(count, count + count // 2 + 200)
        pipeline(connection, [["HSET", f"d:{number}", "n", number] for number in numbers])
        count, start = numbers.stop, clocks()
        reply = connection.call(*QUERY)
        expect_equal(int(reply[1][1]), count, "the number of documents")
        if all(now - before > 1.5 for now, before in zip(clocks(), start, strict=True)):
            return reply


def expect_service(reader, others, expected):
    """Writes and reads end before the query that `reader` has sent."""
    for number in range(ROUNDS):
        for other in others:
            expect_reply(other, ["MSET", "{a}lock", number, "{b}lock", number], "OK")
            expect_reply(other, "GET {a}lock", str(number).encode())
    expect(not select.select([reader.socket], [], [], 0)[0], "the query has ended first")
    expect_equal(reader.receive(), expected, "the reply to the query")


def check(connect, members):
    with connect(members[0]) as reader, connect(members[0]) as near, connect(members[1]) as far:
        expected = fill(reader, members)
        say("commands end during a query")
        reader.send(*QUERY)
        expect_service(reader, [near], expected)

        say("a query behind a write holds up no member")
        reader.send_bytes(wire.encode("SET", "first", 1) + wire.encode(*QUERY))
        wait_until("the write", lambda: far.call("GET", "first"), TIMEOUT)
        expect_equal(reader.receive(), "OK", "the reply to the write")
        expect_service(reader, [near, far], expected)

        say("a query ends at its TIMEOUT, before one that began earlier")
        reader.send(*QUERY)
        expect_error(near, [*QUERY, "TIMEOUT", 50], "TOOLARGE Timeout limit was reached")
        expect_service(reader, [near], expected)

        say("a query ends when its client has closed the connection")
        reader.send(*QUERY)
        reader.socket.shutdown(socket.SHUT_WR)
        reply = reader.receive()
        expect("client closed" in str(reply), f"the query went on: {reply}")


def body(_):
    with Cluster(3) as cluster:
        cluster.start().leader()
        check(lambda member: member.connect(TIMEOUT), cluster.members)
    with Sharded(groups=3, election_timeout=1000) as sharded:
        sharded.start()
        check(lambda member: sharded.proxy(member, TIMEOUT), sharded.members)


if __name__ == "__main__":
    run(__doc__, body, limit=600)
