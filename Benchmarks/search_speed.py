# SPDX-License-Identifier: Apache-2.0
"""Measures indexes on one member: queries, writes, memory, KNN against numpy, JSON against Kvrocks.

All times are the CPU time of the server's process, except numpy's, which is its own.
"""

# [test]
# topic = "benchmarks"
# tier = "release"
# needs = ["binaries", "micromamba"]
# seconds = 150
# timed = true

import argparse
import json
import random
import struct
import subprocess
import sys
from collections.abc import Iterable, Sequence
from itertools import islice

import _harness  # noqa: F401
import environment
import usage
import wire
from cluster import Cluster, clean_environment, expect, wait_until
from script import run, say, target

sys.path.append(str(environment.REPOSITORY / "Tests/Process/compatibility"))
from json_suite import kvrocks

Command = Sequence[object]
SCHEMA = ["SCHEMA", "g", "TAG", "n", "NUMERIC", "m", "NUMERIC"]
NUMPY = """
import sys, time, numpy
rows = numpy.random.rand(int(sys.argv[1]), 384).astype("float32")
start = time.process_time()
for query in rows[:50]:
    numpy.argpartition(-(rows @ query), 10)[:10]
print((time.process_time() - start) / 50)
"""


def cost(connection: wire.Wire, pid: int, commands: Iterable[Command], depth: int = 100) -> float:
    """Sends commands in a pipeline, and returns the server's CPU seconds for each."""
    start, count, rest = usage.cpu_seconds(pid), 0, iter(commands)
    while batch := list(islice(rest, depth)):
        connection.send_bytes(b"".join(wire.encode(*command) for command in batch))
        for _ in batch:
            reply = connection.receive()
            expect(not isinstance(reply, wire.ReplyError), f"{batch[0][:3]}: {reply}")
        count += len(batch)
    return (usage.cpu_seconds(pid) - start) / count


def write(prefix: str, number: int) -> Command:
    values = ["g", f"tag{number % 10}", "n", number, "m", random.randrange(10**6)]
    return ["HSET", f"{prefix}:{number:08}", *values, "rest", "x" * 260]


def create(connection: wire.Wire, name: str, *words: object) -> None:
    def is_built() -> bool:
        info = connection.call("FT.INFO", name)
        return bool(info[info.index(b"indexing") + 1] == 0)

    connection.call("FT.CREATE", name, "PREFIX", 1, f"{name}:", *words)
    wait_until("the index is built", is_built, 300, interval=0.2)


def measure_queries(connection: wire.Wire, pid: int, count: int) -> None:
    times = []
    for name, size in (("small", count // 10), ("large", count)):
        cost(connection, pid, (write(name, number) for number in range(size)))
        before, start = usage.resident_bytes(pid), usage.cpu_seconds(pid)
        create(connection, name, *SCHEMA)
        each, seconds = (
            (usage.resident_bytes(pid) - before) / size / 3,
            usage.cpu_seconds(pid) - start,
        )
        starts = (random.randrange(size - 100) for _ in range(10_000))
        queries = (["FT.SEARCH", name, f"@g:{{tag3}} @n:[{n} ({n + 100}]"] for n in starts)
        times.append(cost(connection, pid, queries, depth=1))
        say(f"{size:,} hashes: built in {seconds:.1f} s; a query takes {times[-1] * 1e6:.0f} µs")
    target(times[1] < 1e-3 and times[1] < 2 * times[0], "a query is under 1 ms, and scales")
    target(each <= 60, f"{each:.0f} bytes per document and field (at most 60)")
    for depth, writes in ((1, count // 100), (100, count // 10)):
        numbers = range(count + depth * count, count + depth * count + writes)
        plain, indexed = (
            cost(connection, pid, (write(name, number) for number in numbers), depth)
            for name in ("plain", "large")
        )
        figures = f"{indexed * 1e6:.1f} µs against {plain * 1e6:.1f}"
        target(
            indexed <= 2 * plain, f"an indexed write at depth {depth}: {figures} (at most twice)"
        )


def measure_vectors(connection: wire.Wire, pid: int, count: int) -> None:
    blobs = [struct.pack("384f", *(random.random() for _ in range(384))) for _ in range(1000)]
    attributes = ["TYPE", "FLOAT32", "DIM", 384, "DISTANCE_METRIC", "IP"]
    cost(connection, pid, (["HSET", f"v:{n}", "v", blobs[n % 1000]] for n in range(count)))
    create(connection, "v", "SCHEMA", "v", "VECTOR", "FLAT", 6, *attributes)
    search = ["FT.SEARCH", "v", "*=>[KNN 10 @v $v]", "NOCONTENT", "DIALECT", 2, "PARAMS", 2, "v"]
    ours = cost(connection, pid, ([*search, blob] for blob in blobs[:50]), depth=1)
    command = [environment.python(["numpy"]), "-c", NUMPY, str(count)]
    numpy = float(subprocess.check_output(command, env=clean_environment(OMP_NUM_THREADS="1")))
    figures = f"{ours * 1e3:.1f} ms against numpy's {numpy * 1e3:.1f}"
    target(ours <= 1.5 * numpy, f"KNN over {count:,} vectors: {figures} (at most 1.5 times)")


def measure_documents(connection: wire.Wire, pid: int, count: int) -> None:
    text = json.dumps({f"field{n}": n if n % 2 else "x" * 30 for n in range(10)})
    with kvrocks() as other:
        info = other.call("INFO", "server").decode()
        other_pid = int(info.split("process_id:")[1].split()[0])
        for name, *words in (["JSON.SET", "$", text], ["JSON.GET", "$"]):
            ours, theirs = (
                cost(server, process, ([name, f"j:{n}", *words] for n in range(count)))
                for server, process in ((connection, pid), (other, other_pid))
            )
            target(
                ours < theirs, f"{name}: {ours * 1e6:.1f} µs against Kvrocks' {theirs * 1e6:.1f}"
            )


def body(options: argparse.Namespace) -> None:
    steps = [(measure_queries, 1), (measure_vectors, 10), (measure_documents, 10)]
    for measure, divisor in steps:
        with Cluster(1) as cluster, cluster.start().leader().connect(120) as connection:
            measure(connection, cluster.members[0].process.pid, options.documents // divisor)


def options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--documents", type=int, default=1_000_000)


if __name__ == "__main__":
    run(__doc__, body, options, limit=1800)
