# SPDX-License-Identifier: Apache-2.0
"""Commands, transactions and scripts on the proxy port use keys of several groups."""

# [test]
# topic = "sharding"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 10
# settings = ["io-threads", "cold"]

import argparse
import itertools
import re

import _harness  # noqa: F401
import wire
from across_groups import key_per_group, log_entries, mset, transact
from cluster import expect, wait_until
from script import run
from sharded import (
    TIMEOUT,
    Sharded,
    add_check_names,
    expect_equal,
    expect_error,
    expect_reply,
    pipeline,
    run_checks,
    select_checks,
)

MIB = 1 << 20
TRANSFER = "return {redis.call('DECRBY', KEYS[1], ARGV[1]), redis.call('INCRBY', KEYS[2], ARGV[1])}"
LIBRARY = f"#!lua name=bank\nredis.register_function('pay', function(KEYS, ARGV) {TRANSFER} end)"


def commands(cluster: Sharded) -> None:
    """Commands with several keys work on every node, and RENAME keeps the expiry time."""
    for member in cluster.members:
        a, b, c, d = key_per_group(cluster, f"plain{member.id}")
        with cluster.proxy(member) as proxy:
            expect_reply(proxy, f"MSET {c} 0 {a} 1 {b} 2 {c} 3", "OK")
            expect_reply(proxy, f"MSETNX {d} 9 {a} 9", 0)
            expect_reply(proxy, f"MGET {c} {d} {a} {b} {c}", [b"3", None, b"1", b"2", b"3"])
            expect_reply(proxy, f"EXISTS {a} {b} {a} {d}", 3)
            expect_reply(proxy, f"PEXPIREAT {a} 4000000000123", 1)
            expect_reply(proxy, f"RENAME {a} {d}", "OK")
            expect_reply(proxy, f"PEXPIRETIME {d}", 4000000000123)
            expect_error(proxy, f"RENAME {a} {d}", "no such key")
            expect_reply(proxy, f"MGET {a} {d}", [None, b"1"])
            expect_reply(proxy, f"DEL {a} {b} {c} {d} {b}", 3)


def client_port(cluster: Sharded) -> None:
    """The client port refuses keys in different slots, until the client sends KV.FORWARD."""
    first, second = cluster.groups()[:2]
    a = first.key("port")
    for b in (first.key("neighbor"), second.key("port")):
        with cluster.node(first.leader).connect(15) as connection:
            expect_error(connection, mset([a, b], 1), "CROSSSLOT")
            expect_error(connection, ["MGET", a, b], "CROSSSLOT")
            expect_reply(connection, "KV.FORWARD", 1)
            expect_reply(connection, mset([a, b], 1), "OK")


def transactions(cluster: Sharded) -> None:
    """A command in MULTI sees those before it, and errors work as in Redis."""
    a, b, c, d = key_per_group(cluster, "multi")
    with cluster.proxy() as proxy:
        replies = transact(proxy, f"SET {b} 1", f"RENAME {b} {a}", f"INCR {a}", f"MGET {a} {b}")
        expect_equal(replies, ["OK", "OK", 2, [b"2", None]], "EXEC")
        first, error, last = transact(proxy, f"INCR {c}", f"LPOP {a}", f"INCR {d}")
        expect_equal([first, str(error)[:9], last], [1, "WRONGTYPE", 1], "EXEC with an error")
        pipeline(proxy, [["MULTI"], ["INCR", c], ["INCR", d]])
        expect_error(proxy, "INCR", "wrong number")
        expect_error(proxy, "EXEC", "EXECABORT")
        expect_equal(transact(proxy, f"GET {c}", f"GET {d}"), [b"1", b"1"], "the counters")


def bad_arguments(cluster: Sharded) -> None:
    """EXEC returns an array of errors if all of its commands have bad arguments."""
    a, b, *_ = key_per_group(cluster, "bad")
    with cluster.proxy() as proxy:
        [error] = transact(proxy, f"LMPOP 2 {a} {b} RIGHT COUNT 0")
        expect_equal(str(error), "ERR count should be greater than 0", "the error")


def watched_keys(cluster: Sharded) -> None:
    """A change of a watched key in any group aborts EXEC, and a read or a slot move does not."""
    keys = a, b, c, _ = key_per_group(cluster, "watch")
    with cluster.proxy() as proxy, cluster.proxy(cluster.members[1]) as other:
        proxy.call(*mset(keys, 0))
        for changed in (*([key] for key in keys), keys[2:]):
            proxy.call("WATCH", *keys)
            other.call(*mset(changed, 0))
            expect_equal(transact(proxy, f"INCR {a}", f"INCR {b}"), None, f"EXEC after {changed}")
        proxy.call("WATCH", *keys)
        expect_reply(other, ["EVAL", "return redis.call('GET', KEYS[2])", 4, *keys], b"0")
        cluster.move(c)
        expect_equal(transact(proxy, f"INCR {a}", f"INCR {b}"), [1, 1], "EXEC")


def revisions(cluster: Sharded) -> None:
    """A key's revision increases when it gets the value of a key in another group."""
    keys = key_per_group(cluster, "revision")
    with cluster.proxy() as proxy:
        for source, target in itertools.permutations(keys, 2):
            proxy.call(*mset(keys, 1))
            before = proxy.call("KV.REVISION", target)
            proxy.call("RENAME", source, target)
            after = proxy.call("KV.REVISION", target)
            expect(after > before, f"the revision of {target} went from {before} to {after}")


def scripts(cluster: Sharded) -> None:
    """Scripts and functions use their declared keys in any group."""
    a, b, *_ = key_per_group(cluster, "script")
    with cluster.proxy() as proxy:
        expect_reply(proxy, ["EVAL", TRANSFER, 2, a, b, 5], [-5, 5])
        digest = proxy.call("SCRIPT", "LOAD", TRANSFER)
        expect_reply(proxy, ["EVALSHA", digest, 2, b, a, 1], [4, -4])
        expect_error(proxy, ["EVALSHA", "0" * 40, 2, a, b], "NOSCRIPT")
        proxy.call("FUNCTION", "LOAD", LIBRARY)
        expect_reply(proxy, ["FCALL", "pay", 2, a, b, 3], [-7, 7])
        replies = transact(proxy, f"SET {b} 0", ["EVALSHA", digest, 2, a, b, 1], f"INCR {b}")
        expect_equal(replies, ["OK", [-8, 1], 2], "a script in MULTI")
        expect_error(proxy, ["EVAL_RO", TRANSFER, 2, a, b, 1], "read-only")
        read = "return redis.call('MGET', unpack(KEYS))"
        expect_reply(proxy, ["EVAL_RO", read, 2, a, b], [b"-8", b"2"])


def undeclared_keys(cluster: Sharded) -> None:
    """A script can use an undeclared key in the slot of any declared key."""
    keys = key_per_group(cluster, "undeclared")
    with cluster.proxy() as proxy:
        for key in keys:
            proxy.call("SET", f"{key}:n", 5)
            expect_reply(proxy, ["EVAL", f"return redis.call('INCR', '{key}:n')", 4, *keys], 6)
            expect_reply(proxy, f"GET {key}:n", b"6")


def failing_scripts(cluster: Sharded) -> None:
    """An undeclared key undoes a script. After its own error, its writes stay in all groups."""
    a, b, c, outside = key_per_group(cluster, "failing")
    nearby = cluster.owner(a).key("nearby")
    writes = "for _, key in ipairs(KEYS) do redis.call('INCR', key) end "
    failures = {
        f"redis.call('SET', '{outside}', 1)": "slot",
        f"redis.call('SET', '{nearby}', 1)": "slot",
        "redis.call('LPOP', KEYS[2])": "WRONGTYPE",
        "error('midway')": "midway",
    }
    with cluster.proxy() as proxy:
        for count, (failure, text) in zip((None, None, b"1", b"2"), failures.items(), strict=True):
            expect_error(proxy, ["EVAL", f"{writes} {failure} {writes}", 3, a, b, c], text)
            wanted = [count] * 3 + [None] * 2
            expect_reply(proxy, ["MGET", a, b, c, outside, nearby], wanted)


def retries(cluster: Sharded) -> None:
    """A retry gets the first reply on any node, also during the first attempt and after moves."""
    a, b, c, d = key_per_group(cluster, "retry")
    with cluster.proxy() as proxy, cluster.proxy(cluster.members[4]) as other:
        session = proxy.call("KV.SESSION", "NEW")
        for connection in (proxy, other, proxy):
            expect_reply(connection, ["KV.IDEM", "pay", "EVAL", TRANSFER, 2, a, b, 1], [-1, 1])
            replies = transact(connection, f"INCR {a}", f"INCR {b}", end="KV.IDEM block EXEC")
            expect_equal(replies, [0, 2], "EXEC")
            expect_reply(connection, f"KV.ONCE {session} 1 DEL {a} {b}", 2)
            expect_reply(connection, f"EXISTS {a} {b}", 0)
            # The first move brings both keys into one group.
            cluster.move(a, None if cluster.owner(a).owns(b) else cluster.owner(b))
        expect_error(proxy, f"KV.IDEM pay DEL {a} {d}", "IDEMMISMATCH")
        for n in range(1, 21):
            for connection in (proxy, other):
                connection.send("KV.IDEM", f"race{n}", "EVAL", TRANSFER, 2, c, d, 1)
            expect_equal([proxy.receive(), other.receive()], [[-n, n]] * 2, "both replies")


def log_growth(cluster: Sharded) -> None:
    """MGET over four groups takes no log entry, and MSET within one group takes one."""
    keys = key_per_group(cluster, "log")
    neighbors = [cluster.groups()[0].key(name) for name in ("left", "right")]
    with cluster.proxy() as proxy:

        def growth(command: list[object]) -> int:
            before = log_entries(cluster)
            for _ in range(10):
                proxy.call(*command)
            return log_entries(cluster) - before

        expect(growth(mset(keys[:3], 1)) >= 30, "writes to three groups took too few entries")
        # A round can include entries of the groups' background work.
        wait_until("MGET without entries", lambda: growth(["MGET", *keys]) == 0, TIMEOUT)
        wait_until("one entry per MSET", lambda: growth(mset(neighbors, 1)) == 10, TIMEOUT)


def too_large(cluster: Sharded) -> None:
    """A transaction that would ship more than 4 MiB is refused, and changes nothing."""
    keys = small, text, members, target = key_per_group(cluster, "large")
    read = "redis.call('INCR', KEYS[1]) return #redis.call('GET', KEYS[2])"
    write = "redis.call('INCR', KEYS[1]) redis.call('SET', KEYS[2], redis.call('GET', KEYS[3]))"
    with cluster.proxy(timeout=TIMEOUT) as proxy:
        pipeline(proxy, [["SET", small, 1], ["SET", text, b"t" * 5 * MIB]])
        pipeline(proxy, [["SADD", members, b"%08d" % n * 8192] for n in range(80)])
        state = [["KV.REVISION", key] for key in keys]
        before = pipeline(proxy, state)
        for command in (
            ["RENAME", text, target],
            ["RENAME", members, small],
            ["SUNIONSTORE", target, members],
            ["EVAL", read, 2, small, text],
            ["EVAL", write, 3, small, target, text],
        ):
            expect_error(proxy, command, "TOOLARGE a command across groups")
            expect_equal(pipeline(proxy, state), before, f"the revisions after {command}")
        pipeline(proxy, [["MULTI"], ["APPEND", text, 1], ["INCR", small], ["COPY", text, target]])
        expect_error(proxy, "EXEC", "TOOLARGE a command across groups")
        expect_equal(pipeline(proxy, state), before, "the revisions after EXEC")
        beyond = "redis.call('SRANDMEMBER', KEYS[1], -2000000)"
        pipeline(proxy, [["MULTI"], ["INCR", small], ["EVAL", beyond, 2, target, small]])
        expect_error(proxy, "EXEC", "EXECABORT Transaction discarded because of: ")
        expect_equal(pipeline(proxy, state), before, "the revisions after a limit")
        pipeline(proxy, [["SET", text, b"t" * 3 * MIB], ["RENAME", text, target]])
        expect_reply(proxy, f"GET {target}", b"t" * 3 * MIB)
        expect_reply(proxy, ["DEL", *keys], 3)


def large_collections(cluster: Sharded) -> None:
    """Appending to a list or stream of 12 MiB in another group does not ship the collection."""
    keys = counter, source, queue, stream = key_per_group(cluster, "append")
    size, element = 192, b"e" * 65_536
    script = """return {
        redis.call('INCR', KEYS[1]), redis.call('RPUSH', KEYS[3], 'script'),
        redis.call('XADD', KEYS[4], '1-*', 'f', 'v'),
        redis.call('LMOVE', KEYS[2], KEYS[3], 'LEFT', 'RIGHT')}"""
    with cluster.proxy(timeout=TIMEOUT) as proxy:
        for _ in range(size):
            pipeline(proxy, [["RPUSH", queue, element], ["XADD", stream, "1-*", "f", element]])
        proxy.call("RPUSH", source, "x", "y", "z")
        move = f"LMOVE {source} {queue} LEFT RIGHT"
        expect_reply(proxy, move, b"x")
        block = [f"INCR {counter}", f"RPUSH {queue} multi", f"XADD {stream} 1-* f v", move]
        expect_equal(transact(proxy, *block), [1, size + 2, b"1-%d" % size, b"y"], "EXEC")
        expect_reply(proxy, ["EVAL", script, 4, *keys], [2, size + 4, b"1-%d" % (size + 1), b"z"])
        wanted = [element, b"x", b"multi", b"y", b"script", b"z"]
        expect_reply(proxy, f"LRANGE {queue} {size - 1} -1", wanted)
        expect_reply(proxy, f"XLEN {stream}", size + 2)
        expect_reply(proxy, ["DEL", *keys], 3)


def users(cluster: Sharded) -> None:
    """A user's rules hold for the keys of every group, also inside scripts."""
    a, b, *_ = key_per_group(cluster, "shop")
    with cluster.proxy() as admin, cluster.proxy() as user:
        expect_reply(admin, "ACL SETUSER shop on >secret ~shop* +@all -incrby", "OK")
        expect_reply(user, "AUTH shop secret", "OK")
        expect_reply(user, mset([a, b], 5), "OK")
        expect_error(user, mset([a, f"other{b}"], 9), "NOPERM")
        expect_error(user, f"MGET {a} other{b}", "NOPERM")
        expect_error(user, ["EVAL", f"redis.call('SET', 'other{b}', 1)", 2, a, b], "can't access")
        expect_error(user, ["EVAL", TRANSFER, 2, a, b, 1], "can't run this command")
        expect_equal(transact(user, f"INCR {a}", f"INCR {b}"), [5, 6], "EXEC")
        pipeline(user, [["MULTI"], ["INCR", a], ["INCR", b]])
        expect_reply(admin, f"ACL SETUSER shop resetkeys ~{a}", "OK")
        expect_error(user, "EXEC", "EXECABORT")
        expect_reply(admin, f"MGET {a} {b} other{b}", [b"5", b"6", None])
        expect_reply(admin, "ACL DELUSER shop", 1)


def tracking(cluster: Sharded) -> None:
    """MGET tracks its keys in all groups, and a write across groups invalidates them."""
    keys = key_per_group(cluster, "cached")
    with (
        cluster.proxy() as listener,
        cluster.proxy() as reader,
        cluster.proxy(cluster.members[1]) as writer,
    ):
        reader.call("CLIENT", "TRACKING", "ON", "REDIRECT", listener.call("CLIENT", "ID"))
        listener.call("SUBSCRIBE", "__redis__:invalidate")
        for command in (*(["SET", key, 1] for key in keys), mset(keys, 2), ["RENAME", *keys[:2]]):
            reader.call("MGET", *keys)
            writer.call(*command)
            missing = {key.encode() for key in keys if key in command}
            while missing:
                invalidated = listener.receive()[2]
                expect(invalidated, f"{command} flushed the whole cache")
                missing -= set(invalidated)


def notifications(cluster: Sharded) -> None:
    """Each key gets the same keyspace notifications as in one group."""
    keys = a, b, c, d = key_per_group(cluster, "event")
    with cluster.proxy() as listener, cluster.proxy(cluster.members[1]) as writer:
        listener.call("PSUBSCRIBE", "__keyspace@0__:event*")
        writer.call(*mset([a, b], 1))
        writer.call("RENAME", a, b)
        transact(writer, f"INCR {b}", f"RPUSH {c} x y")
        writer.call("LMOVE", c, d, "RIGHT", "LEFT")
        writer.call("EVAL", TRANSFER, 4, *keys, 1)
        writer.call("DEL", *keys)
        found: dict[str, list[str]] = {key: [] for key in keys}
        while not all("del" in events for events in found.values()):
            *_, channel, event = listener.receive()
            found[channel.decode().partition(":")[2]].append(event.decode())
    wanted = {
        a: ["set", "rename_from", "incrby", "del"],
        b: ["set", "rename_to", "incrby", "incrby", "del"],
        c: ["rpush", "rpop", "del"],
        d: ["lpush", "del"],
    }
    expect_equal(found, wanted, "the events")


def full_memory(_: Sharded) -> None:
    """At the memory limit, a transaction that adds data is refused, and a script can delete."""
    with Sharded(1, 2) as cluster, cluster.start().proxy() as proxy:
        a, b = key_per_group(cluster, "full")
        expect_reply(proxy, mset([a, b], "x" * 300_000), "OK")
        expect_reply(proxy, "CONFIG SET maxmemory 200000", "OK")

        def is_refused() -> bool:
            proxy.send(*mset([f"{a}:new", f"{b}:new"], 1))
            return str(proxy.receive()).startswith("OOM")

        wait_until("the limit", is_refused, TIMEOUT)
        expect_error(proxy, ["EVAL", TRANSFER, 2, f"{a}:n", f"{b}:n", 1], "OOM")
        expect_reply(proxy, ["EVAL", "return redis.call('DEL', unpack(KEYS))", 2, a, b], 2)


def lost_majority(cluster: Sharded) -> None:
    """The error names a group without a majority, and says whether the write can still happen."""
    healthy, lost = next(
        (one, other)
        for one, other in itertools.permutations(cluster.groups(), 2)
        if len(set(other.members) - set(one.members)) == 2
    )
    victims = set(lost.members) - set(healthy.members)
    pairs = [[healthy.key("p"), lost.key("p")], [lost.key("h"), healthy.key("h")]]
    cluster.kill(*victims)
    try:
        with cluster.proxy() as proxy:
            errors = []
            for command in (mset(pairs[0], 1), ["MGET", *pairs[0]], mset(pairs[1], 1)):
                proxy.send(*command)
                reply = proxy.receive()
                is_named = re.search(rf"group {lost.id}\b", str(reply))
                expect(isinstance(reply, wire.ReplyError) and is_named, f"{command}: {reply}")
                errors.append(str(reply))
            expect(errors[0].endswith("; not executed"), f"without a participant: {errors[0]}")
            expect(re.search("^INDOUBT|; not executed$", errors[2]), f"no outcome: {errors[2]}")
            expect_reply(proxy, f"GET {pairs[0][0]}", None)
            expect_reply(proxy, f"INCR {pairs[1][1]}:unlocked", 1)
    finally:
        cluster.restart(*map(cluster.node, victims))
        cluster.settle()
    with cluster.proxy() as proxy:
        expect_reply(proxy, ["EXISTS", *pairs[0]], 0)
        count = proxy.call("EXISTS", *pairs[1])
        expect(count == 0 or (count == 2 and "INDOUBT" in errors[2]), f"{count}: {errors[2]}")
        expect_reply(proxy, mset(pairs[0] + pairs[1], 2), "OK")


CHECKS = [
    commands,
    client_port,
    log_growth,
    tracking,
    notifications,
    transactions,
    bad_arguments,
    watched_keys,
    revisions,
    scripts,
    undeclared_keys,
    failing_scripts,
    retries,
    users,
    too_large,
    large_collections,
    full_memory,
    lost_majority,
]


def body(options: argparse.Namespace) -> None:
    with Sharded(5, 4) as cluster:
        run_checks(select_checks(CHECKS, options.names), cluster.start())
        cluster.wait_replicas_equal()


if __name__ == "__main__":
    run(__doc__, body, add_check_names)
