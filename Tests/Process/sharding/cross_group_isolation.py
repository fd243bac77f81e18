# SPDX-License-Identifier: Apache-2.0
"""No reader, search or backup sees half of a transaction across groups."""

# [test]
# topic = "sharding"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 30
# settings = ["io-threads", "cold"]

import argparse
import itertools
import random
import select
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from functools import partial

import _harness  # noqa: F401
import wire
from across_groups import Repeater, key_per_group, mset, slot_mover, transact
from cluster import binary, expect
from script import run
from sharded import (
    TIMEOUT,
    Sharded,
    add_check_names,
    expect_equal,
    expect_reply,
    pipeline,
    run_checks,
    select_checks,
)

ACCOUNTS = [f"account:{number}" for number in range(12)]
BALANCE = 1000
TRANSFER = "redis.call('DECRBY', KEYS[1], ARGV[1]) redis.call('INCRBY', KEYS[2], ARGV[1])"


def acknowledged_writes() -> None:
    """After an acknowledgement, leaders and followers have the write, with and without leases."""
    for leases in ("false", "true"):
        with Sharded(4, 4, leases=leases) as cluster, ExitStack() as stack:
            keys = key_per_group(cluster.start(), "seen")
            proxies = [stack.enter_context(cluster.proxy(member)) for member in cluster.members]
            readers = [
                (stack.enter_context(cluster.proxy(member)), key)
                for member, key in itertools.product(cluster.members, keys)
            ]
            for key in keys:
                leader = cluster.node(cluster.owner(key).leader)
                readers.append((stack.enter_context(leader.connect(15)), key))
            for number in range(60):
                random.choice(proxies).call(*mset(random.sample(keys, 4), number))
                for reader, key in random.sample(readers, len(readers)):
                    reader.send("GET", key)
                found = {reader.receive() for reader, _ in readers}
                expect_equal(found, {b"%d" % number}, f"the values with leases={leases}")


def pipeline_order() -> None:
    """A second client sees the writes of a pipeline in order, and its own reads run in order."""
    with (
        Sharded(4, 4) as cluster,
        cluster.start().proxy() as writer,
        cluster.proxy(cluster.members[3]) as reader,
    ):
        keys = key_per_group(cluster, "ordered")
        writer.call(*mset(keys, 0))
        with Repeater(lambda: pipeline(writer, [["INCR", key] for key in keys] * 5)) as writes:
            rounds = itertools.count()
            while next(rounds) < 50 or not writes.has_reached(50):
                a, b, c, d = map(int, reader.call("MGET", *keys))
                expect(a >= b >= c >= d >= a - 1, f"MGET found {[a, b, c, d]}")
                found = [int(reader.call("GET", key)) for key in reversed(keys)]
                found_at_once = pipeline(reader, [["GET", key] for key in reversed(keys)])
                for counters in (found, list(map(int, found_at_once))):
                    expect_equal(counters, sorted(counters), "the counters from last to first")


def whole_keyspace() -> None:
    """DBSIZE, KEYS, EXISTS and FT.SEARCH find a key once while it is renamed between groups."""
    with (
        Sharded(4, 4) as cluster,
        cluster.start().proxy() as writer,
        cluster.proxy(cluster.members[3]) as reader,
    ):
        keys = key_per_group(cluster, "document")
        expect_reply(reader, "FT.CREATE index PREFIX 1 document SCHEMA n NUMERIC", "OK")
        writer.call("HSET", keys[0], "n", 1)
        pairs = itertools.pairwise(itertools.cycle(keys))
        with Repeater(lambda: writer.call("RENAME", *next(pairs))) as renames:
            rounds = itertools.count()
            while next(rounds) < 50 or not renames.has_reached(200):
                expect_reply(reader, "DBSIZE", 1)
                expect_equal(len(reader.call("KEYS", "*")), 1, "the number of keys")
                expect_reply(reader, ["EXISTS", *keys], 1)
                found = reader.call("FT.SEARCH", "index", "@n:[1 1]")
                expect_equal([found[0], *found[2:]], [1, [b"n", b"1"]], "FT.SEARCH")


@contextmanager
def bank(cluster: Sharded) -> Iterator[list[Repeater]]:
    """A client on each node transfers money between random accounts."""

    def transfer(proxy: wire.Wire) -> None:
        (source, target), amount = random.sample(ACCOUNTS, 2), random.randint(1, 99)
        if amount % 2:
            proxy.call("EVAL", TRANSFER, 2, source, target, amount)
        else:
            transact(proxy, ["DECRBY", source, amount], ["INCRBY", target, amount])

    with ExitStack() as stack:
        proxies = [stack.enter_context(cluster.proxy(member)) for member in cluster.members]
        proxies[0].call(*mset(ACCOUNTS, BALANCE))
        yield [stack.enter_context(Repeater(partial(transfer, proxy))) for proxy in proxies]


def audit(proxy: wire.Wire) -> tuple[int, ...]:
    balances = tuple(map(int, proxy.call("MGET", *ACCOUNTS)))
    expect_equal(sum(balances), BALANCE * len(ACCOUNTS), f"the total of {balances}")
    return balances


def moving_accounts() -> None:
    """Transfers keep the total while their slots move, and neither starves the other."""
    with Sharded(3, 4) as cluster, cluster.start().proxy() as proxy:
        with bank(cluster) as clients, slot_mover(cluster) as moves:
            while not moves.has_reached(10) or not all(it.has_reached(50) for it in clients):
                audit(proxy)
        cluster.wait_replicas_equal()


def backups() -> None:
    """A backup that is taken during transfers restores with the right total and no locks."""
    with Sharded(3, 4) as cluster:
        paths = [cluster.folder / f"backup-{number}" for number in range(8)]
        with bank(cluster.start()) as clients:
            for path in paths:
                clients[0].wait_steps(3)
                cluster.kvcli("snapshot", "save", path)
        cluster.end()
        states = set()
        for path in paths:
            with Sharded(1, 1, election_timeout=100) as restored:
                words = ["snapshot", "restore", path, "--data-dir", restored.node(1).data]
                done = subprocess.run([binary("kvcli"), *words], check=False, capture_output=True)
                expect(done.returncode == 0, f"the restore failed: {done.stderr}")
                with restored.start().proxy() as proxy:
                    states.add(audit(proxy))
                    expect_reply(proxy, ["DEL", *ACCOUNTS], len(ACCOUNTS))
        expect_equal(len(states), len(paths), "the number of different backups")


def stalled_reader() -> None:
    """A client that stops reading a large EXEC reply holds no locks."""
    value, reads = b"v" * (1 << 20), 12
    with (
        Sharded(3, 2) as cluster,
        cluster.start().proxy(timeout=TIMEOUT) as stalled,
        cluster.proxy() as other,
    ):
        keys = key_per_group(cluster, "stalled")
        other.call(*mset(keys, value))
        block = [["GET", key] for key in keys] * reads + [["SET", key, 1] for key in keys]
        pipeline(stalled, [["MULTI"], *block])
        stalled.send("EXEC")
        expect(select.select([stalled.socket], [], [], TIMEOUT)[0], "EXEC got no reply")
        expect_equal(transact(other, *(["INCR", key] for key in keys)), [2, 2], "the next EXEC")
        expect_equal(stalled.receive(), [value] * 2 * reads + ["OK"] * 2, "the large reply")


CHECKS = [
    acknowledged_writes,
    pipeline_order,
    whole_keyspace,
    moving_accounts,
    backups,
    stalled_reader,
]


def body(options: argparse.Namespace) -> None:
    run_checks(select_checks(CHECKS, options.names))


if __name__ == "__main__":
    run(__doc__, body, add_check_names)
