# SPDX-License-Identifier: Apache-2.0
"""kvcli import copies from clusters of Redis and Valkey, and from servers that forbid replication."""

# [test]
# topic = "migration"
# tier = "nightly"
# needs = ["binaries", "micromamba"]
# seconds = 20
# cores = 0.5
# settings = ["io-threads", "cold", "sharded"]

import itertools
import signal
from contextlib import ExitStack

import _harness  # noqa: F401
import wire
from cluster import expect, wait_until
from import_support import Import, Server, compare, do, fill, library
from proxied import any_cluster
from script import run, say

# The third primary has two ranges of slots.
SLOTS = ("100 5000", "5001 11000", "11001 16383 0 99")


def hosted(cluster, kind):
    with Server(kind, cluster.folder, "--rename-command", "PSYNC", "") as source:
        fill(source, "small", 3)
        do(source, "SELECT 7; MSET " + " ".join(f"key:{n} {n}" for n in range(300)))
        fill(source, "large", 700)
        running = Import(cluster, source.url, "--replace").ends(0, "not a point-in-time copy")
        running.says("replied to PSYNC")
        count = compare(cluster, source)

        # Without INFO, kvcli has to find the databases itself.
        do(
            source,
            "ACL SETUSER reader on >secret ~* +scan +dump +pexpiretime +select +function|list",
        )
        url = source.url.replace("//", "//reader:secret@")
        Import(cluster, url, "--replace").ends(0, "not a point-in-time copy")
        compare(cluster, source)
        do(source, "ACL SETUSER reader -dump")
        Import(cluster, url, "--replace").ends(1, "replied to DUMP")
        compare(cluster, source)

        # Without PEXPIRETIME, a TTL is exact only up to the duration of a request.
        do(source, "ACL SETUSER reader +dump +pttl -pexpiretime")
        Import(cluster, url, "--replace").ends(0, "Done.")
        with cluster.leader().connect(30) as target:
            theirs, ours = (side.call("PEXPIRETIME", "small:list") for side in (source, target))
            expect(0 < ours <= theirs + 1, f"the key expires at {theirs}, but in kvd at {ours}")
        do(source, "CONFIG SET requirepass secret")
        Import(cluster, source.url, "--replace").ends(1, "KVCLI_SOURCE_PASSWORD")
    say(f"{kind} without PSYNC: {count} keys are equal after a copy by SCAN and DUMP")


def form_cluster(nodes):
    for node, slots in zip(nodes, SLOTS, strict=True):
        do(node, f"CLUSTER ADDSLOTSRANGE {slots}")
    for node, other in itertools.combinations(nodes, 2):
        do(node, f"CLUSTER MEET 127.0.0.1 {other.port} {other.bus_port}")

    def is_formed():
        return all(b"cluster_state:ok" in node.call("CLUSTER", "INFO") for node in nodes)

    wait_until("the source cluster forms", is_formed, 60, 0.1)


def tag_of(node):
    """Returns a hash tag whose slot belongs to the node."""
    for number in itertools.count():
        try:
            node.call("EXISTS", f"{{{number}}}")
            return f"{{{number}}}"
        except wire.ReplyError:
            continue


def count_up(nodes, rounds):
    """Writes keys all over the slots, each on the node that takes it."""
    for number, node in itertools.product(range(rounds), nodes):
        try:
            do(node, f"INCR n:{number % 50}; RPUSH {{n:{number % 50}}}:order {number}")
        except wire.ReplyError as error:
            expect(str(error).startswith("MOVED"), str(error))


def sharded(cluster, kind):
    with ExitStack() as stack:
        servers = (Server(kind, cluster.folder, "--cluster-enabled", "yes") for _ in SLOTS)
        nodes = [stack.enter_context(server) for server in servers]
        form_cluster(nodes)
        for node in nodes:
            fill(node, tag_of(node), 3)
        count_up(nodes, 100)

        running = Import(cluster, nodes[1].url, "--replace").says("Following Redis")
        count_up(nodes, 200)
        cluster.leader().kill()
        do(nodes[0], "CLIENT KILL TYPE replica")
        do(nodes[2], "FLUSHALL")
        for node in nodes:
            node.call("FUNCTION", "LOAD", library("everywhere"))
            do(node, f"FUNCTION DELETE l3; HSETEX {tag_of(node)}:late EX 3600 FIELDS 1 a 1")
        count_up(nodes, 20)
        cluster.start(60)
        running.process.send_signal(signal.SIGINT)
        running.ends(0, "Caught up with all 3 shards")
        count = compare(cluster, *nodes, databases=1)
        Import(cluster, nodes[0].url, "--replace", "--scan").ends(0, "not a point-in-time copy")
        compare(cluster, *nodes, databases=1)

        running = Import(cluster, nodes[0].url, "--replace").says("Following Redis")
        nodes[0].call("CLUSTER", "SETSLOT", 100, "MIGRATING", nodes[1].call("CLUSTER", "MYID"))
        running.process.send_signal(signal.SIGINT)
        running.ends(1, "is moving slots")
        Import(cluster, nodes[2].url, "--replace").ends(1, "is moving slots")
    say(f"a cluster of {kind}: {count} keys are equal after a killed leader and one flushed shard")


def body(_):
    with any_cluster() as cluster:
        cluster.start(60)
        Import(cluster, "dump.rdb", "--scan").ends(128, "--scan needs a running Redis")
        for kind in ("redis", "valkey"):
            hosted(cluster, kind)
            sharded(cluster, kind)


run(__doc__.splitlines()[0], body)
