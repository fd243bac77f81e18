# SPDX-License-Identifier: Apache-2.0
"""Five kvd members in network namespaces."""

import random
import shutil
from pathlib import Path
from typing import Any

import wire
from cluster import Cluster, Member, binary, expect, wait_until
from namespaces import Network
from wall_clock import WallClock

from .history import ABORTED, UNKNOWN
from .system import SIZE

RECOVERY_SECONDS = 90


class KvdNode:
    """A machine. The member on it changes when the machine loses its data or is removed."""

    def __init__(self, member: Member) -> None:
        self.member = member
        self.host: str = member.host
        variables = member.environment
        self.clock = WallClock(member)
        # Reading the clock's file once per second, instead of at each call, saves CPU time.
        del member.environment["FAKETIME_NO_CACHE"]
        member.environment |= variables | {"FAKETIME_CACHE_DURATION": "1"}

    @property
    def pid(self) -> int:
        return self.member.process.pid

    @property
    def is_upgraded(self) -> bool:
        return self.member.command[-1] == binary("kvd")

    def install(self, program: str) -> None:
        self.member.command[-1] = program

    def start(self) -> None:
        self.member.start()

    def kill(self) -> None:
        self.member.kill()

    def terminate(self) -> None:
        code = self.member.terminate(60)
        expect(code == 0, f"{self.host} exited with code {code} on SIGTERM: {self.member.tail(3)}")

    def pause(self) -> None:
        self.member.pause()

    def resume(self) -> None:
        self.member.resume()


class Kvd:
    def __init__(self, network: Network, folder: Path, leases: bool, older: str | None) -> None:
        """If `older` names a program, all members start with it."""
        self._cluster = Cluster(SIZE, folder)
        network.take_in(self._cluster)
        self.nodes = [KvdNode(member) for member in self._cluster.members]
        for node in self.nodes:
            settings = {"KVD_LEASES": str(leases).lower(), "KVD_SNAPSHOT_LOG": "1mi"}
            node.member.environment |= settings
            node.install(older or binary("kvd"))

    def start(self) -> None:
        self._cluster.start(RECOVERY_SECONDS)
        self.wait_healthy()

    def connect(self, chance: random.Random, timeout: float) -> tuple[str, wire.Wire]:
        node = chance.choice(self.nodes)
        return node.host, node.member.connect(timeout)

    def outcome_of(self, error: str) -> str | None:
        if error.endswith("; not executed") or error.startswith("EXECABORT"):
            return ABORTED
        return UNKNOWN if error.startswith("INDOUBT") else None

    def leader(self) -> KvdNode | None:
        """The node that a majority follows. A node's member id changes when it rejoins."""
        statuses = {node: node.member.status() for node in self.nodes}
        votes = [status.get("raft_leader_id") for status in statuses.values()]
        for node, status in statuses.items():
            if status and votes.count(status["raft_id"]) > SIZE // 2:
                return node
        return None

    def administer(self, *words: object) -> Any:
        """Sends a command to the leader. None if there is no leader or the command fails."""
        if leader := self.leader():
            try:
                with leader.member.connect() as connection:
                    return connection.call(*words)
            except (wire.Disconnected, wire.ReplyError):
                pass
        return None

    def rejoin(self, node: KvdNode) -> None:
        """Deletes a node's data, and starts a new member of the current version there."""
        # A removed member may have exited already.
        node.member.process.kill()
        node.member.process.wait()
        shutil.rmtree(node.member.data)
        others = (other.member.peer_address for other in self.nodes if other is not node)
        node.member.contacts = ",".join(others)
        node.install(binary("kvd"))
        node.start()

    def wait_healthy(self) -> None:
        what = "all members are voters and serve reads"
        wait_until(what, self._is_healthy, RECOVERY_SECONDS, interval=0.2)

    def _is_healthy(self) -> bool:
        for member in self._cluster.members:
            expect(member.is_alive, f"{member.host} exited by itself: {member.tail(3)}")
        statuses = [member.status() for member in self._cluster.members]
        ids = {status.get("raft_id") for status in statuses}
        if any(set(status.get("raft_voters", "").split(",")) != ids for status in statuses):
            return False
        try:
            for member in self._cluster.members:
                with member.connect() as connection:
                    connection.call("GET", "health")
        except (wire.Disconnected, wire.ReplyError):
            return False
        return True

    def verify(self) -> str:
        self.wait_healthy()
        index, _ = self._cluster.wait_equal(RECOVERY_SECONDS)
        version = self.nodes[0].member.info()["raft_machine_version"]
        return f"All members have the same state at index {index:,}, machine version {version}."

    def stop(self) -> None:
        self._cluster.end()
