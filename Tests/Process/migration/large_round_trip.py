# SPDX-License-Identifier: Apache-2.0
"""A long bitmap and a long hash value survive a restart, an export and an import."""

# [test]
# topic = "migration"
# tier = "release"
# needs = ["binaries"]
# seconds = 60
# settings = ["cold", "sharded"]

import _harness  # noqa: F401
from cluster import expect
from proxied import any_cluster
from round_trip_data import kvcli
from script import run, say

ELEMENT = bytes(range(256)) * (160 << 10)


def check(cluster, last_bit):
    with cluster.leader(60).connect(120) as client:
        expect(client.call("STRLEN", "bitmap") == last_bit // 8 + 1, "the length has changed")
        expect(client.call("BITCOUNT", "bitmap") == 2, "the bitmap has other bits")
        expect(client.call("BITPOS", "bitmap", 1, 1) == last_bit, "the last bit has moved")
        expect(client.call("HGET", "hash", "long") == ELEMENT, "the hash value has changed")


def body(options):
    last_bit = (options.mebibytes << 23) - 1
    with any_cluster(1) as cluster:
        cluster.start(60)
        with cluster.leader().connect(120) as client:
            client.call("SETBIT", "bitmap", last_bit, 1)
            client.call("SETBIT", "bitmap", 0, 1)
            client.call("HSET", "hash", "short", 1, "long", ELEMENT)
        check(cluster, last_bit)
        file = cluster.folder / "large.rdb"
        kvcli(cluster.leader(), "export", file)
        cluster.leader().kill()
        cluster.start(120)
        check(cluster, last_bit)
        say("the values have been exported, and have survived a restart")
        kvcli(cluster.leader(), "import", file, "--replace")
        check(cluster, last_bit)
        say("the values have been imported")


def options(parser):
    parser.add_argument("--mebibytes", type=int, default=512, help="the size of the bitmap")


run(__doc__.splitlines()[0], body, options)
