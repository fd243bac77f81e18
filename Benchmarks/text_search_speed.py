# SPDX-License-Identifier: Apache-2.0
"""Compares text search with that of release 0.3.0, and KNN with exact faiss, on one member.

Each document has 40 words, a tag and a number. The words follow Zipf's law over a vocabulary of
50,000. Times are the CPU time of the server's process, except for the latency of SET.
"""

# [test]
# topic = "benchmarks"
# tier = "release"
# needs = ["binaries"]
# seconds = 240
# timed = true

import argparse
import random
import string
import struct
import subprocess
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from itertools import accumulate

import _harness  # noqa: F401
import environment
import releases
import usage
from cluster import Cluster, Member, binary, clean_environment
from script import run, say, target
from search_speed import Command, cost, create

CHOOSER = random.Random(1)
WORDS = [
    "".join(CHOOSER.choices(string.ascii_lowercase, k=CHOOSER.randint(4, 9))) for _ in range(50_000)
]
GROUPING = ["GROUPBY", 1, "@g", "REDUCE", "COUNT", 0, "AS", "c", "SORTBY", 2, "@c", "DESC"]
TOP_TEN: dict[str, Command] = {
    "a common term": ["FT.SEARCH", "d", WORDS[1]],
    "SORTBY": ["FT.SEARCH", "d", WORDS[1], "SORTBY", "n", "DESC"],
    "an aggregation's LIMIT": ["FT.AGGREGATE", "d", "*", "LIMIT", 0, 10],
    "an aggregation's SORTBY": ["FT.AGGREGATE", "d", "*", "SORTBY", 2, "@n", "DESC", "MAX", 10],
    "GROUPBY": ["FT.AGGREGATE", "d", "*", *GROUPING, "MAX", 10],
}
HEAVY: dict[str, Command] = {
    "two common terms": ["FT.SEARCH", "d", f"{WORDS[1]} {WORDS[2]}"],
    "a phrase": ["FT.SEARCH", "d", f'"{WORDS[0]} {WORDS[1]}"'],
    "20 fuzzy words": ["FT.SEARCH", "d", "|".join(f"%%{word}%%" for word in WORDS[100:120])],
    "an expression": ["FT.AGGREGATE", "d", "*", "APPLY", "strlen(@t)", "AS", "g", *GROUPING],
}
FAISS = """
import sys, time, faiss, numpy
rows = numpy.random.randn(int(sys.argv[1]), 384).astype("float32")
index = faiss.IndexFlatL2(384)
index.add(rows)
start = time.process_time()
for number in range(100):
    index.search(rows[number:number + 1], 10)
print((time.process_time() - start) / 100)
"""


def repeated(command: Command, seconds: float) -> Iterator[Command]:
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        yield command


def write_latency(member: Member, searchers: int) -> float:
    """The p99 of SET in seconds, beside clients that run heavy queries."""
    is_done = threading.Event()

    def search(command: Command) -> None:
        with member.connect(120) as connection:
            while not is_done.is_set():
                connection.send(*command)
                connection.receive()

    times = []
    with ThreadPoolExecutor(8) as pool, member.connect(120) as connection:
        searches = [
            pool.submit(search, command) for command in [*HEAVY.values()] * (searchers // 4)
        ]
        try:
            for command in repeated(["SET", "other", "value"], 8):
                start = time.monotonic()
                connection.send(*command)
                connection.receive()
                times.append(time.monotonic() - start)
        finally:
            is_done.set()
        for future in searches:
            future.result()
    return sorted(times)[len(times) * 99 // 100]


def measure_text(program: str, texts: list[str]) -> dict[str, float]:
    with Cluster(1) as cluster:
        member = cluster.members[0]
        member.command = [program]
        with cluster.start().leader().connect(120) as connection:
            pid = member.process.pid
            writes = (
                ["HSET", f"d:{n}", "t", text, "g", f"tag{n % 100}", "n", n * 7919 % 1_000_003]
                for n, text in enumerate(texts)
            )
            cost(connection, pid, writes)
            figures = {"SET alone": write_latency(member, 0)}
            memory, start = usage.resident_bytes(pid), usage.cpu_seconds(pid)
            create(connection, "d", "SCHEMA", "t", "TEXT", "g", "TAG", "n", "NUMERIC")
            figures["build"] = usage.cpu_seconds(pid) - start
            figures["resident"] = usage.resident_bytes(pid) - memory
            info = connection.call("FT.INFO", "d")
            figures["estimate"] = float(info[info.index(b"total_index_memory_sz_mb") + 1]) * 2**20
            for name, command in (TOP_TEN | HEAVY).items():
                figures[name] = cost(connection, pid, repeated(command, 1), depth=1)
            figures["SET beside queries"] = write_latency(member, 8)
            connection.call("HSET", "d:long", "t", " ".join(WORDS[:3000]))
            figures["EXPIRE"] = cost(connection, pid, repeated(["EXPIRE", "d:long", 999], 1))
            rewrites = (["HSET", f"d:{n}", "t", text] for n, text in enumerate(texts[1::10]))
            figures["HSET of a new text"] = cost(connection, pid, rewrites)
    return figures


def compare_text(count: int) -> None:
    weights = list(accumulate(1 / rank for rank in range(1, len(WORDS) + 1)))
    texts = [" ".join(CHOOSER.choices(WORDS, cum_weights=weights, k=40)) for _ in range(count)]
    programs = (releases.older_program(releases.RELEASE_3), binary("kvd"))
    old, new = (measure_text(str(program), texts) for program in programs)

    def both(name: str) -> str:
        return f"{name}: {new[name] * 1e3:,.3f} ms against {old[name] * 1e3:,.3f}"

    for name in TOP_TEN:
        target(new[name] <= old[name] / 10, f"top ten by {both(name)} (a tenth)")
    for name in [*HEAVY, "EXPIRE", "HSET of a new text", "SET alone"]:
        say(both(name))
    delay = new["SET beside queries"] - new["SET alone"]
    target(delay <= 5e-3, f"{both('SET beside queries')} (at most 5 ms more than alone)")
    target(new["build"] <= old["build"] / 4, f"{both('build')} (a quarter)")
    size = sum(map(len, texts))
    for name in ("resident", "estimate"):
        figures = f"{new[name] / 1e6:.1f} MB against {old[name] / 1e6:.1f}"
        target(new[name] <= size, f"memory, {name}: {figures} (the text has {size / 1e6:.1f})")


def compare_vectors(count: int) -> None:
    numbers = [struct.pack("f", CHOOSER.gauss(0, 1)) for _ in range(10_000)]

    def vector() -> bytes:
        return b"".join(CHOOSER.choices(numbers, k=384))

    attributes = ["TYPE", "FLOAT32", "DIM", 384, "DISTANCE_METRIC", "L2"]
    search = ["FT.SEARCH", "v", "*=>[KNN 10 @v $v]", "NOCONTENT", "DIALECT", 2, "PARAMS", 2, "v"]
    with Cluster(1) as cluster, cluster.start().leader().connect(120) as connection:
        pid = cluster.members[0].process.pid
        cost(connection, pid, (["HSET", f"v:{n}", "v", vector()] for n in range(count)))
        create(connection, "v", "SCHEMA", "v", "VECTOR", "FLAT", 6, *attributes)
        ours = cost(connection, pid, ([*search, vector()] for _ in range(500)), depth=1)
    command = [environment.python(["faiss-cpu"]), "-c", FAISS, str(count)]
    faiss = float(subprocess.check_output(command, env=clean_environment(OMP_NUM_THREADS="1")))
    figures = f"{ours * 1e3:.1f} ms against {faiss * 1e3:.1f} with faiss"
    target(ours <= faiss / 2, f"KNN over {count:,} vectors: {figures} (half)")


def body(options: argparse.Namespace) -> None:
    compare_text(options.documents)
    compare_vectors(options.documents // 3)


def options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--documents", type=int, default=300_000)


if __name__ == "__main__":
    run(__doc__, body, options, limit=2400)
