# SPDX-License-Identifier: Apache-2.0
"""Lets a test that knows nothing of slots run on a sharded cluster."""

import os
import re
from contextlib import closing
from http.client import HTTPConnection
from pathlib import Path
from typing import Self

from cluster import Cluster, Member, expect, free_ports, wait_until
from script import say
from sharded import TIMEOUT, Sharded, why_not_ready

IS_SHARDED = os.environ.get("KVD_TESTS_SHARDED") == "1"


class Proxied(Sharded):
    """Each node's `client_port` is its proxy port. `leader()` is the directory's leader."""

    def configure(self, member: Member) -> None:
        member.cluster_environment |= self._settings
        if not member.contacts:
            member.cluster_environment["KVD_GROUPS"] = str(self._initial_groups)
        if member.direct_port is None:
            member.direct_port, member.http_port = free_ports(2)
        self._proxy_ports[member] = member.client_port

    def newcomer(self, client_port: int, peer_port: int) -> Member:
        member = super().newcomer(client_port, peer_port)
        self.configure(member)
        return member

    def start(self, timeout: float = TIMEOUT) -> Self:
        super().start(timeout)
        self.wait_caught_up(timeout)
        return self

    def wait_caught_up(self, timeout: float = TIMEOUT) -> None:
        """Until its replicas serve, a node forwards writes, and a kill leaves those in doubt."""
        super().wait_caught_up(timeout)
        wait_until("all replicas serve", lambda: not any(map(why_not_ready, self.alive)), timeout)

    def wait_equal(self, timeout: float = TIMEOUT) -> tuple[int, str]:
        self.wait_replicas_equal(among=self.alive)
        return super().wait_equal(timeout)


def any_cluster(size: int = 3, folder: Path | None = None) -> Cluster:
    """Every member holds three groups if the `sharded` setting is on."""
    if not IS_SHARDED:
        return Cluster(size, folder)
    say("sharded: three groups behind the proxy ports")
    return Proxied(size, folder=folder, election_timeout=300, replicas=size)


def group_count(if_sharded: int = 3) -> int:
    """The number of groups, for a test that builds its own clusters."""
    return if_sharded if IS_SHARDED else 1


def leader_of(cluster: Cluster, key: str) -> Member:
    """The member that leads the key's group."""
    if not isinstance(cluster, Sharded):
        return cluster.leader()
    cluster.settle()
    return cluster.node(wait_until("a leader", lambda: cluster.owner(key).leader, TIMEOUT))


def raft_values(member: Member, name: str) -> list[int]:
    """A number such as `last_index`, for each of the member's groups that hold keys.

    In a sharded cluster, it can be half a second old.
    """
    if member.direct_port is None:
        return [int(member.info()[f"raft_{name}"])]
    with closing(HTTPConnection(member.host, member.http_port, 15)) as connection:
        connection.request("GET", "/metrics")
        text = connection.getresponse().read().decode()
    values = re.findall(rf'^raft_group_{name}{{group="[1-9]\d*"}} (\d+)$', text, re.MULTILINE)
    expect(values, f"member {member.id} does not report raft_group_{name}")
    return [int(value) for value in values]


def save_snapshots(cluster: Cluster) -> None:
    """Has every member write a snapshot of each group that holds keys."""
    groups = [group.id for group in cluster.groups()] if isinstance(cluster, Sharded) else [None]
    for member in cluster.members:
        with member.connect(30) as connection:
            for group in groups:
                if group is not None:
                    connection.call("KV.GROUP", "SELECT", group)
                connection.call("KV.SNAPSHOT", "SAVE")
