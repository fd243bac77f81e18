# SPDX-License-Identifier: Apache-2.0
"""A private Kubernetes cluster in which the Helm chart has installed kvd-operator."""

import base64
import json
import random
import re
import tempfile
import threading
import time
from contextlib import contextmanager
from pathlib import Path

import environment
from cluster import binary, expect, wait_until
from conda_tools import tool
from control_plane import TOOLS, control_plane
from debian_root import call
from image import Image
from namespaces import Network
from script import run, say
from worker import Worker

CHARTS = environment.REPOSITORY / "deploy/helm"
#: Two names of the build under test.
IMAGE, NEXT_IMAGE = "localhost/kvd:dev", "localhost/kvd:next"
SYSTEM = "kvd-system"
_CONTROLLERS = "statefulset,job,serviceaccount,deployment,replicaset,garbagecollector,pvc-protection,disruption"
_STORAGE_CLASSES = """
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: standard, annotations: {storageclass.kubernetes.io/is-default-class: "true"}}
provisioner: worker
allowVolumeExpansion: true
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: fixed}
provisioner: worker
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: late}
provisioner: worker
volumeBindingMode: WaitForFirstConsumer
"""


def runtime_mounts(*programs):
    """The shared Swift runtime, for programs that do not have it linked in."""
    return {path: path for path in re.findall(r"=> (\S+)/libswiftCore", call("ldd", *programs))}


class Bench:
    def __init__(self, plane, worker):
        self.plane, self.worker, self.folder = plane, worker, worker.folder
        self.namespace = "default"

    def kubectl(self, *words, text=""):
        return self.plane.run("kubectl", "-n", self.namespace, *words, text=text)

    def items(self, plural):
        """The namespace's objects of the core API, by name."""
        found = self.plane.request("GET", f"/api/v1/namespaces/{self.namespace}/{plural}")
        return {item["metadata"]["name"]: item for item in found["items"]}

    def uids(self, plural):
        return {name: item["metadata"]["uid"] for name, item in self.items(plural).items()}

    def delete(self, plural, *names):
        """Deletes objects that a controller may recreate. kubectl can wait forever for those."""
        uids = self.uids(plural)
        old = {uids[name] for name in names}
        self.kubectl("delete", plural, *names, "--wait=false")
        self.wait(f"{names} are gone", lambda: old.isdisjoint(self.uids(plural).values()))

    def put_secret(self, name, files):
        data = {key: base64.b64encode(text.encode()).decode() for key, text in files.items()}
        secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name}, "data": data}
        self.kubectl("apply", "--server-side", "-f", "-", text=json.dumps(secret))

    def install(self, **values):
        """Installs or upgrades the operator."""
        settings = ",".join(f"{k}={v}" for k, v in ({"leaseSeconds": 10} | values).items())
        command = ["upgrade", "--install", "kvd-operator", CHARTS / "kvd-operator"]
        self.plane.run("helm", "-n", SYSTEM, *command, "--set", settings)

    def wait(self, what, condition, timeout=180):
        def check():
            expect(self.worker.thread.is_alive(), "the worker has failed")
            return condition()

        return wait_until(what, check, timeout, 0.2)

    @property
    def operators(self):
        return [pod for pod in self.worker.pods_of(SYSTEM).values() if pod.is_running]

    @contextmanager
    def operator_kills(self):
        """Kills the operator at random times, and often just after it has taken a step."""
        stopped, kills = threading.Event(), []

        def kill():
            while not stopped.wait(0.05):
                for pod in self.operators:
                    deadline = time.monotonic() + random.uniform(0.1, 10)
                    steps = pod.log.read_text().count("cluster changed") + random.randint(1, 3)
                    while time.monotonic() < deadline and not stopped.wait(0.01):
                        if pod.log.read_text().count("cluster changed") >= steps:
                            break
                    pod.kill()
                    kills.append(pod.name)

        thread = threading.Thread(target=kill, daemon=True)
        thread.start()
        try:
            yield kills
        finally:
            stopped.set()
            thread.join()

    def run_check(self, check):
        """Runs a check in a namespace of its own."""
        start, self.namespace = time.monotonic(), check.__name__.replace("_", "-")
        self.plane.restricted_namespace(self.namespace)
        try:
            check(self)
        except BaseException:
            for namespace, length in ((self.namespace, 1200), (SYSTEM, 5000)):
                for log in sorted(self.folder.glob(f"{namespace}.*.log")):
                    say(f"---- {log.name}\n{log.read_text()[-length:]}")
            say(self.plane.attempt("kubectl", "get", "-A", "kvd,pods", "-o", "wide").stdout)
            raise
        self.kubectl("delete", "kvd,statefulsets,deployments", "--all")
        say(f"{check.__doc__} ({time.monotonic() - start:.0f} s)")


@contextmanager
def operator_bench():
    for name in TOOLS:
        tool(name)
    environment.require_tools("openssl")
    with tempfile.TemporaryDirectory(prefix="kvd-operator-") as name:
        folder = Path(name)
        image = Image(folder / "image", Path(binary("kvd")).parent)
        with (
            Network(30) as network,
            control_plane(folder / "plane", _CONTROLLERS) as plane,
            Worker(plane, image, network, folder / "worker") as worker,
        ):
            mounts = runtime_mounts(*map(binary, ("kvd", "kvcli", "kvd-operator")))
            worker.images |= {IMAGE: mounts, NEXT_IMAGE: mounts}
            plane.run("kubectl", "create", "-f", "-", text=_STORAGE_CLASSES)
            plane.restricted_namespace(SYSTEM)
            bench = Bench(plane, worker)
            bench.install()
            yield bench


def run_checks(description, checks, prepare=lambda: None):
    """Runs a script's checks. `prepare` runs first, while downloads are still possible."""
    names = {check.__name__: check for check in checks}

    def body(options):
        prepare()
        with operator_bench() as bench:
            for name in options.only or names:
                bench.run_check(names[name])

    def options(parser):
        parser.add_argument("--only", action="append", choices=names)

    run(description, body, options, limit=1800)
