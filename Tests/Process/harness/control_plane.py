# SPDX-License-Identifier: Apache-2.0
"""A private Kubernetes control plane on loopback: etcd, the API server and some controllers."""

import json
import os
import secrets
import subprocess
from contextlib import contextmanager

from cluster import expect, wait_until
from conda_tools import tool
from debian_root import call

TOOLS = ("etcd", "kube-apiserver", "kube-controller-manager", "kubectl", "helm")
_ETCD = "http://127.0.0.1:2379"


class ControlPlane:
    """Runs kubectl and helm against the private API server, whatever the user's kubeconfig is."""

    def __init__(self, folder):
        self.variables = {"HOME": str(folder), "PATH": os.environ["PATH"]}
        self.variables["KUBECONFIG"] = str(folder / "kubeconfig")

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

    def restricted_namespace(self, name):
        labels = {f"pod-security.kubernetes.io/{m}": "restricted" for m in ("enforce", "warn")}
        namespace = {"apiVersion": "v1", "kind": "Namespace"}
        namespace["metadata"] = {"name": name, "labels": labels}
        self.run("kubectl", "create", "-f", "-", text=json.dumps(namespace))
        wait_until("a service account", lambda: self.items(name, "serviceaccounts"), 120, 0.5)


@contextmanager
def control_plane(folder):
    """Starts the servers at their usual ports, so the script needs its own network namespace."""
    folder.mkdir()
    token = secrets.token_hex(16)
    (folder / "tokens").write_text(f"{token},admin,admin,system:masters\n")
    call("openssl", "genrsa", "-out", folder / "accounts.key", "2048")
    cluster = {"server": "https://127.0.0.1:6443", "certificate-authority": "apiserver.crt"}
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
    plane = ControlPlane(folder)
    processes = {}

    def start(name, flags):
        command = ["setpriv", "--pdeathsig", "KILL", tool(name), *flags.split()]
        with open(folder / f"{name}.log", "wb") as log:
            processes[name] = subprocess.Popen(
                command, cwd=folder, env=plane.variables, stdout=log, stderr=log
            )

    def is_ready():
        for name, process in processes.items():
            expect(process.poll() is None, (folder / f"{name}.log").read_text()[-1500:])
        return plane.attempt("kubectl", "get", "--raw=/readyz").returncode == 0

    try:
        start("etcd", f"--listen-client-urls={_ETCD} --advertise-client-urls={_ETCD}")
        start(
            "kube-apiserver",
            f"--etcd-servers={_ETCD} --bind-address=127.0.0.1 --advertise-address=10.0.0.254"
            " --cert-dir=. --token-auth-file=tokens --authorization-mode=RBAC"
            " --service-account-issuer=https://127.0.0.1 --service-account-key-file=accounts.key"
            " --service-account-signing-key-file=accounts.key"
            " --service-cluster-ip-range=10.96.0.0/24",
        )
        wait_until("the API server is ready", is_ready, 180, 1)
        start(
            "kube-controller-manager",
            "--kubeconfig=kubeconfig --leader-elect=false --secure-port=0"
            " --controllers=statefulset,job,serviceaccount",
        )
        yield plane
    finally:
        for process in processes.values():
            process.kill()
            process.wait()
