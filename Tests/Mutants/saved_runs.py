# SPDX-License-Identifier: Apache-2.0
"""Keeps the results of simulator runs, so that an interrupted mutation run can resume."""

import hashlib
import json
from collections.abc import Callable
from pathlib import Path

#: The first failing seed, its property and the details; None if all seeds pass.
Result = tuple[int, str, str] | None


class SavedRuns:
    """A run is deterministic, so its result holds for as long as the program is the same."""

    def __init__(self, program: Path, scratch: Path) -> None:
        self._folder = scratch / "saved-runs" / _digest(program.read_bytes())
        self._folder.mkdir(parents=True, exist_ok=True)

    def result(self, inputs: list[object], run: Callable[[], Result]) -> Result:
        """Returns the saved result for the inputs, or calls `run` and saves its result."""
        path = self._folder / _digest(json.dumps(inputs).encode())
        try:
            saved = json.loads(path.read_text())
        except (FileNotFoundError, json.JSONDecodeError):
            result = run()
            path.write_text(json.dumps(result))
            return result
        return tuple(saved) if saved else None


def _digest(content: bytes) -> str:
    return hashlib.sha256(content).hexdigest()[:24]
