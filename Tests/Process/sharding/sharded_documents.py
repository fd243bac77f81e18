# SPDX-License-Identifier: Apache-2.0
"""JSON documents survive a slot move, the loss of a node, and an export and import."""

# [test]
# topic = "sharding"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 5
# settings = ["io-threads", "cold"]

import json
import tempfile

import _harness  # noqa: F401
from cluster import expect, wait_until
from script import run, say
from sharded import TIMEOUT, Sharded, expect_equal, expect_error, expect_reply


def expect_documents(cluster, documents, when):
    with cluster.proxy() as proxy:
        for key, document in documents.items():
            text = json.dumps(document, separators=(",", ":"), ensure_ascii=False)
            expect_equal(proxy.call("JSON.GET", key).decode(), text, f"{key} {when}")


def body(_):
    large = {"z": 1, "items": [{"id": n, "price": n / 4, "name": f"é{n}"} for n in range(20_000)]}
    documents = {"large": large, **{f"small{n}": {"b": [n, None], "a": 1.0} for n in range(20)}}
    with Sharded(groups=2, election_timeout=500) as cluster:
        cluster.start()
        with cluster.proxy() as proxy:
            for key, document in documents.items():
                expect_reply(proxy, ["JSON.SET", key, "$", json.dumps(document)], "OK")
            expect_reply(proxy, "KV.IDEM token JSON.NUMINCRBY large $.z 1", b"[2]")
            expect_reply(proxy, "JSON.TYPE large $.items[-1]", [b"object"])
            expect_error(proxy, "JSON.DEBUG MEMORY", "ERR wrong number")
            names = [next(filter(g.owns, list(documents)[1:])) for g in cluster.groups()]
            expect_reply(proxy, f"JSON.MSET {names[0]} $.a 7 {names[1]} $.a 8", "OK")
            expect_reply(proxy, ["JSON.MGET", *names, "$.a"], [b"[7]", b"[8]"])
            documents[names[0]]["a"], documents[names[1]]["a"] = 7, 8
        large["z"] = 2
        leader = cluster.node(cluster.move("large").leader)
        expect_documents(cluster, documents, "after the move")

        leader.kill()
        wait_until(
            "all groups have a leader again",
            lambda: all(group.leader not in (None, leader.id) for group in cluster.groups()),
            TIMEOUT,
        )
        with cluster.proxy() as proxy:
            expect_reply(proxy, "KV.IDEM token JSON.NUMINCRBY large $.z 1", b"[2]")
            expect_reply(proxy, ["JSON.DEL", "large", "$.items[?(@.id >= 19990)]"], 10)
        del large["items"][-10:]
        cluster.restart(leader)
        cluster.wait_replicas_equal()

        with tempfile.TemporaryDirectory() as folder:
            output = cluster.kvcli("export", f"{folder}/dump.rdb")
            expect("only a server with RedisJSON" in output, f"no warning: {output}")
            with cluster.proxy() as proxy:
                expect_reply(proxy, "FLUSHALL", "OK")
            cluster.kvcli("import", f"{folder}/dump.rdb")
        expect_documents(cluster, documents, "after the import")
        say("documents survive a move, the loss of a node, and an export and import")


if __name__ == "__main__":
    run(__doc__, body, limit=300)
