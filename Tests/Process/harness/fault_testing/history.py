# SPDX-License-Identifier: Apache-2.0
"""What clients did, what faults ran, and what the checkers concluded."""

import json
from collections.abc import Iterable
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

COMMITTED = "committed"
#: The operation certainly had no effect.
ABORTED = "aborted"
#: The operation may take effect at any time after its invocation, or never.
UNKNOWN = "unknown"

#: One operation: client, member, kind, invoked, completed, outcome, and the fields of its kind.
#: Times are nanoseconds of the monotonic clock. `kvcli check history` reads the same format.
Record = dict[str, Any]
SECOND = 1_000_000_000


@dataclass
class FaultPeriod:
    kind: str
    description: str
    start: int
    end: int


@dataclass
class Verdict:
    """A checker's result. The history is valid if there are no violations."""

    counts: dict[str, int] = field(default_factory=dict)
    violations: list[str] = field(default_factory=list)
    lost_writes: int = 0

    def forbid(self, what: str, examples: Iterable[object]) -> None:
        """Adds a violation if there is any example of it."""
        if found := list(examples):
            self.violations.append(f"{what} ({len(found):,}), such as {found[0]}")

    def forbid_lost(self, what: str, examples: Iterable[object]) -> None:
        found = list(examples)
        self.lost_writes += len(found)
        self.forbid(what, found)


def select(history: list[Record], kind: str, *outcomes: str) -> list[Record]:
    """The records of one kind with one of these outcomes. By default, the committed ones."""
    wanted = outcomes or (COMMITTED,)
    return [record for record in history if record["kind"] == kind and record["outcome"] in wanted]


def save(history: list[Record], path: Path) -> None:
    with path.open("w") as file:
        for record in sorted(history, key=lambda record: record["invoked"]):
            file.write(json.dumps(record, separators=(",", ":")) + "\n")


def load(path: Path) -> list[Record]:
    with path.open() as file:
        return [json.loads(line) for line in file]
