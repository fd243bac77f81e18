# SPDX-License-Identifier: Apache-2.0
"""A stand-in for a Kubernetes worker: scheduler, kubelet, volume provisioner and cluster DNS.

Unlike `Kubelet`, which a test drives, it follows the API server by itself. Each pod is a real process
in the image, and each new pod gets a new address. Liveness probes and resource limits are ignored.
"""

import shutil
import threading
import time
from collections import deque
from contextlib import suppress

from control_plane import ApiError
from debian_root import call
from worker_pod import WorkerPod, make_volume, path_of

ZONE = "topology.kubernetes.io/zone"
#: A storage class that binds a claim only when a pod uses it.
LATE_CLASS = "late"
_KINDS = {
    "pod": "pods",
    "claim": "persistentvolumeclaims",
    "secret": "secrets",
    "configmap": "configmaps",
    "service": "services",
}


class Worker:
    """Used in a `with` statement, whose end kills the pods."""

    def __init__(self, plane, image, network, folder):
        self.plane, self.image, self.network, self.folder = plane, image, network, folder
        #: The images that can be pulled, each with the files that it has in place of those of `image`.
        self.images = {}
        #: Names of pods that stay pending, and of those whose readiness probe never fails.
        self.unschedulable, self.always_ready = set(), set()
        #: Called with each pod just before it gets SIGTERM.
        self.on_stop = lambda pod: None
        #: Called with each pod that is gone, before its successor starts.
        self.on_exit = lambda pod: None
        #: Says for how many seconds a pod keeps seeing earlier DNS records.
        self.dns_delay = lambda pod: 0
        #: The address families of new kvd pods. Call `enable_ipv6` before you add 6.
        self.families = {4}
        self.pods = {}
        #: The DNS records of the last minutes, each with the time since when they hold.
        self._records = deque([(0, {})], maxlen=200)
        self._places = deque(range(len(network.places)))
        self._stopped = threading.Event()
        self.thread = threading.Thread(target=self._run, daemon=True)
        make_volume(folder / "volumes")
        (image.root / "etc/resolv.conf").write_text("nameserver 127.0.0.1\n")

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *_):
        self._stopped.set()
        self.thread.join()
        for pod in self.pods.values():
            pod.kill()

    def volume(self, claim):
        return make_volume(self.folder / "volumes" / claim["metadata"]["uid"])

    def pods_of(self, namespace):
        return {p.name: p for p in list(self.pods.values()) if p.namespace == namespace}

    def enable_ipv6(self):
        """Gives the script and the running pods an IPv6 address too."""
        call("ip", "address", "replace", "fd00:6::254/64", "dev", "hub", "nodad")
        self.families = {4, 6}
        for pod in list(self.pods.values()):
            pod.set_addresses(self.families)

    def _run(self):
        while not self._stopped.wait(0.3):
            with suppress(ApiError):
                self._sync()

    def _sync(self):
        lists = {k: self.plane.request("GET", f"/api/v1/{p}")["items"] for k, p in _KINDS.items()}
        objects = {
            (kind, item["metadata"]["namespace"], item["metadata"]["name"]): item
            for kind, items in lists.items()
            for item in items
        }
        for uid in self.pods.keys() - {pod["metadata"]["uid"] for pod in lists["pod"]}:
            self.pods[uid].kill()
            self.on_exit(self.pods[uid])
            self._places.append(self.pods.pop(uid).place)
        self._provision(lists["claim"], lists["pod"])
        for pod in lists["pod"]:
            if "nodeName" not in pod["spec"]:
                self._schedule(pod, objects)
            elif pod["metadata"]["uid"] not in self.pods:
                self.pods[pod["metadata"]["uid"]] = WorkerPod(self, pod, self._places.popleft())
        self._publish_names(objects)
        for pod in lists["pod"]:
            if not (own := self.pods.get(pod["metadata"]["uid"])):
                continue
            if "deletionTimestamp" not in pod["metadata"]:
                own.sync(objects)
                continue
            if not own.stop_deadline:
                self.on_stop(own)
            if own.stop():
                options = {"gracePeriodSeconds": 0, "preconditions": {"uid": own.uid}}
                self.plane.request("DELETE", path_of(pod, "pods"), options)

    def _provision(self, claims, pods):
        used = {
            (pod["metadata"]["namespace"], volume["persistentVolumeClaim"]["claimName"])
            for pod in pods
            for volume in pod["spec"]["volumes"]
            if "persistentVolumeClaim" in volume
        }
        for claim in claims:
            is_used = (claim["metadata"]["namespace"], claim["metadata"]["name"]) in used
            if claim["spec"].get("storageClassName") == LATE_CLASS and not is_used:
                continue
            size, status = claim["spec"]["resources"]["requests"], claim["status"]
            if status["phase"] != "Lost" and status.get("capacity") != size:
                path = path_of(claim, _KINDS["claim"]) + "/status"
                self.plane.request("PATCH", path, {"status": {"phase": "Bound", "capacity": size}})
        uids = {claim["metadata"]["uid"] for claim in claims}
        for folder in (self.folder / "volumes").iterdir():
            if folder.name not in uids:
                shutil.rmtree(folder)

    def _schedule(self, pod, objects):
        name, namespace = pod["metadata"]["name"], pod["metadata"]["namespace"]
        for volume in pod["spec"]["volumes"]:
            if source := volume.get("persistentVolumeClaim"):
                claim = objects.get(("claim", namespace, source["claimName"]))
                if not claim or "deletionTimestamp" in claim["metadata"]:
                    return
                if claim["status"]["phase"] != "Bound":
                    return
        # The worker has no labels.
        if name in self.unschedulable or pod["spec"].get("nodeSelector"):
            return
        zone = "abc"[
            int(pod["metadata"].get("labels", {}).get("apps.kubernetes.io/pod-index", 0)) % 3
        ]
        self.plane.request("PATCH", path_of(pod, "pods"), {"metadata": {"labels": {ZONE: zone}}})
        binding = {"metadata": {"name": name, "uid": pod["metadata"]["uid"]}}
        binding["target"] = {"kind": "Node", "name": "worker"}
        self.plane.request("POST", path_of(pod, "pods") + "/binding", binding)

    def _publish_names(self, objects):
        records = {}
        for own in self.pods.values():
            domain = own.pod["spec"].get("subdomain")
            service = objects.get(("service", own.namespace, domain), {}).get("spec", {})
            labels = own.pod["metadata"].get("labels", {}).items()
            if service.get("publishNotReadyAddresses") and service["selector"].items() <= labels:
                records[own.namespace, f"{own.name}.{domain}"] = own
        now = time.monotonic()
        if records != self._records[-1][1]:
            self._records.append((now, records))
        for viewer in self.pods.values():
            moment = now - self.dns_delay(viewer)
            seen = next((r for since, r in reversed(self._records) if since <= moment), {})
            lines = [""] * len(self.network.places)
            # A pod always knows its own name.
            own_record = {key: own for key, own in records.items() if own is viewer}
            for (namespace, name), own in (seen | own_record).items():
                short = name if namespace == viewer.namespace else ""
                lines[own.place] = f"{own.address} {name}.{namespace}.svc {short}"
            viewer.write_hosts("".join(f"{line:180}\n" for line in lines))
