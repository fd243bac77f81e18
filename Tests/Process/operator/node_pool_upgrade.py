# SPDX-License-Identifier: Apache-2.0
"""Evicting all pods as fast as the disruption budget allows costs no group its majority."""

# [test]
# topic = "operator"
# tier = "release"
# needs = ["binaries", "root", "micromamba"]
# seconds = 500

import _harness  # noqa: F401
from cluster import expect
from managed_cluster import ManagedCluster
from node_pool import budget, expect_no_eviction_without_a_link, upgrade_node_pool
from operator_bench import run_checks
from plain_releases import apply_manifest, helm

#: For slow links, in milliseconds.
ELECTION_TIMEOUT = 1000


def operator(bench):
    """The pods of a sharded KvdCluster return with empty volumes, and no write is lost."""
    settings = {"max-memory": "768mi", "election-timeout": ELECTION_TIMEOUT}
    cluster = ManagedCluster(bench).create(groups=4, settings=settings).wait()
    upgrade_node_pool(cluster)
    cluster.wait().expect_size(3)


def chart(bench):
    """The same holds for a sharded release of the Helm chart."""
    values = f"sharding.groups=4,proxy.enabled=true,settings.election-timeout={ELECTION_TIMEOUT}"
    helm(bench, "--wait", "--set", values)
    upgrade_node_pool(ManagedCluster(bench))


def manifest(bench):
    """The same holds for the unsharded cluster of the plain manifest."""
    upgrade_node_pool(apply_manifest(bench).wait_for_pods())


def operator_without_a_link(bench):
    """The operator closes the budget while a link between two followers is missing."""
    expect_no_eviction_without_a_link(ManagedCluster(bench).create().wait())


def chart_without_a_link(bench):
    """So does the chart's maintenance pod."""
    helm(bench, "--wait", "--set", "proxy.enabled=true")
    expect_no_eviction_without_a_link(ManagedCluster(bench))


def small_clusters(bench):
    """A single pod can be evicted, but not one of two."""
    cluster = ManagedCluster(bench).create(nodes=1).wait()
    expect(budget(cluster) == 1, "a single pod blocks drains")
    cluster.change(nodes=2).wait().wait("Evictable", "False", "cannot stop")
    expect(not cluster.evict(cluster.pods["kvd-1"]), "one of two voters was evicted")


CHECKS = [operator, chart, manifest, operator_without_a_link, chart_without_a_link, small_clusters]

if __name__ == "__main__":
    run_checks(__doc__, CHECKS)
