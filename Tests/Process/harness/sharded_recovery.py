# SPDX-License-Identifier: Apache-2.0
"""Steps that the tests of healing and of repairs share."""

import wire
from cluster import expect, wait_until
from sharded import TIMEOUT, Group, Sharded, expect_reply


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


def expect_writable(cluster: Sharded) -> None:
    with cluster.proxy() as proxy:
        for group in cluster.groups():
            expect_reply(proxy, ["SET", group.key("w"), "v" * 100], "OK")
