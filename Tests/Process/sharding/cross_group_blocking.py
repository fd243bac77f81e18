# SPDX-License-Identifier: Apache-2.0
"""Blocking commands wait for keys of several groups as they do in one group."""

# [test]
# topic = "sharding"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 15
# cores = 0.5
# settings = ["io-threads", "cold"]

import argparse
import itertools
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager

import _harness  # noqa: F401
import wire
from across_groups import Repeater, key_per_group, slot_mover, transact
from cluster import wait_until
from script import run
from sharded import (
    TIMEOUT,
    Sharded,
    add_check_names,
    expect_equal,
    expect_error,
    expect_reply,
    run_checks,
    select_checks,
)


def wait_blocked(cluster: Sharded, count: int) -> None:
    def is_reached() -> bool:
        return sum(int(m.info("clients", 15)["blocked_clients"]) for m in cluster.members) == count

    wait_until(f"{count} blocked clients", is_reached, 15)


@contextmanager
def blocked(cluster: Sharded, *commands: str) -> Iterator[list[wire.Wire]]:
    """Clients of the first node that have begun to wait in this order."""
    wait_blocked(cluster, 0)
    with ExitStack() as stack:
        clients = [stack.enter_context(cluster.proxy()) for _ in commands]
        for count, (client, command) in enumerate(zip(clients, commands, strict=True), 1):
            client.send(*command.split())
            wait_blocked(cluster, count)
        yield clients


def priority(cluster: Sharded, proxy: wire.Wire) -> None:
    """BRPOP takes from the first key that has an element, also after it has waited."""
    empty, *keys = key_per_group(cluster, "priority")
    for order in itertools.permutations(keys):
        pop, pushes = f"BRPOP {empty} {' '.join(order)} 0", [f"RPUSH {key} x" for key in order]
        with blocked(cluster, pop) as [client]:
            transact(proxy, *pushes)
            expect_equal(client.receive(), [order[0].encode(), b"x"], "the pop after the wait")
        for key in order[1:]:
            expect_reply(proxy, pop, [key.encode(), b"x"])


def first_come(cluster: Sharded, proxy: wire.Wire) -> None:
    """The client that has waited longest gets the first element, whatever its other keys are."""
    keys = key_per_group(cluster, "order")
    for shift in range(4):
        a, b, c, d = keys[shift:] + keys[:shift]
        pops = [f"BRPOP {a} {b} 0", f"BRPOP {b} 0", f"BRPOP {b} {c} 0", f"BRPOP {d} {a} {b} 0"]
        with blocked(cluster, *pops) as clients:
            for number, client in enumerate(clients):
                proxy.call("LPUSH", b, number)
                expect_equal(client.receive(), [b.encode(), b"%d" % number], pops[number])
        with blocked(cluster, *pops) as clients:
            proxy.call("LPUSH", b, *range(4))
            expect_equal([int(it.receive()[1]) for it in clients], [0, 1, 2, 3], "one push")


def timeouts(cluster: Sharded, proxy: wire.Wire) -> None:
    """A wait ends with its timeout or its connection, and then takes no element."""
    a, b, *_ = key_per_group(cluster, "timeout")
    for command in (
        f"BRPOP {a} {b} 0.05",
        f"BLMOVE {b} {a} LEFT LEFT 0.05",
        f"BLMPOP 0.05 2 {a} {b} LEFT",
        f"BZPOPMIN {a} {b} 0.05",
        f"XREAD BLOCK 50 STREAMS {a} {b} $ $",
    ):
        expect_reply(proxy, command, None)
    expect_equal(transact(proxy, f"BRPOP {a} {b} 0"), [None], "BRPOP in MULTI")
    with blocked(cluster, f"BRPOP {a} {b} 0"):
        pass
    with blocked(cluster, f"BRPOP {a} {b} 0") as [client]:
        proxy.call("RPUSH", b, "x")
        expect_equal(client.receive(), [b.encode(), b"x"], "the next client's element")


def list_moves(cluster: Sharded, proxy: wire.Wire) -> None:
    """A waiting BLMOVE holds no lock, survives a slot move, and wakes its target's clients."""
    a, b, c, text = key_per_group(cluster, "move")
    moves = f"BLMOVE {a} {b} LEFT RIGHT 0", f"BLMOVE {b} {c} LEFT RIGHT 0"
    with blocked(cluster, *moves) as clients:
        replies = transact(proxy, f"DEL {a} {b}", f"RPUSH {c} old", f"SET {text} 1")
        expect_equal(replies, [0, 1, "OK"], "writes to the awaited keys")
        cluster.move(a, cluster.owner(text))
        proxy.call("RPUSH", a, "new")
        expect_equal([client.receive() for client in clients], [b"new"] * 2, "the replies")
    expect_reply(proxy, f"EXISTS {a} {b}", 0)
    expect_error(proxy, f"BLMOVE {c} {text} LEFT RIGHT 0", "WRONGTYPE")
    expect_reply(proxy, f"LRANGE {c} 0 -1", [b"old", b"new"])


def opposite_orders(cluster: Sharded, proxy: wire.Wire) -> None:
    """Scripts wake BLMOVE with the keys in the opposite order. Nothing deadlocks or is lost."""
    a, b, *_ = key_per_group(cluster, "opposite")
    push = "redis.call('LLEN', KEYS[1]) return redis.call('RPUSH', KEYS[2], 'x')"
    moves = f"BLMOVE {a} {b} LEFT RIGHT", f"BLMOVE {b} {a} LEFT RIGHT"
    with blocked(cluster, *(f"{move} 0" for move in moves)) as [forth, back]:
        proxy.call("EVAL", push, 2, b, a)
        expect_equal([forth.receive(), back.receive()], [b"x"] * 2, "the moved element")
        with (
            Repeater(lambda: forth.call(*moves[0].split(), 0.2)),
            Repeater(lambda: back.call(*moves[1].split(), 0.2)),
        ):
            for count in range(2, 40):
                proxy.call("EVAL", push, 2, *((a, b) if count % 2 else (b, a)))
                expect_equal(sum(transact(proxy, f"LLEN {a}", f"LLEN {b}")), count, "the elements")


def entry(key: str, identifier: bytes) -> list[object]:
    return [key.encode(), [[identifier, [b"f", b"v"]]]]


def streams(cluster: Sharded, proxy: wire.Wire) -> None:
    """XREAD with $ returns only new entries to every reader, and all those of one transaction."""
    keys = a, b, *_ = key_per_group(cluster, "stream")
    transact(proxy, f"XADD {a} 1-1 f v", f"XADD {b} 1-2 f v")
    expect_reply(proxy, f"XREAD STREAMS {b} {a} 0 0", [entry(b, b"1-2"), entry(a, b"1-1")])
    read = f"XREAD BLOCK 0 STREAMS {' '.join(keys)} $ $ $ $"
    for written in (*([key] for key in keys), keys):
        with blocked(cluster, read, read) as clients:
            added = transact(proxy, *(f"XADD {key} * f v" for key in written))
            for client in clients:
                expect_equal(client.receive(), list(map(entry, written, added)), "XREAD")


def consumer_groups(cluster: Sharded, proxy: wire.Wire) -> None:
    """XREADGROUP delivers each entry once, and nothing if one of the streams lacks the group."""
    a, b, missing, _ = key_per_group(cluster, "consumer")
    transact(proxy, *(f"XGROUP CREATE {key} g $ MKSTREAM" for key in (a, b)))
    reads = [f"XREADGROUP GROUP g {name} BLOCK 0 STREAMS {a} {b} > >" for name in ("one", "two")]
    with blocked(cluster, *reads) as clients:
        for client, key, name in zip(clients, (b, a), (b"one", b"two"), strict=True):
            added = proxy.call("XADD", key, "*", "f", "v")
            expect_equal(client.receive(), [entry(key, added)], "XREADGROUP")
            expect_reply(proxy, f"XPENDING {key} g", [1, added, added, [[name, b"1"]]])
    added = transact(proxy, f"XADD {a} * f v", f"XADD {b} * f v")
    expect_error(proxy, f"XREADGROUP GROUP g one STREAMS {a} {missing} > >", "NOGROUP")
    expect_reply(proxy, reads[0], list(map(entry, (a, b), added)))
    for keys in (f"{a} {missing}", f"{missing} {a}"):
        expect_error(proxy, f"XREADGROUP GROUP g three BLOCK 0 STREAMS {keys} > >", "NOGROUP")
    expect_equal(len(proxy.call("XINFO", "CONSUMERS", a, "g")), 2, "the number of consumers")


def moving_timeouts(cluster: Sharded, proxy: wire.Wire) -> None:
    """A wait times out although its slot keeps moving."""
    proxy.call("FLUSHALL")
    proxy.call("SET", "{moving}", 1)
    with slot_mover(cluster):
        expect_reply(proxy, "BLPOP {moving}list 4", None)
        expect_reply(proxy, "BLPOP {moving}list other 4", None)


def changed_user(cluster: Sharded, proxy: wire.Wire) -> None:
    """A client keeps waiting through a change of its user that leaves it the permission."""
    a, b, *_ = key_per_group(cluster, "user")
    expect_reply(proxy, "ACL SETUSER worker on >old ~* +@list", "OK")
    wait_blocked(cluster, 0)
    with cluster.proxy() as client:
        expect_reply(client, "AUTH worker old", "OK")
        client.send("BLPOP", a, b, 0)
        wait_blocked(cluster, 1)
        expect_reply(proxy, "ACL SETUSER worker >new", "OK")
        proxy.call("RPUSH", b, "x")
        expect_equal(client.receive(), [b.encode(), b"x"], "the element")


CHECKS = [
    priority,
    first_come,
    timeouts,
    list_moves,
    opposite_orders,
    streams,
    consumer_groups,
    changed_user,
    moving_timeouts,
]


def body(options: argparse.Namespace) -> None:
    with Sharded(4, 4) as cluster, cluster.start().proxy(cluster.members[1], TIMEOUT) as proxy:
        run_checks(select_checks(CHECKS, options.names), cluster, proxy)
        cluster.wait_replicas_equal()


if __name__ == "__main__":
    run(__doc__, body, add_check_names)
