# SPDX-License-Identifier: Apache-2.0
"""Changes of the nodes and of the plan cost no group its keys or its majority."""

# [test]
# topic = "sharding"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 50
# cores = 0.5
# settings = ["io-threads"]

import argparse

import _harness  # noqa: F401
import wire
from cluster import expect, wait_until
from script import run
from sharded import (
    TIMEOUT,
    Group,
    Sharded,
    add_check_names,
    expect_equal,
    expect_error,
    expect_reply,
    fields,
    run_checks,
    select_checks,
)
from sharded_load import Writer, contents, fill


def removal(hangs: bool = False) -> None:
    """While one node of a group is down, a second one cannot be removed."""
    with Sharded(5) as cluster:
        leader = cluster.start().leader()
        down, second, *_ = (node for node in cluster.groups()[0].members if node != leader.id)
        if hangs:
            cluster.node(down).pause()
        else:
            cluster.kill(down)
        with leader.connect(15) as connection:
            expect_error(connection, f"KV.MEMBER REMOVE {second}", "would lose its majority")
        nodes = map(fields, cluster.progress(leader)["nodes"])
        expect(not any(node["draining"] for node in nodes), "the refusal has left a node draining")


def removal_beside_a_hanging_node() -> None:
    """That holds from the moment at which the first node stops answering."""
    removal(hangs=True)


def quick_removals() -> None:
    """Of two simultaneous removals from one group, one is refused."""
    with Sharded(5) as cluster:
        data = fill(cluster.start())
        expect_equal(cluster.groups()[0].members, [1, 2, 3], "the nodes of group 1")
        with cluster.node(4).connect(15) as first, cluster.node(5).connect(15) as second:
            first.send("KV.MEMBER", "REMOVE", 2)
            second.send("KV.MEMBER", "REMOVE", 3)
            replies = [first.receive(), second.receive()]
        removed = [
            node for node, reply in zip((2, 3), replies, strict=True) if isinstance(reply, list)
        ]
        expect(len(removed) == 1 and "majority" in str(replies), f"the replies: {replies}")
        cluster.node(removed[0]).wait(TIMEOUT)
        cluster.members.remove(cluster.node(removed[0]))
        cluster.settle()
        expect_equal(contents(cluster), data, "the keys")


def dead_node() -> None:
    """Plans avoid a dead node, take its replicas first, and can be cancelled."""
    with Sharded() as cluster:
        data = fill(cluster.start())
        cluster.kill(2)
        wait_until("leaders", lambda: all(group.leader for group in cluster.groups()), TIMEOUT)
        steps = cluster.admin("ADD", 2)
        expect(b"create group 4 on nodes 1, 3" in steps, f"the plan: {steps}")
        cluster.kvcli("rebalance", "--cancel")
        cluster.kvcli("rebalance", "--replicas", 2)
        cluster.kvcli("drain", 2)
        expect_equal({tuple(g.members) for g in cluster.groups()}, {(1, 3)}, "the groups' nodes")
        cluster.kvcli("member", "remove", 2)
        expect_equal(contents(cluster), data, "the keys")


def missing_volumes() -> None:
    """Groups serve again when the folders come back without which two nodes had started."""
    with Sharded() as cluster:
        data = fill(cluster.start())
        _, restarted, running = cluster.members
        for member in (restarted, running):
            member.kill()
            (member.data / "groups").rename(member.data / "away")
        cluster.restart(restarted, running)
        cluster.wait_warning("group 3 has no majority")
        expect(f"{running.data}/groups/1-3" in running.log.read_text(), "no log line has the path")
        restarted.kill()
        for member in (restarted, running):
            (member.data / "away").rename(member.data / "groups")
        cluster.restart(restarted)
        cluster.settle()
        expect_equal(contents(cluster), data, "the keys")


def growth() -> None:
    """A cluster just below its memory limit is resized without an eviction or a refused write."""
    for policy in ("allkeys-lru", "noeviction"):
        with Sharded(groups=2, max_memory="16mb", max_memory_policy=policy) as cluster:
            data = fill(cluster.start(), 14_000, "v" * 1000)
            with Writer(cluster, cluster.node(1), [f"n{number}" for number in range(8)]) as writer:
                for change in ("ADD 2", "MOVE 0 16383 3", "REBALANCE", "REMOVE 1"):
                    cluster.admin(*change.split())
                    cluster.settle()
            expect_equal(writer.errors, [], f"the errors with {policy}")
            expect_equal(len(contents(cluster)), len(data), f"the keys with {policy}")


def new_group_without_a_member() -> None:
    """A new group has the machine version of the cluster, although one of its members cannot start."""
    with Sharded(groups=2) as cluster:
        leader = cluster.start().leader()
        follower = cluster.followers()[0]
        (follower.data / "groups" / f"3-{follower.id}").touch()
        cluster.admin("ADD", 1, on=leader)

        def new_group() -> Group | None:
            return next((g for g in cluster.groups(leader)[2:] if g.slots), None)

        group = wait_until("the new group has slots", new_group, TIMEOUT)
        key = group.key("counter")
        script = "redis.call('INCR', KEYS[1]) redis.call('SRANDMEMBER', KEYS[1], -2000000)"
        with cluster.proxy(leader) as connection:
            expect_error(connection, ["EVAL", script, 1, key], "all writes were undone")
            expect_reply(connection, ["EXISTS", key], 0)


def node_limit() -> None:
    """One group can use the whole limit of its nodes, and then the others cannot exceed it."""
    with Sharded(max_memory="4mb") as cluster, cluster.start().proxy() as proxy:
        counts = []
        for group in cluster.groups():
            tag = group.key("t")
            proxy.send_bytes(
                b"".join(wire.encode("SET", f"{tag}{n}", "v" * 10_000) for n in range(500))
            )
            counts.append(sum(proxy.receive() == "OK" for _ in range(500)))
        expect(counts[0] > 390 and sum(counts) < 420, f"the groups took {counts} values of 10 kB")


def limit_without_directory() -> None:
    """A node that restarts while the directory has no majority keeps to its limit."""
    cluster = Sharded(6, 6, max_memory="64mb")
    cluster.members[0].environment["KVD_MAX_MEMORY"] = "2mb"
    with cluster:
        tags = [g.key("k") for g in cluster.start().groups() if g.members == [1, 2, 3]]
        expect(len(tags) == 3, f"node 1 has {len(tags)} groups with nodes 2 and 3")
        for node in (4, 5, 6, 1):
            cluster.node(node).kill()
        cluster.node(1).start()
        with cluster.proxy(cluster.node(2)) as proxy:

            def is_stored(key: str, size: int) -> bool:
                proxy.send("SET", key, "v" * size)
                return bool(proxy.receive() == "OK")

            def is_limited() -> bool:
                proxy.send("SET", tags[2], "v" * 1_000_000)
                reply = proxy.receive()
                proxy.send("DEL", tags[2])
                proxy.receive()
                return str(reply).startswith("OOM")

            wait_until("a write", lambda: is_stored(tags[0], 1_500_000), TIMEOUT, interval=0.2)
            wait_until("a refusal in another group", is_limited, TIMEOUT, interval=0.2)


def lowered_limit() -> None:
    """When the limit is lowered, the groups together evict only the excess."""
    with Sharded(3, 6, max_memory="16mb", max_memory_policy="allkeys-lru") as cluster:
        fill(cluster.start(), 3000, "v" * 2000)
        for member in cluster.members:
            with member.connect() as connection:
                connection.call("CONFIG", "SET", "maxmemory", 4_000_000)
        wait_until(
            "the eviction",
            lambda: int(member.info("memory")["used_memory_dataset"]) <= 4_000_000,
            TIMEOUT,
        )
        cluster.wait_replicas_equal()
        count = sum(group.keys for group in cluster.groups())
        expect(count > 1400, f"{count} keys are left, but 1,900 fit")


def hidden_replicas() -> None:
    """A volume that is mounted over newer replicas keeps its own while the group has no majority."""
    with Sharded(groups=2) as cluster:
        data, late = fill(cluster.start()), cluster.members[1:]
        for member in late:
            member.terminate(TIMEOUT)
            (member.data / "groups").rename(member.data / "volume")
            cluster.restart(member)
            wait_until(
                "new replicas", lambda m=member: len(list(m.data.glob("groups/*"))) == 2, TIMEOUT
            )
            cluster.settle()
        for member in late:
            member.kill()
            (member.data / "groups").rename(member.data / "hidden")
            (member.data / "volume").rename(member.data / "groups")
        cluster.restart(*late)
        cluster.wait_warning("group 1 has no majority")
        cluster.wait_warning("group 2 has no majority")
        for member in late:
            expect_equal(len(list(member.data.glob("groups/?-?"))), 2, "the old replicas")
        for member in late:
            for folder in list(member.data.glob("hidden/*")):
                folder.rename(member.data / "groups" / folder.name)
        cluster.settle()
        expect_equal(contents(cluster), data, "the keys")


def late_option() -> None:
    """An existing cluster ignores --groups, even if it is empty."""
    with Sharded(groups=1) as cluster:
        for member in cluster.start().members:
            member.kill()
            member.environment["KVD_GROUPS"] = "4"
        cluster.restart(*cluster.members)
        wait_until(
            "the warning", lambda: "ignoring --groups" in cluster.leader().log.read_text(), TIMEOUT
        )
        expect_equal(cluster.progress()["sharded"], 0, "whether the cluster is sharded")


def body(options: argparse.Namespace) -> None:
    run_checks(
        select_checks(
            [
                removal,
                removal_beside_a_hanging_node,
                quick_removals,
                dead_node,
                missing_volumes,
                growth,
                new_group_without_a_member,
                node_limit,
                limit_without_directory,
                lowered_limit,
                hidden_replicas,
                late_option,
            ],
            options.names,
        )
    )


if __name__ == "__main__":
    run(__doc__, body, add_check_names, limit=900)
