# SPDX-License-Identifier: Apache-2.0
"""The upgrade of a node pool with local disks: every pod is evicted, and returns with an empty volume."""

import os
import shutil
from contextlib import contextmanager

import environment
from cluster import expect
from debian_root import call
from managed_cluster import CLAIMS
from script import say

environment.require_tools("tc")

#: With these, a new node needs several seconds for its replicas.
_RATE, _VALUES, _VALUE_BYTES = "4mbit", 250, 20_000
#: How long each pod keeps an earlier address, by its ordinal.
_DNS_SECONDS = (20, 0, 10)


@contextmanager
def _bad_network(cluster):
    worker = cluster.bench.worker
    devices = [f"place{number}" for number in range(len(worker.network.places))]

    def dns_delay(pod):
        name, _, ordinal = pod.name.rpartition("-")
        return _DNS_SECONDS[int(ordinal) % 3] if name == cluster.name else 5

    for device in devices:
        call(
            "tc",
            "qdisc",
            "add",
            "dev",
            device,
            "root",
            "tbf",
            "rate",
            _RATE,
            "burst",
            "32k",
            "latency",
            "50ms",
        )
    worker.dns_delay = dns_delay
    try:
        yield
    finally:
        worker.dns_delay = lambda pod: 0
        for device in devices:
            call("tc", "qdisc", "del", "dev", device, "root")


def _replicas(cluster, pod):
    """The replicas on a pod, by group. Group 0 is the directory, or the only group."""
    report = cluster.get(pod, "/v1/cluster")[1]
    own = next((m for m in report["members"] if m["id"] == report["id"]), {})
    rows = {row["group"]: row for row in report.get("replicas", [])}
    return rows | {0: report | {"voter": own.get("voter")}}


def _commit_indexes(cluster, pods):
    indexes = {}
    for pod in pods:
        for group, row in _replicas(cluster, pod).items():
            indexes[group] = max(indexes.get(group, 0), row["commitIndex"])
    return indexes


def _current_voters(cluster, pods, indexes):
    """For each group, the number of replicas on the pods that vote and have applied its index."""
    held = [_replicas(cluster, pod) for pod in pods]
    counts = {}
    for group, index in indexes.items():
        rows = [replicas[group] for replicas in held if group in replicas]
        counts[group] = sum(1 for row in rows if row["voter"] and row["appliedIndex"] >= index)
    return counts


def _expect_majorities(cluster, remaining, indexes):
    """Two of each group's three replicas remain, vote, and have applied the given indexes."""
    for group, count in _current_voters(cluster, remaining, indexes).items():
        expect(count >= 2, f"group {group} has lost its majority: only {count} is left")


def upgrade_node_pool(cluster):
    """Evicts all pods as fast as the budget allows, under load, with slow links and stale DNS."""
    bench, worker = cluster.bench, cluster.bench.worker
    ballast = {f"ballast:{number}": os.urandom(_VALUE_BYTES) for number in range(_VALUES)}
    for key, value in ballast.items():
        cluster.call("SET", key, value)
    old, members, claims = cluster.pods, cluster.members(), bench.items(CLAIMS)
    waiting = dict(old)

    def lose_volume(pod):
        if pod in old.values():
            shutil.rmtree(worker.volume(claims[f"data-{pod.name}"]))

    def evict_next():
        return next((pod for pod in waiting.values() if cluster.evict(pod)), None)

    worker.on_exit = lose_volume
    indexes = _commit_indexes(cluster, old.values())
    # A follower learns of the last commit only with the next heartbeat.
    bench.wait(
        "all replicas have applied the values",
        lambda: min(_current_voters(cluster, old.values(), indexes).values()) == len(old),
    )
    with _bad_network(cluster), cluster.load():
        # The test decides when a pod returns, so that the others must serve without it.
        worker.unschedulable |= old.keys()
        while waiting:
            evicted = waiting.pop(bench.wait("the budget allows an eviction", evict_next, 400).name)
            remaining = [pod for pod in cluster.pods.values() if pod.name != evicted.name]
            _expect_majorities(cluster, remaining, indexes)
            bench.wait("the pod is gone", lambda pod=evicted: pod.uid not in worker.pods)
            cluster.fill(50)
            indexes = _commit_indexes(cluster, remaining)
            worker.unschedulable.remove(evicted.name)
        cluster.wait_for_pods(len(old))
    worker.on_exit = lambda pod: None
    expect(not members.items() & cluster.members().items(), "a member has kept its volume")
    values = cluster.calls([("GET", key) for key in ballast])
    expect(values == list(ballast.values()), "earlier values are lost")
    say(f"{len(old)} pods evicted; {len(cluster.acknowledged):,} acknowledged writes, none lost")


def expect_no_eviction_without_a_link(cluster):
    """While two ready pods cannot reach each other, the budget is closed, and all stay in their Service."""
    bench = cluster.bench
    cluster.call("KV.MOVELEADER", cluster.members()[f"{cluster.name}-0"])
    leader, first, second = (cluster.pods[f"{cluster.name}-{number}"] for number in range(3))

    def allowed():
        path = f"/apis/policy/v1/namespaces/{bench.namespace}/poddisruptionbudgets/{cluster.name}"
        return bench.plane.request("GET", path)["status"]["disruptionsAllowed"]

    bench.wait("the budget is open", allowed)
    rules = (
        "add table inet faults\n"
        "add chain inet faults input { type filter hook input priority 0; }\n"
        f"add rule inet faults input ip saddr {second.address} drop\n"
    )
    first.in_network("nft", "-f", "-", input=rules)
    bench.wait(
        "the budget is closed although all pods are ready",
        lambda: (
            all(pod.is_ready for pod in (leader, first, second))
            and budget(cluster) == 0
            and not allowed()
        ),
    )
    expect(not cluster.evict(leader), "the only node that reaches both others was evicted")
    bench.worker.network.heal()
    bench.wait("the budget is open again", allowed)


def budget(cluster):
    path = f"/apis/policy/v1/namespaces/{cluster.bench.namespace}/poddisruptionbudgets"
    found = cluster.bench.plane.request("GET", f"{path}/{cluster.name}")
    return found["spec"].get("maxUnavailable")
