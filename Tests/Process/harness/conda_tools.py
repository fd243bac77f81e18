# SPDX-License-Identifier: Apache-2.0
"""Programs that Debian lacks, taken from the PATH or installed once from conda-forge."""

import shutil
import subprocess

import environment
from script import Skipped

_PACKAGES = {
    "actionlint": "actionlint",
    "docker-compose": "docker-compose",
    "etcd": "etcd",
    "helm": "kubernetes-helm",
    "kube-apiserver": "kubernetes-server",
    "kube-controller-manager": "kubernetes-server",
    "kubectl": "kubernetes-client",
    "kvrocks": "kvrocks=2.14",
    "minio": "minio-server",
    "redis-server": "redis-server=8.8",
    "shellcheck": "shellcheck",
    "valkey-benchmark": "valkey-server=9.1",
    "valkey-cli": "valkey-server=9.1",
    "valkey-server": "valkey-server=9.1",
}


@environment.locked("conda")
def tool(name):
    """The path of a program. Installing it needs micromamba and the network."""
    if not shutil.which("micromamba"):
        if found := shutil.which(name):
            return found
        raise Skipped(f"install {name}, or micromamba to get it from conda-forge")
    prefix = environment.CACHE / f"conda-{_PACKAGES[name].replace('=', '-')}"
    if not (prefix / "bin" / name).exists():
        create = ["micromamba", "create", "-y", "-q", "-p", prefix, "-c", "conda-forge"]
        subprocess.run([*create, _PACKAGES[name]], check=True, stdin=subprocess.DEVNULL)
    return str(prefix / "bin" / name)
