# SPDX-License-Identifier: Apache-2.0
"""A rebalance evens out the data of the nodes, on request or by itself."""

# [test]
# topic = "sharding"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 105
# cores = 0.5
# settings = ["io-threads", "cold"]

import argparse
import shutil
import time

import _harness  # noqa: F401
from cluster import expect, free_ports, wait_until
from script import run, say
from sharded import (
    TIMEOUT,
    Sharded,
    add_check_names,
    expect_equal,
    pipeline,
    run_checks,
    select_checks,
    slot_of,
)
from sharded_load import contents, fill


def fill_unevenly(cluster: Sharded) -> None:
    """Puts 80 % of the data into a tenth of the slots."""
    keys = [f"key:{number}" for number in range(8000)]
    with cluster.proxy() as proxy:
        pipeline(
            proxy, [["SET", key, "v" * (7200 if slot_of(key) < 1638 else 130)] for key in keys]
        )


def spread(cluster: Sharded) -> float:
    """By how much the fullest node has more data than the emptiest."""
    sizes = [int(m.info("memory", 15)["used_memory_dataset"]) for m in cluster.alive]
    return max(sizes) / max(1, min(sizes)) - 1


def on_request() -> None:
    """One rebalance evens out skewed data, and a second one moves nothing."""
    with Sharded(5, 5) as cluster:
        fill_unevenly(cluster.start())
        wait_until("skewed nodes", lambda: spread(cluster) > 1, TIMEOUT)
        cluster.kvcli("rebalance")
        wait_until("even nodes", lambda: spread(cluster) < 0.2, TIMEOUT, interval=0.5)
        expect_equal(cluster.admin("REBALANCE"), [], "the steps of a second rebalance")
        expect_equal(len(contents(cluster)), 8000, "the keys")
        say(f"the nodes are within {spread(cluster):.1%} of each other")


def by_itself() -> None:
    """With --auto-rebalance, a new node gets replicas and skewed data is spread."""
    with Sharded(3, 4, auto_rebalance="on") as cluster:
        fill_unevenly(cluster.start())
        slots = cluster.groups()[0].slots
        cluster.join()
        wait_until(
            "moved slots", lambda: cluster.groups()[0].slots != slots, 2 * TIMEOUT, interval=0.5
        )
        cluster.settle()
        wait_until("even nodes", lambda: spread(cluster) < 0.2, 2 * TIMEOUT, interval=0.5)
        cluster.settle()
        expect_equal(cluster.admin("REBALANCE", "DRYRUN"), [], "what is left to move")
        expect_equal(len(contents(cluster)), 8000, "the keys")


def small_node() -> None:
    """With --auto-rebalance, a new node gets only the replicas for which it has room."""
    settings = {"max_memory": "16mb", "max_memory_policy": "allkeys-lru"}
    with Sharded(3, 4, auto_rebalance="on", **settings) as cluster:
        data = fill(cluster.start(), 2000, "v" * 4000)
        small = cluster.newcomer(*free_ports(2))
        cluster.configure(small)
        small.environment["KVD_MAX_MEMORY"] = "3mb"
        cluster.restart(small)

        def count() -> int:
            return sum(small.id in group.members for group in cluster.groups())

        wait_until("a replica on the new node", count, TIMEOUT, interval=0.5)
        cluster.settle()
        expect_equal(count(), 1, "the new node's replicas")
        expect_equal(len(contents(cluster)), len(data), "the keys")


def small_node_and_skewed_data() -> None:
    """With --auto-rebalance, a small node's groups do not outgrow it when their slots are evened out."""
    settings = {"max_memory": "32mb", "max_memory_policy": "allkeys-lru"}
    with Sharded(3, 4, auto_rebalance="on", **settings) as cluster:
        first = cluster.start().groups()[0]
        cluster.admin("PAUSE", 600_000)
        keys = list(filter(first.owns, (f"key:{number}" for number in range(12_000))))
        with cluster.proxy() as proxy:
            pipeline(proxy, [["SET", key, "v" * 4000] for key in keys])
        small = cluster.newcomer(*free_ports(2))
        cluster.configure(small)
        small.environment["KVD_MAX_MEMORY"] = "4mb"
        cluster.restart(small)
        cluster.admin("PAUSE", 0)
        wait_until(
            "moved slots",
            lambda: cluster.groups()[0].slots != first.slots,
            2 * TIMEOUT,
            interval=0.5,
        )
        cluster.settle()
        expect_equal(sum(small.id in g.members for g in cluster.groups()), 1, "its replicas")
        expect_equal(len(contents(cluster)), len(keys), "the keys")


def plans_that_overfill() -> None:
    """A plan that would overfill a node names it, and needs --yes."""
    cluster = Sharded(3, 3, replicas=1, max_memory="32mb", max_memory_policy="allkeys-lru")
    cluster.members[2].environment["KVD_MAX_MEMORY"] = "1mb"
    with cluster:
        full, _, small = sorted(cluster.start().groups(), key=lambda group: group.members)
        keys = list(filter(full.owns, (f"key:{number}" for number in range(6000))))
        with cluster.proxy() as proxy:
            pipeline(proxy, [["SET", key, "v" * 4000] for key in keys])
        move = f"slots move 0-16383 --to {small.id}"
        for line in ("rebalance", move):
            for option, code in (("--dry-run", 0), ("--no-wait", 1)):
                text = cluster.kvcli(*line.split(), option, code=code)
                expect("exceed the --max-memory of node 3" in text, text)
            expect("add --yes" in text, text)
        expect_equal(len(contents(cluster)), len(keys), "the keys")
        cluster.kvcli(*move.split(), "--yes")
        expect_equal(cluster.owner(keys[0]).id, small.id, "the owner of the keys")


def plans_while_a_node_is_down() -> None:
    """A move needs --yes if it may overfill a node that is down, or while another group is down."""
    cluster = Sharded(3, 3, replicas=1, max_memory="32mb", max_memory_policy="allkeys-lru")
    cluster.members[1].environment["KVD_MAX_MEMORY"] = "1mb"
    with cluster:
        full, small, down = sorted(cluster.start().groups(), key=lambda group: group.members)
        tag = full.key("large")
        with cluster.proxy() as proxy:
            pipeline(proxy, [["SET", f"{tag}{number}", "v" * 4000] for number in range(1000)])
        cluster.kill(3)
        warnings = {small.id: "exceed the --max-memory of node 2", down.id: "add data to node 3"}
        for group, warning in warnings.items():
            move = f"slots move {slot_of(tag)} --to {group} --no-wait"
            text = cluster.kvcli(*move.split(), code=1)
            expect(warning in text and "add --yes" in text, text)


def restart_during_group_add() -> None:
    """A new group that is planned again after a restart of all nodes avoids a small node."""
    with Sharded(3, 2, max_memory="50mb", max_memory_policy="allkeys-lru") as cluster:
        data = fill(cluster.start(), 2000, "v" * 4000)
        small = cluster.newcomer(*free_ports(2))
        cluster.configure(small)
        small.environment["KVD_MAX_MEMORY"] = "500000"
        cluster.restart(small)
        cluster.settle()
        cluster.admin("ADD", 1)
        cluster.end()
        cluster.start().settle()
        expect_equal([g.id for g in cluster.groups() if small.id in g.members], [], "its groups")
        expect_equal(len(contents(cluster)), len(data), "the keys")


def node_without_volume() -> None:
    """With --auto-rebalance, a node does not get back the replicas that it has failed to store."""
    with Sharded(4, 4, auto_rebalance="on", replace_after="5s") as cluster:
        broken = cluster.start().followers()[0]
        broken.kill()
        shutil.rmtree(broken.data / "groups")
        (broken.data / "groups").symlink_to(broken.data / "no" / "volume")
        cluster.restart(broken)
        wait_until("the healing", lambda: cluster.progress()["steps"], TIMEOUT, interval=0.1)
        cluster.settle()
        for _ in range(30):
            time.sleep(0.5)
            steps = cluster.progress()["steps"]
            expect_equal([step for step in steps if b"add a replica" in step], [], "the steps")


def body(options: argparse.Namespace) -> None:
    checks = [
        on_request,
        by_itself,
        small_node,
        small_node_and_skewed_data,
        plans_that_overfill,
        plans_while_a_node_is_down,
        restart_during_group_add,
        node_without_volume,
    ]
    run_checks(select_checks(checks, options.names))


if __name__ == "__main__":
    run(__doc__, body, add_check_names, limit=900)
