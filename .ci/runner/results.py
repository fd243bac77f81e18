# SPDX-License-Identifier: Apache-2.0
"""How a job ended, and the saved results. Each job has its own files, so parts can be merged."""

import json
import re
import time
from collections.abc import Callable
from dataclasses import asdict, dataclass, field, replace
from enum import StrEnum
from pathlib import Path

from plan import Job
from supervisor import TIMED_OUT


class Outcome(StrEnum):
    PASS = "PASS"
    #: The test passed, but missed a speed target.
    MISS = "MISS"
    XFAIL = "XFAIL"
    SKIP = "SKIP"
    FAIL = "FAIL"
    XPASS = "XPASS"

    @property
    def is_failure(self) -> bool:
        return self in (Outcome.FAIL, Outcome.XPASS)

    @property
    def is_accepted(self) -> bool:
        return self in (Outcome.PASS, Outcome.MISS, Outcome.XFAIL)


@dataclass(frozen=True)
class Result:
    outcome: Outcome
    detail: str
    seed: int
    seconds: float = 0
    cpu_seconds: float = 0
    #: The name of the subject that the job has run on.
    commit: str = ""
    #: A digest of the test's declaration and script.
    script: str = ""
    finished: float = field(default_factory=time.time)
    #: True if it counts on request, although the binaries or inputs have changed since.
    is_carried: bool = False


def classify(job: Job, code: int, output: str) -> tuple[Outcome, str]:
    """The outcome of a test that has exited, and the reason for it."""

    def line_after(prefix: str) -> str:
        found = re.search(f"^{prefix}: (.+)", output, re.MULTILINE)
        return found[1] if found else ""

    known = job.expected_failure
    if code == TIMED_OUT:
        return Outcome.FAIL, f"not finished within {job.test.timeout} s"
    if code:
        if known and re.search(known["output"], output, re.MULTILINE):
            return Outcome.XFAIL, known["reason"]
        return Outcome.FAIL, line_after("failed") or f"exit code {code}"
    if reason := line_after("skipped"):
        return Outcome.SKIP, reason
    if known:
        return Outcome.XPASS, f"passed, so remove its expected_failure: {known['reason']}"
    if target := line_after("target missed"):
        return Outcome.MISS, target
    return Outcome.PASS, ""


def _read(path: Path) -> list[Result]:
    rows = json.loads(path.read_text()) if path.exists() else []
    return [Result(**row | {"outcome": Outcome(row["outcome"])}) for row in rows]


def _standing(attempts: list[Result]) -> Result | None:
    """The result that counts. A failure stands until the job passes with the same seed."""
    by_seed = {result.seed: result for result in attempts if result.outcome != Outcome.SKIP}
    ran = sorted(by_seed.values(), key=lambda result: result.finished)
    candidates = [result for result in ran if result.outcome.is_failure] or ran or attempts
    return candidates[-1] if candidates else None


class Store:
    """The results of one tier. Each job has a folder for each key of its binaries and inputs."""

    def __init__(self, folder: Path, key: Callable[[Job], str]) -> None:
        self._folder = folder
        self._key = key

    def log(self, job: Job) -> Path:
        return self._path(job, f".{job.seed}.log")

    def output(self, job: Job) -> Path:
        """A folder for the reports that the test writes."""
        return self._path(job, f".{job.seed}")

    def attempts(self, job: Job) -> list[Result]:
        return _read(self._path(job, ".json"))

    def standing(self, job: Job) -> Result | None:
        return _standing(self.attempts(job))

    def latest(self, job: Job) -> Result | None:
        """The result that counts among the attempts on all keys."""
        paths = self._folder.glob(f"*/{self._path(job, '.json').name}")
        attempts = (result for path in paths for result in _read(path))
        return _standing(sorted(attempts, key=lambda result: result.finished))

    def carry(self, job: Job, script: str) -> None:
        """Takes over the latest pass of the same script, if the job has not run on this key."""
        result = None if self.attempts(job) else self.latest(job)
        if result and result.outcome.is_accepted and result.script == script:
            self.save(job, replace(result, is_carried=True))

    def keep_failure(self, job: Job) -> None:
        """Renames the log and reports of a failed attempt that a new one would overwrite."""
        attempts = [result for result in self.attempts(job) if result.seed == job.seed]
        if not attempts or not attempts[-1].outcome.is_failure:
            return
        for path, ending in ((self.log(job), ".log"), (self.output(job), "")):
            kept = self._path(job, f".{job.seed}.failed-{len(attempts)}{ending}")
            if path.exists() and not kept.exists():
                path.rename(kept)

    def save(self, job: Job, result: Result) -> None:
        partial = self._path(job, ".partial")
        partial.parent.mkdir(parents=True, exist_ok=True)
        partial.write_text(json.dumps([asdict(row) for row in [*self.attempts(job), result]]))
        partial.replace(self._path(job, ".json"))

    def _path(self, job: Job, suffix: str) -> Path:
        # GitHub's artifacts cannot have a colon in a file name.
        return self._folder / self._key(job) / (job.name.replace(":", "-") + suffix)
