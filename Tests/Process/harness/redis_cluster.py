# SPDX-License-Identifier: Apache-2.0
"""A real Redis Cluster of three masters with one replica each, to compare with."""

import subprocess
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path
from typing import Self

import environment
from cluster import wait_until
from import_support import Server

environment.require_tools("redis-server", "redis-cli")

TIMEOUT = 60
#: The time that replacing a binary takes.
DOWN_SECONDS = 0.5


class RedisCluster:
    """Use it in a `with` statement."""

    def __enter__(self) -> Self:
        with ExitStack() as stack:
            folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
            self._servers = [
                stack.enter_context(Server("system", folder, "--cluster-enabled", "yes"))
                for _ in range(6)
            ]
            self.ports = [server.port for server in self._servers]
            addresses = [f"127.0.0.1:{port}" for port in self.ports]
            create = ["redis-cli", "--cluster", "create", *addresses, "--cluster-replicas", "1"]
            subprocess.run([*create, "--cluster-yes"], capture_output=True, check=True)
            self._settle()
            self._stack = stack.pop_all()
        return self

    def __exit__(self, *_: object) -> None:
        self._stack.close()

    def roll(self) -> None:
        """Restarts every node by the steps for kvd: SIGTERM, a new process, and a health check."""
        for server in self._servers:
            server.connection.close()
            server.process.terminate()
            server.process.wait(TIMEOUT)
            time.sleep(DOWN_SECONDS)
            server.__enter__()
            self._settle()

    def _settle(self) -> None:
        def is_ready(server: Server) -> bool:
            is_linked = _is_master(server) or server.call("ROLE")[3] == b"connected"
            return is_linked and b"cluster_state:ok" in server.call("CLUSTER", "INFO")

        wait_until("Redis Cluster serves", lambda: all(map(is_ready, self._servers)), TIMEOUT)


def _is_master(server: Server) -> bool:
    return server.call("ROLE")[0] == b"master"
