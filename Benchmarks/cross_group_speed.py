# SPDX-License-Identifier: Apache-2.0
"""Measures transactions across groups, and what they cost the commands on one slot.

The cluster has three nodes and four groups, and clients use a proxy port. The parts `instructions`
and `throughput` compare with the binary that --baseline names.
"""

# [test]
# topic = "benchmarks"
# tier = "manual"
# needs = ["binaries"]
# seconds = 150
# timed = true

import argparse
import itertools
import statistics
import time
from contextlib import ExitStack
from functools import partial
from pathlib import Path

import _harness  # noqa: F401
import callgrind
import wire
from across_groups import key_per_group, log_entries, mset
from cluster import binary, expect, wait_until
from replay import Requests, replay
from script import run, say, spread, target
from sharded import TIMEOUT, Sharded, add_check_names, pipeline, select_checks

VALUE = "v" * 100


def programs(options: argparse.Namespace) -> list[str]:
    return [binary("kvd"), *([str(options.baseline.resolve())] if options.baseline else [])]


def compare(name: str, figures: list[float]) -> None:
    new, *others = figures
    say(f"{name}: {new:,.0f}" + "".join(f", baseline {n:,.0f} ({new / n:.3f}×)" for n in others))


def latency(_: argparse.Namespace) -> None:
    """Alternates between writes to two keys of one group and of two groups."""
    script = "for _, key in ipairs(KEYS) do redis.call('SET', key, ARGV[1]) end"
    writes = {
        "MSET": lambda keys: [mset(keys, VALUE)],
        "MULTI": lambda keys: [["MULTI"], *(["SET", key, VALUE] for key in keys), ["EXEC"]],
        "EVAL": lambda keys: [["EVAL", script, 2, *keys, VALUE]],
    }
    ratios = []
    with Sharded(3, 4) as cluster, cluster.start().proxy() as proxy:
        pairs = list(itertools.permutations(key_per_group(cluster, "k"), 2))
        for name, write in writes.items():
            samples: list[list[float]] = [[], []]
            for a, b in pairs * 5:
                for times, keys in zip(samples, ([a, f"{a}2"], [a, b]), strict=True):
                    # This write absorbs the work that follows the previous kind's last reply.
                    pipeline(proxy, commands := write(keys))
                    for _repeat in range(5):
                        start = time.monotonic()
                        pipeline(proxy, commands)
                        times.append(1000 * (time.monotonic() - start))
            one, two = map(statistics.median, samples)
            ratios.append(two / one)
            say(f"{name}, median: one group {one:.2f} ms, two {two:.2f} ms ({two / one:.2f}×)")
    target(max(ratios) <= 3, "a write to two groups takes at most 3 times as long as one to one")


def log_growth(_: argparse.Namespace) -> None:
    """Counts the log entries during MGET over four groups."""
    with Sharded(3, 4) as cluster, cluster.start().proxy() as proxy:
        keys, counts = key_per_group(cluster, "k"), []
        pipeline(proxy, [["SET", key, VALUE] for key in keys])
        for _round in range(5):
            before = log_entries(cluster)
            for _read in range(500):
                proxy.call("MGET", *keys)
            counts.append(log_entries(cluster) - before)
    say(f"log entries in each round of 500 MGETs, including background work: {counts}")
    target(statistics.median(counts) == 0, "MGET over four groups writes nothing to a log")


def count_instructions(program: str) -> dict[str, float]:
    counts, cluster = {}, Sharded(3, 4)
    with callgrind.counter(program, cluster) as counter:
        group = cluster.groups()[0]
        leader, key = cluster.node(group.leader), group.key("k")
        for port, connection in (("client", leader.connect(30)), ("proxy", cluster.proxy(leader))):
            with connection:
                connection.call("CONFIG", "SET", "slowlog-log-slower-than", -1)
                for name, *value in (["SET", VALUE], ["GET"]):
                    batch = [[name, f"{key}{number}", *value] for number in range(50)]
                    send_batches(connection, batch, 10)
                    work = partial(send_batches, connection, batch, 150)
                    # Timers only add instructions, so the lowest count is the best estimate.
                    costs = [counter.count(work, 150 * 50).instructions for _ in range(2)]
                    counts[f"{name} P=50 on the {port} port"] = min(costs)
    return counts


def send_batches(connection: wire.Wire, batch: list[list[object]], count: int) -> None:
    for _ in range(count):
        pipeline(connection, batch)


def instructions(options: argparse.Namespace) -> None:
    """Counts the instructions of commands on one slot, on all nodes together."""
    counts = [count_instructions(program) for program in programs(options)]
    for name in counts[0]:
        compare(f"instructions per {name}", [it[name] for it in counts])
    if options.baseline:
        is_met = all(count <= 1.02 * counts[1][name] for name, count in counts[0].items())
        target(is_met, "commands on one slot take at most 2% more instructions")


def throughput(options: argparse.Namespace) -> None:
    """Sends pipelines of 16 commands with random keys on 20 connections."""
    requests = Requests(10_000, len(VALUE))
    loads = {
        name: requests.pipelines(requests.uniform(50_000), 16, share)
        for name, share in (("SET", 1), ("GET", 0), ("mixed", 0.5))
    }
    rates: dict[str, list[float]] = {name: [] for name in loads}
    for program in programs(options):
        with Sharded(3, 4) as cluster:
            for member in cluster.members:
                member.command = [program]
            port = cluster.start().proxy_port(cluster.members[0])
            replay(port, requests.pipelines(list(range(requests.keys)), 16, 1), 20)
            for name, batches in loads.items():
                runs = [replay(port, itertools.cycle(batches), 20, 1).rate for _ in range(3)]
                rates[name].append(statistics.median(runs))
    for name, figures in rates.items():
        compare(f"{name} commands per second, P=16, random keys", figures)


def is_written(proxy: wire.Wire, keys: list[str]) -> bool:
    proxy.send(*mset(keys, VALUE))
    return proxy.receive() == "OK"


def recovery(_: argparse.Namespace) -> None:
    """Kills a node that coordinates transactions, and waits until their keys take a write."""
    locked, unlocked = [], []
    with Sharded(3, 4, election_timeout=300) as cluster:
        for victim in cluster.start().members * 2:
            keys = [key_per_group(cluster, f"k{number}") for number in range(16)]
            free = key_per_group(cluster, "free")
            with ExitStack() as stack:
                proxy = stack.enter_context(cluster.proxy(cluster.node(victim.id % 3 + 1)))
                for number, own in enumerate(keys):
                    client = stack.enter_context(cluster.proxy(victim))
                    rotated = own[number % 4 :] + own[: number % 4]
                    client.send_bytes(wire.encode(*mset(rotated, 1)) * 500)
                expect(client.receive() == "OK", "a transaction failed")
                start = time.monotonic()
                victim.kill()
                for times, probed in ((unlocked, free), (locked, list(itertools.chain(*keys)))):
                    wait_until("a write", partial(is_written, proxy, probed), TIMEOUT)
                    times.append(time.monotonic() - start)
            cluster.start()
    say(f"from the kill to a write of the transactions' keys: {spread(locked)}")
    say(f"from the kill to a write of other keys: {spread(unlocked)}")
    target(max(locked) <= 2, "a dead coordinator's locks are gone within 2 s")


def body(options: argparse.Namespace) -> None:
    parts = [latency, log_growth, recovery, throughput, instructions]
    for part in select_checks(parts, options.names):
        part(options)


def add_options(parser: argparse.ArgumentParser) -> None:
    add_check_names(parser)
    parser.add_argument("--baseline", type=Path, metavar="KVD", help="a binary to compare with")


if __name__ == "__main__":
    run(__doc__, body, add_options, limit=900)
