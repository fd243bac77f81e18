# SPDX-License-Identifier: Apache-2.0
"""A private Kubernetes control plane: etcd, the API server and some controllers."""

import http.client
import json
import os
import secrets
import ssl
import subprocess
import threading
from contextlib import contextmanager

from cluster import Failure, expect, wait_until
from conda_tools import tool
from debian_root import call

TOOLS = ("etcd", "kube-apiserver", "kube-controller-manager", "kubectl", "helm")
_ETCD = "http://127.0.0.1:2379"
#: Where pods reach the API server.
ADDRESS = "10.0.0.254"
_AUDIT_POLICY = """
apiVersion: audit.k8s.io/v1
kind: Policy
omitStages: [RequestReceived]
rules: [{level: Metadata, userGroups: ["system:serviceaccounts"]}]
"""
#: Stands in for one of the Prometheus Operator's definitions, without its schema.
_MONITOR_DEFINITION = """
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: PLURAL.monitoring.coreos.com}
spec:
  group: monitoring.coreos.com
  scope: Namespaced
  names: {kind: KIND, plural: PLURAL}
  versions:
    - name: v1
      served: true
      storage: true
      schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}
"""


class ApiError(Failure):
    """The API server has refused a request, or has not answered."""


class ControlPlane:
    """Runs kubectl and helm against the private API server, whatever the user's kubeconfig is."""

    def __init__(self, folder, token):
        self.folder, self.processes = folder, {}
        self._token, self._local = token, threading.local()
        self.variables = {"HOME": str(folder), "PATH": os.environ["PATH"]}
        self.variables["KUBECONFIG"] = str(folder / "kubeconfig")

    def start(self, name, flags):
        command = ["setpriv", "--pdeathsig", "KILL", tool(name), *flags.split()]
        with open(self.folder / f"{name}.log", "ab") as log:
            self.processes[name] = subprocess.Popen(
                command, cwd=self.folder, env=self.variables, stdout=log, stderr=log
            )

    def stop(self, name):
        process = self.processes.pop(name)
        process.kill()
        process.wait()

    def start_api_server(self):
        def is_ready():
            for name, process in self.processes.items():
                expect(process.poll() is None, (self.folder / f"{name}.log").read_text()[-1500:])
            return self.attempt("kubectl", "get", "--raw=/readyz").returncode == 0

        self.start(
            "kube-apiserver",
            f"--etcd-servers={_ETCD} --bind-address={ADDRESS} --advertise-address={ADDRESS}"
            " --cert-dir=. --token-auth-file=tokens --authorization-mode=RBAC"
            " --service-account-issuer=https://127.0.0.1 --service-account-key-file=accounts.key"
            " --service-account-signing-key-file=accounts.key"
            " --service-cluster-ip-range=10.96.0.0/24"
            " --audit-policy-file=audit.yaml --audit-log-path=audit.log",
        )
        wait_until("the API server is ready", is_ready, 180, 1)

    def request(self, method, path, body=None):
        """Calls the API without kubectl, which is slow to start. A PATCH is a merge patch."""
        if not hasattr(self._local, "connection"):
            context = ssl.create_default_context(cafile=self.folder / "apiserver.crt")
            self._local.connection = http.client.HTTPSConnection(
                ADDRESS, 6443, timeout=30, context=context
            )
        kind = "merge-patch+json" if method == "PATCH" else "json"
        headers = {"Authorization": f"Bearer {self._token}", "Content-Type": f"application/{kind}"}
        # The server closes idle connections.
        for is_last in (False, True):
            try:
                self._local.connection.request(method, path, body and json.dumps(body), headers)
                response = self._local.connection.getresponse()
                text = response.read().decode()
                break
            except (OSError, http.client.HTTPException) as error:
                self._local.connection.close()
                if is_last:
                    raise ApiError(f"{method} {path}: {error}") from error
        if response.status >= 300:
            raise ApiError(f"{method} {path}: {text}")
        return json.loads(text)

    def audit(self):
        """The requests of service accounts so far."""
        return list(map(json.loads, (self.folder / "audit.log").read_text().split("\n")[:-1]))

    def attempt(self, program, *words, text=""):
        strict = ["--warnings-as-errors"] if program == "kubectl" else []
        command = [tool(program), *strict, *words]
        return subprocess.run(
            command, env=self.variables, input=text, capture_output=True, text=True, check=False
        )

    def run(self, program, *words, text=""):
        """The output of a command that must succeed without a warning."""
        done = self.attempt(program, *words, text=text)
        expect(
            done.returncode == 0 and not done.stderr,
            f"{program} {' '.join(map(str, words))}: {done.stdout}{done.stderr}",
        )
        return done.stdout

    def items(self, namespace, kinds):
        return json.loads(self.run("kubectl", "-n", namespace, "get", kinds, "-o", "json"))["items"]

    def define_monitor(self, kind):
        text = _MONITOR_DEFINITION.replace("KIND", kind).replace("PLURAL", f"{kind.lower()}s")
        self.run("kubectl", "create", "-f", "-", text=text)

    def restricted_namespace(self, name):
        labels = {f"pod-security.kubernetes.io/{m}": "restricted" for m in ("enforce", "warn")}
        namespace = {"apiVersion": "v1", "kind": "Namespace"}
        namespace["metadata"] = {"name": name, "labels": labels}
        self.run("kubectl", "create", "-f", "-", text=json.dumps(namespace))
        wait_until("a service account", lambda: self.items(name, "serviceaccounts"), 120, 0.5)


@contextmanager
def control_plane(folder, controllers="statefulset,job,serviceaccount"):
    """Starts the servers at their usual ports, so the script needs a `Network` of its own."""
    folder.mkdir()
    token = secrets.token_hex(16)
    (folder / "tokens").write_text(f"{token},admin,admin,system:masters\n")
    call("openssl", "genrsa", "-out", folder / "accounts.key", "2048")
    cluster = {"server": f"https://{ADDRESS}:6443", "certificate-authority": "apiserver.crt"}
    config = {
        "apiVersion": "v1",
        "kind": "Config",
        "clusters": [{"name": "test", "cluster": cluster}],
        "users": [{"name": "test", "user": {"token": token}}],
        "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
        "current-context": "test",
    }
    (folder / "kubeconfig").write_text(json.dumps(config))
    (folder / "kubeconfig").chmod(0o600)
    (folder / "audit.yaml").write_text(_AUDIT_POLICY)
    plane = ControlPlane(folder, token)
    try:
        plane.start("etcd", f"--listen-client-urls={_ETCD} --advertise-client-urls={_ETCD}")
        plane.start_api_server()
        plane.start(
            "kube-controller-manager",
            "--kubeconfig=kubeconfig --leader-elect=false --secure-port=0"
            f" --controllers={controllers}",
        )
        yield plane
    finally:
        for name in list(plane.processes):
            plane.stop(name)
