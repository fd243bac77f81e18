# SPDX-License-Identifier: Apache-2.0
"""The operator keeps a cluster whole when changes overlap, or when pods and volumes disappear."""

# [test]
# topic = "operator"
# tier = "release"
# needs = ["binaries", "root", "micromamba"]
# seconds = 300

import json
import os
import shutil
from contextlib import contextmanager

import _harness  # noqa: F401
from cluster import expect
from debian_root import call
from managed_cluster import CLAIMS, ManagedCluster
from operator_bench import NEXT_IMAGE, run_checks

SLOW_PEERS = """
add table inet faults
add chain inet faults input { type filter hook input priority 0; }
add rule inet faults input tcp dport 7379 meta length > 1000 drop
"""


@contextmanager
def frozen_stateful_sets(bench):
    """Holds the operator at its next change of a StatefulSet, by taking away the permission."""

    def allow(*verbs):
        patch = [{"op": "replace", "path": "/rules/0/verbs", "value": verbs}]
        bench.kubectl("patch", "clusterrole/kvd-operator", "--type=json", "-p", json.dumps(patch))

    allow("get")
    yield
    allow("get", "create", "update")


def rollout_during_catch_up(bench):
    """A new image restarts no pod while a member lags, even if its pod is ready."""
    cluster = ManagedCluster(bench).create().wait().fill()
    cluster.call("KV.MOVELEADER", cluster.members()["kvd-1"])
    bench.worker.always_ready.add("kvd-0")
    place = bench.worker.network.places[cluster.pods["kvd-0"].place]
    call("nsenter", f"--net=/proc/{place.pid}/ns/net", "nft", "-f", "-", input=SLOW_PEERS)
    cluster.call("SET", "large", os.urandom(100_000), pod=cluster.pods["kvd-1"])
    with cluster.orderly_stops() as stops:
        cluster.change(image=NEXT_IMAGE).wait("Ready", "False", "kvd-0 is catching up")
        cluster.wait_reconciled()
        expect(not stops, f"{stops} were stopped while kvd-0 lagged")
        bench.worker.always_ready.clear()
        bench.worker.network.heal()
        cluster.wait().verify()
    expect(sorted(stops) == ["kvd-0", "kvd-1", "kvd-2"], f"the rollout stopped {stops}")


def shrink_during_rollout(bench):
    """A member that leaves during a rollout is drained and removed before its pod and claim go."""
    cluster = ManagedCluster(bench).create(nodes=4, groups=4).wait()
    with cluster.load(), cluster.orderly_stops() as stops:
        cluster.change(image=NEXT_IMAGE)
        bench.wait("the rollout begins", lambda: stops)
        cluster.change(nodes=3).wait().expect_size(3)
    events = "\n".join(cluster.events())
    steps = ("draining kvd-3", "removing kvd-3", "with 3 pods", "deleting claim data-kvd-3")
    order = [events.index(step) for step in steps] + [events.rindex("restarting")]
    expect(order[:4] == sorted(order[:4]) and order[1] < order[4], events)
    expect(len(stops) == len(set(stops)), f"members stopped: {stops}")


def killed_after_removal(bench):
    """An operator that is killed between a removal and the deletion of the pod finishes the job."""
    cluster = ManagedCluster(bench).create(nodes=4).wait().fill()
    with frozen_stateful_sets(bench):
        cluster.change(nodes=3).wait("Stalled", text="forbidden")
        expect("kvd-3" not in cluster.members() and "kvd-3" in cluster.pods, "wrong step")
        bench.operators[0].kill()
    cluster.wait().expect_size(3)
    cluster.verify()


def shrink_then_grow(bench):
    """Growing after a shrink reuses no removed member's volume, and deletes no other."""
    cluster = ManagedCluster(bench).create(nodes=4, groups=2).wait()
    with cluster.load():
        for is_finished in (True, False):
            claims, member = bench.uids(CLAIMS), cluster.members()["kvd-3"]
            if is_finished:
                cluster.change(nodes=3).wait().change(nodes=4)
            else:
                with frozen_stateful_sets(bench):
                    cluster.change(nodes=3).wait("Stalled", text="forbidden").change(nodes=4)
            cluster.wait().expect_size(4)
            new = [name for name, uid in bench.uids(CLAIMS).items() if uid != claims[name]]
            expect(new == ["data-kvd-3"], f"the new claims are {new}")
            expect(cluster.members()["kvd-3"] > member, "the member's id was reused")


def pending_pod(bench):
    """A cluster whose deleted pod stays pending serves, and keeps its members and volumes."""
    cluster = ManagedCluster(bench).create().wait()
    before = (cluster.members(), bench.uids(CLAIMS))
    with cluster.load():
        bench.worker.unschedulable.add("kvd-2")
        bench.delete("pods", "kvd-2")
        cluster.wait("Ready", "False", "Degraded: kvd-2 is not scheduled").wait("Available")
        cluster.wait_reconciled()
        cluster.wait_for_writes()
        bench.worker.unschedulable.clear()
        cluster.wait()
    expect((cluster.members(), bench.uids(CLAIMS)) == before, "a member or claim was replaced")


@contextmanager
def all_pods_stopped(cluster):
    bench = cluster.bench
    bench.worker.unschedulable |= cluster.pods.keys()
    bench.delete("pods", *cluster.pods)
    cluster.wait("Available", "False")
    yield
    bench.worker.unschedulable.clear()


def new_addresses(bench):
    """After all pods have stopped, the same cluster returns with its data at new addresses."""
    cluster = ManagedCluster(bench).create(groups=2).wait().fill()
    members, addresses = cluster.members(), {pod.address for pod in cluster.pods.values()}
    with all_pods_stopped(cluster):
        cluster.wait_reconciled()
    cluster.wait().verify()
    expect(all(p.address not in addresses for p in cluster.pods.values()), "an address is old")
    expect(cluster.members() == members, "the members have changed")


def empty_volumes(bench):
    """Pods that have all lost their data do not form an empty cluster."""
    cluster = ManagedCluster(bench).create().wait()
    with all_pods_stopped(cluster):
        for claim in bench.items(CLAIMS).values():
            shutil.rmtree(bench.worker.volume(claim))
    bench.wait("the pods run", lambda: sum(p.is_running for p in cluster.pods.values()) == 3)
    cluster.wait_reconciled(5)
    expect(not any(pod.is_ready for pod in cluster.pods.values()), "an empty pod serves")
    cluster.wait("Ready", "False", "Unavailable")


def deleted_claims(bench):
    """If all claims are deleted at once, the members move to new volumes one at a time."""
    cluster = ManagedCluster(bench).create(groups=2).wait().fill()
    old = set(bench.uids(CLAIMS).values())
    with cluster.load(), cluster.orderly_stops():
        bench.kubectl("delete", "pvc", "--all", "--wait=false")
        bench.wait("the claims are new", lambda: not old & set(bench.uids(CLAIMS).values()))
        cluster.wait().expect_size(3)


def failed_rollout(bench):
    """A wrong image or setting stops one pod only, and correcting it ends the rollout."""
    cluster = ManagedCluster(bench).create().wait()
    with cluster.load(), cluster.orderly_stops() as stops:
        cluster.change(image="localhost/kvd:typo").wait("Ready", "False", "ImagePullBackOff")
        survivor = next(pod for pod in cluster.pods.values() if pod.is_ready)
        survivor.kill()
        cluster.wait_reconciled(5)
        expect(survivor in cluster.pods.values(), "a crashed pod got the wrong image")
        cluster.wait_for_writes()
        cluster.change(image=NEXT_IMAGE, settings={"max-memory": "much"})
        cluster.wait("Ready", "False", "exited with code 2").wait_reconciled()
        expect(len(set(stops)) == 1, f"the failed rollout stopped {stops}")
        cluster.change(settings={"max-memory": "100mi"}).wait()


CHECKS = [
    rollout_during_catch_up,
    shrink_during_rollout,
    killed_after_removal,
    shrink_then_grow,
    pending_pod,
    new_addresses,
    empty_volumes,
    deleted_claims,
    failed_rollout,
]

if __name__ == "__main__":
    run_checks(__doc__, CHECKS)
