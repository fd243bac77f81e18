# SPDX-License-Identifier: Apache-2.0
"""The fields of a KvdCluster work: groups, storage, TLS, passwords, backups, a standby and adoption."""

# [test]
# topic = "operator"
# tier = "release"
# needs = ["binaries", "root", "micromamba"]
# seconds = 300

import json
import ssl

import _harness  # noqa: F401
from archives import MinioArchive
from cluster import Failure, binary, expect
from conda_tools import tool
from control_plane import ADDRESS, ApiError
from debian_root import call, make_certificates
from managed_cluster import CLAIMS, ManagedCluster
from operator_bench import CHARTS, NEXT_IMAGE, run_checks

#: Its Service does not exist, so the API server answers a resize of the first claim with status 500.
BROKEN_WEBHOOK = """
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: broken}
webhooks:
  - name: resize.kvd.test
    admissionReviewVersions: [v1]
    sideEffects: None
    clientConfig: {service: {namespace: default, name: missing}}
    rules:
      - {apiGroups: [""], apiVersions: [v1], operations: [UPDATE], resources: [persistentvolumeclaims]}
    matchConditions:
      - {name: resize, expression: object.spec.resources != oldObject.spec.resources}
      - {name: first, expression: object.metadata.name == 'data-kvd-0'}
"""


def expect_refusal(action, spec, text):
    try:
        action(**spec)
    except ApiError as error:
        return expect(text in str(error), f"{spec}: {error}")
    raise Failure(f"{spec} was accepted")


def impossible_requests(bench):
    """An impossible request is refused, or is shown in the status while other work goes on."""
    cluster = ManagedCluster(bench)
    for spec, text in (
        ({"nodes": 0}, "spec.nodes"),
        ({"node": 3}, "unknown field"),
        ({"replicasPerGroup": 5}, "cannot exceed nodes"),
        ({"storage": {"size": "20GB"}}, "spec.storage.size"),
        ({"settings": {"data-dir": "/tmp"}}, "the operator sets"),
        ({"settings": {"tls-auth-clients": "yes"}}, "probes"),
        ({"settings": {"leases": "true"}}, "include max-memory"),
        ({"authSecret": "../other"}, "spec.authSecret"),
        ({"restore": {}}, "either backup or archive"),
    ):
        expect_refusal(cluster.create, spec, text)
    expect_refusal(ManagedCluster(bench, "a.b").create, {}, "no dot")
    cluster.create(nodes=1, authSecret="kvd", storage={"className": "fixed"})
    cluster.wait("Stalled", text="Secret kvd does not exist")
    bench.put_secret("kvd", {"password": "p\n", "cluster-secret": "s" * 32})
    cluster.password = "p"
    cluster.wait().fill()
    expect_refusal(cluster.change, {"tlsSecret": "tls"}, "TLS cannot")
    expect_refusal(cluster.change, {"storage": {"className": "standard"}}, "cannot change")
    expect_refusal(cluster.change, {"restore": {"backup": {"claim": "a"}}}, "only to a new")
    cluster.change(nodes=12).wait("Stalled", text="need a sharded cluster").expect_size(1)
    cluster.change(nodes=1, storage={"size": "1Gi"}).wait("Stalled", text="cannot shrink")
    cluster.change(storage={"size": "30Gi"}).wait("Stalled", text="must support resize")
    cluster.change(image=NEXT_IMAGE).wait("Stalled", text="no majority without kvd-0")
    cluster.change(nodes=3)
    bench.wait("the rollout ends", lambda: "restarting kvd-0" in cluster.events())
    cluster.change(storage={"size": "20Gi"}).wait().verify()


def layout_and_storage(bench):
    """Groups, replicas and volumes change without a restart, and not while the resource is paused."""
    cluster = ManagedCluster(bench).create(groups=2).wait()
    pods = bench.uids("pods")
    with cluster.load():
        cluster.change(paused=True, groups=4).wait("Ready", "False", "Paused")
        expect(len(cluster.call("KV.GROUP", "LIST")) == 2, "a paused cluster has changed")
        cluster.change(paused=False, storage={"size": "20.1Gi"}).wait()
        expect(len(cluster.call("KV.GROUP", "LIST")) == 4, "the groups were not added")
        cluster.change(nodes=2).wait("Stalled", text="3 replicas per group")
        cluster.change(nodes=3, groups=3, replicasPerGroup=1, storage={"size": "1Ti"}).wait()
        expect([len(n["groups"]) for n in cluster.nodes()] == [1] * 3, f"{cluster.nodes()}")
    sizes = {claim["status"]["capacity"]["storage"] for claim in bench.items(CLAIMS).values()}
    expect(sizes == {"1Ti"} and bench.uids("pods") == pods, f"sizes {sizes}, or new pods")


def failing_resize(bench):
    """While a broken admission webhook fails one resize, the cluster and other volumes still grow."""
    cluster = ManagedCluster(bench).create(nodes=1).wait().fill()
    bench.kubectl("create", "-f", "-", text=BROKEN_WEBHOOK)
    patch = '{"spec": {"resources": {"requests": {"storage": "30Gi"}}}}'
    probe = ["-n", bench.namespace, "patch", "pvc/data-kvd-0", "--dry-run=server", "-p", patch]
    bench.wait("the webhook is active", lambda: bench.plane.attempt("kubectl", *probe).returncode)
    cluster.change(storage={"size": "30Gi"}).wait("Ready", "False", "failed calling webhook")
    cluster.change(nodes=2)
    bench.wait("the new member is recorded", lambda: "data-kvd-1 holds" in str(cluster.events()))
    cluster.change(nodes=12, storage={"size": "40Gi"}).wait("Stalled", text="need a sharded")
    grown = "resizing claim data-kvd-1 to 40Gi"
    bench.wait("the other claim grows", lambda: grown in cluster.events())
    stalls = [event for event in cluster.events() if "need a sharded" in event]
    expect(len(stalls) == 1, f"an unrelated stall was reported {len(stalls)} times")
    cluster.change(nodes=2)
    bench.plane.run("kubectl", "delete", "-f", "-", text=BROKEN_WEBHOOK)
    cluster.wait().verify()


def deletion(bench):
    """Data outlives its resource, also for one with fewer nodes, unless the policy is Delete."""
    cluster = ManagedCluster(bench).create(deletionPolicy="Delete").wait().fill()
    cluster.change(deletionPolicy="Retain").delete()
    cluster.create(nodes=1, deletionPolicy="Delete").wait().verify()
    cluster.expect_size(1)
    bench.kubectl("delete", "kvd", cluster.name, "--cascade=orphan")
    cluster.create(nodes=1, deletionPolicy="Delete", adopt=True).wait().verify()
    bench.kubectl("delete", "kvd", cluster.name)
    cluster.create(nodes=1, deletionPolicy="Delete").wait()
    expect(cluster.call("DBSIZE") == 0, "the data was not deleted")
    cluster.delete()
    bench.wait("the claims are gone", lambda: not bench.items(CLAIMS))


def put_certificates(bench, *clusters):
    """Issues a certificate from a new CA. Returns the file with all CAs so far."""
    make_certificates(bench.folder, [f"*.{name}.{bench.namespace}.svc" for name in clusters])
    files = {name: (bench.folder / name).read_text() for name in ("tls.crt", "tls.key", "ca.crt")}
    with open(bundle := bench.folder / f"{bench.namespace}.crt", "a") as file:
        file.write(files["ca.crt"])
    bench.put_secret("tls", files | {"ca.crt": bundle.read_text()})
    return bundle


def renewals(bench):
    """A new certificate and CA need no restart, and a new password takes a rolling one."""
    auth = {"password": "old", "cluster-secret": "s" * 32}
    bench.put_secret("kvd", auth)
    cluster = ManagedCluster(bench, authority=put_certificates(bench, "kvd"))
    cluster.create(tlsSecret="tls").wait().fill()
    put_certificates(bench, "kvd")
    new = ssl.PEM_cert_to_DER_cert((bench.folder / "tls.crt").read_text())

    def is_renewed(pod):
        with cluster.connect(pod) as wire:
            return wire.socket.getpeercert(binary_form=True) == new

    pods = bench.uids("pods")
    bench.wait("the certificate is in use", lambda: all(map(is_renewed, cluster.pods.values())))
    cluster.change(nodes=4).wait().change(nodes=3).wait()
    expect(bench.uids("pods") == pods, "the renewal has restarted a pod")
    bench.put_secret("kvd", auth | {"password": "new"})
    cluster.wait("Stalled", text="rejects the password").wait("Available", "Unknown")
    bench.put_secret("kvd", auth | {"password": "new", "previous-password": "old"})
    cluster.change(podAnnotations={"restart": "1"}).wait()
    expect(not pods.items() & bench.uids("pods").items(), "Ready was true before all restarts")
    pods = bench.uids("pods")
    bench.kubectl("rollout", "restart", "statefulset/kvd")
    bench.wait("all pods restart", lambda: not pods.items() & bench.uids("pods").items())
    cluster.password = "new"
    cluster.wait().verify()


def standby(bench):
    """A standby takes its primary's groups and data, and can grow and restart."""
    authority = put_certificates(bench, "east", "west")
    bench.put_secret("link", {"password": "ship", "ca.crt": authority.read_text()})
    east = ManagedCluster(bench, "east", authority)
    east.create(nodes=1, groups=2, tlsSecret="tls", standby={"secret": "link"}).wait().fill()
    east.call("ACL", "SETUSER", "standby", "on", ">ship", "+kv.ship")
    link = {"secret": "link", "of": [f"east-0.east.{bench.namespace}.svc:6379"]}
    west = ManagedCluster(bench, "west", authority).create(tlsSecret="tls", standby=link).wait()
    expect((west.status["role"], west.status["groups"]) == ("following", 2), f"{west.status}")
    west.change(nodes=4, image=NEXT_IMAGE).wait()
    west.call("KV.REGION", "PROMOTE")
    west.acknowledged = east.acknowledged
    west.verify()


def restore_from_backup(bench):
    """A new cluster starts from a backup in a volume, and never starts empty instead."""
    source = ManagedCluster(bench, "source").create(nodes=1).wait().fill()
    claim = {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "backups"}}
    claim["spec"] = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1G"}}}
    bench.kubectl("create", "-f", "-", text=json.dumps(claim))
    copy = ManagedCluster(bench, "copy")
    copy.create(restore={"backup": {"claim": "backups", "file": "typo"}})
    copy.wait("Ready", "False", "kubectl logs copy-0 -c restore")
    file = bench.worker.volume(bench.items(CLAIMS)["backups"]) / "monday.kvd"
    kvcli = [binary("kvcli"), "--endpoints", source.pods["source-0"].address]
    call(*kvcli, "snapshot", "save", file, env={"KVCLI_PASSWORD": source.password})
    file.chmod(0o640)
    copy.acknowledged = source.acknowledged
    copy.change(restore={"backup": {"file": file.name}}).wait().verify()
    expect(len(copy.members()) == 3, "the copy has not grown")
    expect("backups" not in json.dumps(bench.items("pods")), "a pod still mounts the backups")


def recovery(bench):
    """The manual's recovery makes a new cluster from one surviving volume."""
    old = ManagedCluster(bench).create().wait().fill()
    old.call("DBSIZE", pod=old.pods["kvd-0"])
    spec = old.pods["kvd-0"].pod["spec"]
    old.delete()
    container = {k: spec["containers"][0][k] for k in ("name", "image", "securityContext")}
    script = "kvd recover --data-dir /data --yes && echo saved; exec sleep 99"
    container["command"] = ["sh", "-c", script]
    container["volumeMounts"] = [{"name": "data", "mountPath": "/data"}]
    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "rescue"}}
    bench.kubectl(
        "create", "-f", "-", text=json.dumps(pod | {"spec": spec | {"containers": [container]}})
    )
    log = bench.folder / f"{bench.namespace}.rescue.log"
    bench.wait("the backup is saved", lambda: log.exists() and "\nsaved\n" in log.read_text())
    bench.kubectl("delete", "pod", "rescue")
    new = ManagedCluster(bench, "new")
    new.password, new.acknowledged = old.password, old.acknowledged
    backup = {"claim": "data-kvd-0", "file": "backup"}
    new.create(authSecret="kvd", restore={"backup": backup}).wait().verify()


def restore_from_archive(bench):
    """A sharded cluster writes an archive, and a new cluster starts from it."""
    with MinioArchive(uses_tls=True, host=ADDRESS) as store:
        files = {"credentials": "archive_credentials_file", "ca.crt": "archive_ca_cert_file"}
        bench.put_secret("s3", {key: store.access[name].read_text() for key, name in files.items()})
        archive = {"url": store.url, "secret": "s3", "region": "us-east-1", "privateCA": True}
        archive["endpoint"] = store.access["archive_endpoint"]
        source = ManagedCluster(bench, "source").create(groups=2, archive=archive).wait().fill()
        file = bench.folder / "archived.kvd"

        def is_archived():
            if store.run("restore", "--output", file).returncode != 0:
                return False
            report = call(binary("kvcli"), "-w", "json", "snapshot", "status", file)
            return f'"keys":{len(source.acknowledged)}' in report.replace(" ", "")

        bench.wait("the writes are archived", is_archived)
        copy = ManagedCluster(bench, "copy").create(restore={"archive": archive}).wait()
        copy.acknowledged = source.acknowledged
        copy.verify()
        expect([len(n["groups"]) for n in copy.nodes()] == [2] * 3, f"{copy.nodes()}")


def adoption(bench):
    """A release of the Helm chart is adopted under load, but only by a spec that matches it."""
    values = "sharding.groups=2,proxy.enabled=true,settings.max-clients=500"
    bench.plane.run(
        "helm", "-n", bench.namespace, "install", "shop", CHARTS / "kvd", "--set", values
    )
    cluster = ManagedCluster(bench, "shop-kvd").fill()
    before = (cluster.members(), bench.uids(CLAIMS), bench.uids("services"))
    with cluster.load(), cluster.orderly_stops() as stops:
        cluster.create(deletionPolicy="Delete").wait("Stalled", text="set spec.adopt")
        bench.kubectl("delete", "kvd", cluster.name)
        cluster.create(adopt=True).wait("Stalled", text="KVD_MAX_CLIENTS is 500")
        expect(not stops, "pods were restarted before the adoption")
        cluster.change(settings={"max-clients": 500, "max-memory": "768mi"}).wait()
        bench.kubectl("delete", "secret", "-l", "owner=helm,name=shop")
        after = (cluster.members(), bench.uids(CLAIMS), bench.uids("services"))
        expect(after == before and len(stops) == 3, f"{before} became {after}; stopped {stops}")
        bench.kubectl("scale", "kvd", cluster.name, "--replicas=4")
        cluster.wait().expect_size(4)


CHECKS = [
    impossible_requests,
    layout_and_storage,
    failing_resize,
    deletion,
    renewals,
    standby,
    restore_from_backup,
    recovery,
    restore_from_archive,
    adoption,
]

if __name__ == "__main__":
    run_checks(__doc__, CHECKS, lambda: tool("minio"))
