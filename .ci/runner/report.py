# SPDX-License-Identifier: Apache-2.0
"""What the runner prints. Only commands, paths and a test's own output exceed 80 columns."""

import os
import shlex
import textwrap
from collections import Counter
from collections.abc import Sequence
from dataclasses import replace

from plan import Job, describe
from results import Outcome, Result, Store

_COMMANDS = {"change": ".ci/run", "nightly": ".ci/nightly", "release": ".ci/full"}
_INHERITED = ("KVD_BIN", "CI_DEBUG_BIN", "CI_SCRATCH", "CI_IO_THREADS", "CI_COLD")
_INDENT = " " * 6


def say(text: str, indent: str = "") -> None:
    print(textwrap.fill(text, 80, initial_indent=indent, subsequent_indent=indent), flush=True)


def listing(jobs: Sequence[Job], with_summaries: bool) -> None:
    for job in sorted(jobs, key=lambda job: (job.test.topic, job.name)):
        test = job.test
        note = "known fault" if test.expected_failure else "alone" if test.timed else ""
        say(f"{test.topic:14} {job.name:36} {test.tier:7} {job.seconds:5} s  {note}")
        if with_summaries:
            say(test.summary or shlex.join(test.command), _INDENT)


def row(job: Job, result: Result, progress: str = "") -> None:
    settings = " ".join(describe(replace(job, seed=result.seed).settings))
    say(f"{result.outcome:5} {job.name:36} {settings:17} {result.seconds:5.0f} s {progress:>9}")
    if result.detail:
        say(result.detail[:400], _INDENT)


def log(job: Job, store: Store, last_lines: int = 0) -> None:
    if store.log(job).exists():
        for line in store.log(job).read_text(errors="replace").splitlines()[-last_lines:]:
            print(f"    | {line}", flush=True)


def summary(results: Sequence[tuple[Job, Result | None]], store: Store) -> None:
    """Lists all that did not simply pass, and counts the outcomes."""
    print()
    for job, result in results:
        if result is None:
            continue
        failures = sum(attempt.outcome.is_failure for attempt in store.attempts(job))
        if result.outcome != Outcome.PASS or failures:
            row(job, result)
        if result.outcome.is_failure:
            failed = replace(job, seed=result.seed)
            print(f"{_INDENT}log: {str(store.log(failed)).removeprefix(os.getcwd() + '/')}")
            print(f"{_INDENT}reproduce: {_reproduction(failed)}")
        elif failures:
            say(f"earlier attempts that failed: {failures}", _INDENT)
    carried = [(job, result.commit) for job, result in results if result and result.is_carried]
    for origin in sorted({(job.test.topic, commit) for job, commit in carried}):
        names = (job.name for job, commit in carried if (job.test.topic, commit) == origin)
        say(f"{origin[0]} carried over from {origin[1]}: {' '.join(names)}")
    if absent := [job.name for job, result in results if result is None]:
        say(f"not run: {' '.join(absent)}")
    counts = Counter(result.outcome if result else "not run" for _, result in results)
    say(", ".join(f"{count} {outcome}" for outcome, count in counts.most_common()))


def _reproduction(job: Job) -> str:
    words = [f"{name}={shlex.quote(os.environ[name])}" for name in _INHERITED if os.getenv(name)]
    return " ".join([*words, _COMMANDS[job.tier], job.test.name, "--seed", str(job.seed)])
