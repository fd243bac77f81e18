# SPDX-License-Identifier: Apache-2.0
"""A real Redis, to compare with."""

import shutil
import subprocess
import time

import environment
import wire
from cluster import clean_environment, free_ports, wait_until

environment.require_tools("redis-server", "setpriv")


class Redis:
    """One redis-server after another on the same folder and port, with every write in its AOF."""

    def __init__(self, folder, sync="always", program="redis-server"):
        self.client_port = free_ports(1)[0]
        self.folder = folder / "redis"
        self.folder.mkdir()
        self.sync = sync
        self.program = program
        self.process = None

    def __enter__(self):
        self.start()
        return self

    def start(self):
        """Starts a process and waits until it has loaded its data; the seconds that took."""
        start = time.monotonic()
        self.process = subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", self.program, "--port", str(self.client_port),
             "--bind", "127.0.0.1", "--dir", str(self.folder), "--save", "",
             "--appendonly", "yes", "--appendfsync", self.sync,
             "--auto-aof-rewrite-percentage", "0"],
            stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, env=clean_environment())
        wait_until("redis-server answers", self._answers, 60)
        return time.monotonic() - start

    def _answers(self):
        try:
            with wire.Wire(self.client_port, timeout=1) as connection:
                return connection.call("PING") == "PONG"
        except (wire.Disconnected, wire.ReplyError):
            return False

    def kill(self):
        self.process.kill()
        self.process.wait()

    def __exit__(self, *_):
        self.kill()
        shutil.rmtree(self.folder, ignore_errors=True)
