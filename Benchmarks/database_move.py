# SPDX-License-Identifier: Apache-2.0
"""Moves a large database to another group, and reports the longest wait of a client that writes."""

# [test]
# topic = "benchmarks"
# tier = "manual"
# needs = ["binaries"]
# seconds = 120
# timed = true

import argparse
import random
import time

import _harness  # noqa: F401
from across_groups import Repeater
from cluster import wait_until
from script import run, say
from sharded import Sharded, pipeline

VALUE = "x" * 1000


def body(options: argparse.Namespace) -> None:
    count = options.megabytes * 1000
    waits: list[float] = []
    with Sharded(3, 2) as cluster, cluster.start().proxy(timeout=60) as proxy:
        proxy.call("SELECT", 1)
        for first in range(0, count, 1000):
            pipeline(proxy, [["SET", key, VALUE] for key in range(first, first + 1000)])

        def write() -> None:
            start = time.monotonic()
            proxy.call("SET", random.randrange(count), VALUE)
            waits.append(time.monotonic() - start)

        with Repeater(write) as writer:
            cluster.admin("MOVEDB", 1, 2)
            wait_until("the move", lambda: cluster.database_owner(1).id == 2, 900, 0.5)
            writer.wait_steps(100)
        say(f"{proxy.call('DBSIZE'):,} keys moved in {sum(waits):.0f} s")
        say(f"the longest of {len(waits):,} writes took {max(waits):.2f} s")


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--megabytes", type=int, default=1000, help="the size of the database")


if __name__ == "__main__":
    run(__doc__, body, add_options, limit=1800)
