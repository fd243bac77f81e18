# SPDX-License-Identifier: Apache-2.0
"""An upgrade of the Helm chart or the plain manifest stops a pod only while the cluster can spare it."""

# [test]
# topic = "operator"
# tier = "release"
# needs = ["binaries", "root", "micromamba"]
# seconds = 400

import _harness  # noqa: F401
import environment
from cluster import expect
from debian_root import call, make_certificates
from managed_cluster import CLAIMS, ManagedCluster
from operator_bench import IMAGE, NEXT_IMAGE, run_checks, runtime_mounts
from plain_releases import apply_manifest, helm
from releases import RELEASE_3, older_program
from worker import LATE_CLASS

PODS = ["kvd-0", "kvd-1", "kvd-2"]
SHARDED = ("--set", "sharding.groups=2,proxy.enabled=true")
OLD_IMAGE = "localhost/kvd:old"


def images(cluster):
    return [p.pod["spec"]["containers"][0]["image"] for p in cluster.pods.values() if p.is_ready]


def wait_for_maintenance(bench):
    """Gives the maintenance pod several chances to do something wrong."""

    def count():
        log = (bench.plane.folder / "audit.log").read_text()
        return log.count(f'/namespaces/{bench.namespace}/poddisruptionbudgets/kvd","verb":"get"')

    goal = count() + 8
    bench.wait("the maintenance pod reconciles", lambda: count() >= goal)


def upgrade_with_a_pending_pod(cluster, upgrade):
    bench = cluster.bench
    with cluster.load():
        bench.worker.unschedulable.add("kvd-0")
        bench.delete("pods", "kvd-0")
        running = cluster.pods.copy()
        with cluster.orderly_stops() as stops:
            upgrade()
            wait_for_maintenance(bench)
            expect(not stops, f"{stops} were stopped while kvd-0 was pending")
            expect(not cluster.evict(running["kvd-2"]), "kvd-2 was evicted")
            expect(all(running[name].is_ready for name in PODS[1:]), "a pod has left its Service")
            cluster.wait_for_writes()
            bench.worker.unschedulable.clear()
            bench.wait("the rollout ends", lambda: images(cluster) == [NEXT_IMAGE] * 3, 300)
    expect(sorted(stops) == PODS[1:], f"the rollout stopped {stops}")


def release_3(bench):
    """Makes release 0.3.0's image available, and returns its deploy folder."""
    program = older_program(RELEASE_3)
    bench.worker.images[OLD_IMAGE] = {"/usr/local/bin/kvd": program} | runtime_mounts(program)
    tar = bench.folder / "release.tar"
    call("git", "archive", "-o", tar, RELEASE_3, "deploy", cwd=environment.REPOSITORY)
    call("tar", "-xf", tar, cwd=bench.folder)
    return bench.folder / "deploy"


def chart(bench):
    """`helm upgrade` stops no pod while one is pending, and goes on when that pod has returned."""
    helm(bench, "--wait", *SHARDED)
    upgrade_with_a_pending_pod(
        ManagedCluster(bench), lambda: helm(bench, *SHARDED, "--set", "image.tag=next")
    )


def chart_of_the_release_3(bench):
    """So does the first upgrade of a release whose pods lack can-stop."""
    helm(bench, "--wait", *SHARDED, "--set", "image.tag=old", deploy=release_3(bench))
    upgrade_with_a_pending_pod(
        ManagedCluster(bench), lambda: helm(bench, "--reuse-values", "--set", "image.tag=next")
    )


def manifest(bench):
    """So does `kubectl apply` of the plain manifest, over that of release 0.3.0."""
    old = apply_manifest(bench, lambda text: text.replace(IMAGE, OLD_IMAGE), release_3(bench))
    upgrade_with_a_pending_pod(
        old.wait_for_pods(),
        lambda: apply_manifest(bench, lambda text: text.replace(IMAGE, NEXT_IMAGE)),
    )


def repair(bench):
    """An upgrade can repair the pod that an earlier one has broken, and `--wait` waits for the rollout."""
    helm(bench, "--wait", *SHARDED)
    cluster = ManagedCluster(bench)
    with cluster.load(), cluster.orderly_stops() as stops:
        helm(
            bench,
            *SHARDED,
            "--set",
            "volumes[0].name=x,volumes[0].persistentVolumeClaim.claimName=missing",
        )
        bench.wait("a pod is pending", lambda: stops and stops[0] not in cluster.pods)
        wait_for_maintenance(bench)
        expect(len(stops) == 1, f"the failed rollout stopped {stops}")
        helm(bench, "--wait", *SHARDED, "--set", "image.tag=next")
        expect(images(cluster) == [NEXT_IMAGE] * 3, f"--wait ended with {images(cluster)}")


def single_pod_and_tls(bench):
    """A release with one pod is upgraded despite the outage, and a running release can add TLS."""
    helm(bench, "--wait", "--set", "replicas=1,proxy.enabled=true")
    cluster = ManagedCluster(bench).fill()
    helm(bench, "--wait", "--reuse-values", "--set", "image.tag=next")
    expect(images(cluster) == [NEXT_IMAGE], f"--wait ended with {images(cluster)}")
    helm(bench, "--wait", "--reuse-values", "--set", "replicas=3")
    make_certificates(bench.folder, [f"*.kvd.{bench.namespace}.svc"])
    files = {name: (bench.folder / name).read_text() for name in ("tls.crt", "tls.key", "ca.crt")}
    bench.put_secret("tls", files)
    tls = "tls.enabled=true,tls.existingSecret=tls,settings.tls-optional=true"
    helm(bench, "--wait", "--reuse-values", "--set", tls)
    cluster.authority = bench.folder / "ca.crt"
    cluster.verify()


def late_backup_volume(bench):
    """`helm install --wait` succeeds with a backup volume that binds only at its first use."""
    backup = f"replicas=1,backup.enabled=true,backup.storage.className={LATE_CLASS}"
    helm(bench, "--wait", "--wait-for-jobs", "--set", backup)
    expect(bench.items(CLAIMS)["kvd-backup"]["status"]["phase"] == "Bound", "the claim is pending")
    helm(bench, "--wait", "--set", f"{backup},backup.keep=2")


CHECKS = [
    chart,
    chart_of_the_release_3,
    manifest,
    repair,
    single_pod_and_tls,
    late_backup_volume,
]

if __name__ == "__main__":
    run_checks(__doc__, CHECKS, lambda: older_program(RELEASE_3))
