# SPDX-License-Identifier: Apache-2.0
"""Puts one workload on one system, and measures throughput, latency and CPU time."""

import base64
import math
import re
import subprocess
import tempfile
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

import environment

# isort: split
import operations
import usage
import wire
from c_programs import compiled
from cluster import expect, wait_until
from conda_tools import tool
from systems import System, etcd_call

VALUE = b"x" * 256

#: The wrk script for etcd. A key is 16 bytes, written in Base64.
ETCD_SCRIPT = """
request = function()
  local key = string.format("%%021dA==", math.random(0, %(keys)d - 1))
  return wrk.format("POST", "/v3/kv/%(path)s", nil, '{"key":"' .. key .. '"%(fields)s}')
end
done = function(summary, latency)
  print(string.format("result %%f %%d %%d", summary.requests / summary.duration * 1e6,
    latency:percentile(50), latency:percentile(99)))
end
"""


@dataclass(frozen=True)
class Workload:
    command: str
    connections: int
    pipeline: int = 1
    #: The command to send, unless `command` names a test of valkey-benchmark.
    arguments: tuple[object, ...] = ()
    #: The range of `__rand_int__`, if it is not the number of keys of the run.
    keys: int | None = None
    #: The size of `__data__`.
    value_bytes: int = len(VALUE)

    @property
    def is_write(self) -> bool:
        return not self.command.startswith("GET")

    def __str__(self) -> str:
        depth = f" P={self.pipeline}" if self.pipeline > 1 else ""
        return f"{self.command} c={self.connections}{depth}"


#: Its jobs are added and processed by BullMQ itself. The connections are its concurrency.
BULLMQ = Workload("BullMQ job", 20)

#: These run only on three members of kvd and on Valkey with replicas.
OTHER_WORKLOADS = [
    Workload("job script", 20, 8, tuple(operations.ADD_JOB)),
    Workload(
        "SET of 64 KiB", 20, 1, ("SET", "__rand_int__", "__data__"), keys=1000, value_bytes=65_536
    ),
    Workload("XADD", 20, 16, ("XADD", "stream", "MAXLEN", "~", 100_000, "*", "field", "__data__")),
    Workload("ZADD", 20, 16, ("ZADD", "sorted", "__rand_int__", "member:__rand_int__")),
    Workload(
        "HSET", 20, 16, ("HSET", "hash", "__rand_int__", "__data__"), keys=400, value_bytes=20
    ),
    BULLMQ,
]

#: These run only on kvd, while a follower takes `BACKGROUND_WRITES`. CPU times include the writes.
READS_UNDER_WRITES = [
    Workload("GET under writes", connections, 1, ("GET", "key:__rand_int__"))
    for connections in (1, 50)
]
BACKGROUND_WRITES = Workload("SET", 20)


@dataclass(frozen=True)
class Method:
    """The settings that all measurements of a run share."""

    keys: int
    seconds: int
    bullmq_jobs: int
    #: The limit for `BACKGROUND_WRITES` per second, so that all systems do the same work.
    write_rate: int
    #: WAITAOF needs write_load.c. For a fair comparison, that then sends all systems' writes.
    uses_write_load: bool


@dataclass(frozen=True)
class Sample:
    """One measurement. Latencies are in µs, and CPU times in µs per operation."""

    rate: float
    p50: float
    p99: float
    #: The CPU time of all of the system's processes.
    cpu: float
    #: The name and CPU time of each thread of the process that takes the load, the busiest first.
    threads: list[tuple[str, float]]
    #: The rate that `BACKGROUND_WRITES` reached.
    write_rate: float = 0

    @property
    def busiest_thread(self) -> float:
        return self.threads[0][1]

    @property
    def apply_thread(self) -> float:
        """The thread that applies the log. Where it has no name of its own, it is the busiest."""
        return dict(self.threads).get("kvd-apply", self.busiest_serial_thread)

    @property
    def io_threads(self) -> float:
        return sum(time for name, time in self.threads if name.startswith("kvd-io-"))

    @property
    def busiest_serial_thread(self) -> float:
        """The busiest thread whose work more I/O threads cannot share."""
        return max(time for name, time in self.threads if not name.startswith("kvd-io-"))


def fill(system: System, keys: int) -> None:
    """Writes every key once, so that each GET finds a value."""
    if not system.stores_data:
        return
    if system.speaks_resp:
        with wire.Wire(system.port, timeout=30) as connection:
            connection.call("SCRIPT", "LOAD", operations.JOB_SCRIPT)
            for first in range(0, keys, 1000):
                numbers = range(first, min(first + 1000, keys))
                connection.call("MSET", *(w for n in numbers for w in (f"key:{n:012}", VALUE)))
    else:
        value = base64.b64encode(VALUE).decode()
        for first in range(0, keys, 128):
            numbers = range(first, min(first + 128, keys))
            puts = [{"requestPut": {"key": f"{n:021}A==", "value": value}} for n in numbers]
            etcd_call(system.port, "kv/txn", {"success": puts})
    _wait_idle(system)


def measure(system: System, workload: Workload, method: Method) -> Sample:
    keys, seconds, write_rate = workload.keys or method.keys, method.seconds, 0.0
    drive = _drive_resp if system.speaks_resp else _drive_etcd
    before = sum(map(usage.cpu_seconds, system.pids))
    clock = usage.ThreadClock(system.pids[0])
    if workload == BULLMQ:
        seconds = operations.run_bullmq(
            system.port, method.bullmq_jobs, workload.connections, system.waits_for_aof
        )
        rate, p50, p99 = method.bullmq_jobs / seconds, math.nan, math.nan
    elif workload in READS_UNDER_WRITES:
        with ThreadPoolExecutor() as pool:
            load = (BACKGROUND_WRITES, keys, seconds, "--rps", method.write_rate)
            writes = pool.submit(drive, system.follower_port, *load)
            rate, p50, p99 = drive(system.port, workload, keys, seconds)
            write_rate = writes.result()[0]
    elif method.uses_write_load and workload.is_write and system.speaks_resp:
        rate, p50, p99 = _drive_writes(system, workload, keys, seconds)
    else:
        rate, p50, p99 = drive(system.port, workload, keys, seconds)
    expect(rate > 0, f"{workload} on port {system.port}: no request was answered")
    # Replication and snapshots that outlast the load are charged to it, not to the next system.
    _wait_idle(system)
    scale = 1e6 / (rate * seconds)
    cpu = sum(map(usage.cpu_seconds, system.pids)) - before
    threads = [(name, time * scale) for name, time in clock.elapsed()]
    return Sample(rate, p50, p99, cpu * scale, threads, write_rate)


def _wait_idle(system: System) -> None:
    wait_until("the system is idle", lambda: usage.is_idle(system.pids, 0.05), 60, interval=0)


def _drive_resp(
    port: int, workload: Workload, keys: int, seconds: int, *options: object
) -> tuple[float, ...]:
    output = _generate(
        tool("valkey-benchmark"),
        *("-p", port, "-c", workload.connections, "-P", workload.pipeline),
        *("-r", keys, "-d", workload.value_bytes, "--duration", seconds, "--csv", *options),
        *(workload.arguments or ("-t", workload.command)),
    )
    # The first column is the command, whose quotes and commas are not escaped.
    heading, line = (text.replace('"', "").split(",") for text in output.splitlines()[:2])
    row = dict(zip(heading[1:], line[1 - len(heading) :], strict=True))
    return float(row["rps"]), *(1000 * float(row[f"{p}_latency_ms"]) for p in ("p50", "p99"))


def _drive_writes(system: System, workload: Workload, keys: int, seconds: int) -> tuple[float, ...]:
    words = workload.arguments or (workload.command, "key:__rand_int__", "__data__")
    command = wire.encode(*("x" * workload.value_bytes if w == "__data__" else w for w in words))
    output = _generate(
        *(compiled("write_load"), system.port, workload.connections, workload.pipeline),
        *(keys, seconds, int(system.waits_for_aof)),
        stdin=command.decode() * workload.pipeline,
    )
    return tuple(map(float, output.split()))


def _drive_etcd(port: int, workload: Workload, keys: int, seconds: int) -> tuple[float, ...]:
    environment.require_tools("wrk")
    put = ("put", f',"value":"{base64.b64encode(VALUE).decode()}"')
    path, fields = put if workload.command == "SET" else ("range", "")
    with tempfile.NamedTemporaryFile("w", suffix=".lua") as script:
        script.write(ETCD_SCRIPT % {"keys": keys, "path": path, "fields": fields})
        script.flush()
        output = _generate(
            *("wrk", "-t", 1, "-c", workload.connections, "-d", seconds, "--timeout", 10),
            *("-s", script.name, f"http://127.0.0.1:{port}"),
        )
    return tuple(map(float, re.search(r"^result (.+)", output, re.MULTILINE)[1].split()))


def _generate(*words: object, stdin: str = "") -> str:
    """Runs a load generator and returns its output. Fails if a request failed."""
    command = list(map(str, words))
    done = subprocess.run(
        command, input=stdin, check=False, capture_output=True, text=True, timeout=600
    )
    text = done.stdout + done.stderr
    has_errors = done.returncode != 0 or re.search("WARN|[Ee]rror|Non-2xx", text)
    expect(not has_errors, f"{' '.join(command)} exited with {done.returncode}: {text[-500:]}")
    return done.stdout
