# SPDX-License-Identifier: Apache-2.0
"""A sharded cluster rebuilds lost replicas by itself, and a lost group is repaired in place."""

# [test]
# topic = "sharding"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 220
# settings = ["io-threads", "cold"]

import argparse
import shutil
from pathlib import Path

import _harness  # noqa: F401
import wire
from cluster import Member, expect, wait_until
from script import run, say
from sharded import (
    TIMEOUT,
    Group,
    Sharded,
    add_check_names,
    expect_equal,
    expect_error,
    expect_reply,
    run_checks,
    select_checks,
)
from sharded_load import Writer, contents, fill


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


def wait_lost(cluster: Sharded, group: Group) -> None:
    def is_lost() -> bool:
        try:
            return bool(cluster.admin("REPAIR", group.id, "EMPTY", "DRYRUN"))
        except wire.ReplyError:
            return False

    wait_until(f"group {group.id} is lost", is_lost, TIMEOUT, interval=0.1)


def repair(cluster: Sharded, group: Group, *options: object) -> str:
    wait_lost(cluster, group)
    text = cluster.kvcli("group", "repair", group.id, *options, code=1)
    expect("are lost" in text and "nothing was changed" in text, text)
    return cluster.kvcli("group", "repair", group.id, *options, "--yes")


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


def old_replicas_return() -> None:
    """A majority of the old replicas that returns after a repair never serves, and is deleted."""
    with Sharded(5, 2) as cluster:
        lost = cluster.start().groups()[0]
        key, old = lost.key("k"), [cluster.node(2), cluster.node(3)]
        with cluster.proxy() as proxy:
            proxy.call("SET", key, "old")
            cluster.kill(2, 3)
            repair(cluster, lost)
            expect_reply(proxy, f"SET {key} new GET", b"old")
        # Without the directory, the two have only their old map, and a majority of the old group.
        others = cluster.alive
        for member in others:
            member.kill()
        for member in old:
            member.start()
        for member in old:
            wait_until("the start", lambda m=member: "starting kvd" in m.log.read_text(), TIMEOUT)
            with cluster.proxy(member) as proxy:
                expect_error(proxy, f"GET {key}", "LOADING")
        cluster.restart(*others)
        for member in old:
            member.wait_ready(TIMEOUT)
            wait_until(
                "the deletion", lambda m=member: not list(m.data.glob("groups/1-*")), TIMEOUT
            )
        cluster.settle()
        for member in old:
            with cluster.proxy(member) as proxy:
                expect_reply(proxy, f"GET {key}", b"new")


def old_replicas_meet_stale_node() -> None:
    """Old replicas that return do not serve a node that has missed the repair."""
    with Sharded(7, 2) as cluster:
        lost = cluster.start().groups()[0]
        key, stale = lost.key("k"), cluster.node(4)
        old, others = list(map(cluster.node, (2, 3))), list(map(cluster.node, (1, 5, 6, 7)))
        if cluster.leader().id != 1:
            cluster.kvcli("move-leader", 1)
        stale.pause()
        for member in old:
            member.kill()
        with cluster.proxy(others[0]) as proxy:
            # These fill the paused node's socket, so that the repair never reaches it.
            for _ in range(30):
                proxy.call("PUBLISH", "channel", "x" * 500_000)
            wait_lost(cluster, lost)
            cluster.admin("REPAIR", lost.id, "CONFIRM", on=others[0])
            wait_until("the new group", lambda: cluster.groups(others[0])[-1].leader, TIMEOUT)
            proxy.call("SET", key, "new")
        for member in others:
            member.kill()
        stale.resume()
        for member in old:
            member.start()
        # Each refusal takes 3 seconds, in which the old replicas elect a leader.
        for _ in range(3):
            with cluster.proxy(stale) as proxy:
                expect_error(proxy, f"SET {key} lost", "not executed")
        cluster.restart(*others)
        for member in old:
            member.wait_ready(TIMEOUT)
        cluster.settle()
        with cluster.proxy(stale) as proxy:
            expect_reply(proxy, f"GET {key}", b"new")


def from_backup() -> None:
    """A repair from a backup restores the slots that the group owns now, from whichever group had them."""
    with Sharded(5, 5, replicas=1) as cluster:
        backed_up = fill(cluster.start(), value="old" * 2000)
        (backups := cluster.folder / "backups").mkdir()
        cluster.kvcli("snapshot", "save", backups)
        for move in ((0, 999, 5), (15_000, 16_383, 1)):
            cluster.admin("MOVE", *move)
            cluster.settle()
        data, groups = fill(cluster, value="new"), cluster.groups()
        cluster.kill(*groups[4].members, *groups[3].members)
        cluster.leader()
        text = cluster.kvcli("member", "remove", *groups[4].members, code=1)
        expect("kvcli group repair 5" in text, text)
        expect("--from-backup" in cluster.kvcli("group", "repair", 5, code=1), "no advice")
        text = repair(cluster, groups[4], "--from-backup", backups)
        expect("rebuilt as groups 6, 7" in text, text)
        repair(cluster, groups[3], "--empty")
        data |= {key: value for key, value in backed_up.items() if groups[4].owns(key)}
        data = {key: value for key, value in data.items() if not groups[3].owns(key)}
        expect_equal(contents(cluster), data, "the keys")
        cluster.kvcli("group", "remove", 6)
        cluster.kvcli("snapshot", "save", cluster.folder / "backup")
        expect_equal(contents(cluster), data, "the keys after a move")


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


def damage(member: Member, group: Group, text: bytes) -> None:
    """Overwrites one byte of a value in a replica's log."""
    for path in member.data.glob(f"groups/{group.id}-*/wal/*"):
        if (offset := path.read_bytes().find(text)) >= 0:
            with path.open("r+b") as file:
                file.seek(offset)
                file.write(b"X")
            return
    expect(False, f"node {member.id} has not logged {text}")


def write_one_by_one(cluster: Sharded, group: Group) -> None:
    with cluster.proxy() as proxy:
        for number in range(100):
            proxy.call("SET", f"{group.key('a')}{number}", f"value{number:03}")
    cluster.wait_replicas_equal()


def damaged_survivor() -> None:
    """A running survivor loses nothing to damage in its log."""
    with Sharded(5, 2) as cluster:
        lost = cluster.start().groups()[0]
        write_one_by_one(cluster, lost)
        cluster.kill(2, 3)
        damage(cluster.node(1), lost, b"value010")
        repair(cluster, lost)
        with cluster.proxy() as proxy:
            expect_reply(proxy, "DBSIZE", 100)


def unloaded_survivors() -> None:
    """Damaged replicas keep no node offline, and a repair uses them only with --force."""
    with Sharded(5, 2) as cluster:
        lost = cluster.start().groups()[0]
        write_one_by_one(cluster, lost)
        cluster.kill(1, 2, 3)
        damaged = [cluster.node(2), cluster.node(3)]
        for member in damaged:
            damage(member, lost, b"value010")
        cluster.restart(*damaged)
        for member in damaged:
            wait_until(
                "the start", lambda m=member: m.info()["raft_groups_starting"] == "0", TIMEOUT
            )
        text = cluster.kvcli("group", "repair", lost.id, "--yes", code=1)
        expect("--force" in text, text)
        cluster.kvcli("group", "repair", lost.id, "--yes", "--force")
        with cluster.proxy() as proxy:
            expect_reply(proxy, "DBSIZE", 10)


def failed_repair() -> None:
    """A repair that cannot read its survivor says so, and keeps it for another attempt."""
    with Sharded(5, 2) as cluster:
        lost, survivor = cluster.start().groups()[0], cluster.node(1)
        write_one_by_one(cluster, lost)
        cluster.kill(2, 3)
        folder = next(survivor.data.glob("groups/1-*"))
        survivor.kill()
        folder.rename(survivor.data / "kept")
        folder.mkdir()
        cluster.restart(survivor)
        wait_lost(cluster, lost)
        text = cluster.kvcli("group", "repair", lost.id, "--yes", "--force", code=1)
        expect("the repair has failed for group 3" in text, text)
        shutil.rmtree(folder)
        (survivor.data / "kept").rename(folder)
        damage(survivor, lost, b"value010")
        text = cluster.kvcli("group", "repair", 3, "--yes", code=1)
        expect("the repair has failed for group 4" in text, text)
        cluster.kvcli("group", "repair", 4, "--yes", "--force")
        with cluster.proxy() as proxy:
            expect_reply(proxy, "DBSIZE", 10)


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


def expect_writable(cluster: Sharded) -> None:
    with cluster.proxy() as proxy:
        for group in cluster.groups():
            expect_reply(proxy, ["SET", group.key("w"), "v" * 100], "OK")


def removal_on_full_nodes() -> None:
    """After a removal, groups run with fewer replicas until a node has room for them."""
    with Sharded(4, 4, replace_after="off", max_memory="6mb") as cluster:
        fill(cluster.start(), 1700, "v" * 4000)
        cluster.kill(4)
        cluster.wait_warning("node 4 is unreachable")
        cluster.kvcli("member", "remove", 4)
        cluster.settle()
        cluster.wait_warning("raise --max-memory")
        expect_writable(cluster)
        cluster.join()
        wait_healed(cluster, 4)
        expect_writable(cluster)


def repair_on_full_nodes() -> None:
    """A repair goes to a node with room, and says if the group gets too few replicas."""
    with Sharded(3, 3, replicas=1, max_memory="5mb") as cluster:
        data = fill(cluster.start(), 2700, "v" * 4000)
        cluster.kvcli("snapshot", "save", cluster.folder / "backup")
        spare = cluster.join()
        cluster.settle()
        lost = next(group for group in cluster.groups() if group.members == [3])
        cluster.kill(3)
        repair(cluster, lost, "--from-backup", cluster.folder / "backup")
        expect_equal(cluster.groups()[-1].members, [spare.id], "the new group's nodes")
        expect_equal(contents(cluster), data, "the keys")
        expect_writable(cluster)
    with Sharded(5, 5, max_memory="6mb") as cluster:
        data = fill(cluster.start(), 2000, "v" * 4000)
        groups = [group for group in cluster.groups() if {2, 3} <= set(group.members)]
        cluster.kill(2, 3)
        for lost in groups:
            text = repair(cluster, lost)
            expect("gets only 1 of 3 replicas" in text, text)
        expect_equal(contents(cluster), data, "the keys")
        expect_writable(cluster)


def body(options: argparse.Namespace) -> None:
    run_checks(
        select_checks(
            [
                dead_node_then_lost_group,
                old_replicas_return,
                old_replicas_meet_stale_node,
                from_backup,
                successor,
                broken_replicas,
                damaged_survivor,
                unloaded_survivors,
                failed_repair,
                hanging_nodes,
                full_nodes,
                full_nodes_without_ttls,
                removal_on_full_nodes,
                repair_on_full_nodes,
            ],
            options.names,
        )
    )


if __name__ == "__main__":
    run(__doc__, body, add_check_names, limit=900)
