# SPDX-License-Identifier: Apache-2.0
"""Shows that the checkers can fail: each accepts a valid history and rejects corruptions of it."""

from typing import Any

from cluster import expect

from .checkers import CHECKERS, require_progress
from .history import ABORTED, COMMITTED, UNKNOWN, Record, Verdict

MILLISECOND = 1_000_000


def sequential(*operations: tuple[str, dict[str, Any]]) -> list[Record]:
    """A history in which operation n runs from 10n ms to 10n + 5 ms."""
    return [
        {"client": 0, "kind": kind, "outcome": COMMITTED, **at(10 * number), **fields}
        for number, (kind, fields) in enumerate(operations)
    ]


def at(milliseconds: int) -> dict[str, int]:
    return {"invoked": milliseconds * MILLISECOND, "completed": (milliseconds + 5) * MILLISECOND}


def event(name: str, key: str | None = None, value: str | None = None) -> tuple[str, Record]:
    return "event", {"event": name, "key": key and "{watched}:" + key, "value": value}


VALID = {
    "registers": sequential(
        ("write", {"key": "k", "value": "1"}),
        ("write", {"key": "k", "value": "2"}),
        ("read", {"key": "k", "value": "2"}),
    ),
    "queues": sequential(
        ("push", {"queue": "plain", "value": "1"}),
        ("push", {"queue": "plain", "value": "2"}),
        ("pop", {"queue": "plain", "value": "1"}),
        ("pop", {"queue": "plain", "value": "2"}),
        ("pop", {"queue": "plain", "value": None}),
        ("push", {"queue": "reliable", "value": "3"}),
        ("pop", {"queue": "reliable", "outcome": UNKNOWN}),
        ("remove", {"value": "3", "outcome": ABORTED}),
        ("final", {"plain": [], "reliable": [], "processing": ["3"]}),
    ),
    "streams": sequential(
        ("add", {"id": "1-0", "value": "a"}),
        ("add", {"id": "2-0", "value": "b"}),
        ("read-group", {"consumer": "x", "position": ">", "entries": [["1-0", "a"]]}),
        ("read-group", {"consumer": "x", "position": "0", "entries": [["1-0", "a"]]}),
        ("ack", {"ids": ["1-0"]}),
        ("read-group", {"consumer": "y", "position": ">", "entries": [["2-0", "b"]]}),
        ("final", {"entries": [["1-0", "a"], ["2-0", "b"]]}),
    ),
    "locks": sequential(
        ("acquire", {"owner": 1, "ttl_ms": 1000, "token": 1}),
        ("release", {"owner": 1, "was_held": True}),
        ("acquire", {"owner": 2, "ttl_ms": 1000, "token": 2}),
        ("final", {"token": 2}),
    ),
    "watchers": sequential(
        ("write", {"key": "{watched}:0", "value": "a", "number": 1}),
        ("write", {"key": "{watched}:0", "value": "b", "number": 2}),
        event("begin"),
        event("ready"),
        event("set", "count", "1"),
        event("set", "0", "1:a"),
        event("set", "count", "2"),
        event("set", "0", "2:b"),
        ("final", {"state": {"{watched}:count": "2", "{watched}:0": "2:b"}}),
    ),
}

DROPPED = {"outcome": ABORTED}
#: The workload, the operation to corrupt, its new fields, and words of the expected violation.
CORRUPTIONS: list[tuple[str, int, dict[str, Any], str]] = [
    ("registers", 2, {"value": "1"}, "not linearizable"),
    ("registers", 1, DROPPED, "not linearizable"),
    ("queues", 4, {"value": "2"}, "delivered twice"),
    ("queues", 0, DROPPED, "never pushed"),
    ("queues", 3, DROPPED, "plain: lost"),
    ("queues", 8, {"processing": []}, "reliable: lost"),
    ("queues", 8, {"processing": ["3", "3"]}, "moved twice"),
    ("queues", 7, {"outcome": COMMITTED}, "came back"),
    ("queues", 2, at(100), "overtook"),
    ("queues", 4, at(7), "nil replies"),
    ("streams", 6, {"entries": [["1-0", "a"]]}, "lost entries"),
    ("streams", 1, DROPPED, "never added"),
    ("streams", 6, {"entries": [["1-0", "a"], ["2-0", "b"], ["3-0", "b"]]}, "added twice"),
    ("streams", 5, {"entries": [["2-0", "c"]]}, "not in the stream"),
    ("streams", 5, DROPPED, "never delivered"),
    ("streams", 3, {"consumer": "y"}, "two consumers"),
    ("streams", 3, {"position": ">"}, "as new twice"),
    ("streams", 3, at(100), "after XACK"),
    ("streams", 0, at(17), "do not increase"),
    ("locks", 2, {"token": 1}, "issued twice"),
    ("locks", 0, {"token": 3}, "went back"),
    ("locks", 3, {"token": 1}, "went back"),
    ("locks", 1, DROPPED, "another client held"),
    ("locks", 1, {"was_held": False}, "vanished"),
    ("watchers", 1, {"number": 1}, "lost writes"),
    ("watchers", 0, DROPPED, "nobody made"),
    ("watchers", 4, DROPPED, "skipped"),
    ("watchers", 5, DROPPED, "skipped"),
    ("watchers", 6, {"value": "1"}, "repeated"),
    ("watchers", 7, DROPPED, "final copy"),
]


def run() -> int:
    """Returns the number of corrupted histories, all of which were rejected."""
    for workload, history in VALID.items():
        violations = CHECKERS[workload](history).violations
        expect(not violations, f"the {workload} checker rejects a valid history: {violations}")
    for workload, index, fields, words in CORRUPTIONS:
        history = list(VALID[workload])
        history[index] = history[index] | fields
        _expect_violation(CHECKERS[workload](history), words)
    violations = CHECKERS["watchers"](_changed_during_sync("2:b")).violations
    expect(not violations, f"the watchers checker rejects changes during a sync: {violations}")
    _expect_violation(CHECKERS["watchers"](_changed_during_sync("1:a")), "repeated")
    shared = [(0, [], "too few"), (100, [{"undocumented_error": True}], "undocumented")]
    for successes, history, words in shared:
        verdict = Verdict({"writes": successes})
        require_progress(verdict, history, minutes=1)
        _expect_violation(verdict, words)
    return len(CORRUPTIONS) + len(shared) + 1


def _changed_during_sync(second_value: str) -> list[dict[str, Any]]:
    """One key changes twice before the initial sync has reached the counter."""
    return sequential(
        ("write", {"key": "{watched}:0", "value": "a", "number": 1}),
        ("write", {"key": "{watched}:0", "value": "b", "number": 2}),
        event("begin"),
        event("set", "0", "1:a"),
        event("set", "0", second_value),
        event("key", "count", "2"),
        event("ready"),
        ("final", {"state": {"{watched}:count": "2", "{watched}:0": "2:b"}}),
    )


def _expect_violation(verdict: Verdict, words: str) -> None:
    is_found = any(words in violation for violation in verdict.violations)
    expect(is_found, f"a checker misses '{words}'; it reports {verdict.violations}")
