# SPDX-License-Identifier: Apache-2.0
"""redis-py, which writes a whole pipeline before it reads, gets every reply or is disconnected.

Each pipeline is longer than the sockets' buffers, and so are its replies.
"""

# [test]
# topic = "overload"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 10
# mode = "both"
# settings = ["io-threads", "cold", "sharded"]
# arguments.nightly = "kinds"
# arguments.release = ""

import select
import socket
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import _harness  # noqa: F401
import redis
import wire
from cluster import expect, wait_until
from proxied import any_cluster
from redis.backoff import NoBackoff
from redis.retry import Retry
from script import run, say
from sharded import Sharded, expect_equal

MIB = 1 << 20
TIMEOUT = 120
# With long keys, few commands fill the sockets' buffers.
KEYS = [f"{number}:".ljust(8000, "k") for number in range(6)]
EVICTION = "disconnecting a client"


def client(port):
    return redis.Redis(port=port, socket_timeout=TIMEOUT, retry=Retry(NoBackoff(), 0))


def execute(connection, commands):
    pipeline = connection.pipeline(transaction=False)
    for command in commands:
        pipeline.execute_command(*command)
    return pipeline.execute()


@contextmanager
def follower(**environment):
    with any_cluster() as cluster:
        for member in cluster.members:
            member.environment |= environment
        cluster.start()
        yield cluster.followers()[0]


def read_values(connection, size, count):
    values = [bytes([number]) * size for number in range(len(KEYS))]
    connection.mset(dict(zip(KEYS, values, strict=True)))
    replies = execute(connection, [("GET", KEYS[n % len(KEYS)]) for n in range(count)])
    expect(replies == [values[n % len(KEYS)] for n in range(count)], f"GET of {size} bytes")


def swap_values(connection, key, count):
    values = [b"%09d," % number * 10_000 for number in range(count)]
    pipeline = connection.pipeline(transaction=False)
    for value in values:
        pipeline.set(key, value, get=True)
    expect(pipeline.execute() == [None, *values[:-1]], "SET GET returns each previous value")


def check_kinds():
    """Reads, lent values, writes, INFO, transactions and scripts."""
    with follower() as member, client(member.client_port) as connection:
        key, value = "k" * 100, b"v" * 1000
        connection.set(key, value)
        expect(execute(connection, [("GET", key)] * 80_000) == [value] * 80_000, "80,000 GETs")
        swap_values(connection, "swapped", 200)
        read_values(connection, 30_000, 2000)
        key, value = KEYS[0], connection.get(KEYS[0])
        replies = execute(connection, ([("GET", key)] * 99 + [("INFO", "server")]) * 20)
        expect(replies.count(value) == 1980 and "redis_version" in replies[-1], "GET and INFO")
        replies = execute(connection, [("MULTI",), ("GET", key), ("INCR", "n"), ("EXEC",)] * 2000)
        expect(replies[3::4] == [[value, n + 1] for n in range(2000)], "transactions")
        script = ("EVAL", "return redis.call('GET', KEYS[1])", 1, key)
        expect(execute(connection, [script] * 2000) == [value] * 2000, "scripts")
        expect(EVICTION not in member.log.read_text(), "a client was disconnected")


def check_several():
    """Six clients write at once."""
    with follower() as member, ThreadPoolExecutor(6) as pool:
        port = member.client_port
        list(pool.map(lambda number: swap_values(client(port), f"key{number}", 250), range(6)))


def check_unread():
    """The commands of a client that never reads take effect."""
    with follower() as member, client(member.client_port) as other:
        other.set("value", b"v" * 1000)
        with member.connect(TIMEOUT) as writer:
            writer.send_bytes(wire.encode("GET", "value") * 40_000 + wire.encode("SET", "done", 1))
            wait_until("the last command has run", lambda: other.get("done"), TIMEOUT, 0.1)


def stream(port, request, reply_bytes):
    """Writes whenever it can, and pauses before every 100th read. Returns the bytes received."""
    rest, received, reads = memoryview(request), 0, 0
    with socket.create_connection(("127.0.0.1", port)) as connection:
        connection.setblocking(False)
        while received < reply_bytes:
            reads += 1
            while rest and select.select([], [connection], [], 0.2 * (reads % 100 == 1))[1]:
                rest = rest[connection.send(rest[:MIB]) :]
            expect(select.select([connection], [], [], TIMEOUT)[0], "no reply arrives")
            data = connection.recv(MIB)
            expect(data, "a client that reads was disconnected")
            received += len(data)
    return received


def check_budget():
    """Past --client-memory, a client that reads is slowed down, and one that does not is closed."""
    with follower(KVD_CLIENT_MEMORY="32mi") as member, client(member.client_port) as connection:
        read_values(connection, 100_000, 1500)
        total = 6000 * (100_000 + 11)
        request = wire.encode("GET", KEYS[0]) * 6000
        expect_equal(stream(member.client_port, request, total), total, "the bytes of replies")
        expect(EVICTION not in member.log.read_text(), "a client was disconnected")
        try:
            swap_values(connection, "swapped", 1000)
        except redis.ConnectionError:
            lines = [line for line in member.log.read_text().splitlines() if EVICTION in line]
        else:
            lines = []
        expect(len(lines) == 1 and "largest client" in lines[0], f"the log has {lines}")
        say(lines[0])
        expect_equal(connection.info("stats")["evicted_clients"], 1, "evicted_clients")
        swap_values(connection, "again", 200)


def check_remote():
    """The keys are in groups on other nodes."""
    with Sharded(replicas=1) as cluster:
        cluster.start()
        with client(cluster.proxy_port(cluster.members[0])) as connection:
            read_values(connection, 30_000, 2000)
            for group in cluster.groups():
                swap_values(connection, group.key("swapped"), 200)


def check_tls():
    """The connection is encrypted."""
    from encryption import Encrypted

    with Encrypted() as cluster:
        cluster.start()
        with cluster.redis(cluster.leader(), socket_timeout=TIMEOUT) as connection:
            read_values(connection, 30_000, 2000)
            swap_values(connection, "swapped", 200)


CHECKS = {
    "kinds": check_kinds,
    "several": check_several,
    "unread": check_unread,
    "budget": check_budget,
    "remote": check_remote,
    "tls": check_tls,
}


def body(options):
    for name in options.checks or CHECKS:
        CHECKS[name]()
        say(f"{name}: passed")


def options(parser):
    parser.add_argument("checks", nargs="*", help=f"of {', '.join(CHECKS)}; all by default")


if __name__ == "__main__":
    run(__doc__, body, options)
