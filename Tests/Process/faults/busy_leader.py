# SPDX-License-Identifier: Apache-2.0
"""A leader stays if it is slower than the others only because it serves the clients."""

# [test]
# topic = "faults"
# tier = "nightly"
# needs = ["binaries", "root"]
# seconds = 45
# cores = 0.5
# no_sharded_setting = "it counts the terms of one group"

import random
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

import _harness  # noqa: F401
import tiering
import wire
from cluster import Cluster, expect, wait_until
from mishaps import attempt, call
from namespaces import Network
from script import run, say
from sharded import add_check_names, expect_equal, pipeline, run_checks, select_checks
from strace import Tracer

SECONDS = 15


def uptime(member):
    return int(member.info("server", 30)["uptime_in_seconds"])


def expect_steady_leader(cluster, reader_count, read, write):
    """Readers keep the leader busy, while one client writes through a follower."""
    leader, follower, done = cluster.leader(), cluster.followers()[0], threading.Event()
    term = follower.info()["raft_term"]

    def keep_reading():
        with leader.connect(60) as connection:
            count = 0
            while not done.is_set():
                try:
                    read(connection)
                    count += 1
                except wire.ReplyError as error:
                    expect(str(error).startswith("BUSY"), f"a read: {error}")
            return count

    with ThreadPoolExecutor(reader_count) as pool:
        readers = [pool.submit(keep_reading) for _ in range(reader_count)]
        end, writes = uptime(follower) + SECONDS, 0
        try:
            while uptime(follower) < end:
                writes += attempt(follower, *write(writes), timeout=10) is not None
        finally:
            done.set()
        say(f"{sum(reader.result() for reader in readers)} reads and {writes} writes")
    expect(writes > 0, "no write succeeded")
    expect("degraded" not in leader.log.read_text(), "the leader counts as degraded")
    expect_equal(follower.info()["raft_term"], term, "the term")


def slow_disks():
    """Every member's reads take 20 ms, and clients keep the leader's disk busy."""
    keys = 20_000
    with Cluster() as cluster, ExitStack() as stack:
        for member in cluster.members:
            member.environment |= {"KVD_RESIDENT_MEMORY": "64mi", "KVD_VALUE_CACHE": "4mi"}
        with cluster.start().leader().connect(60) as connection:
            for start in range(0, keys, 1000):
                pipeline(connection, [["SET", n, "x" * 1000] for n in range(start, start + 1000)])
        for member in cluster.members:
            tiering.take_snapshot(member)
        for member in cluster.members:
            tracer = Tracer(member.process.pid, cluster.folder, member.id, delay_reads=20_000)
            stack.callback(tracer.stop)
        expect_steady_leader(
            cluster,
            32,
            lambda connection: connection.call("MGET", *random.sample(range(2000, keys), 50)),
            lambda number: ("APPEND", number, "y"),
        )


def slow_uplinks():
    """Every member can send 20 Mbit/s, and replies fill the leader's link."""
    with Network(3) as network, Cluster() as cluster:
        network.take_in(cluster)
        limit = "tc qdisc add dev eth0 root tbf rate 20mbit burst 32kb latency 400ms"
        for member in cluster.members:
            subprocess.run([*member.command[:-1], *limit.split()], check=True)
        call(cluster.start().leader(), "SET", "large", "x" * 100_000)
        expect_steady_leader(
            cluster,
            60,
            lambda connection: connection.call("GET", "large"),
            lambda number: ("SET", "k", f"{number:2000}"),
        )


def busy_with_wrong_mtu():
    """Serving many reads does not excuse a leader whose entries do not reach the others."""
    with Network(3) as network, Cluster() as cluster:
        network.take_in(cluster)
        sick = cluster.start().leader()
        call(sick, "SET", "large", "x" * 100_000)
        healthy = cluster.followers()

        def has_yielded():
            attempt(sick, "GET", "large")
            return "cause=network" in sick.log.read_text()

        end = uptime(sick) + 3
        wait_until("reads", lambda: has_yielded() or uptime(sick) >= end, 30, 0.01)
        network.disturb([(sick, member) for member in healthy], "ip length > 1400 drop")
        with sick.connect() as connection:
            connection.send("SET", "k", "x" * 2000)
            wait_until("the leader is degraded", has_yielded, 15, 0.01)
        cluster.leader(20, healthy)


CHECKS = [slow_disks, slow_uplinks, busy_with_wrong_mtu]


def body(options):
    run_checks(select_checks(CHECKS, options.names))


if __name__ == "__main__":
    run(__doc__, body, add_check_names, limit=600)
