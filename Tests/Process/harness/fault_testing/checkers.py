# SPDX-License-Identifier: Apache-2.0
"""Compares histories with the guarantees in docs/concepts."""

import bisect
import itertools
import json
import math
import subprocess
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Any

import linearizability
from cluster import binary, expect

from .history import ABORTED, COMMITTED, UNKNOWN, Record, Verdict, load, select
from .workloads import WATCHED_COUNTER

#: Each kind of success must occur this often. Otherwise a valid history proves little.
SUCCESSES_PER_MINUTE = 10
#: A key may expire 0.1% early, plus the clocks' drift while there is no leader.
EARLY_EXPIRY = 0.01


class RunningMaximum:
    """The greatest value among (time, value) pairs before a given time."""

    def __init__(self, pairs: Iterable[tuple[int, Any]], initial: Any) -> None:
        ordered = sorted(pairs)
        self._times = [time for time, _ in ordered]
        self._maxima = list(itertools.accumulate((v for _, v in ordered), max, initial=initial))

    def before(self, time: int) -> Any:
        return self._maxima[bisect.bisect_left(self._times, time)]


def repeated(values: Iterable[Any]) -> list[Any]:
    return [value for value, count in Counter(values).items() if count > 1]


def check_transactions(history: list[Record], path: Path) -> Verdict:
    """Strict serializability, checked by kvcli."""
    command = [binary("kvcli"), "-w", "json", "check", "history", path]
    done = subprocess.run(command, check=False, capture_output=True, text=True)
    expect(done.stdout.startswith("{"), f"kvcli check history failed: {done.stderr}{done.stdout}")
    result = json.loads(done.stdout)
    kinds = ["multi", "watch", "script", *sorted({"mget", "mset"} & {r["kind"] for r in history})]
    counts = {kind: len(select(history, kind)) for kind in kinds}
    violations = [f"{a['type']} ({a['count']:,}): {a['explanation']}" for a in result["anomalies"]]
    expect(bool(violations) == bool(done.returncode), f"kvcli exited with {done.returncode}")
    return Verdict(counts, violations, result["lost_writes"])


def check_registers(history: list[Record]) -> Verdict:
    """Each key is linearizable."""
    writes, reads = select(history, "write", COMMITTED, UNKNOWN), select(history, "read")
    verdict = Verdict({"writes": len(select(history, "write")), "reads": len(reads)})
    by_key = defaultdict(list)
    for record in writes + reads:
        end = record["completed"] if record["outcome"] == COMMITTED else math.inf
        by_key[record["key"]].append(
            linearizability.Operation(
                record["invoked"] / 1e9, end / 1e9, record["kind"] == "write", record["value"]
            )
        )
    culprits = {key: linearizability.check(operations) for key, operations in by_key.items()}
    verdict.forbid(
        "keys that are not linearizable",
        (f"{key}: {culprit}" for key, culprit in culprits.items() if culprit),
    )
    return verdict


def check_queues(history: list[Record]) -> Verdict:
    """Elements are delivered at most once and in order. Only a BLPOP without a reply loses one."""
    verdict = Verdict()
    final = select(history, "final")[-1]
    for queue in ("plain", "reliable"):
        _check_queue([r for r in history if r.get("queue") == queue], queue, final, verdict)
    verdict.forbid("elements that were moved twice", repeated(final["processing"]))
    removed = {record["value"] for record in select(history, "remove")}
    verdict.forbid_lost("removed elements that came back", removed & set(final["processing"]))
    return verdict


def _check_queue(history: list[Record], queue: str, final: Record, verdict: Verdict) -> None:
    pushes = {r["value"]: r for r in select(history, "push", COMMITTED, UNKNOWN)}
    acknowledged = select(history, "push")
    pops = [record for record in select(history, "pop") if record["value"]]
    verdict.counts[f"{queue} pops"] = len(pops)
    pops += [{**final, "value": value} for value in final[queue]]
    popped = {record["value"]: record for record in pops}
    seen = popped.keys() | (final["processing"] if queue == "reliable" else [])
    verdict.forbid(f"{queue}: elements delivered twice", repeated(r["value"] for r in pops))
    verdict.forbid(f"{queue}: elements that were never pushed", seen - pushes.keys())

    missing = [record for record in acknowledged if record["value"] not in seen]
    excused = len(select(history, "pop", UNKNOWN)) if queue == "plain" else 0
    verdict.forbid_lost(f"{queue}: lost elements that no pop explains", missing[excused:])

    # An element is certainly in the queue from the end of its push to the start of its pop.
    occupied_until = RunningMaximum(
        (
            (r["completed"], popped[r["value"]]["invoked"])
            for r in acknowledged
            if r["value"] in popped
        ),
        initial=0,
    )
    verdict.forbid(
        f"{queue}: elements that overtook an earlier one",
        (
            pop
            for value, pop in popped.items()
            if value in pushes
            and occupied_until.before(pushes[value]["invoked"]) > pop["completed"]
        ),
    )
    verdict.forbid(
        f"{queue}: nil replies while an element was available",
        (
            pop
            for pop in select(history, "pop")
            if not pop["value"] and occupied_until.before(pop["invoked"]) > pop["completed"]
        ),
    )


def check_streams(history: list[Record]) -> Verdict:
    """Each entry is kept, goes to one consumer, and stays pending until it is acknowledged."""
    adds, reads = select(history, "add"), select(history, "read-group")
    deliveries = [(entry_id, value, r) for r in reads for entry_id, value in r["entries"]]
    verdict = Verdict({"entries": len(adds), "deliveries": len(deliveries)})
    stream = dict(entry for page in select(history, "final") for entry in page["entries"])
    sent = {record["value"] for record in select(history, "add", COMMITTED, UNKNOWN)}
    verdict.forbid_lost("lost entries", (r for r in adds if stream.get(r["id"]) != r["value"]))
    verdict.forbid("entries that were never added", set(stream.values()) - sent)
    verdict.forbid("entries that were added twice", repeated(stream.values()))
    verdict.forbid(
        "delivered entries that are not in the stream",
        (entry_id for entry_id, value, _ in deliveries if stream.get(entry_id) != value),
    )
    delivered = {entry_id for entry_id, _, _ in deliveries}
    verdict.forbid(
        "entries that were never delivered",
        (r for r in adds if r["id"] in stream and r["id"] not in delivered),
    )
    owners = {(entry_id, read["consumer"]) for entry_id, _, read in deliveries}
    verdict.forbid("entries that went to two consumers", repeated(i for i, _ in owners))
    verdict.forbid(
        "entries that were delivered as new twice",
        repeated(entry_id for entry_id, _, read in deliveries if read["position"] == ">"),
    )
    acknowledged = {i: r["completed"] for r in reversed(select(history, "ack")) for i in r["ids"]}
    verdict.forbid(
        "entries that were delivered after XACK",
        (i for i, _, read in deliveries if acknowledged.get(i, math.inf) < read["invoked"]),
    )

    def order(record: Record) -> tuple[int, ...]:
        return tuple(map(int, record["id"].split("-")))

    highest = RunningMaximum(((r["completed"], order(r)) for r in adds), initial=(0, 0))
    verdict.forbid(
        "ids that do not increase", (r for r in adds if order(r) <= highest.before(r["invoked"]))
    )
    return verdict


def check_locks(history: list[Record]) -> Verdict:
    """Tokens increase, and a holder keeps the lock until its release or the end of the TTL."""
    grants = [record for record in select(history, "acquire") if record["token"]]
    verdict = Verdict({"grants": len(grants)})
    verdict.forbid_lost("tokens that were issued twice", repeated(r["token"] for r in grants))
    highest = RunningMaximum(((r["completed"], r["token"]) for r in grants), initial=0)
    verdict.forbid(
        "tokens that went back",
        [r for r in grants if r["token"] <= highest.before(r["invoked"])]
        + [r for r in select(history, "final") if r["token"] < highest.before(r["invoked"])],
    )
    expiry = {r["owner"]: r["invoked"] + r["ttl_ms"] * 1e6 * (1 - EARLY_EXPIRY) for r in grants}
    released = {r["owner"]: r["invoked"] for r in select(history, "release", COMMITTED, UNKNOWN)}
    verdict.forbid(
        "grants while another client held the lock",
        (
            f"{later} after {earlier}"
            for earlier, later in itertools.pairwise(sorted(grants, key=lambda r: r["token"]))
            if later["completed"]
            < min(expiry[earlier["owner"]], released.get(earlier["owner"], math.inf))
        ),
    )
    verdict.forbid(
        "locks that vanished before the end of their TTL",
        (
            record
            for record in select(history, "release")
            if not record["was_held"] and record["completed"] < expiry[record["owner"]]
        ),
    )
    return verdict


def check_watchers(history: list[Record]) -> Verdict:
    """Each change arrives once and in order, also after resuming, and each copy ends up correct."""
    writes, events = select(history, "write"), select(history, "event")
    changes = [event for event in events if event["event"] == "set"]
    verdict = Verdict({"writes": len(writes), "changes": len(changes)})
    state = select(history, "final")[-1]["state"]
    verdict.forbid_lost(
        "lost writes",
        repeated(r["number"] for r in writes)
        + [r for r in writes if r["number"] > int(state.get(WATCHED_COUNTER, 0))],
    )
    written = {r["number"]: (r["key"], r["value"]) for r in writes}
    unsure = {(r["key"], r["value"]) for r in select(history, "write", UNKNOWN)}

    def was_written(event: Record) -> bool:
        number, value = event["value"].split(":")
        change = (event["key"], value)
        return written[int(number)] == change if int(number) in written else change in unsure

    verdict.forbid(
        "changes that nobody made",
        (e for e in changes if e["key"] != WATCHED_COUNTER and not was_written(e)),
    )
    for client in sorted({r["client"] for r in history if r["kind"] in ("watch", "event")}):
        copy, misplaced = _replay([event for event in events if event["client"] == client])
        verdict.forbid(f"watcher {client}: skipped, repeated or reordered changes", misplaced)
        verdict.forbid(f"watcher {client}: a wrong final copy", [copy] if copy != state else [])
    return verdict


def _replay(events: list[Record]) -> tuple[dict[str, str], list[Record]]:
    """A watcher's final copy, and the events that do not follow their predecessor."""
    copy: dict[str, str] = {}
    misplaced = []
    previous = None
    # During an initial sync, the last change of each key. Keys that it has yet to send have none.
    syncing: dict[str, int] | None = None
    for event in events:
        if event["event"] == "begin":
            copy, previous, syncing = {}, None, {}
        elif event["event"] == "ready":
            syncing = None
        elif event["event"] == "set" and syncing is not None:
            number = int(event["value"].split(":")[0])
            if number <= syncing.get(event["key"], 0):
                misplaced.append(event)
            syncing[event["key"]] = number
        elif event["event"] == "set":
            # Write n causes the changes 2n and 2n + 1.
            position = 2 * int(event["value"].split(":")[0]) + (event["key"] != WATCHED_COUNTER)
            if previous is None:
                # The initial sync may already contain the first changes that follow it.
                is_next = position <= 2 * int(copy.get(WATCHED_COUNTER, 0)) + 2
            else:
                is_next = position == previous + 1
            if not is_next:
                misplaced.append(event)
            previous = position
        elif event["event"] != "key":
            misplaced.append(event)
        if event["key"]:
            copy[event["key"]] = event["value"]
    return copy, misplaced


CHECKERS: dict[str, Callable[[list[Record]], Verdict]] = {
    "registers": check_registers,
    "queues": check_queues,
    "streams": check_streams,
    "locks": check_locks,
    "watchers": check_watchers,
}


def require_progress(verdict: Verdict, history: list[Record], minutes: float) -> None:
    """Adds the checks that all workloads share."""
    least = math.ceil(SUCCESSES_PER_MINUTE * minutes)
    for name, count in verdict.counts.items():
        if count < least:
            verdict.violations.append(f"too few successes: {count} {name}, expected {least}")
    verdict.forbid("undocumented errors", (r for r in history if r.get("undocumented_error")))


def check(workload: str, path: Path, minutes: float) -> Verdict:
    history = load(path)
    if workload == "transactions":
        verdict = check_transactions(history, path)
    else:
        verdict = CHECKERS[workload](history)
    require_progress(verdict, history, minutes)
    for outcome in (ABORTED, UNKNOWN):
        verdict.counts[outcome] = sum(r["outcome"] == outcome for r in history)
    return verdict
