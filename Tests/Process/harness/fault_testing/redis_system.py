# SPDX-License-Identifier: Apache-2.0
"""A Redis primary and four replicas in network namespaces, each with a Sentinel beside it."""

import random
import signal
import subprocess
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import conda_tools
import wire
from cluster import wait_until
from namespaces import Network

from .history import ABORTED
from .system import SIZE

PORT = 6379
SENTINEL_PORT = 26379


class RedisNode:
    def __init__(self, folder: Path, program: str) -> None:
        self.host = ""
        self.command = [program]
        self.environment: dict[str, str] = {}
        self._folder = folder
        self._processes: list[subprocess.Popen[bytes]] = []

    def configure(self, primary: str) -> None:
        """Every write is synced to disk before its reply. Replication is asynchronous."""
        data = self._folder / f"data-{self.host}"
        data.mkdir()
        common = f'bind {self.host}\nprotected-mode no\ndir "{data}"\n'
        replica = "" if self.host == primary else f"replicaof {primary} {PORT}\n"
        self._file("redis", "conf").write_text(
            f'{common}port {PORT}\nsave ""\nappendonly yes\nappendfsync always\n'
            f"repl-diskless-sync-delay 0\n{replica}"
        )
        self._file("sentinel", "conf").write_text(
            f"{common}port {SENTINEL_PORT}\n"
            f"sentinel monitor main {primary} {PORT} {SIZE // 2 + 1}\n"
            "sentinel down-after-milliseconds main 1000\n"
            "sentinel failover-timeout main 3000\n"
            f"sentinel parallel-syncs main {SIZE}\n"
        )

    @property
    def pid(self) -> int:
        return self._processes[0].pid

    def start(self) -> None:
        for name, flags in (("redis", []), ("sentinel", ["--sentinel"])):
            command = ["setpriv", "--pdeathsig", "KILL", *self.command, self._file(name, "conf")]
            with self._file(name, "err").open("ab") as log:
                self._processes.append(
                    subprocess.Popen(
                        [*command, *flags], stdin=subprocess.DEVNULL, stdout=log, stderr=log
                    )
                )

    def kill(self) -> None:
        for process in self._processes:
            process.kill()
            process.wait()
        self._processes = []

    def pause(self) -> None:
        for process in self._processes:
            process.send_signal(signal.SIGSTOP)

    def resume(self) -> None:
        for process in self._processes:
            process.send_signal(signal.SIGCONT)

    def ask(self, port: int, *words: object) -> Any:
        """The reply, or None if there is an error or no reply within a second."""
        try:
            with wire.Wire(port, 1, self.host) as connection:
                return connection.call(*words)
        except (wire.Disconnected, wire.ReplyError):
            return None

    def primary(self) -> str | None:
        """The host of the primary, according to this node's Sentinel."""
        address = self.ask(SENTINEL_PORT, "SENTINEL", "GET-MASTER-ADDR-BY-NAME", "main")
        return address[0].decode() if address else None

    def _file(self, name: str, extension: str) -> Path:
        return self._folder / f"{name}-{self.host}.{extension}"


class RedisWithSentinel:
    def __init__(self, network: Network, folder: Path) -> None:
        program = conda_tools.tool("redis-server")
        self.nodes = [RedisNode(folder, program) for _ in range(SIZE)]
        network.take_in(SimpleNamespace(members=self.nodes, introduce=lambda: None))

    def start(self) -> None:
        for node in self.nodes:
            node.configure(primary=self.nodes[0].host)
            node.start()
        self.wait_healthy()
        wait_until("all Sentinels know all nodes", self._is_discovered, 60, interval=0.5)

    def connect(self, chance: random.Random, timeout: float) -> tuple[str, wire.Wire]:
        """Asks a Sentinel for the primary and confirms its role, as Sentinel clients do."""
        host = chance.choice(self.nodes).primary()
        if not host:
            raise wire.Disconnected("the Sentinel does not reply")
        connection = wire.Wire(PORT, timeout, host)
        if connection.call("ROLE")[0] != b"master":
            connection.close()
            raise wire.Disconnected(f"{host} is not the primary")
        return host, connection

    def outcome_of(self, error: str) -> str | None:
        refusals = ("READONLY", "LOADING", "EXECABORT", "UNBLOCKED", "MASTERDOWN", "NOGROUP")
        return ABORTED if error.startswith(refusals) else None

    def leader(self) -> RedisNode | None:
        votes = [node.primary() for node in self.nodes]
        return next((node for node in self.nodes if votes.count(node.host) > SIZE // 2), None)

    def wait_healthy(self) -> None:
        wait_until("one primary has all replicas", self._is_healthy, 120, interval=0.3)

    def _is_healthy(self) -> bool:
        leader = self.leader()
        info = leader and leader.ask(PORT, "INFO", "replication")
        return bool(info) and b"role:master" in info and info.count(b"state=online") == SIZE - 1

    def _is_discovered(self) -> bool:
        return all(
            len(node.ask(SENTINEL_PORT, "SENTINEL", what, "main") or []) == SIZE - 1
            for node in self.nodes
            for what in ("REPLICAS", "SENTINELS")
        )

    def verify(self) -> str:
        self.wait_healthy()
        return "One primary has all replicas."

    def stop(self) -> None:
        for node in self.nodes:
            node.kill()
