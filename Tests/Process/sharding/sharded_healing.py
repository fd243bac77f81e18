# SPDX-License-Identifier: Apache-2.0
"""A sharded cluster rebuilds lost replicas by itself, on nodes that have room for them."""

# [test]
# topic = "sharding"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 85
# cores = 0.5
# settings = ["io-threads", "cold"]

import argparse
import shutil
from pathlib import Path

import _harness  # noqa: F401
from cluster import expect, wait_until
from script import run, say
from sharded import (
    TIMEOUT,
    Group,
    Sharded,
    add_check_names,
    expect_equal,
    run_checks,
    select_checks,
)
from sharded_load import Writer, contents, fill
from sharded_recovery import expect_writable, repair


def wait_healed(cluster: Sharded, dead: int) -> None:
    def is_healed() -> bool:
        return all(len(g.members) == 3 and dead not in g.members for g in cluster.groups())

    wait_until(f"three replicas without node {dead}", is_healed, TIMEOUT, interval=0.2)
    cluster.settle()


def destroy(cluster: Sharded, group: Group, nodes: list[int]) -> None:
    """Deletes a group's directories, and restarts one node at a time so that the other groups serve.

    A file in place of the next directory keeps the first node from getting a new replica meanwhile.
    """
    for member in map(cluster.node, nodes):
        for number in range(4, 20):
            blocker = member.data / "groups" / f"{group.id}-{number}"
            if not blocker.exists():
                blocker.touch()
        member.terminate(TIMEOUT)
        for folder in filter(Path.is_dir, member.data.glob(f"groups/{group.id}-*")):
            shutil.rmtree(folder)
        cluster.restart(member)
        wait_until("the start", lambda m=member: m.info()["raft_groups_starting"] == "0", TIMEOUT)


def dead_node_then_lost_group() -> None:
    """Under load, a dead node's replicas are rebuilt. Then a group is repaired while the others serve."""
    with Sharded(5, 5, replace_after="5s") as cluster:
        data = fill(cluster.start())
        with Writer(cluster, cluster.node(1), [g.key("a") for g in cluster.groups()]) as writer:
            cluster.kill(5)
            wait_healed(cluster, 5)
        writer.expect_nothing_lost(cluster)
        cluster.wait_warning("will block the next machine version")
        cluster.kvcli("member", "remove", 5)

        lost, *others = cluster.groups()
        survivor = cluster.node(lost.members[0])
        expect("needs no repair" in cluster.kvcli("group", "repair", lost.id, "--yes", code=1), "")
        key = next(filter(lost.owns, data))
        with cluster.proxy() as proxy:
            revision = proxy.call("KV.REVISION", key)
        with Writer(cluster, survivor, [group.key("b") for group in others]) as writer:
            destroy(cluster, lost, lost.members[1:])
            say(repair(cluster, lost))
            cluster.settle()
        expect_equal(writer.errors, [], "the errors in the other groups")
        writer.expect_nothing_lost(cluster)
        expect_equal(contents(cluster), data, "the keys")
        expect_equal(
            (cluster.owner(key).id, cluster.owner(key).slots), (6, lost.slots), "the group"
        )
        with cluster.proxy() as proxy:
            expect(proxy.call("KV.REVISION", key) > revision + 2**39, "the revision has not risen")
        cluster.wait_replicas_equal()


def successor() -> None:
    """A node that joins at a dead node's address gets its replicas."""
    with Sharded(5, 4, replace_after="off") as cluster:
        data = fill(cluster.start())
        wanted = [sorted(6 if node == 2 else node for node in g.members) for g in cluster.groups()]
        cluster.kill(2)
        cluster.wait_warning("--replace-after is off")
        cluster.join(replacing=cluster.node(2))
        wait_healed(cluster, 2)
        expect_equal([group.members for group in cluster.groups()], wanted, "the groups' nodes")
        expect_equal(contents(cluster), data, "the keys")


def broken_replicas() -> None:
    """Replicas that cannot start are replaced, on another node if their own cannot store any."""
    with Sharded(4, 4, replace_after="15s") as cluster:
        data, member = fill(cluster.start()), cluster.node(1)
        member.kill()
        first, second, third = folders = sorted(member.data.glob("groups/*"))
        (first / "identity").unlink()
        (second / "identity").write_bytes(b"garbage")
        shutil.rmtree(third / "wal")
        (third / "wal").touch()
        cluster.restart(member)
        wait_until(
            "new replicas", lambda: not any(map(Path.exists, folders)), TIMEOUT, interval=0.2
        )
        cluster.settle()
        member.kill()
        shutil.rmtree(member.data / "groups")
        (member.data / "groups").symlink_to(member.data / "no" / "volume")
        cluster.restart(member)
        wait_healed(cluster, 1)
        expect_equal(contents(cluster), data, "the keys")


def second_directory() -> None:
    """An initial member does not start from a directory other than the one in the map."""
    with Sharded(3, 2) as cluster:
        data, member = fill(cluster.start()), cluster.node(1)
        member.kill()
        other, recorded = sorted(member.data.glob("groups/*"))
        (tag,) = other.glob("tag-*")
        tag.rename(other / "tag-1")
        cluster.restart(member)
        wait_until("a new replica", lambda: not other.exists(), TIMEOUT, interval=0.2)
        cluster.settle()
        log = member.log.read_text()
        expect_equal(log.count("is not the one that the cluster has recorded"), 1, "the warnings")
        expect(f"{other.name}/{tag.name}" in log, "the warning does not name the recorded tag")
        expect(recorded.exists(), "the recorded directory was replaced too")
        expect_equal(contents(cluster), data, "the keys")


def hanging_nodes() -> None:
    """Every node reports nodes that hang as unreachable, and their group as having no leader."""
    with Sharded(5, 2) as cluster:
        lost = cluster.start().groups()[0]
        hanging = [cluster.node(2), cluster.node(3)]
        for member in hanging:
            member.pause()
        for member in map(cluster.node, (1, 4, 5)):
            wait_until(
                f"the warning on node {member.id}",
                lambda m=member: "group 1 has no majority" in str(cluster.progress(m)["warnings"]),
                TIMEOUT,
            )
            expect_equal(cluster.groups(member)[0].leader, None, "the leader")
            notes = str(cluster.admin("REPAIR", lost.id, "DRYRUN", on=member))
            expect("must be stopped" in notes, notes)
        for member in hanging:
            member.resume()


def full_nodes(policy: str = "noeviction") -> None:
    """Healing waits for room instead of filling the remaining nodes."""
    with Sharded(4, 4, replace_after="3s", max_memory="6mb", max_memory_policy=policy) as cluster:
        fill(cluster.start(), 1700, "v" * 4000)
        cluster.kill(4)
        cluster.wait_warning("a node with room")
        with Writer(cluster, cluster.node(1), [g.key("a") for g in cluster.groups()]) as writer:
            new = cluster.join()
            wait_healed(cluster, 4)
        expect("OOM" not in str(writer.errors), str(writer.errors[:3]))
        expect_equal(sum(new.id in g.members for g in cluster.groups()), 3, "the new replicas")


def full_nodes_without_ttls() -> None:
    """Healing also waits if the eviction policy finds no keys to evict."""
    full_nodes("volatile-lru")


def removal_on_full_nodes() -> None:
    """If the others have no room, only a stopped node is removed. Its groups then wait for room."""
    with Sharded(4, 4, replace_after="off", max_memory="6mb") as cluster:
        fill(cluster.start(), 1700, "v" * 4000)

        def are_sizes_reported() -> bool:
            sizes = [member.info("memory")["used_memory_dataset"] for member in cluster.members]
            return sum(map(int, sizes)) >= 3 * 1700 * 4000

        # Replicas report their sizes twice a second.
        wait_until("the nodes know the sizes of their replicas", are_sizes_reported, TIMEOUT, 0.1)
        text = cluster.kvcli("member", "remove", 4, code=1)
        expect("no other node has room" in text, text)
        cluster.kill(4)
        cluster.kvcli("member", "remove", 4)
        cluster.settle()
        cluster.wait_warning("raise --max-memory")
        expect_writable(cluster)
        cluster.join()
        wait_healed(cluster, 4)
        expect_writable(cluster)


def body(options: argparse.Namespace) -> None:
    checks = [
        dead_node_then_lost_group,
        successor,
        broken_replicas,
        second_directory,
        hanging_nodes,
        full_nodes,
        full_nodes_without_ttls,
        removal_on_full_nodes,
    ]
    run_checks(select_checks(checks, options.names))


if __name__ == "__main__":
    run(__doc__, body, add_check_names, limit=900)
