# SPDX-License-Identifier: Apache-2.0
"""Standbys, promotions and rejoins work together with dead nodes and lost groups."""

# [test]
# topic = "regions"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 35
# cores = 0.5
# settings = ["cold"]
# no_sharded_setting = "it starts sharded clusters itself"

import argparse
from contextlib import suppress

import _harness  # noqa: F401
import wire
from cluster import Member, expect, wait_until
from regions import Region, standby_of
from rejoins import Report
from script import run, say
from sharded import TIMEOUT, add_check_names, expect_equal, select_checks


def new_group_with_dead_nodes() -> None:
    with Region(1, 2) as primary, standby_of(primary.addresses, 5, replace_after="2s") as standby:
        primary.start()
        standby.start().wait_for(primary)
        standby.settle()
        for node in (5, 4):
            standby.node(node).kill()
            wait_until(
                f"node {node} has no replicas",
                lambda node=node: all(node not in group.members for group in standby.groups()),
                TIMEOUT,
            )
        primary.admin("ADD", 1)
        primary.settle()
        standby.wait_for(primary)
        expect_equal(sorted(standby.groups()[-1].members), [1, 2, 3], "the new group's nodes")


def revisions_after_a_repair() -> None:
    with Region(1, 3) as old, Region(3, 2, standby_of=old.addresses[0], replicas=1) as new:
        old.start()
        new.start().wait_for(old)
        old.end()
        new.promote()
        new.settle()
        group = new.groups()[2]
        new.call("SET", key := group.key("k"), 1)
        before = new.call("KV.REVISION", key)
        new.kill(*group.members)
        new.kvcli("group", "repair", group.id, "--empty", "--yes", "--force")
        new.call("SET", key, 2)
        after = new.call("KV.REVISION", key)
        expect(after > before, f"the revision fell from {before} to {after}")


def logins(region: Region, member: Member) -> list[str]:
    accepted = []
    for name in ("lost0", "fresh", "later"):
        with suppress(wire.ReplyError), region.proxy(member) as connection:
            connection.call("AUTH", name, "p")
            accepted.append(name)
    return accepted


def users_of_an_unrelated_history() -> None:
    """No promotion separates the histories. The discarded one has more groups and user changes."""
    with Region(3, 3) as old, Region(1, 2) as new:
        old.start()
        new.start()
        for number in range(6):
            old.call("ACL", "SETUSER", f"lost{number}", "on", ">p")
        new.call("ACL", "SETUSER", "fresh", "on", ">p")
        absent = old.node(3)
        old.call("KV.SNAPSHOT", on=absent)
        absent.terminate()
        Report(old, new, "--old-cluster", old.region()["cluster"])
        old.wait_for(new)
        new.yield_to(old)
        old.call("ACL", "SETUSER", "later", "on", ">p")
        old.restart(absent)
        wait_until(
            "all nodes have only the new users",
            lambda: all(logins(old, it) == ["fresh", "later"] for it in old.members),
            TIMEOUT,
        )


def backup_of_a_discarded_history() -> None:
    """The backup has a function. The history that replaces it has no definitions at all."""
    library = "#!lua name=lost\nredis.register_function('lost', function() return 1 end)"
    with Region(3, 3, replicas=1) as old, Region(1, 1, standby_of=old.addresses[0]) as new:
        old.start()
        new.start().wait_for(old)
        new.node(1).terminate()
        old.call("FUNCTION", "LOAD", library)
        old.kvcli("snapshot", "save", backup := old.folder / "backup")
        for member in old.members:
            member.terminate()
        new.restart(new.node(1))
        new.promote()
        old.restart(*old.members)
        Report(old, new)
        old.wait_for(new)
        new.yield_to(old)
        old.settle()
        group = old.groups()[-1]
        old.kill(*group.members)
        old.kvcli("group", "repair", group.id, "--from-backup", backup, "--yes", "--force")
        old.call("SET", key := group.key("k"), 1)
        try:
            reply = old.call("FCALL", "lost", 1, key)
        except wire.ReplyError as error:
            reply = error
        expect("Function not found" in str(reply), f"the discarded function returned {reply}")


CHECKS = [
    new_group_with_dead_nodes,
    revisions_after_a_repair,
    users_of_an_unrelated_history,
    backup_of_a_discarded_history,
]


def body(options: argparse.Namespace) -> None:
    for check in select_checks(CHECKS, options.names):
        check()
        say(f"ok: {check.__name__}")


if __name__ == "__main__":
    run(__doc__, body, add_check_names)
