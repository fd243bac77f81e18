# SPDX-License-Identifier: Apache-2.0
"""Clusters on a `Bench` that no KvdCluster owns: releases of the Helm chart, and the plain manifest."""

import environment
from managed_cluster import ManagedCluster

DEPLOY = environment.REPOSITORY / "deploy"


def helm(bench, *words, deploy=DEPLOY):
    """Installs or upgrades the release `kvd`."""
    command = ["upgrade", "--install", "kvd", deploy / "helm/kvd", "--timeout=5m"]
    bench.plane.run("helm", "-n", bench.namespace, *command, *words)


def apply_manifest(bench, edit=lambda text: text, deploy=DEPLOY):
    bench.put_secret("kvd", {"password": "p", "cluster-secret": "s" * 32})
    bench.kubectl("apply", "-f", "-", text=edit((deploy / "kubernetes.yaml").read_text()))
    cluster = ManagedCluster(bench)
    cluster.port = 6379
    return cluster
