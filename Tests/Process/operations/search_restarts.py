# SPDX-License-Identifier: Apache-2.0
"""A rolling restart by the manual's steps fails no search on a ready member, unsharded and sharded.

The first restart replays FT.CREATE from the log, unless there are enough documents for a snapshot.
The others load a snapshot. A new index makes no member unready. In the sharded cluster, each group
lacks a replica on one node, and searches also go on while replicas move.
"""

# [test]
# topic = "operations"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 60
# release_seconds = 90
# arguments.release = "--documents 300000"
# settings = ["io-threads"]
# no_sharded_setting = "it starts a sharded cluster itself"

import itertools
import random
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import _harness  # noqa: F401
import mishaps
import wire
from cluster import Cluster, Failure, binary, clean_environment, expect, wait_until
from proxied import Proxied
from script import run, say
from sharded import expect_equal, pipeline, why_not_ready, with_http

TIMEOUT = 600
#: One document in so many has the word that the searches look for.
RARITY = 100


def call(member, *words):
    with member.connect(60) as connection:
        return connection.call(*words)


def fill(member, count):
    chooser = random.Random(1)
    words = [f"w{number}" for number in range(20_000)]
    weights = list(itertools.accumulate(1 / rank for rank in range(1, len(words) + 1)))
    with member.connect(60) as connection:
        for start in range(0, count, RARITY):
            texts = [chooser.choices(words, cum_weights=weights, k=40) for _ in range(RARITY)]
            texts[0][0] = "needle"
            pipeline(
                connection,
                [["HSET", f"d:{start + n}", "body", " ".join(t)] for n, t in enumerate(texts)],
            )


def is_healthy(cluster):
    endpoints = ",".join(f"{m.host}:{m.client_port}" for m in cluster.alive)
    command = [binary("kvcli"), "--endpoints", endpoints, "endpoint", "health"]
    done = subprocess.run(command, capture_output=True, env=clean_environment(), check=False)
    return done.returncode == 0


def has_built(member):
    return member.info("search", 60)["search_indexes_incomplete"] == "0"


def create_index(cluster):
    def is_complete():
        for member in cluster.members:
            reason = why_not_ready(member) or ""
            expect("indexes" not in reason and "groups" not in reason, f"a new index: {reason}")
        infos = [call(member, "FT.INFO", "i") for member in cluster.members]
        is_indexing = any(int(info[info.index(b"indexing") + 1]) for info in infos)
        return not is_indexing and all(map(has_built, cluster.members))

    call(cluster.members[0], "FT.CREATE", "i", "PREFIX", 1, "d:", "SCHEMA", "body", "TEXT")
    wait_until("the index is built", is_complete, TIMEOUT, 0.2)


@contextmanager
def searching(cluster, hits):
    """Searches each member whenever it is ready. Yields a lock for each that stops its searches."""
    done = threading.Event()
    locks = {member: threading.Lock() for member in cluster.members}

    def search(member):
        count = 0
        while not done.wait(0.05):
            with locks[member]:
                if why_not_ready(member):
                    continue
                try:
                    reply = call(member, "FT.SEARCH", "i", "needle", "LIMIT", 0, 0)
                except wire.ReplyError as error:
                    raise Failure(f"member {member.id} is ready, but replies {error}") from None
                expect_equal(reply, [hits], f"the hits on member {member.id}")
                count += 1
        return count

    with ThreadPoolExecutor(len(locks)) as pool:
        searchers = [pool.submit(search, member) for member in locks]
        try:
            yield locks
        finally:
            done.set()
        counts = [searcher.result() for searcher in searchers]
    expect(all(counts), f"some member was never searched: {counts}")
    say(f"{sum(counts)} searches on ready members, and none has failed")


def restart(cluster, member, lock):
    def is_back():
        signs = {
            "the ready line": member.is_ready,
            "/readyz": not why_not_ready(member),
            "kvcli endpoint health": is_healthy(cluster),
        }
        # A search builds a small index by itself, so its success alone would prove little.
        expect(not any(signs.values()) or has_built(member), f"ready without the index: {signs}")
        return signs["kvcli endpoint health"]

    with lock:
        expect_equal(member.terminate(60), 0, "the exit code")
    start = time.monotonic()
    member.start()
    wait_until(f"member {member.id} is healthy", is_back, TIMEOUT, 0.1)
    say(f"member {member.id} was healthy after {time.monotonic() - start:.1f} s")
    member.wait_ready(TIMEOUT)


def move_replicas(cluster):
    def is_settled():
        progress = cluster.progress()
        return progress["settled"] and not progress["steps"] and is_healthy(cluster)

    def rebalance(count):
        cluster.admin("REBALANCE", "REPLICAS", count, "CONFIRM")
        wait_until(f"each group has {count} replicas", is_settled, TIMEOUT, 0.2)

    rebalance(1)
    leaving = cluster.node(max(node for group in cluster.groups() for node in group.members))
    cluster.kvcli("drain", leaving.id)
    rebalance(2)


def check(cluster, documents):
    cluster.start(60)
    fill(cluster.members[0], documents)
    create_index(cluster)
    with searching(cluster, len(range(0, documents, RARITY))) as locks:
        for member in cluster.members:
            if member is not cluster.members[0]:
                call(member, "SAVE")
            restart(cluster, member, locks[member])
        if isinstance(cluster, Proxied):
            move_replicas(cluster)


def check_blocked_index():
    with with_http(Cluster(1)) as cluster:
        member = cluster.start().members[0]
        with mishaps.index_without_memory(member):
            expect_equal(member.info("search")["search_blocked_cause"], "memory", "the cause")
            expect(is_healthy(cluster) and not why_not_ready(member), "the member is not ready")
            wait_until("the warning", lambda: "cannot build an index" in member.tail(100), 60)
        wait_until("the index is built", lambda: has_built(member), 60)
    say("an index without memory is reported, and does not keep its member unready")


def body(arguments):
    if arguments.only != "sharded":
        say("unsharded")
        check_blocked_index()
        with with_http(Cluster(3)) as cluster:
            for member in cluster.members:
                member.environment["KVD_ELECTION_TIMEOUT"] = "1000"
            check(cluster, arguments.documents)
    if arguments.only != "unsharded":
        say("sharded")
        with Proxied(4, groups=2, replicas=3) as cluster:
            check(cluster, arguments.documents)


def options(parser):
    parser.add_argument("--documents", type=int, default=100_000, help="each has 40 words")
    parser.add_argument("--only", choices=["unsharded", "sharded"])


if __name__ == "__main__":
    run(__doc__, body, options, limit=1800)
