# SPDX-License-Identifier: Apache-2.0
"""A search of a sharded cluster equals that of one member, also while slots move and after a restart.

It also checks users, results of many rows, the warning of an export, and what a sharded cluster refuses.
"""

# [test]
# topic = "sharding"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 10
# settings = ["io-threads", "cold"]

import random
import struct
import tempfile
from concurrent.futures import ThreadPoolExecutor

import _harness  # noqa: F401
from cluster import Cluster, expect, wait_until
from script import run, say
from sharded import TIMEOUT, Sharded, expect_equal, expect_error, expect_reply, pipeline

COUNT = 600
SCHEMA = "n NUMERIC g TAG v VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2"
VECTOR = ["PARAMS", 2, "v", struct.pack("2f", 0.5, 0.5), "DIALECT", 2]
QUERIES = [
    ["FT.SEARCH", "i", "*", "NOCONTENT", "SORTBY", "n", "LIMIT", 0, COUNT],
    ["FT.SEARCH", "i", "@g:{1|2} -@n:[0 99]", "SORTBY", "n", "DESC", "LIMIT", 15, 10],
    ["FT.SEARCH", "i", "@g:{3}=>[KNN 7 @v $v]", "RETURN", 1, "__v_score", *VECTOR],
    ["FT.SEARCH", "i", "*=>[KNN 9 @v $v]", "SORTBY", "n", "LIMIT", 2, 3, *VECTOR],
    ["FT.AGGREGATE", "i", "*", "GROUPBY", 1, "@g", "REDUCE", "AVG", 1, "n", "SORTBY", 1, "@g"],
]


def fill(connection):
    chooser = random.Random(1)
    for number in range(COUNT):
        if number == COUNT // 2:
            expect_reply(connection, f"FT.CREATE i PREFIX 1 d: SCHEMA {SCHEMA}", "OK")
        vector = struct.pack("2f", chooser.random(), chooser.random())
        connection.call("HSET", f"d:{number}", "n", number, "g", number % 5, "v", vector)


def expect_results(connection, expected, when):
    for query, reply in zip(QUERIES, expected, strict=True):
        expect_equal(connection.call(*query), reply, f"{query[:3]} {when}")


def check_users(cluster):
    with cluster.proxy() as proxy:
        expect_reply(proxy, "ACL SETUSER all on >secret ~d:* +@all", "OK")
        expect_reply(proxy, "ACL SETUSER some on >secret ~d:1* +@all", "OK")
    for member in cluster.members:
        with cluster.proxy(member) as proxy:
            expect_reply(proxy, "AUTH all secret", "OK")
            expect_reply(proxy, "FT.SEARCH i * LIMIT 0 0", [COUNT])
            expect_reply(proxy, "AUTH some secret", "OK")
            expect_error(proxy, "FT.SEARCH i *", "NOPERM")
            expect_error(proxy, "FT.DROPINDEX i", "NOPERM")


def check_many_documents(proxy, count=70_000):
    expect_reply(proxy, "FT.CREATE many PREFIX 1 m: SCHEMA n NUMERIC", "OK")
    for start in range(0, count, 1000):
        pipeline(proxy, [["HSET", f"m:{n}", "n", n] for n in range(start, start + 1000)])
    total = str(count).encode()
    for steps, reply in [
        ("GROUPBY 0 REDUCE COUNT 0 AS c", [1, [b"c", total]]),
        ("GROUPBY 0 REDUCE COUNT_DISTINCT 1 @n AS c", [1, [b"c", total]]),
        ("GROUPBY 1 @n GROUPBY 0 REDUCE COUNT 0 AS c", [1, [b"c", total]]),
        ("LIMIT 0 1", [1, []]),
        ("WITHCOUNT LIMIT 0 0", [count]),
        ("APPLY abs(@n-777) AS d LIMIT 0 1 SORTBY 1 @d", [count, [b"n", b"777", b"d", b"0"]]),
    ]:
        expect_reply(proxy, f"FT.AGGREGATE many * {steps}", reply)
    keys = proxy.call("FT.SEARCH", "many", "*", "NOCONTENT", "SORTBY", "n", "LIMIT", 0, count)
    expect(keys[1:] == [b"m:%d" % n for n in range(count)], "the keys are not all in order")
    expect_reply(proxy, "FT.DROPINDEX many DD", "OK")
    expect_reply(proxy, "DBSIZE", COUNT)


def body(_):
    with Cluster(1) as single, single.start().leader().connect() as connection:
        fill(connection)
        expected = [connection.call(*query) for query in QUERIES]
    with Sharded(groups=3, election_timeout=500) as cluster:
        cluster.start()
        with cluster.proxy() as proxy, ThreadPoolExecutor() as pool:
            fill(proxy)
            moves = pool.submit(lambda: [cluster.move(f"d:{number}") for number in range(4)])
            rounds = 0
            while not moves.done():
                expect_results(proxy, expected, "during moves")
                rounds += 1
            moves.result()
            say(f"{rounds} rounds of queries agree with one member while slots move")
            info = proxy.call("FT.INFO", "i")
            expect_equal(info[info.index(b"num_docs") + 1], COUNT, "num_docs")
            expect_error(proxy, ["EVAL", "return redis.call('FT.SEARCH','i','*')", 1, "k"], "ERR")
            check_many_documents(proxy)
        check_users(cluster)

        cluster.kill(*(member.id for member in cluster.members))
        cluster.restart(*cluster.members)
        wait_until(
            "all groups have a leader", lambda: all(g.leader for g in cluster.groups()), TIMEOUT
        )
        for member in cluster.members:
            with member.connect(15) as connection:
                expect_results(connection, expected, "on the client port after a restart")
        cluster.wait_replicas_equal()

        with tempfile.TemporaryDirectory() as folder:
            output = cluster.kvcli("export", f"{folder}/dump.rdb")
        expect("but not the indexes" in output, f"the export does not warn: {output}")
        with cluster.proxy() as proxy:
            expect_reply(proxy, "FLUSHALL", "OK")
            expect_reply(proxy, "FT.SEARCH i *", [0])
            expect_reply(proxy, "FT.DROPINDEX i", "OK")
            expect_error(proxy, "FT.SEARCH i *", "ERR Unknown index name")


if __name__ == "__main__":
    run(__doc__, body, limit=300)
