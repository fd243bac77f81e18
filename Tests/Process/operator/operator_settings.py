# SPDX-License-Identifier: Apache-2.0
"""A KvdCluster sets up its service account, Services, pods and PodMonitor, and its conditions name its risks."""

# [test]
# topic = "operator"
# tier = "release"
# needs = ["binaries", "root", "micromamba"]
# seconds = 300

import json
import urllib.request
from pathlib import Path

import _harness  # noqa: F401
from archives import MockArchive
from cluster import binary, expect
from control_plane import ADDRESS
from debian_root import call
from managed_cluster import ManagedCluster
from operator_bench import NEXT_IMAGE, run_checks
from plain_releases import helm
from worker import ZONE

ROLE = {"eks.amazonaws.com/role-arn": "arn:aws:iam::111122223333:role/kvd"}
POOL = {"key": "pool", "operator": "In", "values": ["data"]}
NODE_AFFINITY = {
    "requiredDuringSchedulingIgnoredDuringExecution": {
        "nodeSelectorTerms": [{"matchExpressions": [POOL]}]
    }
}
#: The resource and the chart take the same fields.
SETTINGS = {
    "serviceAccount": {"annotations": ROLE},
    "service": {
        "type": "LoadBalancer",
        "annotations": {"example.com/internal": "true"},
        "labels": {"team": "shop"},
        "loadBalancerSourceRanges": ["10.0.0.0/8"],
    },
    "proxyService": {"type": "NodePort"},
    "affinity": {"nodeAffinity": NODE_AFFINITY},
    "env": [{"name": "GREETING", "value": "hello"}],
}


def expect_settings(cluster):
    bench, pod = cluster.bench, cluster.pods["kvd-0"]
    spec, services = pod.pod["spec"], bench.items("services")
    account = bench.items("serviceaccounts")[spec["serviceAccountName"]]
    expect(ROLE.items() <= account["metadata"]["annotations"].items(), f"{account}")
    expect(spec["affinity"].keys() == {"nodeAffinity", "podAntiAffinity"}, f"{spec['affinity']}")
    expect(spec["affinity"]["nodeAffinity"] == NODE_AFFINITY, f"{spec['affinity']}")
    variables = Path(f"/proc/{pod.process.pid}/environ").read_text().split("\0")
    expect("GREETING=hello" in variables, "kvd lacks the variable")
    clients = services["kvd-clients"]
    for part in ("annotations", "labels"):
        expect(SETTINGS["service"][part].items() <= clients["metadata"][part].items(), f"{clients}")
    expect(clients["spec"]["loadBalancerSourceRanges"] == ["10.0.0.0/8"], f"{clients}")
    types = [services[name]["spec"]["type"] for name in ("kvd", "kvd-clients", "kvd-proxy")]
    expect(types == ["ClusterIP", "LoadBalancer", "NodePort"], f"the Services are {types}")


def resource_settings(bench):
    """The settings reach their objects, and leave them again without touching those of others."""
    cluster = ManagedCluster(bench).create(nodes=1, **SETTINGS).wait()
    expect_settings(cluster)
    ports = bench.items("services")["kvd-proxy"]["spec"]["ports"]
    bench.kubectl("annotate", "service/kvd-clients", "other=kept")
    cluster.change(service=None, proxyService={"labels": {"a": "b"}}).wait()
    services = bench.items("services")
    clients = services["kvd-clients"]
    expect(clients["metadata"]["annotations"] == {"other": "kept"}, f"{clients}")
    expect("team" not in clients["metadata"]["labels"], f"{clients}")
    expect(clients["spec"]["type"] == "ClusterIP", f"{clients}")
    expect(services["kvd-proxy"]["spec"]["ports"] == ports, "the node port has changed")
    # A cloud gives the new role only to new pods.
    cluster.change(serviceAccount={"annotations": dict.fromkeys(ROLE, "another")})
    cluster.wait("Stalled", text="kubectl delete pod kvd-0")


def chart_settings(bench):
    """The chart takes the same settings."""
    values = bench.folder / "values.json"
    values.write_text(json.dumps(SETTINGS | {"replicas": 1, "proxy": {"enabled": True}}))
    helm(bench, "-f", values)
    expect_settings(ManagedCluster(bench).wait_for_pods(1))


def pod_monitor(bench):
    """A PodMonitor leads to the metrics, and a missing definition of it stops nothing else."""
    cluster = ManagedCluster(bench).create(nodes=1, podMonitor={"labels": {"release": "main"}})
    cluster.wait("Stalled", text="install the Prometheus Operator").wait("Available").fill()
    bench.plane.define_monitor("PodMonitor")
    cluster.wait()
    (monitor,) = bench.plane.items(bench.namespace, "podmonitors")
    (endpoint,), (pod,) = monitor["spec"]["podMetricsEndpoints"], cluster.pods.values()
    expect(monitor["metadata"]["labels"]["release"] == "main", f"{monitor}")
    selector = monitor["spec"]["selector"]["matchLabels"]
    expect(selector.items() <= pod.pod["metadata"]["labels"].items(), f"{monitor}")
    added = {rule["targetLabel"]: rule["replacement"] for rule in endpoint["relabelings"]}
    expect(added == {"kvd_cluster": "kvd"}, f"the scrape adds the labels {added}")
    login = endpoint["authorization"]
    expect(login["credentials"] == {"name": "kvd", "key": "password"}, f"{login}")
    ports = {p["name"]: p["containerPort"] for p in pod.pod["spec"]["containers"][0]["ports"]}
    request = urllib.request.Request(
        f"http://{pod.address}:{ports[endpoint['port']]}{endpoint['path']}",
        headers={"Authorization": f"{login['type']} {cluster.password.decode()}"},
    )
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as reply:
        expect(b"raft_has_leader 1" in reply.read(), "the scrape failed")
    cluster.change(podMonitor=None).wait()
    expect(not bench.plane.items(bench.namespace, "podmonitors"), "the PodMonitor has stayed")


def growth_and_zones(bench):
    """Growing from one node adds replicas, and a condition says when one zone holds a majority."""
    cluster = ManagedCluster(bench).create(nodes=1, groups=2, zoneLabel=ZONE).wait().fill()
    cluster.change(nodes=3).wait().wait("ZoneRedundant").verify()
    expect([len(node["groups"]) for node in cluster.nodes()] == [2] * 3, f"{cluster.nodes()}")
    cluster.change(nodes=2, replicasPerGroup=2).wait()
    cluster.wait("ZoneRedundant", "False", "no majority without zone a")


def memory_and_stalled_rollout(bench):
    """Conditions name a memory limit that is too low, and a rollout that makes no progress."""
    cluster = ManagedCluster(bench).create(resources={"limits": {"memory": "256Mi"}})
    cluster.wait().wait("MemorySufficient", "False", "768mi needs a memory limit of 1920Mi")
    expect("MemoryLimitTooLow" in bench.kubectl("get", "kvd"), "kubectl get shows no warning")
    bench.wait("a warning is recorded", lambda: "1920Mi" in str(cluster.events()))
    cluster.change(image="localhost/kvd:typo").wait("Stalled", text="ImagePullBackOff")
    cluster.change(image=NEXT_IMAGE, nodeSelector={"pool": "none"}, progressDeadlineSeconds=3)
    cluster.wait("Stalled", text="RolloutStalled: the rollout has made no progress")
    cluster.change(nodeSelector=None, resources={"limits": {"memory": "2Gi"}})
    cluster.wait().wait("Stalled", "False").wait("MemorySufficient")
    expect("rollout" not in cluster.status, f"the status is {cluster.status}")


def archive_with_a_web_identity(bench):
    """An archive and a restore work with a web identity, and a condition says when the archive fails."""
    # The address is that of the test's own network namespace.
    with MockArchive(host=ADDRESS) as store:
        # These are what EKS adds to a pod whose service account has a role.
        variables = {
            "AWS_ROLE_ARN": ROLE["eks.amazonaws.com/role-arn"],
            "AWS_WEB_IDENTITY_TOKEN_FILE": "/identity/token",
            "AWS_ENDPOINT_URL_STS": store.cloud.server.url,
        }
        identity = {
            "env": [{"name": name, "value": value} for name, value in variables.items()],
            "volumes": [{"name": "identity", "secret": {"secretName": "identity"}}],
            "volumeMounts": [{"name": "identity", "mountPath": "/identity", "readOnly": True}],
        }
        archive = {"url": store.url, "region": "us-east-1", "endpoint": store.cloud.server.url}
        bench.put_secret("identity", {"token": "wrong"})
        source = ManagedCluster(bench, "source")
        source.create(nodes=1, groups=2, archive=archive, **identity)
        source.wait("ArchiveHealthy", "False", "InvalidIdentityToken").fill()
        bench.put_secret("identity", {"token": store.cloud.token})
        source.wait().wait("ArchiveHealthy")
        file = bench.folder / "archived.kvd"

        def is_archived():
            if store.run("restore", "--output", file).returncode != 0:
                return False
            report = call(binary("kvcli"), "-w", "json", "snapshot", "status", file)
            return f'"keys":{len(source.acknowledged)}' in report.replace(" ", "")

        bench.wait("the writes are archived", is_archived)
        settings = {"max-memory": "4gi", "resident-memory": "0.25 GiB"}
        copy = ManagedCluster(bench, "copy")
        copy.create(nodes=1, restore={"archive": archive}, settings=settings, **identity)
        copy.acknowledged = source.acknowledged
        copy.wait_for_pods(1).verify()
        arguments = copy.pods["copy-0"].pod["spec"]["initContainers"][0]["args"]
        expect(f"--resident-memory {256 << 20}" in " ".join(arguments), f"{arguments}")


CHECKS = [
    resource_settings,
    chart_settings,
    pod_monitor,
    growth_and_zones,
    memory_and_stalled_rollout,
    archive_with_a_web_identity,
]

if __name__ == "__main__":
    run_checks(__doc__, CHECKS)
