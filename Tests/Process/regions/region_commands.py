# SPDX-License-Identifier: Apache-2.0
"""kvcli shows a standby, switches to it, promotes the other cluster and merges a lost write."""

# [test]
# topic = "regions"
# tier = "change"
# needs = ["binaries"]
# seconds = 8
# cores = 1
# settings = ["sharded"]

import argparse
import json

import _harness  # noqa: F401
from cluster import expect
from proxied import group_count
from rejoins import Report, small_pair, split
from script import run
from sharded import expect_equal


def body(_: argparse.Namespace) -> None:
    with small_pair(group_count()) as (first, second):
        first.call("SET", "key", "shipped")
        second.wait_for(first)
        status = json.loads(second.kvcli("-w", "json", "region", "status"))
        expect_equal(
            (status["role"], status["peerAddresses"]), ("standby", first.addresses), "the status"
        )
        for region, command, code, text in (
            (second, "region status", 0, "standby (following)"),
            (second, "set key 1", 1, "READONLY"),
            (second, "get key", 1, "--consistency stale"),
            (second, "--consistency stale get key", 0, "shipped"),
            (second, "region promote", 1, "use kvcli region switch"),
            (second, "region switch --dry-run", 128, "does not apply"),
            (first, "region rejoin --prefer newest", 128, "requires --merge"),
            (first, "region switch", 1, "must name a standby"),
            (second, "region switch", 0, "Writes were stopped"),
            (second, "region switch", 0, "already the primary"),
        ):
            output = region.kvcli(*command.split(), code=code)
            expect(text in output, f"{command}: {output}")
        split(second, first)
        second.call("SET", "key", "unshipped")
        Report(second, first, "--merge").expect(merge="key")
        expect_equal(first.call("GET", "key"), b"unshipped", "the merged key")
        expect_equal(first.count_in_logs("unshipped"), 0, "merged values in the log")
        second.expect_copy_of(first)


if __name__ == "__main__":
    run(__doc__, body)
