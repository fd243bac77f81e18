# SPDX-License-Identifier: Apache-2.0
"""Idle groups log almost nothing for a standby, whose lag is still true."""

# [test]
# topic = "regions"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 20
# cores = 0.5
# no_sharded_setting = "it always runs eight groups"

import argparse
import re
from functools import partial

import _harness  # noqa: F401
from archives import eventually, fetch
from cluster import expect
from regions import Region, standby_of
from script import run, say
from sharded import expect_equal, with_http

GROUPS = 8
SECONDS = 10


def entries(region: Region) -> int:
    text = fetch(region.members[0], "/metrics")
    indexes = re.findall(r'^raft_group_last_index{group="\d+"} (\d+)', text, re.MULTILINE)
    expect_equal(len(indexes), GROUPS + 1, "the groups in the metrics")
    return sum(map(int, indexes))


def replicated_time(standby: Region) -> int:
    return int(standby.region()["replicated_time"])


def body(_: argparse.Namespace) -> None:
    with Region(1, GROUPS) as primary, standby_of(primary.addresses, 1) as standby:
        with_http(primary)
        with_http(standby)
        primary.start()
        standby.start().expect_copy_of(primary)
        primary.call("BLPOP", "nothing", 2)

        before = [entries(primary), entries(standby)]
        goal = replicated_time(standby) + 1000 * SECONDS
        standby.wait_region("the time moves on", lambda status: status["replicated_time"] > goal)
        added = [entries(primary) - before[0], entries(standby) - before[1]]
        say(f"entries in {SECONDS} idle seconds: primary {added[0]}, standby {added[1]}")
        # That leaves room for the one stamp that each group logs every 30 seconds.
        expect(max(added) <= 5 * (GROUPS + 1), f"{added} entries while idle")

        # The periodic stamps alone would need minutes for these.
        for group in primary.groups()[1:]:
            key = group.key("lone")
            primary.call("SET", key, 1)
            eventually("a replicated write", partial(standby.call, "GET", key, is_stale=True))
        standby.wait_for(primary)
        expect(replicated_time(standby) < goal + 90_000, "the writes have waited for stamps")

        primary.members[0].pause()
        eventually("the lag grows", lambda: standby.region()["lag_ms"] > 2000)
        primary.members[0].resume()

        primary.call("SET", "last", 1)
        standby.wait_for(primary)
        primary.end()
        standby.promote()
        expect_equal(standby.call("GET", "last"), b"1", "a write before the replicated time")


if __name__ == "__main__":
    run(__doc__, body)
