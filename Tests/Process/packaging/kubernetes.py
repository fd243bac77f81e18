# SPDX-License-Identifier: Apache-2.0
"""The manifest and the Helm chart pass a real API server, and their pods form a cluster.

The namespaces enforce the `restricted` pod security level, and a warning is an error. The real
controllers create the pods. kubelet.py runs them from the image that the Dockerfile describes.
"""

# [test]
# topic = "packaging"
# tier = "release"
# needs = ["binaries", "root", "micromamba", "build-folder"]
# seconds = 60
# cores = 2

import base64
import http.client
import json
import shutil
import socket
import ssl
import tempfile
from pathlib import Path

import _harness  # noqa: F401
import environment
from cluster import expect, wait_until
from conda_tools import tool
from control_plane import TOOLS, control_plane
from debian_root import make_certificates
from image import Image, binaries_option
from kubelet import Kubelet
from namespaces import Network
from script import run, say
from wire import Wire

MANIFEST = environment.REPOSITORY / "deploy/kubernetes.yaml"
CHART = environment.REPOSITORY / "deploy/helm/kvd"
ZONE = "topology.kubernetes.io/zone"


def values(*assignments):
    return ["--set", ",".join(assignments)]


def kvcli(kubelet, pod, host, *words):
    files = ["--password-file", "/secrets/password"]
    if any(volume["name"] == "tls" for volume in kubelet.pods[pod]["spec"]["volumes"]):
        files += ["--cacert", "/tls/ca.crt"]
    return kubelet.execute(
        pod, "kvcli", "--endpoints", f"{host}:6379", "--timeout", "10", *files, *words
    )


def secret(kubelet, name, key):
    secrets = kubelet.plane.items(kubelet.namespace, "secrets")
    data = next(item["data"] for item in secrets if item["metadata"]["name"] == name)
    return base64.b64decode(data[key]).decode()


def check_members(kubelet, name):
    """Three pods form a cluster, and a pod that loses its volume rejoins."""
    pods = kubelet.wait_for_pods(name, 3)
    domain = f"{name}.{kubelet.namespace}.svc"
    for pod in pods:
        kubelet.start(pod)
    kubelet.wait_ready(pods)
    kvcli(kubelet, pods[0], f"{name}-clients.{kubelet.namespace}.svc", "set", "greeting", "hello")
    master = kvcli(kubelet, pods[0], f"{pods[0]}.{domain}", "sentinel", "master", "kvd")
    expect(f".{domain}" in master, f"other namespaces cannot resolve the master in {master}")
    replicas = kvcli(kubelet, pods[0], f"{pods[0]}.{domain}", "sentinel", "replicas", "kvd")
    expect(f".{domain}:26379" in replicas, f"no Sentinel port is announced in {replicas}")

    kubelet.processes[pods[1]].stop()
    kubelet.start(pods[1])
    kubelet.wait_ready(pods)
    kubelet.processes[pods[2]].kill()
    shutil.rmtree(kubelet.claim(f"data-{pods[2]}"))
    kubelet.start(pods[2])
    kubelet.wait_ready(pods)
    for pod in pods:
        value = kvcli(kubelet, pod, f"{pod}.{domain}", "get", "greeting")
        expect("hello" in value, f"{pod} has {value}")
        expect(not kubelet.processes[pod].has_logged("cgroup"), f"{pod} exceeds its limits")


def check_manifest(kubelet):
    plane, apply = kubelet.plane, ["kubectl", "-n", kubelet.namespace, "apply", "-f"]
    weakened = MANIFEST.read_text().replace("RuntimeDefault", "Unconfined")
    done = plane.attempt(*apply, "-", "--dry-run=server", text=weakened)
    expect(done.returncode and "seccompProfile" in done.stderr, "pod security is not in force")

    literals = [f"--from-literal=cluster-secret={'s' * 32}", "--from-literal=password=p"]
    plane.run("kubectl", "-n", kubelet.namespace, "create", "secret", "generic", "kvd", *literals)
    plane.run(*apply, MANIFEST)
    check_members(kubelet, "kvd")
    for host in ("kvd-clients", f"kvd-clients.{kubelet.namespace}.svc.cluster.local"):
        connection = http.client.HTTPConnection(kubelet.addresses["kvd-0"], 8080, timeout=10)
        connection.request(
            "GET", "/v1/kv/greeting", None, {"Host": host, "Authorization": "Bearer p"}
        )
        expect(connection.getresponse().read() == b"hello", f"HTTP through {host} fails")
    say("manifest: accepted under 'restricted'; three pods ready; a wiped pod rejoined")


def check_rendering(plane, namespace):
    plane.run("helm", "lint", "--strict", CHART)
    everything = values(
        "replicas=5,antiAffinity.mode=required,storage.className=fast,auth.existingSecret=mine",
        "tls.enabled=true,tls.existingSecret=tls,image.pullSecrets={registry},nodeSelector.a=b",
        "tolerations[0].operator=Exists,podAnnotations.a=b,priorityClassName=high",
        "serviceMonitor.enabled=true,serviceMonitor.labels.a=b,backup.enabled=true",
        f"sharding.groups=8,sharding.replicasPerGroup=5,sharding.zoneLabel={ZONE}",
        "proxy.enabled=true",
        "archive.url=s3://backups/kvd,archive.existingSecret=s3",
        "standby.of={east:6379},standby.existingSecret=east",
    )
    alone = values("replicas=1,antiAffinity.mode=none,restore.fromClaim=a,settings.leases=true")
    alone += values("sharding.groups=4,sharding.replicasPerGroup=3")
    for release, given in (("kvd", []), ("a" * 41, everything), ("alone", alone)):
        text = plane.run("helm", "template", release, CHART, "-n", namespace, *given)
        plane.run("kubectl", "-n", namespace, "apply", "--dry-run=server", "-f", "-", text=text)
    for wrong, named in (
        ("replicas=0", "replicas"),
        ("replica=3", "replica"),
        ("tls.enabled=true", "tls.existingSecret"),
        ("settings.data-dir=/tmp", "data-dir"),
        ("settings.tls-auth-clients=yes", "probes"),
        ("restore.fromClaim=a", "replicas=1"),
        ("replicas=10", "sharding.groups"),
        ("sharding.replicasPerGroup=3", "sharding.groups"),
        ("sharding.groups=2,sharding.replicasPerGroup=5", "only 3 members"),
        ("settings.groups=4", "set by the chart"),
        ("env[0].name=KVD_ID", "settings"),
        ("standby.of={east:6379}", "standby.existingSecret"),
    ):
        done = plane.attempt("helm", "template", CHART, *values(wrong))
        expect(done.returncode and named in done.stderr, f"{wrong} is not rejected: {done.stderr}")
    say("chart: three renderings accepted under 'restricted'; twelve wrong values rejected")


def check_service_monitor(kubelet, pod):
    """Scrapes a pod as Prometheus would under the ServiceMonitor."""
    (monitor,) = kubelet.plane.items(kubelet.namespace, "servicemonitors")
    (endpoint,) = monitor["spec"]["endpoints"]
    added = {rule["targetLabel"]: rule["replacement"] for rule in endpoint["relabelings"]}
    expect(added == {"kvd_cluster": "kvd"}, f"the scrape adds the labels {added}")
    labels = monitor["spec"]["selector"]["matchLabels"].items()
    services = kubelet.plane.items(kubelet.namespace, "services")
    (service,) = [item for item in services if labels <= item["metadata"]["labels"].items()]
    (port,) = [p["port"] for p in service["spec"]["ports"] if p["name"] == endpoint["port"]]
    tls, authorization = endpoint["tlsConfig"], endpoint["authorization"]
    context = ssl.create_default_context(cadata=secret(kubelet, **tls["ca"]["secret"]))
    connection = http.client.HTTPConnection(kubelet.addresses[pod], port)
    plain = socket.create_connection((connection.host, port), timeout=10)
    connection.sock = context.wrap_socket(plain, server_hostname=tls["serverName"])
    token = f"{authorization['type']} {secret(kubelet, **authorization['credentials'])}"
    connection.request("GET", endpoint["path"], headers={"Authorization": token})
    expect(b"raft_has_leader 1" in connection.getresponse().read(), "the scrape failed")


def check_chart(kubelet):
    plane, namespace, folder = kubelet.plane, kubelet.namespace, kubelet.folder
    names = [f"{host}.{namespace}.svc" for host in ("*.kvd", "kvd-clients", "*.copy-kvd")]
    make_certificates(folder, names)
    files = [f"--from-file={folder / name}" for name in ("tls.crt", "tls.key", "ca.crt")]
    plane.run("kubectl", "-n", namespace, "create", "secret", "generic", "tls", *files)
    tls = values("tls.enabled=true,tls.existingSecret=tls")
    install = ["helm", "-n", namespace, "upgrade", "--install"]
    extras = values("serviceMonitor.enabled=true,backup.enabled=true")
    plane.run(*install, "kvd", CHART, *tls, *extras)
    check_members(kubelet, "kvd")
    check_service_monitor(kubelet, "kvd-0")
    password = secret(kubelet, "kvd", "password")
    plane.run(*install, "kvd", CHART, *tls, *extras, *values("backup.keep=2"))
    expect(secret(kubelet, "kvd", "password") == password, "an upgrade changed the password")
    say("chart: three pods ready with TLS; a wiped pod rejoined; metrics scraped")

    plane.run("kubectl", "-n", namespace, "create", "job", "job", "--from=cronjob/kvd-backup")
    (job,) = kubelet.wait_for_pods("job", 1)
    expect(kubelet.start(job).process.wait(120) == 0, "the backup failed")
    for pod in ("kvd-0", "kvd-1", "kvd-2"):
        kubelet.processes[pod].stop()

    plane.run(*install, "copy", CHART, *tls, *values("replicas=1,restore.fromClaim=kvd-backup"))
    (first,) = kubelet.wait_for_pods("copy-kvd", 1)
    for _ in ("restores", "keeps its data"):
        kubelet.start(first)
        kubelet.wait_ready([first])
        kvcli(kubelet, first, f"{first}.copy-kvd.{namespace}.svc", "append", "greeting", "!")
        kubelet.processes[first].stop()
    kubelet.start(first)
    kubelet.wait_ready([first])
    plane.run(*install, "copy", CHART, *tls, *values("replicas=3"))
    pods = kubelet.wait_for_pods("copy-kvd", 3)
    for pod in pods[1:]:
        kubelet.start(pod)
    kubelet.wait_ready(pods)
    host = f"{pods[2]}.copy-kvd.{namespace}.svc"
    expect("hello!!" in kvcli(kubelet, pods[2], host, "get", "greeting"), "the copy lacks data")
    members = json.loads(kvcli(kubelet, pods[2], host, "-w", "json", "member", "list"))
    expect(len(members) == 3, f"the copy has the members {members}")
    say("chart: the backup job ran; a new release restored the backup and grew to three members")


def run_scale_down_check(kubelet, upgrade, name):
    """Runs the upgrade's hook as a Job of its own, because no kubelet would report its end to Helm."""
    plane, namespace = kubelet.plane, kubelet.namespace
    (hook,) = json.loads(plane.run(*upgrade, "--dry-run=server", "-o", "json"))["hooks"]
    expect(hook["events"] == ["pre-upgrade"], f"the hook runs at {hook['events']}")
    text = hook["manifest"].replace("name: kvd-scale-down", f"name: {name}")
    plane.run("kubectl", "-n", namespace, "create", "-f", "-", text=text)
    (job,) = kubelet.wait_for_pods(name, 1)
    code = kubelet.start(job).process.wait(120)
    return code, (kubelet.folder / f"{job}.log").read_text()


def check_sharded_chart(kubelet):
    plane, namespace = kubelet.plane, kubelet.namespace
    install = ["helm", "-n", namespace, "upgrade", "--install", "kvd", CHART]
    install += values(f"sharding.groups=4,sharding.zoneLabel={ZONE},proxy.enabled=true")
    plane.run(*install, *values("replicas=4"))
    # Kubernetes copies the label from the node when it binds a pod, but there are no nodes here.
    for pod, zone in zip(kubelet.wait_for_pods("kvd", 4), "abca", strict=True):
        plane.run("kubectl", "-n", namespace, "label", "pod", pod, f"{ZONE}={zone}")
    pods = kubelet.wait_for_pods("kvd", 4)
    for pod in pods:
        kubelet.start(pod)
    kubelet.wait_ready(pods)
    password, address = secret(kubelet, "kvd", "password"), kubelet.addresses[pods[0]]

    def admin(*words):
        return kvcli(kubelet, pods[0], f"{pods[0]}.kvd.{namespace}.svc", *words)

    def settled_map():
        connection = http.client.HTTPConnection(address, 8080, timeout=10)
        connection.request("GET", "/v1/groups", None, {"Authorization": f"Bearer {password}"})
        found = json.load(connection.getresponse())
        return found if found["settled"] else None

    found = wait_until("the groups are settled", settled_map, 60, 0.2)
    zones = {node["id"]: node["zone"] for node in found["nodes"]}
    placed = [sorted(zones[replica["node"]] for replica in g["replicas"]) for g in found["groups"]]
    expect(placed == [["a", "b", "c"]] * 4, f"the replicas are in the zones {placed}")
    services = {item["metadata"]["name"]: item for item in plane.items(namespace, "services")}
    ports = {p["name"]: p for p in kubelet.pods[pods[0]]["spec"]["containers"][0]["ports"]}
    port = ports[services["kvd-proxy"]["spec"]["ports"][0]["targetPort"]]["containerPort"]
    with Wire(port, 15, address) as proxy:
        proxy.call("AUTH", password)
        for number in range(20):
            proxy.call("SET", number, number)
        smaller = [*install, *values("replicas=3")]
        code, log = run_scale_down_check(kubelet, smaller, "early")
        expect(code and "kvd-3 is still a member" in log, f"the check ended with {code}: {log}")
        admin("kv.group", "drain", "4")
        wait_until("the node is drained", settled_map, 120, 0.2)
        admin("member", "remove", "4")
        wait_until("three members", lambda: "kvd-3." not in admin("member", "list"), 60, 0.5)
        code, log = run_scale_down_check(kubelet, smaller, "late")
        expect(code == 0, f"the check refuses to delete a removed member: {log}")
        expect(proxy.call("DBSIZE") == 20, "the drain has lost keys")
    say(
        "chart: four groups span three zones; the proxy forwards; only a removed member may be deleted"
    )


def body(options):
    for name in TOOLS:
        tool(name)
    environment.require_tools("openssl")
    with tempfile.TemporaryDirectory(prefix="kvd-kubernetes-") as name:
        folder = Path(name)
        image = Image(folder / "image", options.binaries)
        with Network(7) as network, control_plane(folder / "plane") as plane:
            plane.define_monitor("ServiceMonitor")
            for namespace in ("rendered", "manifest", "chart", "sharded"):
                plane.restricted_namespace(namespace)
            check_rendering(plane, "rendered")
            checks = {
                "manifest": check_manifest,
                "chart": check_chart,
                "sharded": check_sharded_chart,
            }
            for namespace, check in checks.items():
                with Kubelet(plane, namespace, image, network, folder / namespace) as kubelet:
                    check(kubelet)


if __name__ == "__main__":
    run(__doc__.split("\n")[0], body, binaries_option, limit=1800)
