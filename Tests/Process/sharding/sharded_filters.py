# SPDX-License-Identifier: Apache-2.0
"""Bloom filters keep every item and their error rate through a restart, a move, a restore and an export."""

# [test]
# topic = "sharding"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 40
# release_seconds = 500
# settings = ["io-threads", "cold"]
# arguments.nightly = "--items 20000"

import tempfile

import _harness  # noqa: F401
from cluster import binary, expect
from debian_root import call
from script import run, say
from sharded import Sharded, expect_equal, expect_reply

RATE = 0.01
BATCH = 1000


def send(proxy, command, key, prefix, count):
    """The number of items for which the reply is 1."""
    return sum(
        sum(proxy.call(command, key, *(f"{prefix}{n}" for n in range(start, start + BATCH))))
        for start in range(0, count, BATCH)
    )


def expect_filters(cluster, counts, when):
    with cluster.proxy(timeout=120) as proxy:
        for key, count in counts.items():
            expect_equal(send(proxy, "BF.MEXISTS", key, "in", count), count, f"{key} {when}")
            others = max(count // 10, 20_000)
            rate = send(proxy, "BF.MEXISTS", key, "out", others) / others
            expect(rate <= RATE, f"{key} has {rate:.2%} false positives {when}")
            say(f"{key} {when}: all {count:,} items are found, and {rate:.2%} of others")


def body(options):
    counts = {"sized": options.items, "grown": 20_000, "huge": 2000}
    with tempfile.TemporaryDirectory() as folder:
        backup = f"{folder}/backup.kvd"
        with Sharded(options.nodes, groups=2, replicas=options.nodes) as cluster:
            cluster.start()
            with cluster.proxy(timeout=120) as proxy:
                expect_reply(proxy, ["BF.RESERVE", "sized", RATE, options.items], "OK")
                expect_reply(proxy, ["BF.RESERVE", "grown", RATE, 4000], "OK")
                expect_reply(proxy, ["BF.RESERVE", "huge", RATE, 100_000_000], "OK")
                for key, count in counts.items():
                    send(proxy, "BF.MADD", key, "in", count)
                expect_reply(proxy, "BF.INFO grown FILTERS", [3])
            cluster.end()
            cluster.start(120)
            expect_filters(cluster, counts, "after a restart")

            for key in counts:
                cluster.move(key, next(g for g in cluster.groups() if not g.owns(key)))
            expect_filters(cluster, counts, "after a move")
            cluster.wait_replicas_equal()
            cluster.kvcli("snapshot", "save", backup)

        with Sharded(options.nodes, groups=2, replicas=options.nodes) as cluster:
            for node in cluster.members:
                call(binary("kvcli"), "snapshot", "restore", backup, "--data-dir", node.data)
            cluster.start(120)
            expect_filters(cluster, counts, "after a restore")

            output = cluster.kvcli("export", f"{folder}/dump.rdb")
            expect("RedisBloom" in output, f"no warning: {output}")
            with cluster.proxy() as proxy:
                expect_reply(proxy, "FLUSHALL", "OK")
            cluster.kvcli("import", f"{folder}/dump.rdb")
            expect_filters(cluster, counts, "after an export and import")


def add_options(parser):
    parser.add_argument("--items", type=int, default=1_000_000, help="a multiple of 1000")
    parser.add_argument("--nodes", type=int, default=3)


if __name__ == "__main__":
    run(__doc__, body, add_options, limit=1800)
