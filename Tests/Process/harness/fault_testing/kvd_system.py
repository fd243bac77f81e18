# SPDX-License-Identifier: Apache-2.0
"""Five kvd members in network namespaces."""

import argparse
import itertools
import random
import shutil
import time
from typing import Any

import wire
from cluster import (
    RESIDENT_MEMORY,
    VALUE_CACHE,
    Cluster,
    Member,
    binary,
    expect,
)
from namespaces import Network
from wall_clock import WallClock

from . import ballast
from .history import ABORTED, UNKNOWN
from .system import SIZE

RECOVERY_SECONDS = 90


class KvdNode:
    """A machine. The member on it changes when the machine loses its data or is removed."""

    def __init__(self, member: Member, program: str) -> None:
        self.member = member
        #: The kvd that the machine runs once it is upgraded.
        self.program = program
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
        return self.member.command[-1] == self.program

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
    def __init__(self, network: Network, cluster: Cluster, options: argparse.Namespace) -> None:
        self._cluster = cluster
        self._is_cold = options.cold
        network.take_in(cluster)
        programs = itertools.cycle([binary("kvd"), options.mixed_with or binary("kvd")])
        self.nodes = [KvdNode(member, next(programs)) for member in cluster.members]
        settings = {"KVD_LEASES": str(options.leases == "on").lower(), "KVD_SNAPSHOT_LOG": "1mi"}
        if options.cold:
            settings |= {RESIDENT_MEMORY: "256mi", VALUE_CACHE: "0"}
        for node in self.nodes:
            node.member.environment |= settings
            node.install(options.upgrade_from or node.program)

    def start(self) -> None:
        self._cluster.start(RECOVERY_SECONDS)
        with self._open(self._cluster.members[0], 15) as connection:
            ballast.write(connection)
        self.wait_healthy()

    def connect(self, chance: random.Random, timeout: float) -> tuple[str, wire.Wire]:
        node = chance.choice(self.nodes)
        return node.host, self._open(node.member, timeout)

    def _open(self, member: Member, timeout: float) -> wire.Wire:
        return member.connect(timeout)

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
        node.install(node.program)
        node.start()

    def wait_healthy(self) -> None:
        deadline = time.monotonic() + RECOVERY_SECONDS
        while True:
            try:
                problem = self._problem()
            except (wire.Disconnected, wire.ReplyError) as error:
                problem = f"a read fails: {error}"
            if not problem:
                return
            expect(time.monotonic() < deadline, f"no recovery in {RECOVERY_SECONDS} s: {problem}")
            time.sleep(0.2)

    def _problem(self) -> str | None:
        """None if all members are voters and serve reads."""
        for member in self._cluster.members:
            expect(member.is_alive, f"{member.host} exited by itself: {member.tail(3)}")
        statuses = [member.status() for member in self._cluster.members]
        ids = {status.get("raft_id") for status in statuses}
        voters = [status.get("raft_voters", "") for status in statuses]
        if any(set(listed.split(",")) != ids for listed in voters):
            return f"members {ids} have the voters {voters}"
        for member in self._cluster.members:
            with self._open(member, 5) as connection:
                ballast.check(connection)
        return None

    def verify(self) -> str:
        self.wait_healthy()
        index, _ = self._cluster.wait_equal(RECOVERY_SECONDS)
        version = self.nodes[0].member.info()["raft_machine_version"]
        state = f"All members have the same state at index {index:,}, machine version {version}."
        if self._is_cold:
            loads = sum(int(node.member.info("memory", 10)["value_loads"]) for node in self.nodes)
            expect(loads, "no member has loaded a value from disk")
            state += f" They have loaded {loads:,} values from disk since they last started."
        return state

    def stop(self) -> None:
        self._cluster.end()
