# SPDX-License-Identifier: Apache-2.0
"""Under load, the operator creates, grows, upgrades, repairs and shrinks a cluster, also while it is killed."""

# [test]
# topic = "operator"
# tier = "release"
# needs = ["binaries", "root", "micromamba"]
# seconds = 400

import shutil

import _harness  # noqa: F401
from cluster import expect
from managed_cluster import CLAIMS, ManagedCluster
from operator_bench import IMAGE, run_checks, runtime_mounts
from releases import older_program
from script import say
from worker import ZONE
from worker_pod import path_of

OLD_IMAGE, OLD_COMMIT = "localhost/kvd:0.2.0", "762ec3ee"
SHARDED = {"groups": 4, "zoneLabel": ZONE}


def lose_volume(cluster, pod):
    """Destroys a volume, and marks its claim as Kubernetes does when the volume disappears."""
    bench, old = cluster.bench, cluster.members()[pod]
    claim = bench.items(CLAIMS)[f"data-{pod}"]
    bench.worker.unschedulable.add(pod)
    bench.plane.request("DELETE", path_of(cluster.pods[pod].pod, "pods"), {"gracePeriodSeconds": 0})
    bench.wait("the pod is dead", lambda: pod not in cluster.pods)
    shutil.rmtree(bench.worker.volume(claim))
    cluster.wait("Ready", "False", pod)
    bench.plane.request("PATCH", path_of(claim, CLAIMS) + "/status", {"status": {"phase": "Lost"}})
    uid = claim["metadata"]["uid"]
    bench.wait("the claim is deleted", lambda: uid not in bench.uids(CLAIMS).values())
    bench.worker.unschedulable.clear()
    cluster.wait()
    expect(cluster.members()[pod] != old, "the member has kept its id without its data")


def expect_layout(cluster, nodes, groups):
    cluster.expect_size(nodes)
    cluster.wait_for_writes()
    if groups:
        rows = cluster.nodes()
        counts = [len(row["groups"]) for row in rows]
        expect(counts == [3 * groups // nodes] * nodes, f"the nodes have {counts} replicas")
        placed = {(group, row["zone"]) for row in rows for group in row["groups"]}
        expect(len(placed) == 3 * groups, f"the groups do not span the zones: {rows}")


def live(bench, **spec):
    old = older_program(OLD_COMMIT)
    bench.worker.images[OLD_IMAGE] = {"/usr/local/bin/kvd": old} | runtime_mounts(old)
    cluster, groups = ManagedCluster(bench), spec.get("groups")
    with cluster.load(), cluster.orderly_stops() as stops:
        cluster.create(image=OLD_IMAGE, **spec).wait()
        expect_layout(cluster, 3, groups)
        cluster.change(nodes=6).wait()
        expect_layout(cluster, 6, groups)
        expect(not stops, f"growing has restarted {stops}")
        expect(cluster.status["version"] == "0.2.0", f"the status is {cluster.status}")
        cluster.change(image=IMAGE).wait()
        expect("0.2.0" not in cluster.status["version"], f"the status is {cluster.status}")
        expect_layout(cluster, 6, groups)
        lose_volume(cluster, "kvd-1")
        expect_layout(cluster, 6, groups)
        cluster.change(nodes=3).wait()
        expect_layout(cluster, 3, groups)
        expect(sorted(stops) == [f"kvd-{n}" for n in range(6)], f"members stopped: {stops}")
    say(f"{len(cluster.acknowledged):,} acknowledged writes, none lost")


def live_with_kills(bench, **spec):
    with bench.operator_kills() as kills:
        live(bench, **spec)
    expect(len(kills) >= 5, "the operator was hardly killed")
    say(f"the operator was killed {len(kills)} times")


def sharded(bench):
    """A sharded cluster grows to 6 nodes, is upgraded from 0.2.0, loses a volume and shrinks to 3."""
    live(bench, **SHARDED)


def sharded_with_kills(bench):
    """The same works while the operator is killed at random."""
    live_with_kills(bench, **SHARDED)


def cold_with_kills(bench):
    """The same works for an unsharded cluster with cold values."""
    live_with_kills(
        bench, settings={"max-memory": "4gi", "resident-memory": "256mi", "value-cache": 0}
    )


if __name__ == "__main__":
    checks = [sharded, sharded_with_kills, cold_with_kills]
    run_checks(__doc__, checks, lambda: older_program(OLD_COMMIT))
