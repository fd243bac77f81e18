# SPDX-License-Identifier: Apache-2.0
"""Runs the API server's pods from the image, with what a kubelet and cluster DNS would give them.

That is: variables, volumes, user, host name, DNS names, memory limit and probes. Images are not
pulled, seccomp is not applied, and no status is reported.
"""

import base64
import http.client
import os
import re
import shutil
import ssl
from contextlib import ExitStack, suppress

from cluster import expect, wait_until
from debian_root import Process, call
from image import cgroup_mounts

_UNITS = {"Mi": 1 << 20, "Gi": 1 << 30}


class Kubelet(ExitStack):
    """Runs the pods of one namespace. Used in a `with` statement, whose end kills them."""

    def __init__(self, plane, namespace, image, network, folder):
        super().__init__()
        self.plane, self.namespace, self.image = plane, namespace, image
        self.network, self.folder = network, folder
        self.pods, self.processes, self.addresses = {}, {}, {}
        folder.mkdir()
        (folder / "hosts").write_text("127.0.0.1 localhost\n")

    def wait_for_pods(self, prefix, count):
        """The names of pods that the controllers have created and admission has accepted."""

        def created():
            pods = self.plane.items(self.namespace, "pods")
            self.pods = {pod["metadata"]["name"]: pod for pod in pods}
            names = [name for name in self.pods if re.fullmatch(rf"{prefix}-[a-z0-9]+", name)]
            return names if len(names) == count else None

        return wait_until(f"{count} pods named {prefix}-…", created, 60, 0.5)

    def claim(self, name):
        """The directory of a volume claim."""
        return self.folder / "claims" / name

    def start(self, name):
        """Runs a pod's init containers and starts its main container."""
        pod = self.pods[name]
        for container in pod["spec"].get("initContainers", []):
            call(*self.image.root.command(*self._prepare(pod, container)))
        words, sandbox = self._prepare(pod, pod["spec"]["containers"][0])
        process = Process(self.image.root, words, sandbox, self.folder / f"{name}.log")
        self.processes[name] = self.enter_context(process)
        return process

    def execute(self, name, *words):
        """Like `kubectl exec`."""
        _, sandbox = self._prepare(self.pods[name], self.pods[name]["spec"]["containers"][0])
        return call(*self.image.root.command(words, sandbox))

    def wait_ready(self, names):
        for name in names:
            for probe in ("startupProbe", "readinessProbe", "livenessProbe"):
                wait_until(f"{probe} of {name}", lambda n=name, p=probe: self._probe(n, p), 60, 0.2)

    def _probe(self, name, kind):
        self.processes[name].has_logged("")
        return passes(self.pods[name]["spec"]["containers"][0], kind, self.addresses[name], 5)

    def _prepare(self, pod, container):
        name, spec = pod["metadata"]["name"], pod["spec"]
        objects = self.plane.items(self.namespace, "services,secrets,persistentvolumeclaims")
        objects = {(item["kind"], item["metadata"]["name"]): item for item in objects}
        services = [item for (kind, _), item in objects.items() if kind == "Service"]
        hostname = spec.get("hostname", name)
        self._register(pod, services)
        variables = {"HOSTNAME": hostname} | container_variables(pod, container, services)
        security = spec["securityContext"]
        volumes = {volume["name"]: volume for volume in spec["volumes"]}
        mounts = {"/etc/hosts": self.folder / "hosts"}
        read_only = ["/"] if container["securityContext"].get("readOnlyRootFilesystem") else []
        for mount in container["volumeMounts"]:
            volume = volumes[mount["name"]]
            mounts[mount["mountPath"]] = self._volume(name, volume, objects, security["fsGroup"])
            read_only += [mount["mountPath"]] if mount.get("readOnly") else []
        if limit := container["resources"].get("limits", {}).get("memory"):
            memory = int(limit[:-2]) * _UNITS[limit[-2:]]
            mounts |= cgroup_mounts(self.folder / name / "cgroup", memory)
        sandbox = self.image.sandbox(
            variables,
            user=f"{security['runAsUser']}:{security['runAsGroup']}",
            mounts=mounts,
            read_only=read_only,
            hostname=hostname,
            network=self.network.places[list(self.addresses).index(name)],
        )
        words = container.get("command", self.image.entrypoint) + container.get("args", [])
        return [expanded(word, variables) for word in words], sandbox

    def _register(self, pod, services):
        """Gives a new pod an address, and the DNS names of the Services that select it."""
        name, spec = pod["metadata"]["name"], pod["spec"]
        if name in self.addresses:
            return
        self.addresses[name] = f"10.0.0.{len(self.addresses) + 1}"
        hosts = []
        for service in services:
            if service["spec"]["selector"].items() <= pod["metadata"]["labels"].items():
                expect("ports" in spec["containers"][0], f"a Service selects {name}")
                hosts.append(service["metadata"]["name"])
                is_early = service["spec"].get("publishNotReadyAddresses")
                if spec["subdomain"] == service["metadata"]["name"] and is_early:
                    hosts.append(f"{spec['hostname']}.{spec['subdomain']}")
        suffixes = ["", *(f".{self.namespace}{end}" for end in ("", ".svc", ".svc.cluster.local"))]
        with open(self.folder / "hosts", "a") as file:
            file.writelines(f"{self.addresses[name]} {h}{s}\n" for h in hosts for s in suffixes)

    def _volume(self, pod, volume, objects, group):
        if claim := volume.get("persistentVolumeClaim", {}).get("claimName"):
            expect(("PersistentVolumeClaim", claim) in objects, f"there is no claim {claim}")
            folder = self.claim(claim)
            # A new ext4 volume is not empty.
            (folder / "lost+found").mkdir(mode=0o700, parents=True, exist_ok=True)
            shutil.chown(folder, 0, group)
            folder.chmod(0o2775)
            return folder
        source = volume["secret"]
        data = objects["Secret", source["secretName"]]["data"]
        folder = self.folder / pod / volume["name"]
        folder.mkdir(parents=True, exist_ok=True)
        for item in source.get("items") or [{"key": key, "path": key} for key in data]:
            if not (path := folder / item["path"]).exists():
                path.write_bytes(base64.b64decode(data[item["key"]]))
                os.chown(path, 0, group)
                path.chmod(source["defaultMode"])
        return folder


def passes(container, kind, address, timeout):
    """Whether one of a container's HTTP probes succeeds."""
    probe = container[kind]["httpGet"]
    port = next(p["containerPort"] for p in container["ports"] if p["name"] == probe["port"])
    connection = http.client.HTTPConnection(address, port, timeout=timeout)
    if probe["scheme"] == "HTTPS":
        # A kubelet does not verify the certificate.
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        connection = http.client.HTTPSConnection(address, port, timeout=timeout, context=context)
    with suppress(OSError, http.client.HTTPException):
        connection.request("GET", probe["path"])
        return connection.getresponse().status == 200
    return False


def container_variables(pod, container, services):
    api = {"clusterIP": "10.96.0.1", "ports": [{"name": "https", "port": 443}]}
    variables = _service_links("kubernetes", api)
    for service in services if pod["spec"]["enableServiceLinks"] else []:
        if service["spec"]["clusterIP"] != "None":
            variables |= _service_links(service["metadata"]["name"], service["spec"])
    for entry in container.get("env", []):
        if "valueFrom" in entry:
            path = entry["valueFrom"]["fieldRef"]["fieldPath"]
            section, key, label = re.fullmatch(r"(\w+)\.(\w+)(?:\['(.+)'\])?", path).groups()
            variables[entry["name"]] = (
                pod[section][key].get(label, "") if label else pod[section][key]
            )
        else:
            variables[entry["name"]] = expanded(entry.get("value", ""), variables)
    return variables


def _service_links(name, spec):
    host, first = spec["clusterIP"], spec["ports"][0]["port"]
    links = {"SERVICE_HOST": host, "SERVICE_PORT": first, "PORT": f"tcp://{host}:{first}"}
    for port in spec["ports"]:
        number = port["port"]
        links[f"SERVICE_PORT_{port['name']}"] = number
        links[f"PORT_{number}_TCP"] = f"tcp://{host}:{number}"
        for key, value in (("PROTO", "tcp"), ("PORT", number), ("ADDR", host)):
            links[f"PORT_{number}_TCP_{key}"] = value
    return {f"{name}_{key}".upper().replace("-", "_"): str(value) for key, value in links.items()}


def expanded(text, variables):
    return re.sub(r"\$\((\w+)\)", lambda match: variables.get(match[1], match[0]), text)
