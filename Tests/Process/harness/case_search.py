# SPDX-License-Identifier: Apache-2.0
"""Finds a run in which a mutant violates the property of a stored case.

A change of the simulator or of the code shifts the random numbers that a case draws, so the case may stop reaching
its bug. Its settings and faults usually still lead there with another seed.
"""

import json
import os
import re
import subprocess
from collections.abc import Iterator
from itertools import chain
from pathlib import Path
from typing import Any

Case = dict[str, Any]

#: The work to spend on other seeds of a case, in runs of a case without faults.
VARIANT_BUDGET = 1200
#: How many ordinary seeds to try after that.
ORDINARY_SEEDS = 300
BATCH = 10


class CaseSearch:
    """Runs cases on a raftsim that has the mutants compiled in."""

    def __init__(self, program: Path, mutant: int, folder: Path) -> None:
        self._program = program
        self._mutant = mutant
        self._folder = folder

    def detects(self, case: Case) -> bool:
        """Whether the case violates its property with the mutant, and passes without it."""
        path = self._write(case)
        return (
            case["seed"] in self._failing_seeds(case["property"], path)
            and self._raftsim("replay", path, mutant=0).returncode == 0
        )

    def find(self, stale: Case, may_replace: bool) -> Case | None:
        """A case for the same property that detects the mutant, or None if the search finds none.

        It has the settings and faults of the stale case, unless `may_replace` is true.
        """
        others = self._ordinary_seeds(stale) if may_replace else ()
        return next(filter(self.detects, chain(self._variants(stale), others)), None)

    def shrink(self, case: Case) -> str:
        """The text of a smaller case that still detects the mutant, or else of this one."""
        small = self._folder / "small.json"
        self._raftsim("shrink", self._write(case), "--out", small, "--effort", 2)
        if not small.exists() or not self.detects(json.loads(small.read_text())):
            self._raftsim("replay", self._write(case), "--json", small)
        note = json.dumps(case["note"], ensure_ascii=False)
        lines = [line for line in small.read_text().splitlines() if not line.startswith('  "note"')]
        return "\n".join([*lines[:2], f'  "note": {note},', *lines[2:], ""])

    def _variants(self, stale: Case) -> Iterator[Case]:
        """Other seeds of the stale case that violate its property."""
        count = VARIANT_BUDGET // (1 + len(stale["schedule"]))
        for first in range(1, count, BATCH):
            variants = {
                seed: stale | {"seed": seed, "omittedCalls": []}
                for seed in range(first, first + BATCH)
            }
            paths = [self._write(variant) for variant in variants.values()]
            for seed in self._failing_seeds(stale["property"], *paths):
                yield variants[seed]

    def _ordinary_seeds(self, stale: Case) -> Iterator[Case]:
        """Seeds of the default profile that violate the property of the stale case."""
        for seed in range(1, ORDINARY_SEEDS + 1):
            if self._failing_seeds(stale["property"], "--seeds", seed):
                path = self._folder / "ordinary.json"
                self._raftsim("replay", seed, "--json", path)
                yield json.loads(path.read_text()) | {
                    key: stale[key] for key in ("property", "note")
                }

    def _failing_seeds(self, violated: str, *arguments: object) -> list[int]:
        output = self._raftsim("run", *arguments).stdout
        pattern = rf"^FAILED seed=(\d+): {re.escape(violated)}$"
        return [int(seed) for seed in re.findall(pattern, output, re.MULTILINE)]

    def _write(self, case: Case) -> Path:
        path = self._folder / f"{case['seed']}.json"
        path.write_text(json.dumps(case))
        return path

    def _raftsim(
        self, *arguments: object, mutant: int | None = None
    ) -> subprocess.CompletedProcess[str]:
        number = self._mutant if mutant is None else mutant
        return subprocess.run(
            [self._program, *map(str, arguments)],
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            env=os.environ | {"RAFT_MUTANT": str(number), "SWIFT_BACKTRACE": "enable=no"},
            check=False,
        )
