# SPDX-License-Identifier: Apache-2.0
"""Writes one large value through a follower, and reports other clients' latency and the memory."""

# [test]
# topic = "benchmarks"
# tier = "manual"
# needs = ["binaries"]
# seconds = 30
# timed = true
# settings = ["io-threads", "sharded"]

import argparse
import multiprocessing
import time
from multiprocessing.connection import Connection

import _harness  # noqa: F401
import wire
from large_values_support import MIB, TIMEOUT, add_size_options, configure, make_value, terms
from proxied import any_cluster, leader_of
from script import run, say, target
from usage import peak_bytes, reset_peak, resident_bytes

KEY = "{k}large"
#: The time between two commands of another client, in seconds.
INTERVAL = 0.005


def measure(port: int, pipe: Connection) -> None:
    """Alternates SET and GET. Sends each command's latency, and its delay since it was due."""
    waits: list[tuple[float, float]] = []
    with wire.Wire(port, TIMEOUT) as connection:
        pipe.send(None)
        pipe.recv()
        start = time.monotonic()
        while not pipe.poll() or not waits:
            due = start + len(waits) * INTERVAL
            time.sleep(max(0, due - time.monotonic()))
            sent = time.monotonic()
            connection.call(*(("GET", "{k}small") if len(waits) % 2 else ("SET", "{k}small", 1)))
            waits.append((time.monotonic() - sent, time.monotonic() - due))
    pipe.send(waits)


def body(options: argparse.Namespace) -> None:
    size = options.mebibytes * MIB
    context = multiprocessing.get_context("fork")
    with any_cluster() as cluster:
        configure(cluster, options)
        leader = leader_of(cluster.start(TIMEOUT), KEY)
        writer = next(member for member in cluster.members if member is not leader)
        pipes = []
        for member in cluster.members:
            pipe, end = context.Pipe()
            context.Process(target=measure, args=(member.client_port, end), daemon=True).start()
            pipe.recv()
            pipes.append(pipe)
        request, before = wire.encode("SET", KEY, make_value(size)), terms(leader)
        pids = [member.process.pid for member in cluster.members]
        idle = [resident_bytes(pid) for pid in pids]
        for pid, pipe in zip(pids, pipes, strict=True):
            reset_peak(pid)
            pipe.send(None)
        start = time.monotonic()
        with writer.connect(TIMEOUT) as connection:
            connection.send_bytes(request)
            say(f"{connection.receive()} after {time.monotonic() - start:.1f} s")
        for member in cluster.members:
            with member.connect(TIMEOUT) as connection:
                connection.call("STRLEN", KEY)
        for pipe in pipes:
            pipe.send(None)
        slowest, latest, most = 0.0, 0.0, 0.0
        for member, pipe, pid, base in zip(cluster.members, pipes, pids, idle, strict=True):
            waits, delays = map(sorted, zip(*pipe.recv(), strict=True))
            rank = len(waits) * 99 // 100
            p99, delay, factor = waits[rank], delays[rank], (peak_bytes(pid) - base) / size
            slowest, latest, most = max(slowest, p99), max(latest, delay), max(most, factor)
            role = "leader" if member is leader else "writer" if member is writer else "follower"
            say(
                f"{role}: p99 {p99 * 1000:.0f} ms ({delay * 1000:.0f} ms since due), "
                f"longest {waits[-1] * 1000:.0f} ms of {len(waits):,} commands; "
                f"memory {factor:.2f} times the value"
            )
        target(slowest < 0.1, "other clients' p99 under 100 ms")
        target(latest < 0.1, "the same for commands that arrive at a fixed rate")
        target(most <= 3, "at most three times the value in memory")
        target(terms(leader) == before, "no election")


if __name__ == "__main__":
    run(__doc__, body, lambda parser: add_size_options(parser, mebibytes=256), limit=900)
