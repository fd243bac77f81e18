# SPDX-License-Identifier: Apache-2.0
"""Counts the instructions per SET, GET and HSET on all three members, with callgrind.

One connection sends a batch of commands to the leader and waits for the replies, so the count
hardly depends on timing. With --baseline, another kvd binary is measured too and compared.
"""

# [test]
# topic = "benchmarks"
# tier = "manual"
# needs = ["binaries"]
# seconds = 200

import argparse
import re
import subprocess
from pathlib import Path

import _harness  # noqa: F401
import environment
import wire
from cluster import Cluster, binary, expect
from script import run, say, target

environment.require_packages(["valgrind"])

#: Command, pipeline depth and number of batches. A number after HSET is the fields per hash.
WORK = [("SET", 1, 500), ("SET", 50, 140), ("GET", 1, 500), ("GET", 50, 140)]
WORK += [(f"HSET {fields}", 50, 60) for fields in (10, 500, 1000)]


def words(command: str, number: int, batch: int) -> list[str]:
    name, _, fields = command.partition(" ")
    if name == "HSET":
        key, field = divmod(number, int(fields))
        return [name, f"hash:{fields}:{key}", f"field:{field:06}", f"{batch:020}"]
    return [name, f"key:{number:012}"] + (["v" * 100] if name == "SET" else [])


def send(connection: wire.Wire, command: str, depth: int, batches: int) -> None:
    for batch in range(batches):
        numbers = ((batch * depth + index) % 1000 for index in range(depth))
        connection.send_bytes(b"".join(wire.encode(*words(command, n, batch)) for n in numbers))
        for _ in range(depth):
            expect(connection.receive() is not None, "a key is missing")


def control(cluster: Cluster, action: str) -> None:
    pids = [str(member.process.pid) for member in cluster.members]
    subprocess.run(["callgrind_control", action, *pids], check=True, capture_output=True)


def measure(program: str) -> list[float]:
    """Instructions per command for each row of WORK."""
    counts = []
    with Cluster() as cluster:
        for member in cluster.members:
            output = f"--callgrind-out-file={cluster.folder}/count-{member.id}"
            member.command = ["valgrind", "--tool=callgrind", output, program]
            member.environment = {"KVD_ELECTION_TIMEOUT": "3000"}
        cluster.start(timeout=120)
        with wire.Wire(cluster.leader(timeout=30).client_port, timeout=30) as connection:
            # Under callgrind every command would be slow. Older binaries refuse the setting.
            connection.send("CONFIG", "SET", "slowlog-log-slower-than", -1)
            connection.receive()
            for dump, (command, depth, batches) in enumerate(WORK, 1):
                send(connection, command, 50, 20)
                control(cluster, "--zero")
                send(connection, command, depth, batches)
                control(cluster, "--dump")
                texts = [file.read_text() for file in cluster.folder.glob(f"count-*.{dump}")]
                expect(len(texts) == 3, f"callgrind wrote {len(texts)} of 3 profiles")
                total = sum(int(re.search(r"summary: (\d+)", text)[1]) for text in texts)
                counts.append(total / (depth * batches))
    return counts


def body(options: argparse.Namespace) -> None:
    current = measure(binary("kvd"))
    baseline = measure(str(options.baseline.resolve())) if options.baseline else []
    for index, (command, depth, _) in enumerate(WORK):
        line = f"{command} P={depth}: {current[index]:,.0f} instructions"
        if baseline:
            line += f", baseline {baseline[index]:,.0f}: {current[index] / baseline[index]:.3f}"
        say(line)
    if baseline:
        worst = max(new / old for new, old in zip(current, baseline, strict=True))
        target(worst <= 1.02, "at most 2% above the baseline")


def options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--baseline", type=Path, metavar="KVD", help="a binary to compare with")


if __name__ == "__main__":
    run(__doc__, body, options, limit=900)
