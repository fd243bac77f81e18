# SPDX-License-Identifier: Apache-2.0
"""Counts the instructions and allocations per operation on all three members, with callgrind.

One connection sends a batch of commands to the leader and waits for the replies, so the batches
do not depend on timing. The script fails if a count exceeds its threshold by more than 3%. With
--baseline, it compares with another kvd binary instead.
"""

# [test]
# topic = "benchmarks"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 90
# timed = true

import argparse
import itertools
import json
import platform
import re
import subprocess
from collections.abc import Callable
from dataclasses import asdict, dataclass
from functools import partial
from pathlib import Path

import _harness  # noqa: F401
import callgrind
import operations
import wire
from callgrind import Cost
from cluster import binary, expect
from script import Skipped, run, say, target

THRESHOLDS = Path(__file__).with_name("thresholds.json")
TOLERANCE = 1.03
#: The error of the correction for timers, in allocations for a whole measurement.
TIMER_ALLOCATIONS = 500


@dataclass(frozen=True)
class Workload:
    name: str
    depth: int
    batches: int
    #: The words of a command, given its number among the first 1,000 and a unique number.
    words: Callable[[int, int], list[str]]

    def __str__(self) -> str:
        return self.name + (f" P={self.depth}" if self.depth > 1 else "")


def set_value(size: int, number: int, _: int) -> list[str]:
    return ["SET", f"key:{number % (100_000 // size + 1):012}", "v" * size]


def get_value(number: int, _: int) -> list[str]:
    return ["GET", f"key:{number:012}"]


def set_field(fields: int, number: int, unique: int) -> list[str]:
    key, field = divmod(number, fields)
    return ["HSET", f"hash:{fields}:{key}", f"field:{field:06}", f"{unique:020}"]


WORKLOADS = [
    Workload("SET", 1, 500, partial(set_value, 100)),
    Workload("SET", 50, 140, partial(set_value, 100)),
    Workload("GET", 1, 1000, get_value),
    Workload("GET", 50, 140, get_value),
    *(Workload(f"HSET of {n} fields", 50, 60, partial(set_field, n)) for n in (10, 500, 1000)),
    Workload("ZADD", 50, 60, lambda n, unique: ["ZADD", "sorted", str(unique), f"member:{n}"]),
    Workload("XADD", 50, 60, lambda _, unique: ["XADD", "stream", "*", "field", f"{unique:020}"]),
    Workload("job script", 8, 100, lambda *_: operations.ADD_JOB),
    Workload("SET of 64 KiB", 1, 100, partial(set_value, 65_536)),
]
#: Not among the thresholds, because the client's timing decides how its commands are batched.
BULLMQ = "BullMQ job"
UNIQUE = itertools.count()


def send(connection: wire.Wire, workload: Workload, depth: int, batches: int) -> None:
    for batch in range(batches):
        numbers = ((batch * depth + index) % 1000 for index in range(depth))
        commands = (wire.encode(*workload.words(n, next(UNIQUE))) for n in numbers)
        connection.send_bytes(b"".join(commands))
        for _ in range(depth):
            reply = connection.receive()
            expect(reply is not None, "a key is missing")
            expect(not isinstance(reply, wire.ReplyError), f"{workload}: {reply}")


def measure(program: str, names: list[str], profiles: Path | None) -> dict[str, Cost]:
    def keep(name: str) -> Path | None:
        return profiles and profiles / re.sub(r"\W+", "-", name)

    costs = {}
    with callgrind.counter(program) as counter, wire.Wire(counter.port, timeout=30) as connection:
        # Under callgrind every command would be slow. Older binaries refuse the setting.
        connection.send("CONFIG", "SET", "slowlog-log-slower-than", -1)
        connection.receive()
        connection.call("SCRIPT", "LOAD", operations.JOB_SCRIPT)
        send(connection, WORKLOADS[0], 50, 20)
        for workload in WORKLOADS:
            if (name := str(workload)) in names:
                count = workload.depth * workload.batches
                send(connection, workload, 50, min(20, count // 50))
                work = partial(send, connection, workload, workload.depth, workload.batches)
                # The scheduler adds to a count, most of all without a pipeline.
                # It never subtracts, so the lowest count is the best estimate.
                rounds = 3 if workload.depth == 1 else 2
                counts = [counter.count(work, count, keep(name)) for _ in range(rounds)]
                costs[name] = min(counts, key=lambda cost: cost.instructions)
        if BULLMQ in names:
            operations.run_bullmq(counter.port, 10, 1)
            work = partial(operations.run_bullmq, counter.port, 150, 1)
            costs[BULLMQ] = counter.count(work, 150, keep(BULLMQ))
    return costs


def build_kind(program: str) -> str:
    """What the counts depend on, apart from the source."""
    version = subprocess.run(["swift", "--version"], check=True, capture_output=True, text=True)
    release = re.search(r"Swift version (\d+\.\d+)", version.stdout + version.stderr)[1]
    libraries = subprocess.run(["ldd", program], check=False, capture_output=True, text=True).stdout
    runtime = "shared" if "libswiftCore" in libraries else "static"
    return f"Swift {release}, {platform.machine()}, {runtime} runtime"


def report(costs: dict[str, Cost], reference: dict[str, Cost]) -> None:
    say(f"{'':24}{'instructions':>14}{'ratio':>8}{'allocations':>14}{'ratio':>8}")
    for name, cost in costs.items():
        line = f"{name:24}"
        for field, digits in (("instructions", 0), ("allocations", 2)):
            value = getattr(cost, field)
            ratio = f"{value / getattr(reference[name], field):.3f}" if name in reference else ""
            line += f"{value:14,.{digits}f}{ratio:>8}"
        say(line)


def exceeds(name: str, cost: Cost, threshold: Cost) -> bool:
    count = next(w.depth * w.batches for w in WORKLOADS if str(w) == name)
    allowed = threshold.allocations * TOLERANCE + TIMER_ALLOCATIONS / count
    return cost.instructions > threshold.instructions * TOLERANCE or cost.allocations > allowed


def body(options: argparse.Namespace) -> None:
    program = binary("kvd")
    names = options.only or [*map(str, WORKLOADS), *([BULLMQ] if options.baseline else [])]
    if options.profiles:
        options.profiles.mkdir(parents=True, exist_ok=True)
    costs = measure(program, names, options.profiles)
    if options.baseline:
        baseline = measure(str(options.baseline.resolve()), names, None)
        report(costs, baseline)
        is_met = all(costs[name].instructions <= baseline[name].instructions for name in names)
        return target(is_met, "no workload takes more instructions than with the baseline")

    kind, stored = build_kind(program), json.loads(THRESHOLDS.read_text())
    thresholds = {name: Cost(**cost) for name, cost in stored.get(kind, {}).items()}
    report(costs, thresholds)
    costs.pop(BULLMQ, None)
    if options.update:
        rounded = {
            n: Cost(round(c.instructions), round(c.allocations, 2)) for n, c in costs.items()
        }
        stored[kind] = {name: asdict(cost) for name, cost in (thresholds | rounded).items()}
        THRESHOLDS.write_text(json.dumps(stored, indent=2) + "\n")
    elif not thresholds:
        raise Skipped(f"there are no thresholds for {kind}; record them with --update")
    else:
        worse = [n for n in costs if n not in thresholds or exceeds(n, costs[n], thresholds[n])]
        expect(not worse, f"more than 3% above {THRESHOLDS.name}: {', '.join(worse)}")


def options(parser: argparse.ArgumentParser) -> None:
    add = parser.add_argument
    add("--baseline", type=Path, metavar="KVD", help="a binary to compare with")
    add("--update", action="store_true", help=f"write the counts to {THRESHOLDS.name}")
    add("--only", action="append", choices=[*map(str, WORKLOADS), BULLMQ], metavar="'GET P=50'")
    add("--profiles", type=Path, metavar="DIR", help="keep the profiles, for callgrind_annotate")


if __name__ == "__main__":
    run(__doc__, body, options, limit=1800)
