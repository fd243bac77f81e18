# SPDX-License-Identifier: Apache-2.0
"""Neither a standby nor a restore executes a command that the primary has skipped."""

# [test]
# topic = "regions"
# tier = "change"
# needs = ["debug-binaries"]
# seconds = 10
# cores = 1
# no_sharded_setting = "it needs SAVE, and three keys in one log"

import argparse
from contextlib import suppress

import _harness  # noqa: F401
from archives import Archive
from halts import FAILURES, supervise
from regions import standby_of
from script import run
from sharded import expect_equal, pipeline


def body(_: argparse.Namespace) -> None:
    with (
        Archive() as archive,
        archive.cluster(3, election_timeout=500) as primary,
        standby_of(primary.addresses, 1) as standby,
    ):
        for member in primary.members + standby.members:
            member.environment |= {
                "SWIFT_RAFT_CRASH": "poison=trap",
                "SWIFT_BACKTRACE": "enable=no",
            }
        archive.catch_up(primary.start())
        standby.start().wait_for(primary)
        standby.end()
        with suppress(*FAILURES), primary.leader().connect() as connection:
            pipeline(connection, [["INCR", "near"], ["SET", "poison", 1], ["INCR", "near"]])

        def all_serve() -> bool:
            for member in primary.members:
                with member.connect() as client:
                    client.call("SET", "after", 1)
            return True

        supervise(primary.members, "the command is skipped", all_serve)
        archive.catch_up(primary)
        archive.expect_restore({b"near": b"2", b"after": b"1"})
        # The members then find the decision only in the log before their snapshots.
        for member in primary.members:
            primary.call("SAVE", on=member)
        primary.end()
        standby.start().expect_copy_of(primary.start())
        expect_equal(standby.count_in_logs("starting over"), 0, "new copies")


if __name__ == "__main__":
    run(__doc__, body)
