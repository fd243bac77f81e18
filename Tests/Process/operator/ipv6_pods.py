# SPDX-License-Identifier: Apache-2.0
"""Pods of the operator, the Helm chart and the plain manifest work with only an IPv6 address, or with both kinds."""

# [test]
# topic = "operator"
# tier = "release"
# needs = ["binaries", "root", "micromamba"]
# seconds = 120

import socket

import _harness  # noqa: F401
from cluster import expect
from managed_cluster import ManagedCluster
from operator_bench import run_checks
from plain_releases import apply_manifest, helm

PORTS = (6379, 7379, 8080, 26379)


def use_families(bench, *families):
    bench.wait("the operator runs", lambda: bench.operators)
    bench.worker.enable_ipv6()
    bench.worker.families = set(families)


def expect_ipv6_only(cluster):
    cluster.wait_for_pods().fill().verify()
    for pod in cluster.pods.values():
        expect(not pod.in_network("ip", "-4", "address", "show", "eth0"), "the pod has IPv4")
        for port in PORTS:
            socket.create_connection((pod.address, port), 10).close()


def operator(bench):
    """A sharded KvdCluster forms, serves and grows over IPv6."""
    use_families(bench, 6)
    cluster = ManagedCluster(bench).create(nodes=2, groups=2).wait()
    expect_ipv6_only(cluster.change(nodes=3).wait())


def chart(bench):
    """A release of the chart serves over IPv6."""
    use_families(bench, 6)
    helm(bench, "--wait", "--set", "proxy.enabled=true")
    expect_ipv6_only(ManagedCluster(bench))


def manifest(bench):
    """So does the plain manifest."""
    use_families(bench, 6)
    expect_ipv6_only(apply_manifest(bench))


def dual_stack(bench):
    """A pod with both kinds of address takes connections at both."""
    use_families(bench, 4, 6)
    cluster = ManagedCluster(bench).create(nodes=1).wait().fill()
    (pod,) = cluster.pods.values()
    pod.address = f"10.0.0.{pod.place + 1}"
    cluster.verify()


if __name__ == "__main__":
    run_checks(__doc__, [operator, chart, manifest, dual_stack])
