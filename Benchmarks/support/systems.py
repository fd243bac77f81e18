# SPDX-License-Identifier: Apache-2.0
"""Starts the systems that the benchmarks compare: kvd, Valkey, Redis, Kvrocks and etcd."""

import json
import re
import subprocess
import tempfile
import urllib.request
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path

import environment

# isort: split
import wire
from c_programs import compiled
from cluster import Cluster, clean_environment, expect, free_ports, wait_until
from conda_tools import tool
from delayed_links import delayed
from relay import reroute

#: Every write is synced before its reply. The append-only file is never rewritten.
DURABLE = ("--appendonly", "yes", "--appendfsync", "always", "--auto-aof-rewrite-percentage", "0")


@dataclass(frozen=True)
class System:
    """The running processes of one store."""

    #: The release, such as "9.1".
    version: str
    #: The port that takes the load.
    port: int
    #: The process behind `port` comes first.
    pids: list[int]
    speaks_resp: bool = True
    stores_data: bool = True
    #: The port of a kvd follower that does not take the load.
    follower_port: int | None = None
    #: True if clients send WAITAOF after their writes.
    waits_for_aof: bool = False


@contextmanager
def kvd(
    program: str, size: int, *, through_follower: bool = False, delay_ms: float = 0, **settings: str
) -> Iterator[System]:
    """A cluster with the given environment variables. Fails if its members differ at the end."""
    with Cluster(size) as cluster, ExitStack() as stack:
        for member in cluster.members:
            member.command = [program]
            member.environment = settings
        if delay_ms:
            stack.enter_context(delayed(reroute(cluster), delay_ms))
        leader = cluster.start().leader()
        entry = cluster.followers()[0] if through_follower else leader
        members = sorted(cluster.members, key=lambda member: member is not entry)
        pids = [member.process.pid for member in members]
        other = next((m.client_port for m in members[1:] if m is not leader), None)
        yield System(_version(program), entry.client_port, pids, follower_port=other)
        expect(cluster.leader() is leader, "the leader changed during the benchmark")
        cluster.wait_equal()


@contextmanager
def redis(
    name: str, *options: str, replicas: int = 0, delay_ms: float = 0, waits_for_aof: bool = False
) -> Iterator[System]:
    """A `redis-server` or `valkey-server` and its asynchronous replicas."""
    program = tool(name)
    ports = free_ports(1 + replicas)
    with ExitStack() as stack:
        pids, primary = [], ports[0]
        if delay_ms:
            primary = free_ports(1)[0]
            stack.enter_context(delayed({primary: ports[0]}, delay_ms))
        for port in ports:
            command = [program, "--port", str(port), "--bind", "127.0.0.1", "--save", "", *options]
            command += ["--repl-diskless-sync-delay", "0"]
            if port != ports[0]:
                command += ["--replicaof", "127.0.0.1", str(primary)]
            elif waits_for_aof:
                # An idle server notices that WAITAOF has timed out only at its next tick.
                command += ["--hz", "500"]
            pids.append(stack.enter_context(_process(command)))
        wait_until(f"{name} starts", lambda: _info(ports[0], "server"), 30)

        def is_replicating() -> bool:
            return all("master_link_status:up" in _info(port, "replication") for port in ports[1:])

        wait_until(f"the replicas of {name} connect", is_replicating, 30)
        yield System(_version(program), ports[0], pids, waits_for_aof=waits_for_aof)
        if replicas:
            syncs = re.search(r"sync_full:(\d+)", _info(ports[0], "stats"))[1]
            expect(is_replicating() and int(syncs) == replicas, f"a replica of {name} fell behind")


@contextmanager
def floor() -> Iterator[System]:
    """The server of floor.c, which only answers GET."""
    port = free_ports(1)[0]
    with _process([compiled("floor"), str(port)]) as pid:
        wait_until("the floor starts", lambda: _info(port, "server"), 30)
        yield System("", port, [pid], stores_data=False)


@contextmanager
def kvrocks(folder: Path, memory_mib: int) -> Iterator[System]:
    """Kvrocks with synced writes. Half of the memory is block cache, and half write buffers."""
    program, port = tool("kvrocks"), free_ports(1)[0]
    settings = {
        "bind": "127.0.0.1",
        "port": port,
        "dir": folder,
        "log-dir": "stdout",
        "rocksdb.write_options.sync": "yes",
        "rocksdb.block_cache_size": memory_mib // 2,
        "rocksdb.write_buffer_size": max(1, memory_mib // 8),
        "rocksdb.max_write_buffer_number": 4,
    }
    words = [word for name, value in settings.items() for word in (f"--{name}", str(value))]
    with _process([program, *words]) as pid:
        wait_until("Kvrocks starts", lambda: _info(port, "server"), 30)
        yield System(_version(program), port, [pid])


@contextmanager
def etcd() -> Iterator[System]:
    """Three members of Debian's etcd with default settings."""
    environment.require_packages(["etcd-server"])
    program = "/usr/bin/etcd"
    ports = free_ports(3)
    peers = {port: f"http://127.0.0.1:{free_ports(1)[0]}" for port in ports}
    initial = ",".join(f"m{port}={peer}" for port, peer in peers.items())
    with ExitStack() as stack:
        pids = {}
        for port, peer in peers.items():
            url = f"http://127.0.0.1:{port}"
            command = [program, "--name", f"m{port}", "--initial-cluster", initial]
            command += ["--listen-client-urls", url, "--advertise-client-urls", url]
            command += ["--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer]
            pids[port] = stack.enter_context(_process(command))
        leader = wait_until("an etcd leader", lambda: next(filter(_etcd_leads, ports), None), 30)
        first = pids.pop(leader)
        yield System(_version(program), leader, [first, *pids.values()], speaks_resp=False)


def etcd_call(port: int, path: str, request: dict) -> dict:
    """Sends one request to etcd's JSON gateway."""
    url = f"http://127.0.0.1:{port}/v3/{path}"
    with urllib.request.urlopen(url, json.dumps(request).encode(), timeout=10) as response:
        return json.load(response)


def _etcd_leads(port: int) -> bool:
    try:
        status = etcd_call(port, "maintenance/status", {})
    except OSError:
        return False
    return status.get("leader") == status["header"]["member_id"]


def _info(port: int, section: str) -> str:
    """A section of INFO, or an empty string if the server does not answer."""
    try:
        with wire.Wire(port) as connection:
            return connection.call("INFO", section).decode()
    except (wire.Disconnected, wire.ReplyError):
        return ""


def _version(program: str) -> str:
    text = subprocess.run([program, "--version"], check=True, capture_output=True, text=True).stdout
    return re.search(r"\d+\.\d+", text)[0]


@contextmanager
def _process(command: list[str]) -> Iterator[int]:
    """Runs a server in a temporary directory, and shows the end of its log on a failure."""
    with tempfile.TemporaryDirectory(prefix="kvd-peer-") as folder:
        log = Path(folder) / "log"
        with log.open("wb") as output:
            process = subprocess.Popen(
                ["setpriv", "--pdeathsig", "KILL", *command],
                cwd=folder,
                env=clean_environment(),
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
                # As for kvd, because the scheduler may share CPU time by session.
                start_new_session=True,
            )
        try:
            yield process.pid
        except Exception:
            print(f"---- {command[0]}", *log.read_text().splitlines()[-5:], sep="\n")
            raise
        finally:
            process.kill()
            process.wait()
