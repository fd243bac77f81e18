# SPDX-License-Identifier: Apache-2.0
"""Five kvd nodes in network namespaces that hold several groups of three replicas."""

import argparse
from pathlib import Path

import wire
from cluster import Member, expect, free_ports
from namespaces import Network
from sharded import Sharded, why_not_ready

from .kvd_system import Kvd, KvdNode
from .system import SIZE

REPLICAS = 3


def _current_id(member: Member) -> int:
    """A node that has rejoined no longer has its first id."""
    return int(member.info(timeout=10)["raft_id"])


class _Cluster(Sharded):
    def node(self, identifier: int | None) -> Member:
        return next(member for member in self.members if _current_id(member) == identifier)


class ShardedNodes(Kvd):
    """Clients use the proxy ports. Membership changes go to the directory."""

    _cluster: Sharded

    def __init__(self, network: Network, folder: Path, options: argparse.Namespace) -> None:
        cluster = _Cluster(SIZE, options.groups, folder, replicas=REPLICAS, election_timeout=500)
        super().__init__(network, cluster, options)
        self.group_ids = range(1, options.groups + 1)
        #: The slot moves that the directory has accepted.
        self.moves = 0
        for member, port in zip(cluster.members, free_ports(SIZE), strict=True):
            cluster.configure(member)
            member.http_host, member.http_port = member.host, port

    def rejoin(self, node: KvdNode) -> None:
        for name in ("KVD_GROUPS", "KVD_REPLICAS"):
            node.member.environment.pop(name, None)
        super().rejoin(node)

    def verify(self) -> str:
        state = super().verify()
        self._cluster.wait_replicas_equal()
        groups = self._cluster.groups()
        expect(sum(bool(group.keys) for group in groups) > 1, f"one group has all keys: {groups}")
        return f"{state} The replicas of {len(groups)} groups agree after {self.moves} moves."

    def _open(self, member: Member, timeout: float) -> wire.Wire:
        return self._cluster.proxy(member, timeout)

    def _problem(self) -> str | None:
        if problem := super()._problem():
            return problem
        members = self._cluster.members
        ids = set(map(_current_id, members))
        progress = self._cluster.progress()
        if not progress["settled"] or progress["steps"]:
            return f"the plan is not complete: {progress}"
        for group in self._cluster.groups():
            if len(ids.intersection(group.members)) != REPLICAS:
                return f"a group does not have {REPLICAS} replicas: {group}"
        return next(filter(None, map(why_not_ready, members)), None)
