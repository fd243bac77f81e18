# SPDX-License-Identifier: Apache-2.0
"""Users, functions and scripts hold in all groups once they are acknowledged."""

# [test]
# topic = "sharding"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 30
# cores = 0.5
# settings = ["io-threads", "cold"]

import argparse

import _harness  # noqa: F401
import usage
from cluster import expect, wait_until
from script import run
from sharded import (
    TIMEOUT,
    Sharded,
    add_check_names,
    expect_equal,
    expect_error,
    expect_reply,
    fields,
    run_checks,
    select_checks,
    why_not_ready,
    with_http,
)

LIBRARY = "#!lua name=versions\nredis.register_function('version', function() return {} end)"


def at_once() -> None:
    """Another node has a replaced function, a loaded script and a new user at once."""
    with Sharded(5) as cluster:
        cluster.start()
        with (
            cluster.proxy(cluster.leader()) as loader,
            cluster.proxy(cluster.followers()[0]) as caller,
        ):
            for number in range(200):
                loader.call("FUNCTION", "LOAD", "REPLACE", LIBRARY.format(number))
                expect_reply(caller, f"FCALL version 1 key:{number}", number)
                name = loader.call("SCRIPT", "LOAD", f"return {number}")
                expect_reply(caller, ["EVALSHA", name, 1, f"key:{number}"], number)
                loader.call("ACL", "SETUSER", f"u{number}", "on", ">secret", "~*", "+@all")
                expect_reply(caller, f"AUTH u{number} secret", "OK")
            loader.call("SCRIPT", "FLUSH")
            expect_error(caller, ["EVALSHA", name, 1, "key:199"], "NOSCRIPT")


def many_libraries() -> None:
    """A change of the definitions does not make the groups load the other libraries again."""
    slow = "#!lua name=l{0}\nfor i=1,100000 do end redis.register_function('f{0}', function() end)"
    with Sharded(1) as cluster, cluster.start().proxy() as proxy:

        def load(number: int) -> float:
            start = usage.cpu_seconds(cluster.node(1).process.pid)
            proxy.call("FUNCTION", "LOAD", slow.format(number))
            return usage.cpu_seconds(cluster.node(1).process.pid) - start

        times = [load(number) for number in range(60)]
        first, last = min(times[:3]), min(times[-10:])
        expect(last < 5 * first, f"a load took {first:.3f} s of CPU, and later {last:.3f} s")


def group_is_down() -> None:
    """Without one group a change is in doubt, and it holds there when the group returns."""
    with Sharded(5) as cluster:
        group = cluster.start().groups()[0]
        with cluster.proxy(cluster.node(5)) as proxy:
            proxy.call("FUNCTION", "LOAD", LIBRARY.format(1))
            proxy.call("ACL", "SETUSER", "app", "on")
            cluster.kill(2, 3)
            cluster.leader()
            expect_error(proxy, "ACL DELUSER app", "INDOUBT the change is stored")
            expect_error(proxy, ["FUNCTION", "LOAD", "REPLACE", LIBRARY.format(2)], "INDOUBT")
            with cluster.node(5).connect() as connection:
                info = connection.call("CLUSTER", "INFO").decode()
            lost = [g for g in cluster.groups() if {2, 3} <= set(g.members)]
            slots = sum(last - first + 1 for g in lost for first, last in g.slots)
            expect(f"cluster_slots_fail:{slots}\r" in info, info)
            served = next(g for g in cluster.groups() if g not in lost).key("k")
            proxy.call("SET", served, 1)
            expect_error(proxy, "FLUSHALL", "CLUSTERDOWN")
            expect_reply(proxy, ["EXISTS", served], 1)
            cluster.restart(cluster.node(2), cluster.node(3))
            cluster.settle()
            expect_reply(proxy, f"FCALL version 1 {group.key('k')}", 2)
            expect_reply(proxy, "ACL DELUSER app", 0)


def directory_is_down() -> None:
    """Without the directory, a node stays ready, and new scripts do not wait for the directory."""
    with with_http(Sharded(5)) as cluster:
        key = cluster.start().groups()[0].key("k")
        cluster.kill(3, 4, 5)
        node = cluster.node(1)
        wait_until("no leader", lambda: node.info()["raft_leader_id"] == "0", TIMEOUT)
        wait_until("readiness", lambda: why_not_ready(node) is None, TIMEOUT, interval=0.1)
        with cluster.proxy(node) as proxy:
            for number in range(20):
                expect_reply(proxy, ["EVAL", f"return {number}", 1, key], number)
        # Each script that had waited would have left a failed proposal.
        expect_equal(node.info("stats")["total_error_replies"], "0", "the errors")
        cluster.kill(2)
        wait_until("the node is unready without a group", lambda: why_not_ready(node), TIMEOUT)


def denials() -> None:
    """ACL LOG has the commands that scripts were denied."""
    with Sharded() as cluster, cluster.start().proxy() as admin, cluster.proxy() as user:
        admin.call("ACL", "SETUSER", "app", "on", ">secret", "~*", "+eval")
        user.call("AUTH", "app", "secret")
        expect_error(user, ["EVAL", "return redis.call('GET', KEYS[1])", 1, "k"], "can't run")
        entries = wait_until("an entry", lambda: admin.call("ACL", "LOG"), TIMEOUT)
        expect_equal([fields(entry)["context"] for entry in entries], [b"lua"], "the entries")


def body(options: argparse.Namespace) -> None:
    checks = [at_once, many_libraries, group_is_down, directory_is_down, denials]
    run_checks(select_checks(checks, options.names))


if __name__ == "__main__":
    run(__doc__, body, add_check_names, limit=900)
