# SPDX-License-Identifier: Apache-2.0
"""Large values stay out of the log when a command uses keys of several groups."""

# [test]
# topic = "sharding"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 15
# settings = ["io-threads", "cold"]

import argparse
import json
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from typing import Any

import _harness  # noqa: F401
import wire
from across_groups import key_per_group, log_entries, mset
from cluster import expect, wait_until
from proxied import Proxied, raft_values
from script import run, say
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

#: Laravel's scripts, from Illuminate\Queue\LuaScripts.
POP = """
local job = redis.call('lpop', KEYS[1])
local reserved = false
if(job ~= false) then
    reserved = cjson.decode(job)
    reserved['attempts'] = reserved['attempts'] + 1
    reserved = cjson.encode(reserved)
    redis.call('zadd', KEYS[2], ARGV[1], reserved)
    redis.call('lpop', KEYS[3])
end
return {job, reserved}
"""
SIZE = """
return redis.call('llen', KEYS[1]) + redis.call('zcard', KEYS[2]) + redis.call('zcard', KEYS[3])
"""
#: 4.5 MB, which is more than a transaction may ship.
LARGE = [f"{number:01000}" for number in range(4500)]


def databases(cluster: Sharded) -> Iterator[tuple[int, wire.Wire]]:
    """A connection to database 0, and then one to database 1. Both are empty."""
    for database in (0, 1):
        with cluster.proxy(timeout=TIMEOUT) as proxy:
            pipeline(proxy, [["SELECT", database], ["FLUSHALL"]])
            yield database, proxy


def add(proxy: wire.Wire, command: str, key: str, words: list[Any]) -> None:
    pipeline(proxy, [[command, key, *words[n : n + 1000]] for n in range(0, len(words), 1000)])


def log_bytes(cluster: Sharded) -> int:
    """The size of the logs of all data groups on one node."""
    member, entries = cluster.members[0], log_entries(cluster)
    wait_until("the metrics", lambda: sum(raft_values(member, "last_index")) >= entries, TIMEOUT)
    return sum(raft_values(member, "log_bytes"))


@contextmanager
def logging_at_most(limit: int, cluster: Sharded, what: str, count: int) -> Iterator[None]:
    """Checks the logged bytes for each of `count` commands."""
    before = log_bytes(cluster)
    yield
    each = (log_bytes(cluster) - before) // count
    say(f"{what}: {each:,} bytes logged")
    expect(each >= 0, "a log was compacted during the measurement")
    expect(each <= limit, f"{what} has logged {each:,} bytes, more than {limit:,}")


def laravel(cluster: Sharded) -> None:
    """Laravel's pop and size() do not ship 50,000 waiting jobs or 4.5 MB of delayed jobs."""
    queue, reserved, notify = key_per_group(cluster, "q")
    delayed = cluster.owner(notify).key("delayed")
    jobs = [json.dumps({"id": n, "attempts": 0, "data": "x" * 100}) for n in range(50_000)]
    for database, proxy in databases(cluster):
        add(proxy, "RPUSH", queue, jobs)
        add(proxy, "RPUSH", notify, [1] * len(jobs))
        add(proxy, "ZADD", delayed, [word for job in LARGE for word in (1, job)])
        with logging_at_most(4000, cluster, f"a pop in database {database}", 200):
            for job in jobs[:200]:
                found = proxy.call("EVAL", POP, 3, queue, reserved, notify, 90)
                expect_equal(found[0], job.encode(), "the job")
        with logging_at_most(2000, cluster, f"size() in database {database}", 20):
            for _ in range(20):
                expect_reply(proxy, ["EVAL", SIZE, 3, queue, delayed, reserved], 54_500)
        lengths = pipeline(proxy, [["LLEN", queue], ["ZCARD", reserved], ["LLEN", notify]])
        expect_equal(lengths, [49_800, 200, 49_800], "the lengths")
        expect_reply(proxy, ["ZSCORE", reserved, found[1]], b"90")


def pipelined_scripts(cluster: Sharded) -> None:
    """Scripts share log entries, although only the group of their first key knows their cost."""
    keys = key_per_group(cluster, "p")
    command = ["EVAL", "return redis.call('RPUSH', KEYS[3], 'job')", 3, *keys]
    for _, proxy in databases(cluster):
        before = log_entries(cluster)
        expect_equal(pipeline(proxy, [command] * 1000), list(range(1, 1001)), "the lengths")
        count = log_entries(cluster) - before
        expect(count < 300, f"1,000 scripts have taken {count} log entries")


def dependent_scripts(cluster: Sharded) -> None:
    """Scripts that each need the result of the previous one ship nothing when they run together."""
    home, table, _ = key_per_group(cluster, "d")
    script = "local n = redis.call('HINCRBY', KEYS[2], 'last', 1) redis.call('HSET', KEYS[2], n, 1)"
    command = ["EVAL", script + " return n", 2, home, table]
    with ExitStack() as stack:
        proxy, *clients = (stack.enter_context(cluster.proxy(timeout=TIMEOUT)) for _ in range(41))
        add(proxy, "HSET", table, [word for name in LARGE[:2000] for word in (name, 1)])
        proxy.call("HSET", table, "last", 100)
        with logging_at_most(25_000, cluster, "a script in a pipeline", 40):
            expect_equal(pipeline(proxy, [command] * 40), list(range(101, 141)), "the numbers")
        with logging_at_most(25_000, cluster, "a script in a batch", 40):
            for client in clients:
                client.send(*command)
            numbers = {client.receive() for client in clients}
        expect_equal(numbers, set(range(141, 181)), "the numbers")
        expect_reply(proxy, ["HLEN", table], 2081)


def intersection(cluster: Sharded) -> None:
    """SINTER of 1 member with 100,000 logs nothing, in either order."""
    small, large, _ = key_per_group(cluster, "s")
    for database, proxy in databases(cluster):
        proxy.call("SADD", small, "member:7")
        add(proxy, "SADD", large, [f"member:{number}" for number in range(100_000)])
        # A group may log its clock meanwhile.
        with logging_at_most(50, cluster, f"SINTER in database {database}", 20):
            for keys in [(small, large), (large, small)] * 10:
                expect_reply(proxy, ["SINTER", *keys], [b"member:7"])


def large_results(cluster: Sharded) -> None:
    """RENAME and SUNIONSTORE of 4.5 MB work in database 1, and change nothing in database 0."""
    source, other, target = key_per_group(cluster, "r")
    counts = [["SCARD", key] for key in (source, other, target)]
    for database, proxy in databases(cluster):
        add(proxy, "SADD", source, LARGE)
        pipeline(proxy, [["SADD", other, "a"], ["SADD", target, "b", "c"]])
        for command, reply, after in (
            (["SUNIONSTORE", target, source, other], 4501, [4500, 1, 4501]),
            (["RENAME", source, target], "OK", [0, 1, 4500]),
        ):
            if database == 0:
                expect_error(proxy, command, "TOOLARGE a command across groups may copy at most")
            else:
                expect_reply(proxy, command, reply)
            expect_equal(pipeline(proxy, counts), after if database else [4500, 1, 2], "the sizes")


def many_keys(cluster: Sharded) -> None:
    """MSET, MGET and DEL take 70,000 keys."""
    keys = [f"key:{number}" for number in range(70_000)]
    for _, proxy in databases(cluster):
        expect_reply(proxy, mset([*keys, "kept"], "v"), "OK")
        expect_reply(proxy, ["MGET", *keys, "missing"], [b"v"] * len(keys) + [None])
        expect_reply(proxy, ["DEL", *keys, "missing"], len(keys))
        expect_reply(proxy, "KEYS *", [b"kept"])


def many_keys_in_one_group(cluster: Sharded) -> None:
    """They have the limits of one group, which takes more than the 48 MiB of a transaction."""
    group = cluster.owner("a")
    tags = [group.key("a"), group.key("b")]
    keys = [f"{tags[number % 2]}{number}" for number in range(66_000)]
    with cluster.proxy(timeout=TIMEOUT) as proxy:
        expect_reply(proxy, mset(keys, "v" * 780), "OK")
        expect_reply(proxy, ["DEL", *keys], len(keys))


def body(options: argparse.Namespace) -> None:
    checks = [pipelined_scripts, laravel, dependent_scripts, intersection, large_results, many_keys]
    checks.append(many_keys_in_one_group)
    with Proxied(3, 3, snapshot_log="1gi") as cluster:
        # With cold values, a node compacts its logs to free files. So the measured node has none.
        cold = ["-u", "KVD_RESIDENT_MEMORY", "-u", "KVD_VALUE_CACHE"]
        cluster.members[0].command[:0] = ["env", *cold]
        run_checks(select_checks(checks, options.names), cluster.start())
        cluster.wait_replicas_equal()


if __name__ == "__main__":
    run(__doc__, body, add_check_names, limit=600)
