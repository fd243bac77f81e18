# SPDX-License-Identifier: Apache-2.0
"""Runs jobs side by side, as far as the cores and their needs allow."""

import os
import shutil
import subprocess
import sys
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass

import needs
import supervisor
from declarations import Test
from plan import VARIABLES, Job
from results import Outcome, Result, Store, classify
from subject import Subject


def can_start(test: Test, running: Sequence[Test], cores: float) -> bool:
    if not running:
        return True
    together = [test, *running]
    in_use = {need for other in running for need in other.needs} & needs.EXCLUSIVE
    return (
        not any(other.timed for other in together)
        and sum(other.reserved_cores for other in together) <= cores
        and in_use.isdisjoint(test.needs)
    )


def in_order(jobs: Sequence[Job]) -> list[Job]:
    """Long jobs start first, so that short and elastic ones fill the gaps at the end."""
    return sorted(jobs, key=lambda job: (job.test.timed, job.test.elastic, -job.seconds))


def estimate(jobs: Sequence[Job], cores: float) -> int:
    """The seconds that the scheduler needs if each job takes its declared time on its reserved cores."""
    waiting, now = in_order(jobs), 0
    running: list[tuple[int, Test]] = []
    while waiting or running:
        for job in list(waiting):
            if can_start(job.test, [test for _, test in running], cores):
                waiting.remove(job)
                slowdown = job.test.cores / job.test.reserved_cores if cores else 1
                running.append((now + round(job.seconds * slowdown), job.test))
        now = min(end for end, _ in running)
        running = [(end, test) for end, test in running if end > now]
    return now


@dataclass
class _Running:
    job: Job
    process: subprocess.Popen[bytes]
    started: float


class Scheduler:
    def __init__(self, subject: Subject, store: Store, cores: float) -> None:
        self._subject = subject
        self._store = store
        self._cores = cores
        self._running: dict[int, _Running] = {}

    def run(self, jobs: Sequence[Job], finished: Callable[[Job, Result], None]) -> None:
        waiting = []
        for job in in_order(jobs):
            if lacking := needs.missing(job.test.needs):
                reason = f"needs {', '.join(lacking)}"
                finished(job, Result(Outcome.SKIP, reason, job.seed, commit=self._subject.name))
            else:
                waiting.append(job)
        try:
            while waiting or self._running:
                for job in list(waiting):
                    others = [running.job.test for running in self._running.values()]
                    if can_start(job.test, others, self._cores):
                        waiting.remove(job)
                        self._start(job)
                finished(*self._wait())
        finally:
            for running in self._running.values():
                running.process.terminate()
            for running in self._running.values():
                running.process.wait()

    def _start(self, job: Job) -> None:
        binaries, output = self._subject.binaries(job.test), self._store.output(job)
        output.parent.mkdir(parents=True, exist_ok=True)
        self._store.keep_failure(job)
        shutil.rmtree(output, ignore_errors=True)
        settings = {name for variables in VARIABLES.values() for name in variables}
        variables = {name: value for name, value in os.environ.items() if name not in settings}
        variables |= job.settings | {"KVD_TESTS_SEED": str(job.seed), "PYTHONUNBUFFERED": "1"}
        if binaries:
            variables["KVD_BIN"] = str(binaries)
        command = [sys.executable, supervisor.__file__, str(job.test.timeout)]
        with self._store.log(job).open("wb") as log:
            process = subprocess.Popen(
                command + job.command(binaries, output),
                cwd=self._subject.root,
                env=variables,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                start_new_session=True,
            )
        self._running[process.pid] = _Running(job, process, time.monotonic())

    def _wait(self) -> tuple[Job, Result]:
        # As the first process of a container, the runner also has children that are not jobs.
        pid = 0
        while pid not in self._running:
            pid, status, usage = os.wait4(-1, 0)
        running = self._running.pop(pid)
        job = running.job
        code = running.process.returncode = os.waitstatus_to_exitcode(status)
        outcome, detail = classify(job, code, self._store.log(job).read_text(errors="replace"))
        seconds, cpu = time.monotonic() - running.started, usage.ru_utime + usage.ru_stime
        times = round(seconds, 1), round(cpu, 1)
        origin = self._subject.name, self._subject.script(job)
        return job, Result(outcome, detail, job.seed, *times, *origin)
