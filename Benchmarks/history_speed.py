# SPDX-License-Identifier: Apache-2.0
"""Measures the time and memory that `kvcli check history` takes for a long history.

One history is strictly serializable. In the other, some read-only transactions see an old state.
"""

# [test]
# topic = "benchmarks"
# tier = "manual"
# needs = ["binaries"]
# seconds = 60
# timed = true

import argparse
import json
import os
import random
import subprocess
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

import _harness  # noqa: F401
from cluster import binary, expect
from script import run, say

CLIENTS = 50
KEYS_PER_TYPE = 5
APPENDS_PER_LIST = 100


def transactions(count: int, stale_share: float) -> Iterator[dict[str, object]]:
    """Transaction n takes effect at time n, and overlaps with about CLIENTS others."""
    dice = random.Random(1)
    lists: list[list[int]] = [[] for _ in range(KEYS_PER_TYPE)]
    names = list(range(KEYS_PER_TYPE))
    registers: list[int | None] = [None] * KEYS_PER_TYPE
    value = 0
    for now in range(count):
        steps: list[list[object]] = []
        is_stale = dice.random() < stale_share
        for _ in range(dice.randint(1, 4)):
            slot, choice = dice.randrange(KEYS_PER_TYPE), dice.randrange(6)
            value += 1
            if is_stale:
                steps.append(["r", f"list:{names[slot]}", lists[slot][:-20]])
            elif choice == 0:
                steps.append(["r", f"register:{slot}", registers[slot]])
            elif choice == 1:
                registers[slot] = value
                steps.append(["w", f"register:{slot}", value])
            elif choice < 4:
                steps.append(["r", f"list:{names[slot]}", list(lists[slot])])
            else:
                if len(lists[slot]) == APPENDS_PER_LIST:
                    lists[slot], names[slot] = [], names[slot] + KEYS_PER_TYPE
                lists[slot].append(value)
                steps.append(["append", f"list:{names[slot]}", value])
        yield {
            "client": now % CLIENTS,
            "invoked": now - dice.randrange(CLIENTS // 2),
            "completed": now + dice.randrange(CLIENTS // 2),
            "outcome": "unknown" if dice.random() < 0.01 else "committed",
            "ops": steps,
        }


def body(options: argparse.Namespace) -> None:
    for name, stale_share, status in [("consistent", 0.0, 0), ("stale reads", 0.05, 1)]:
        with tempfile.TemporaryDirectory() as folder:
            path = Path(folder, "history.json")
            with path.open("w") as file:
                for transaction in transactions(options.transactions, stale_share):
                    print(json.dumps(transaction), file=file)
            start = time.monotonic()
            process = subprocess.Popen(
                [binary("kvcli"), "check", "history", str(path)], stdout=subprocess.DEVNULL
            )
            _, result, usage = os.wait4(process.pid, 0)
            process.returncode = os.waitstatus_to_exitcode(result)
            expect(
                process.returncode == status,
                f"{name}: kvcli exited with {process.returncode}, not {status}",
            )
            say(
                f"{name}: {options.transactions:,} transactions, {path.stat().st_size / 1e6:.0f} MB of JSON: "
                f"{time.monotonic() - start:.1f} s, {usage.ru_utime + usage.ru_stime:.1f} s of CPU time, "
                f"{usage.ru_maxrss * 1024 / 1e6:.0f} MB of memory"
            )


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "--transactions", type=int, default=100_000, help="the length of each history"
    )


if __name__ == "__main__":
    run(__doc__, body, add_options, limit=600)
