# SPDX-License-Identifier: Apache-2.0
"""A leader that runs but makes no progress is replaced, and is reported with the cause."""

# [test]
# topic = "faults"
# tier = "nightly"
# needs = ["binaries", "root"]
# seconds = 75
# cores = 0.25
# settings = ["sharded"]
# mode = "both"

import subprocess
import time
from functools import partial

import _harness  # noqa: F401
import tiering
from cluster import Cluster, expect, wait_until
from halts import kvcli
from mishaps import attempt, await_log, call, stale_name, use_names
from namespaces import Network
from proxied import any_cluster
from script import run, target
from sharded import add_check_names, pipeline, run_checks, select_checks, why_not_ready, with_http
from strace import Tracer


def expect_takeover(cluster, sick, cause, commands, start):
    healthy = [member for member in cluster.members if member is not sick]
    for member in healthy:
        for command in commands:
            wait_until("service", partial(attempt, member, *command, timeout=0.25), 20)
    seconds = time.monotonic() - start
    target(seconds <= 3, f"served again within 3 s: {seconds:.1f} s")
    for member in healthy:
        await_log(member, "a member is degraded")
        degraded = member.info()["raft_degraded"]
        expect(degraded == f"{sick.id}:{cause}", f"member {member.id} reports {degraded}")
        expect(not why_not_ready(member), f"a healthy member: {why_not_ready(member)}")
    expect("degraded" in (why_not_ready(sick) or ""), f"/readyz: {why_not_ready(sick)}")

    # The check must fail every time. While no frame of the member gets through, it names the link instead.
    def await_diagnosis(text, *options):
        wait_until(
            f"endpoint health says '{text}'",
            lambda: text in kvcli(healthy[0], *options, "endpoint", "health", code=1),
            60,
            0.1,
        )

    await_diagnosis(f"member {sick.id} is degraded")
    # The peer port stands for a client port whose replies are lost.
    endpoints = f"{healthy[0].host}:{healthy[0].client_port},{sick.host}:{sick.peer_port}"
    await_diagnosis(f"reports that member {sick.id} is degraded: {cause}", "--endpoints", endpoints)
    cluster.leader(20, healthy)


def expect_recovery(cluster, member):
    wait_until("the member is well", lambda: not why_not_ready(member), 120, 0.1)
    cluster.wait_equal()


def with_bad_port(cluster, fault, cure, value_bytes):
    with Network(3) as network, with_http(cluster):
        network.take_in(cluster)
        for member in cluster.members:
            member.http_host = member.host
            # A veth device passes offloaded segments of any size.
            command = ["ip", "link", "set", "eth0", "gso_max_segs", "1"]
            subprocess.run([*member.command[:-1], *command], check=True)
        sick = cluster.start().leader()
        inside = sick.command[:-1] if fault.startswith("tc") else []
        subprocess.run([*inside, *fault.format(sick.id - 1).split()], check=True)
        writes = [("SET", key, "x" * value_bytes) for key in "abc"]
        expect_takeover(cluster, sick, "network", writes, time.monotonic())
        subprocess.run([*inside, *cure.format(sick.id - 1).split()], check=True)
        expect_recovery(cluster, sick)


def wrong_mtu():
    """The leader's switch port drops large packets."""
    fault, cure = (f"ip link set place{{}} mtu {size}" for size in (1400, 1500))
    with_bad_port(any_cluster(), fault, cure, 2000)


def throttled():
    """The leader can send 50 kB per second."""
    fault = "tc qdisc add dev eth0 root tbf rate 400kbit burst 4kb latency 50ms"
    with_bad_port(any_cluster(), fault, "tc qdisc del dev eth0 root", 50_000)


def slow_reads():
    """Reads of cold values take 100 ms on the leader."""
    with with_http(Cluster()) as cluster:
        for member in cluster.members:
            member.environment |= {"KVD_RESIDENT_MEMORY": "64mi", "KVD_VALUE_CACHE": "0"}
        with cluster.start().leader().connect(60) as connection:
            pipeline(connection, [["HSET", n, "field", "x" * 1000] for n in range(3000)])
        for member in cluster.members:
            tiering.take_snapshot(member)
        sick, follower = cluster.leader(), cluster.followers()[0]
        tracer = Tracer(sick.process.pid, cluster.folder, "reads", delay_reads=100_000)
        start = time.monotonic()
        try:
            with follower.connect(60) as connection:
                pipeline(connection, [["HSET", n, "other", 1] for n in range(3000)])
            call(follower, "SET", "brief", 1, "PX", 300)
            wait_until("the key expires", lambda: attempt(follower, "EXISTS", "brief") == 0, 20)
            expect_takeover(cluster, sick, "applying", [("HGET", 1, "other")], start)
        finally:
            tracer.stop()
        expect_recovery(cluster, sick)


def missing_link():
    """All members know of a missing link between two followers."""
    with use_names(Cluster()) as cluster:

        def all_report(links):
            return all(member.info()["raft_missing_links"] == links for member in cluster.members)

        with stale_name(cluster.start()) as (sender, receiver):
            wait_until("a report", lambda: all_report(f"{sender.id}>{receiver.id}"), 30, 0.1)
            health = kvcli(sender, "endpoint", "health", code=1)
            expect("do not reach" in health, f"endpoint health: {health}")
        wait_until("the link is back", lambda: all_report(""), 60, 0.1)


def longer_timeout():
    """An idle leader with a longer election timeout reports rarely, and is not degraded."""
    with Cluster() as cluster:
        member = cluster.members[0]
        member.environment["KVD_ELECTION_TIMEOUT"] = "1300"
        kvcli(cluster.start().leader(), "move-leader", str(member.id))
        end = int(member.info("server")["uptime_in_seconds"]) + 12

        def has_reported_often():
            expect("degraded" not in member.log.read_text(), "the leader counts as degraded")
            return int(member.info("server")["uptime_in_seconds"]) >= end

        wait_until("several reports", has_reported_often, 60, 0.2)


CHECKS = [slow_reads, missing_link, longer_timeout, wrong_mtu, throttled]


def body(options):
    run_checks(select_checks(CHECKS, options.names))


if __name__ == "__main__":
    run(__doc__, body, add_check_names, limit=600)
