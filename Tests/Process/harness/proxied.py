# SPDX-License-Identifier: Apache-2.0
"""Lets a test that knows nothing of slots run on a sharded cluster."""

import os
from typing import Self

from cluster import Cluster, Member, free_ports, wait_until
from script import say
from sharded import TIMEOUT, Sharded, why_not_ready


class Proxied(Sharded):
    """Each node's `client_port` is its proxy port. `leader()` is the directory's leader."""

    def configure(self, member: Member) -> None:
        super().configure(member)
        if member.direct_port is None:
            member.direct_port, member.client_port = member.client_port, self.proxy_port(member)
            member.http_port = free_ports(1)[0]

    def start(self, timeout: float = TIMEOUT) -> Self:
        super().start(timeout)
        self.wait_caught_up(timeout)
        return self

    def wait_caught_up(self, timeout: float = TIMEOUT) -> None:
        """Until its replicas serve, a node forwards writes, and a kill leaves those in doubt."""
        super().wait_caught_up(timeout)
        wait_until("all replicas serve", lambda: not any(map(why_not_ready, self.alive)), timeout)

    def wait_equal(self, timeout: float = TIMEOUT) -> tuple[int, str]:
        self.wait_replicas_equal()
        return super().wait_equal(timeout)


def any_cluster() -> Cluster:
    """Three members. They hold three groups if the `sharded` setting is on."""
    if os.environ.get("KVD_TESTS_SHARDED") != "1":
        return Cluster()
    say("sharded: three groups behind the proxy ports")
    return Proxied(election_timeout=300)
