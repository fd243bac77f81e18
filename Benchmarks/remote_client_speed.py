# SPDX-License-Identifier: Apache-2.0
"""A Codable counter, driven by RaftClient, commits at least half as fast as kvd's pipelined SETs.

Both clusters have three member processes. Both clients have 800 commands in flight: redis-benchmark
on 50 connections with a pipeline of 16, and RaftClient in 50 tasks with batches of 16. The SETs
write 3 bytes to one key, which is kvd's cheapest write. The two are measured in pairs, in
alternating order, and the median ratio counts. 800 tasks with single calls are measured too.
"""

# [test]
# topic = "benchmarks"
# tier = "manual"
# needs = ["binaries"]
# seconds = 60
# timed = true

import contextlib
import os
import re
import statistics
import subprocess
import tempfile
from pathlib import Path

import _harness  # noqa: F401
import environment
from cluster import Cluster, compile_with_library, expect, free_ports
from script import run, say, target

environment.require_tools("redis-benchmark")

CONNECTIONS = 50
PIPELINE = 16
MINIMUM_RATIO = 0.5


def output(*command):
    words = [str(word) for word in command]
    done = subprocess.run(words, check=False, capture_output=True, text=True, timeout=120)
    expect(done.returncode == 0, f"{command[0]} failed: {done.stderr[-1000:]}")
    return done.stdout


def set_rate(port, requests):
    """SETs per second."""
    text = output(
        "redis-benchmark", "-h", "127.0.0.1", "-p", port, "-t", "set", "-c", CONNECTIONS,
        "-P", PIPELINE, "-n", requests, "--csv",
    )  # fmt: skip
    row = re.search(r'^"SET","([\d.]+)"', text, re.MULTILINE)
    expect(row, f"redis-benchmark printed {text!r}")
    return float(row[1])


@contextlib.contextmanager
def counter_cluster(seconds):
    """Runs three members, and yields a function that measures their commands per second."""
    with tempfile.TemporaryDirectory() as name, contextlib.ExitStack() as members:
        folder = Path(name)
        program, secret = folder / "counter", folder / "client.secret"
        secret.write_text(os.urandom(16).hex())
        source = Path(__file__).with_suffix(".swift")
        compile_with_library(program, source, flags=["-O", "-parse-as-library"])
        peers, clients = (",".join(f"127.0.0.1:{port}" for port in free_ports(3)) for _ in range(2))
        for number in "123":
            command = [program, "member", secret, folder / number, number, peers, clients]
            members.callback(members.enter_context(subprocess.Popen(command)).kill)

        def measure(tasks, batch):
            words = output(program, "client", secret, clients, tasks, batch, int(seconds * 1000))
            acknowledged, growth, taken = map(float, words.split())
            expect(acknowledged == growth, f"{acknowledged} commands added {growth} to the counter")
            return acknowledged / taken

        yield measure


def body(options):
    with counter_cluster(options.seconds) as counter_rate, Cluster() as cluster:
        port = cluster.start().leader().client_port
        requests = max(8000, int(options.seconds * set_rate(port, 40_000)))
        measures = {
            "kvd SET": lambda: set_rate(port, requests),
            "counter, batches": lambda: counter_rate(CONNECTIONS, PIPELINE),
            "counter, single calls": lambda: counter_rate(CONNECTIONS * PIPELINE, 1),
        }
        rates = {name: [] for name in measures}
        for pair in range(options.pairs):
            for name in reversed(measures) if pair % 2 else measures:
                rates[name].append(measures[name]())
    ratios = {}
    for name, values in rates.items():
        pairs = zip(values, rates["kvd SET"], strict=True)
        ratios[name] = statistics.median(value / base for value, base in pairs)
        say(f"{name}: {statistics.median(values):,.0f} per second, ratio {ratios[name]:.2f}")
    ratio = ratios["counter, batches"]
    target(ratio >= MINIMUM_RATIO, f"{ratio:.2f} of kvd's SETs (at least {MINIMUM_RATIO})")


def options(parser):
    parser.add_argument("--pairs", type=int, default=7, help="the number of measurements of each")
    parser.add_argument("--seconds", type=float, default=2, help="the length of a measurement")


if __name__ == "__main__":
    run(__doc__, body, options)
