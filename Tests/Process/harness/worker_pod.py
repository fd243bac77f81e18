# SPDX-License-Identifier: Apache-2.0
"""One pod on the `Worker`: its volumes, its process, its readiness probe and its status."""

import base64
import os
import subprocess
import threading
import time

import kubelet
from control_plane import ADDRESS
from debian_root import call

#: The time between a container's exit and its next start, in seconds.
RESTART_DELAY = 1


def path_of(item, plural):
    return f"/api/v1/namespaces/{item['metadata']['namespace']}/{plural}/{item['metadata']['name']}"


def replace_file(path, content):
    if not path.exists() or path.read_bytes() != content:
        path.with_suffix(".new").write_bytes(content)
        path.with_suffix(".new").chmod(0o444)
        path.with_suffix(".new").rename(path)


def make_volume(folder):
    folder.mkdir(parents=True, exist_ok=True)
    os.chown(folder, 0, 6379)
    folder.chmod(0o2775)
    return folder


class WorkerPod:
    def __init__(self, worker, pod, place):
        self.worker, self.pod, self.place = worker, pod, place
        self.name, self.namespace = pod["metadata"]["name"], pod["metadata"]["namespace"]
        self.uid = pod["metadata"]["uid"]
        self.folder = make_volume(worker.folder / self.uid)
        # The others need IPv4 for the API server.
        families = worker.families | (set() if "subdomain" in pod["spec"] else {4})
        self.address = f"10.0.0.{place + 1}"
        if 6 in families:
            self.set_addresses(families)
            self.address = f"fd00:6::{place + 1}"
        self._hosts = None
        (self.folder / "hosts").touch(0o644)
        self.log = worker.folder / f"{self.namespace}.{self.name}.log"
        self.process, self.is_ready, self.stop_deadline = None, False, None
        self._containers = pod["spec"].get("initContainers", []) + pod["spec"]["containers"]
        self._stage, self._exit_code, self._next_start, self._reported = 0, None, 0, None

    @property
    def is_running(self):
        return self.process is not None and self.process.poll() is None

    @property
    def has_ended(self):
        """True if the pod belongs to a Job, and has run."""
        return self.pod["spec"]["restartPolicy"] == "Never" and self._exit_code is not None

    def in_network(self, *words, **options):
        """Runs a command of this machine in the pod's network namespace."""
        place = self.worker.network.places[self.place]
        return call("nsenter", f"--net=/proc/{place.pid}/ns/net", *words, **options)

    def set_addresses(self, families):
        self.in_network(
            "ip", "address", "replace", f"fd00:6::{self.place + 1}/64", "dev", "eth0", "nodad"
        )
        if 4 in families:
            self.in_network(
                "ip", "address", "replace", f"10.0.0.{self.place + 1}/24", "dev", "eth0"
            )
        else:
            self.in_network("ip", "-4", "address", "flush", "dev", "eth0")

    def write_hosts(self, text):
        # The pod has mounted the file, so it is changed in place, and no line moves.
        if text != self._hosts:
            with open(self.folder / "hosts", "r+") as file:
                file.write(text)
            self._hosts = text

    def sync(self, objects):
        """Starts or restarts the next container, and reports the status."""
        if self.process and not self.is_running:
            self._exit_code, self.process, self.is_ready = self.process.returncode, None, False
            self._next_start = time.monotonic() + RESTART_DELAY
            if self._exit_code == 0 and self._stage < len(self._containers) - 1:
                self._stage, self._exit_code = self._stage + 1, None
        container = self._containers[self._stage]
        reason = "PodInitializing" if self._exit_code is None else "CrashLoopBackOff"
        try:
            volumes = {v["name"]: self._volume(v, objects) for v in self.pod["spec"]["volumes"]}
            variables = self._variables(container, objects)
        except KeyError:
            reason = "ContainerCreating"
        else:
            if container["image"] not in self.worker.images:
                reason = "ImagePullBackOff"
            elif not self.process and not self.has_ended and time.monotonic() >= self._next_start:
                self._start(container, volumes, variables)
        self._report(reason)

    def stop(self):
        """Sends SIGTERM, and SIGKILL after the grace period. Returns True once the process is gone."""
        if self.is_running and not self.stop_deadline:
            grace = self.pod["spec"]["terminationGracePeriodSeconds"]
            self.stop_deadline = time.monotonic() + grace
            self.process.terminate()
        elif self.is_running and time.monotonic() > self.stop_deadline:
            self.kill()
        return not self.is_running

    def kill(self):
        if process := self.process:
            process.kill()
            process.wait()

    def renew_token(self, **spec):
        account = self.pod["spec"]["serviceAccountName"]
        path = f"/api/v1/namespaces/{self.namespace}/serviceaccounts/{account}/token"
        token = self.worker.plane.request("POST", path, {"spec": spec})["status"]["token"]
        replace_file(self.folder / "account/token", token.encode())

    def _volume(self, volume, objects):
        if claim := volume.get("persistentVolumeClaim"):
            return self.worker.volume(objects["claim", self.namespace, claim["claimName"]])
        folder = make_volume(self.folder / ("account" if "projected" in volume else volume["name"]))
        if secret := volume.get("secret"):
            data = objects["secret", self.namespace, secret["secretName"]]["data"]
            paths = {item["key"]: item["path"] for item in secret.get("items", [])}
            for key in data.keys() & (paths or data).keys():
                replace_file(folder / paths.get(key, key), base64.b64decode(data[key]))
        elif "projected" in volume and not (folder / "token").exists():
            authority = self.worker.plane.folder / "apiserver.crt"
            replace_file(folder / "ca.crt", authority.read_bytes())
            replace_file(folder / "namespace", self.namespace.encode())
            self.renew_token()
        return folder

    def _variables(self, container, objects):
        variables = {}
        for source in container.get("envFrom", []):
            name = source["configMapRef"]["name"]
            variables |= objects["configmap", self.namespace, name]["data"]
        variables |= kubelet.container_variables(self.pod, container, [])
        return variables | {"KUBERNETES_SERVICE_HOST": ADDRESS, "KUBERNETES_SERVICE_PORT": "6443"}

    def _start(self, container, volumes, variables):
        worker, security = self.worker, self.pod["spec"]["securityContext"]
        mounts = {"/etc/hosts": self.folder / "hosts"} | worker.images[container["image"]]
        read_only = ["/"] if container["securityContext"].get("readOnlyRootFilesystem") else []
        for mount in container["volumeMounts"]:
            # /var/run is an absolute link, which would lead out of the image's directory.
            path = mount["mountPath"].replace("/var/run/", "/run/")
            mounts[path] = volumes[mount["name"]]
            read_only += [path] if mount.get("readOnly") else []
        sandbox = worker.image.sandbox(
            variables,
            user=f"{security['runAsUser']}:{security['runAsGroup']}",
            mounts=mounts,
            read_only=read_only,
            hostname=self.name,
            network=worker.network.places[self.place],
        )
        words = container.get("command", worker.image.entrypoint) + container.get("args", [])
        command = worker.image.root.command(
            [kubelet.expanded(w, variables) for w in words], sandbox
        )
        # With a session of its own, it gets its own share of the CPU, as a container does.
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(
                command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True
            )
        if "readinessProbe" in container:
            threading.Thread(
                target=self._probe, args=(container, self.process, sandbox), daemon=True
            ).start()
        else:
            self.is_ready = container is self._containers[-1]

    def _probe(self, container, process, sandbox):
        def passes():
            if action := container["readinessProbe"].get("exec"):
                command = self.worker.image.root.command(action["command"], sandbox)
                return subprocess.run(command, capture_output=True, check=False).returncode == 0
            return kubelet.passes(container, "readinessProbe", self.address, 1)

        failures, pause = 0, 2 if "exec" in container["readinessProbe"] else 0.3
        while process.poll() is None:
            if passes():
                failures, self.is_ready = 0, process is self.process
            elif (failures := failures + 1) >= container["readinessProbe"]["failureThreshold"]:
                self.is_ready &= self.name in self.worker.always_ready
            time.sleep(2 if self.is_ready else pause)

    def _report(self, reason):
        statuses = []
        for stage, container in enumerate(self._containers):
            status = {"name": container["name"], "image": container["image"], "imageID": ""}
            status |= {"ready": self.is_ready, "restartCount": 0}
            if stage < self._stage:
                status["state"] = {"terminated": {"exitCode": 0}}
            elif stage > self._stage:
                status["state"] = {"waiting": {"reason": "PodInitializing"}}
            else:
                status["state"] = (
                    {"running": {}} if self.process else {"waiting": {"reason": reason}}
                )
                if self._exit_code is not None:
                    code = self._exit_code if self._exit_code >= 0 else 128 - self._exit_code
                    status["lastState"] = {"terminated": {"exitCode": code}}
            statuses.append(status)
        has_started = self._stage == len(statuses) - 1 and (self.process or self._next_start)
        status = {
            "phase": "Running" if has_started else "Pending",
            "podIP": self.address,
            "conditions": [{"type": "Ready", "status": str(self.is_ready)}],
            "initContainerStatuses": statuses[:-1],
            "containerStatuses": statuses[-1:],
        }
        if self.has_ended:
            status["phase"] = "Failed" if self._exit_code else "Succeeded"
            statuses[-1]["state"] = statuses[-1].pop("lastState")
        if status != self._reported:
            patch = {"metadata": {"uid": self.uid}, "status": status}
            self.worker.plane.request("PATCH", path_of(self.pod, "pods") + "/status", patch)
            self._reported = status
