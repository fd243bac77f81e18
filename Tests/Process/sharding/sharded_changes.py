# SPDX-License-Identifier: Apache-2.0
"""Changes that span groups take effect everywhere, and cost no group its keys or its majority."""

# [test]
# topic = "sharding"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 5
# cores = 0.5
# settings = ["io-threads"]
# arguments = { nightly = "functions", release = "functions" }
# expected_failure.reason = "groups learn of a replaced function after it is acknowledged"
# expected_failure.output = "calls ran the replaced function"
#
# [variant.removal]
# arguments = { nightly = "removal", release = "removal" }
# expected_failure.reason = "the check before a removal counts nodes that are down"
# expected_failure.output = "was removed while node . is down"
#
# [variant.growth]
# arguments = { nightly = "growth", release = "growth" }
# expected_failure.reason = "new groups take their share of --max-memory before slots move"
# expected_failure.output = "keys were evicted by the growth"

import argparse

import _harness  # noqa: F401
import wire
from cluster import expect, wait_until
from script import run
from sharded import (
    TIMEOUT,
    Sharded,
    add_check_names,
    expect_equal,
    pipeline,
    run_checks,
    select_checks,
)

LIBRARY = "#!lua name=versions\nredis.register_function('version', function() return {} end)"


def functions() -> None:
    """Once a function is replaced, every node runs the new code."""
    with Sharded() as cluster:
        first, second, _ = cluster.start().members
        stale = 0
        with cluster.proxy(first) as loader, cluster.proxy(second) as caller:
            for version in range(200):
                loader.call("FUNCTION", "LOAD", "REPLACE", LIBRARY.format(version))
                caller.send("FCALL", "version", 1, f"key:{version}")
                reply = caller.receive()
                expect(isinstance(reply, int) or "not found" in str(reply), f"FCALL: {reply}")
                stale += reply != version
        expect(not stale, f"{stale} of 200 calls ran the replaced function")


def removal() -> None:
    """While one node of a group is down, a second one cannot be removed."""
    with Sharded(5) as cluster:
        leader = cluster.start().leader()
        down, second, *_ = (node for node in cluster.groups()[0].members if node != leader.id)
        cluster.node(down).kill()
        warning = f"node {down} is unreachable"
        wait_until(warning, lambda: warning in str(cluster.progress(leader)), TIMEOUT, interval=0.1)
        with leader.connect(15) as connection:
            connection.send("KV.MEMBER", "REMOVE", second)
            reply = connection.receive()
        is_refused = isinstance(reply, wire.ReplyError)
        expect(is_refused, f"node {second} was removed while node {down} is down")
        expect("majority" in str(reply), f"the removal failed for another reason: {reply}")


def growth() -> None:
    """Adding groups to a cluster that is below its memory limit evicts nothing."""
    keys = 10_000
    with Sharded(groups=2, max_memory="16mb", max_memory_policy="allkeys-lru") as cluster:
        with cluster.start().proxy() as proxy:
            pipeline(proxy, [["SET", f"key:{number}", "v" * 1000] for number in range(keys)])
            expect_equal(proxy.call("DBSIZE"), keys, "the keys before the growth")
        cluster.admin("ADD", 2)
        cluster.settle()
        with cluster.proxy() as proxy:
            lost = keys - proxy.call("DBSIZE")
        expect(not lost, f"{lost} keys were evicted by the growth")


def body(options: argparse.Namespace) -> None:
    run_checks(select_checks([functions, removal, growth], options.names))


if __name__ == "__main__":
    run(__doc__, body, add_check_names, limit=300)
