# SPDX-License-Identifier: Apache-2.0
"""Clients that use the same queues share log entries and get no errors, in databases 0 and 1."""

# [test]
# topic = "sharding"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 5
# settings = ["cold"]

import argparse
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager

import _harness  # noqa: F401
import wire
from across_groups import Repeater, key_per_group, log_entries, slot_mover, transact
from cluster import expect, wait_until
from script import run, say
from sharded import (
    TIMEOUT,
    Sharded,
    add_check_names,
    expect_equal,
    expect_reply,
    run_checks,
    select_checks,
)

RESERVE = """
local job = redis.call('LPOP', KEYS[1])
if ARGV[1] == 'stray' then redis.call('GET', 'undeclared') end
redis.call('ZADD', KEYS[2], 1, job)
return job
"""


class Queues:
    """One database, with three keys that are in different groups in database 0."""

    def __init__(self, cluster: Sharded, admin: wire.Wire, database: int) -> None:
        self.cluster, self.admin, self.database = cluster, admin, database
        self.keys = key_per_group(cluster, "queue")[:0:-1]
        admin.call("SELECT", database)

    @contextmanager
    def clients(self, count: int) -> Iterator[list[wire.Wire]]:
        """Empties the keys, and connects to all nodes in turn, beginning with that of `admin`."""
        self.wait_blocked(0)
        self.admin.call("DEL", *self.keys)
        nodes = self.cluster.members
        with ExitStack() as stack:
            clients = [
                stack.enter_context(self.cluster.proxy(nodes[number % len(nodes)], TIMEOUT))
                for number in range(count)
            ]
            for client in clients:
                client.send("SELECT", self.database)
            for client in clients:
                client.receive()
            yield clients

    @contextmanager
    def fewer_entries_than(self, limit: int) -> Iterator[None]:
        before = log_entries(self.cluster)
        yield
        count = log_entries(self.cluster) - before
        say(f"{count} log entries")
        expect(count < limit, f"{count} log entries, expected fewer than {limit}")

    def wait_blocked(self, count: int) -> None:
        def is_reached() -> bool:
            nodes = self.cluster.members
            return sum(int(it.info("clients", 15)["blocked_clients"]) for it in nodes) == count

        wait_until(f"{count} blocked clients", is_reached, TIMEOUT)

    @contextmanager
    def together(self) -> Iterator[None]:
        """The writes that are sent meanwhile start together, however slow the sender is."""
        for node in self.cluster.members:
            self.cluster_call(node, "CLIENT", "PAUSE", 60_000, "WRITE")
        yield
        for node in self.cluster.members:
            self.cluster_call(node, "CLIENT", "UNPAUSE")

    def cluster_call(self, node, *words: object) -> None:
        with self.cluster.proxy(node) as connection:
            connection.call(*words)


def result(client: wire.Wire) -> object:
    """The next reply, or the code of its error."""
    reply = client.receive()
    return str(reply).split()[0] if isinstance(reply, wire.ReplyError) else reply


def waiting_workers(queues: Queues) -> None:
    """800 waiting workers get 800 jobs, each once, in fewer than 200 log entries."""
    with queues.clients(800) as workers:
        for worker in workers:
            worker.send("BRPOP", *queues.keys, 0)
        queues.wait_blocked(800)
        with queues.fewer_entries_than(200):
            queues.admin.call("LPUSH", queues.keys[2], *range(800))
            jobs = sorted(int(worker.receive()[1]) for worker in workers)
        expect_equal(jobs, list(range(800)), "the jobs")


def backlog(queues: Queues) -> None:
    """Workers drain a backlog in batches, and take the jobs of higher priority first."""
    with queues.clients(400) as workers:
        for key, jobs in zip(queues.keys, (range(7), range(7, 90), range(90, 900)), strict=True):
            queues.admin.call("LPUSH", key, *jobs)
        with queues.fewer_entries_than(300):
            with queues.together():
                for worker in workers:
                    worker.send("BRPOP", *queues.keys, 0)
            jobs = sorted(int(worker.receive()[1]) for worker in workers)
        expect_equal(jobs, list(range(400)), "the jobs")


def enqueues(queues: Queues) -> None:
    """MULTI blocks share log entries, and each gets its own replies."""
    names, queue, _ = queues.keys
    with queues.clients(200) as clients:
        for number, client in enumerate(clients):
            transact(client, f"SADD {names} default", end=f"LPUSH {queue} {number}")
        with queues.fewer_entries_than(100):
            with queues.together():
                for client in clients:
                    client.send("EXEC")
            replies = [client.receive() for client in clients]
        jobs = queues.admin.call("LRANGE", queue, 0, -1)[::-1]
        wanted = [[int(index == 0), index + 1] for index in range(200)]
        expect_equal([replies[int(job)] for job in jobs], wanted, "the replies")


def scripts(queues: Queues) -> None:
    """Scripts share log entries. One that is undone affects no other."""
    queue, reserved, _ = queues.keys
    name = queues.admin.call("SCRIPT", "LOAD", RESERVE)

    def reserve(clients: list[wire.Wire], stray: wire.Wire | None) -> list[object]:
        with queues.together():
            for client in clients:
                client.send("EVALSHA", name, 2, queue, reserved, "stray" * (client is stray))
        return [result(client) for client in clients]

    with queues.clients(200) as clients:
        queues.admin.call("RPUSH", queue, *range(500))
        with queues.fewer_entries_than(100):
            jobs = reserve(clients, None)
        with queues.fewer_entries_than(110):
            jobs += reserve(clients, clients[9])
        if queues.database == 0:
            expect_equal(jobs.pop(209), "ERR", "the script with an undeclared key")
        expect_equal(sorted(map(int, jobs)), list(range(len(jobs))), "the jobs")
        expect_reply(queues.admin, f"LLEN {queue}", 500 - len(jobs))
        expect_reply(queues.admin, f"ZCARD {reserved}", len(jobs))


def conditions(queues: Queues) -> None:
    """Of simultaneous transactions with one watched key or one token, one takes effect."""
    a, b, _ = queues.keys
    for first, last in ((f"WATCH {b}", "EXEC"), ("PING", f"KV.IDEM t{queues.database} EXEC")):
        with queues.clients(12) as clients:
            for client in clients:
                client.call(*first.split())
                transact(client, f"INCR {a}", end=f"INCR {b}")
            with queues.together():
                for client in clients:
                    client.send(*last.split())
            expect(all(it.receive() in (None, [1, 1]) for it in clients), f"a second {last}")
            expect_reply(queues.admin, f"MGET {a} {b}", [b"1", b"1"])


def withdrawals(queues: Queues) -> None:
    """CLIENT UNBLOCK and the loss of a permission end a wait, which then takes no job."""
    for keys in (queues.keys, *([key] for key in queues.keys)):
        with queues.clients(1) as [worker]:
            queues.admin.call("ACL", "SETUSER", "worker", "on", "nopass", "~*", "+@all")
            worker.call("AUTH", "worker", "any")
            unblock = f"CLIENT UNBLOCK {worker.call('CLIENT', 'ID')}"
            expect_reply(queues.admin, unblock, 0)
            for command, reply, wanted in (
                (unblock, 1, None),
                (f"{unblock} ERROR", 1, "UNBLOCKED"),
                ("ACL SETUSER worker -brpop", "OK", "NOPERM"),
            ):
                worker.send("BRPOP", *keys, 0)
                queues.wait_blocked(1)
                expect_reply(queues.admin, command, reply)
                queues.admin.call("LPUSH", keys[0], "job")
                expect_equal(result(worker), wanted, command)
                expect_reply(worker, f"RPOP {keys[0]}", b"job")


def late_unblock(queues: Queues) -> None:
    """CLIENT UNBLOCK replies 1 only if the client gets no job."""
    for keys in (queues.keys, queues.keys[:1]):
        with queues.clients(1) as [worker]:
            identifier = worker.call("CLIENT", "ID")
            for number in range(40):
                queues.admin.call("LPUSH", keys[-1], "job")
                worker.send("BRPOP", *keys, 0)
                for _ in range(number):
                    queues.admin.call("PING")
                is_unblocked = queues.admin.call("CLIENT", "UNBLOCK", identifier)
                expect_equal(is_unblocked, int(worker.receive() is None), "CLIENT UNBLOCK")
                expect_reply(queues.admin, f"DEL {keys[-1]}", is_unblocked)


def flushes(queues: Queues) -> None:
    """Flushes, transactions and writes wait for each other and for moves without an error."""
    a, b, c = queues.keys
    with (
        queues.clients(3) as [one, other, single],
        Repeater(lambda: one.call("MSET", a, 1, b, 1, c, 1)),
        Repeater(lambda: other.call("MSET", c, 2, a, 2)),
        Repeater(lambda: single.call("INCR", b)),
        Repeater(lambda: queues.admin.call("FLUSHALL")) as flusher,
        slot_mover(queues.cluster) as mover,
    ):
        mover.wait_steps(1)
        flusher.wait_steps(5)


CHECKS = [waiting_workers, backlog, enqueues, scripts, conditions]
CHECKS += [withdrawals, late_unblock, flushes]


def body(options: argparse.Namespace) -> None:
    with Sharded(4, 4, io_threads=2) as cluster:
        cluster.start()
        for database in (0, 1):
            say(f"database {database}")
            with cluster.proxy(cluster.members[0], TIMEOUT) as admin:
                run_checks(select_checks(CHECKS, options.names), Queues(cluster, admin, database))
        cluster.wait_replicas_equal()


if __name__ == "__main__":
    run(__doc__, body, add_check_names)
