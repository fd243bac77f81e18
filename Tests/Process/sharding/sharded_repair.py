# SPDX-License-Identifier: Apache-2.0
"""A lost group is repaired in place, and its old replicas never serve again."""

# [test]
# topic = "sharding"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 75
# cores = 0.5
# settings = ["io-threads", "cold"]

import argparse
import os
import re
import shutil

import _harness  # noqa: F401
from cluster import Member, expect, wait_until
from script import run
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
from sharded_load import contents, fill
from sharded_recovery import expect_writable, repair, wait_lost


def old_replicas_return() -> None:
    """A majority of the old replicas that returns after a repair never serves, and is deleted."""
    with Sharded(5, 2) as cluster:
        lost = cluster.start().groups()[0]
        key, old = lost.key("k"), [cluster.node(2), cluster.node(3)]
        with cluster.proxy() as proxy:
            proxy.call("SET", key, "old")
            cluster.kvcli("--db", lost.databases[0], "SET", key, "whole")
            cluster.kill(2, 3)
            repair(cluster, lost)
            expect_reply(proxy, f"SET {key} new GET", b"old")
            expect_equal(cluster.kvcli("--db", lost.databases[0], "GET", key), "whole", key)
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
        wait_until(
            "a leader among the old replicas",
            lambda: any(f"became leader group={lost.id} " in m.log.read_text() for m in old),
            TIMEOUT,
        )
        wait_until(
            "connections to the old replicas",
            lambda: not re.search("node [23] is unreachable", str(cluster.progress(stale))),
            TIMEOUT,
        )
        expect_equal(cluster.groups(stale)[0].id, lost.id, "the first group in the stale map")
        with cluster.proxy(stale) as proxy:
            expect_error(proxy, f"GET {key}", "not executed")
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


def databases_from_backup() -> None:
    """A group with only databases is repaired from the groups that had them in the backup."""
    with Sharded(3, 3, replicas=1) as cluster:
        first, second, third = cluster.start().groups()
        kept, arriving, leaving = third.databases[0], first.databases[0], third.databases[1]

        def run_in_each(*command: str) -> list[str]:
            return [cluster.kvcli("--db", number, *command) for number in (kept, arriving, leaving)]

        run_in_each("SET", "key", "old")
        cluster.kvcli("snapshot", "save", cluster.folder / "backup")
        cluster.admin("MOVE", *third.slots[0], first.id)
        cluster.admin("MOVEDB", second.databases[0], third.id)
        cluster.admin("MOVEDB", leaving, second.id)
        cluster.kvcli("database", "move", arriving, "--to", third.id)
        run_in_each("SET", "key", "new")
        cluster.kill(*third.members)
        cluster.leader()
        text = repair(cluster, third, "--from-backup", cluster.folder / "backup")
        expect("rebuilt as groups 4, 5." in text, text)
        expect_equal(run_in_each("GET", "key"), ["old", "old", "new"], "the values")
        expect_equal(sum(group.keys for group in cluster.groups()), 3, "the number of keys")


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


def second_repair() -> None:
    """A group is not repaired again while its repair is still reading the survivor."""
    with Sharded(5, 2) as cluster:
        lost, survivor = cluster.start().groups()[0], cluster.node(1)
        write_one_by_one(cluster, lost)
        cluster.kill(2, 3)
        wait_lost(cluster, lost)
        # The repair opens this file, and waits until it has a writer.
        pipe = next(survivor.data.glob("groups/1-*")) / "backup"
        os.mkfifo(pipe)
        cluster.admin("REPAIR", lost.id, "CONFIRM")
        wait_until("the new group", lambda: cluster.groups()[-1].id == 3, TIMEOUT)
        text = cluster.kvcli("group", "repair", 3, "--empty", "--yes", code=1)
        expect("has not been loaded yet" in text, text)
        writer = os.open(pipe, os.O_WRONLY)
        pipe.unlink()
        os.close(writer)
        cluster.wait_warning("the repair has failed for group 3")
        cluster.kvcli("group", "repair", 3, "--yes")
        with cluster.proxy() as proxy:
            expect_reply(proxy, "DBSIZE", 100)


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
    checks = [
        old_replicas_return,
        old_replicas_meet_stale_node,
        from_backup,
        databases_from_backup,
        damaged_survivor,
        unloaded_survivors,
        failed_repair,
        second_repair,
        repair_on_full_nodes,
    ]
    run_checks(select_checks(checks, options.names))


if __name__ == "__main__":
    run(__doc__, body, add_check_names, limit=900)
