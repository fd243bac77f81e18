# SPDX-License-Identifier: Apache-2.0
"""A sharded cluster continues its archive during and after a rolling upgrade from an earlier release."""

# [test]
# topic = "regions"
# tier = "release"
# needs = ["binaries"]
# seconds = 90
# cores = 1
# no_sharded_setting = "it is always sharded"
#
# [variant.e80da516]
# arguments.release = "--commit e80da516"

import argparse

import _harness  # noqa: F401
from archives import Archive, eventually, metric
from cluster import binary
from releases import LAST_RELEASE, older_program
from script import run
from sharded import expect_equal


def body(options: argparse.Namespace) -> None:
    with Archive() as archive, archive.cluster(3, 3) as cluster:
        for member in cluster.members:
            member.command = [older_program(options.commit)]
        archive.catch_up(cluster.start())
        states = []
        for member in cluster.members:
            member.terminate(30)
            member.command = [binary("kvd")]
            cluster.restart(member)
            cluster.settle()
            for number in range(12):
                cluster.call("SET", f"key:{number}", member.id)
            states.append((cluster.strings(), archive.catch_up(cluster)))
        eventually("the groups report", lambda: metric(cluster, "restorable_timestamp_seconds"))
        archive.catch_up(cluster)
        cluster.end()
        expect_equal(len(archive.ask("verify")[0]["ranges"]), 1, "the number of ranges")
        for wanted, moment in states:
            archive.expect_restore(wanted, "--to-time", moment)


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--commit", default=LAST_RELEASE, help="the commit of the earlier release")


if __name__ == "__main__":
    run(__doc__, body, add_options, limit=3600)
