# SPDX-License-Identifier: Apache-2.0
"""The operator is quiet when idle, and survives new tokens, API outages and the loss of its lease."""

# [test]
# topic = "operator"
# tier = "release"
# needs = ["binaries", "root", "micromamba"]
# seconds = 180
# cores = 0.5

import re
import signal
from pathlib import Path

import _harness  # noqa: F401
import environment
from cluster import expect
from managed_cluster import ManagedCluster
from operator_bench import IMAGE, SYSTEM, run_checks
from script import target

READS = ("get", "list", "watch")


def idle(bench):
    """For the manual's example, an idle operator writes only its lease, and it repairs drift."""
    page = (environment.REPOSITORY / "docs/operating/operator.md").read_text()
    example = re.search(r"```yaml\n(.*?)```", page, re.DOTALL)[1]
    bench.kubectl("apply", "-f", "-", text=re.sub(r"image: \S+", f"image: {IMAGE}", example))
    bench.kubectl("wait", "kvd/shop", "--for=condition=Ready", "--timeout=3m")
    cluster = ManagedCluster(bench, "shop")
    with cluster.load():
        cluster.wait_reconciled(1)
        start = len(bench.plane.audit())
        cluster.wait_reconciled(2)
        writes = {e["requestURI"] for e in bench.plane.audit()[start:] if e["verb"] not in READS}
    expect(writes and all("/leases/" in path for path in writes), f"idle writes: {writes}")
    status = Path(f"/proc/{bench.operators[0].process.pid}/status").read_text()
    megabytes = int(re.search(r"VmHWM:\s*(\d+)", status)[1]) * 1024 / 1e6
    target(megabytes < 30, f"the operator's peak memory is {megabytes:.1f} MB (under 30)")
    pods = bench.uids("pods")
    bench.kubectl("set", "image", "statefulset/shop", "kvd=other")
    bench.delete("services", "shop-clients")
    bench.wait("the Service is back", lambda: "shop-clients" in bench.items("services"))
    bench.wait("the image is back", lambda: IMAGE in bench.kubectl("get", "sts", "-o", "wide"))
    cluster.change(paused=False).wait()
    expect(bench.uids("pods") == pods, "a change of the StatefulSet has restarted pods")


def token_rotation(bench):
    """The operator uses a new token after its old one has been revoked."""
    (pod,) = bench.wait("the operator runs", lambda: bench.operators)
    process = pod.process
    for verb in ("delete", "create"):
        bench.plane.run("kubectl", "-n", SYSTEM, verb, "serviceaccount", "kvd-operator")
    bench.wait("the token is refused", lambda: "Unauthorized" in pod.log.read_text())
    pod.renew_token()
    ManagedCluster(bench).create(nodes=1).wait()
    expect(pod.process is process, "the operator was restarted")


def api_outage(bench):
    """kvd serves without the API server and the operator, whose watch resumes and then lists again."""
    cluster = ManagedCluster(bench).create(nodes=1).wait().fill()
    (pod,) = bench.operators
    pod.process.send_signal(signal.SIGSTOP)
    # The second restart makes the server forget the event of the new resource.
    bench.plane.stop("kube-apiserver")
    cluster.fill().verify()
    bench.plane.start_api_server()
    missed = ManagedCluster(bench, "missed").create(nodes=1, paused=True, authSecret="kvd")
    bench.plane.stop("kube-apiserver")
    bench.plane.start_api_server()
    start = len(bench.plane.audit())
    pod.process.send_signal(signal.SIGCONT)
    missed.wait("Ready", "False", "Paused")
    verbs = [e["verb"] for e in bench.plane.audit()[start:] if "/kvdclusters?" in e["requestURI"]]
    expect(verbs[0] == "watch" and "list" in verbs, f"the operator's requests were {verbs}")


def leader_election(bench):
    """Of two operators only the leader acts. The other takes over when it hangs or stops."""

    def holder():
        path = f"/apis/coordination.k8s.io/v1/namespaces/{SYSTEM}/leases/kvd-operator"
        return bench.plane.request("GET", path)["spec"].get("holderIdentity")

    def writers(start):
        writes = [e for e in bench.plane.audit()[start:] if e["verb"] not in READS]
        return {e["sourceIPs"][0] for e in writes if "/leases/" not in e["requestURI"]}

    cluster = ManagedCluster(bench).create(nodes=1).wait()
    bench.install(replicas=2)
    bench.wait("two operators run", lambda: len(bench.operators) == 2)
    second, first = sorted(bench.operators, key=lambda pod: pod.name == holder())
    start = len(bench.plane.audit())
    cluster.change(nodes=2).wait()
    expect(writers(start) == {first.address}, f"{writers(start)} have written")
    first.process.send_signal(signal.SIGSTOP)
    bench.wait("the lease changes hands", lambda: holder() == second.name)
    first.process.send_signal(signal.SIGCONT)
    bench.wait("the old leader notices", lambda: first.log.read_text().endswith("lost the lease\n"))
    start = len(bench.plane.audit())
    cluster.change(nodes=3).wait()
    expect(writers(start) == {second.address}, f"{writers(start)} have written")
    bench.install(replicas=0)
    bench.wait("the lease is released", lambda: not bench.operators and not holder())


def one_namespace(bench):
    """With watchNamespace, the operator works with permissions in that namespace only."""
    bench.install(watchNamespace=bench.namespace)
    expect("kvd-operator" not in bench.kubectl("get", "clusterroles"), "a ClusterRole exists")
    ManagedCluster(bench).create(nodes=1).wait()


if __name__ == "__main__":
    run_checks(__doc__, [idle, token_rotation, api_outage, leader_election, one_namespace])
