# SPDX-License-Identifier: Apache-2.0
"""A node whose every sync takes a second more gives up its groups, and no write is lost."""

# [test]
# topic = "sharding"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 25
# mode = "sharded"

import argparse
import time

import _harness  # noqa: F401
from cluster import expect, wait_until
from script import run, say
from sharded import Sharded, expect_equal
from strace import Tracer

DELAY_MICROSECONDS = 1_000_000
VALUE = "v" * 20_000


def body(_: argparse.Namespace) -> None:
    with Sharded() as cluster:
        cluster.start()
        cluster.settle()
        groups = [group for group in cluster.groups() if group.slots]
        victim = cluster.node(groups[0].leader)
        healthy = next(member for member in cluster.members if member is not victim)
        counts = dict.fromkeys((group.key("count") for group in groups), 0)

        with cluster.proxy(healthy) as connection:

            def write_and_count_led_groups() -> int:
                for group in groups:
                    key = group.key("count")
                    connection.call("SET", group.key("value"), VALUE)
                    counts[key] += 1
                    expect_equal(connection.call("INCR", key), counts[key], key)
                return sum(g.leader == victim.id for g in cluster.groups(healthy) if g.slots)

            tracer = Tracer(
                victim.process.pid, cluster.folder, "slow", delay_sync=DELAY_MICROSECONDS
            )
            try:
                wait_until("other nodes lead", lambda: write_and_count_led_groups() == 0, 60)
                # The plan still names the slow node as a leader.
                end = time.monotonic() + 15
                while time.monotonic() < end:
                    expect(write_and_count_led_groups() == 0, "the slow node leads again")
            finally:
                tracer.stop()
            wait_until("the node leads again", lambda: write_and_count_led_groups() > 0, 120)

        with cluster.proxy(victim) as connection:
            for key, count in counts.items():
                expect_equal(int(connection.call("GET", key)), count, key)
        cluster.wait_replicas_equal()
        say(f"{sum(counts.values())} increments took effect once each")


if __name__ == "__main__":
    run(__doc__, body, limit=300)
