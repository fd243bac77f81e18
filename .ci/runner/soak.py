# SPDX-License-Identifier: Apache-2.0
"""Runs seeds, fuzzers and mutants at low priority. See docs/internals/test-tiers.md."""

import argparse
import fcntl
import json
import os
import random
import re
import shutil
import signal
import subprocess
import sys
import time
from collections import Counter, defaultdict
from contextlib import suppress
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import IO

import plan
import report
from declarations import SOAK, Test, UsageError, discover
from plan import Job
from results import Outcome, Result, Store
from scheduler import Scheduler
from subject import Subject


@dataclass(frozen=True)
class Round:
    """One run of one test."""

    name: str
    commit: str
    seed: int
    outcome: str
    counts: dict[str, float]
    #: Kept only for a failure.
    log: str


class Ledger:
    """The rounds of all soak runs, one in each line."""

    def __init__(self, folder: Path) -> None:
        self._path = folder / "rounds.jsonl"

    def rounds(self) -> list[Round]:
        lines = self._path.read_text().splitlines() if self._path.exists() else []
        return [Round(**json.loads(line)) for line in lines]

    def add(self, job: Job, result: Result, store: Store) -> None:
        log = store.log(job)
        text = log.read_text(errors="replace") if log.exists() else ""
        found = dict(re.findall(r"\b(seeds|executions)=(\d+)", text))
        counts = {"rounds": 1, "seconds": result.seconds} | {k: int(n) for k, n in found.items()}
        entry = Round(job.name, result.commit, job.seed, result.outcome, counts, str(log))
        with self._path.open("a") as file:
            file.write(json.dumps(asdict(entry)) + "\n")
        if result.outcome.is_failure:
            store.save(job, result)
        else:
            log.unlink(missing_ok=True)
            shutil.rmtree(store.output(job), ignore_errors=True)

    def totals(self, commit: str | None = None) -> dict[str, Counter[str]]:
        totals: dict[str, Counter[str]] = defaultdict(Counter)
        for entry in self.rounds():
            if commit in (None, entry.commit) and entry.outcome != Outcome.SKIP:
                totals[entry.name].update(entry.counts)
        return totals

    def failures(self) -> list[Round]:
        """A failure stands until its test passes with the same seed."""
        ran = (entry for entry in self.rounds() if entry.outcome != Outcome.SKIP)
        last = {(entry.name, entry.seed): entry for entry in ran}
        return [entry for entry in last.values() if Outcome(entry.outcome).is_failure]


def show(ledger: Ledger) -> int:
    rounds = ledger.rounds()
    commits: list[str | None] = [entry.commit for entry in rounds[-1:]]
    if len({entry.commit for entry in rounds}) > 1:
        commits.append(None)
    for commit in commits:
        report.say(f"On {commit or 'all commits'}:")
        for name, counts in sorted(ledger.totals(commit).items()):
            report.say(f"{name:32}" + " ".join(f"{k}={n:.0f}" for k, n in counts.items()), "  ")
    for entry in ledger.failures():
        print(f"FAIL  {entry.name} on {entry.commit}\n      log: {entry.log}")
        name = entry.name if ":" in entry.name else f"{entry.name}:"
        print(f"      reproduce: .ci/soak run {name} --seed {entry.seed}")
    last = {entry.name: entry.outcome for entry in rounds}
    if skipped := [name for name, outcome in last.items() if outcome == Outcome.SKIP]:
        report.say(f"skipped: {' '.join(skipped)}")
    failed = sum(Outcome(entry.outcome).is_failure for entry in rounds)
    report.say(f"{len(rounds)} rounds, {failed} failed, {len(ledger.failures())} open failures")
    return int(bool(ledger.failures()) or not ledger.totals())


def copy_of_head(folder: Path) -> Path:
    """Lets you edit and build the repository meanwhile."""
    tree = folder / "tree"
    tree.mkdir(exist_ok=True)
    fetch = ["fetch", "-q", "--update-shallow", str(Path.cwd()), "HEAD"]
    for words in (["init", "-q", "-b", "main"], fetch, ["checkout", "-qf", "FETCH_HEAD"]):
        subprocess.run(["git", *words], cwd=tree, check=True)
    return tree


def soak(tree: Path, tests: list[Test], options: argparse.Namespace) -> None:
    os.nice(19)
    os.environ.pop("CI_SCRATCH", None)
    subject, ledger = Subject(tree, SOAK, tests), Ledger(tree.parent)
    store = Store(tree.parent / "logs", lambda _: subject.name)
    end = time.monotonic() + options.hours * 3600

    def finished(job: Job, result: Result) -> None:
        ledger.add(job, result, store)
        report.row(job, result)
        if options.seed is not None or not result.outcome.is_accepted:
            tests.remove(job.test)

    subject.build(tests)
    while tests and time.monotonic() < end:
        totals = ledger.totals(subject.name)
        test = min(tests, key=lambda test: (totals[test.name]["seconds"], test.seconds))
        seed = random.randrange(1, 10**9) if options.seed is None else options.seed
        Scheduler(subject, store, cores=0).run([Job(test, SOAK, seed)], finished)


def running_process(lock: IO[str]) -> int | None:
    """The soak run that holds the lock. If there is none, the caller gets the lock."""
    while True:
        with suppress(BlockingIOError):
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            lock.truncate(0)
            return None
        lock.seek(0)
        if text := lock.read():
            return int(text)
        time.sleep(0.05)


def detach(log: Path) -> None:
    if os.fork():
        print(f"Started. Its output is in {log}. End it with `.ci/soak stop`.")
        sys.exit(0)
    os.setsid()
    with suppress(OSError):
        Path("/proc/self/autogroup").write_text("19")
    with log.open("a") as file:
        for stream in (sys.stdout, sys.stderr):
            os.dup2(file.fileno(), stream.fileno())


def main(options: argparse.Namespace, folder: Path, lock: IO[str]) -> int:
    process, error = running_process(lock), folder / "error"
    if options.action == "status":
        report.say(f"Running as process {process}." if process else "Not running.")
    elif options.action == "stop":
        if process:
            os.kill(process, signal.SIGTERM)
            fcntl.flock(lock, fcntl.LOCK_EX)
    elif process:
        raise UsageError(f"a soak run is in progress, as process {process}")
    else:
        tree = copy_of_head(folder)
        tests = plan.select(discover(tree), SOAK, options.names, options.without)
        if options.action == "start":
            detach(folder / "soak.log")
        error.unlink(missing_ok=True)
        try:
            print(os.getpid(), file=lock, flush=True)
            soak(tree, tests, options)
        except KeyboardInterrupt:
            pass
        except (UsageError, subprocess.CalledProcessError) as cause:
            error.write_text(f"The last run could not start: {cause}")
    if error.exists():
        report.say(error.read_text())
    code = show(Ledger(folder)) or error.exists()
    return 0 if options.action == "stop" else int(code)


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog=".ci/soak", description=__doc__)
    add = parser.add_argument
    actions = "start in the background, run in the foreground, show the counts, or stop"
    add("action", choices=("start", "run", "status", "stop"), help=actions)
    add("names", nargs="*", metavar="NAME", help="tests or topics (default: all soak tests)")
    add("--without", action="append", default=[], metavar="NAME", help="leave out a test or topic")
    add("--hours", type=float, default=8, help="start no round after this time (default: 8)")
    add("--seed", type=int, help="run each test once, with this seed")
    return parser.parse_intermixed_args()


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    results = Path.cwd() / (os.getenv("CI_RESULTS") or ".test-results") / SOAK
    results.mkdir(parents=True, exist_ok=True)
    try:
        with (results / "lock").open("a+") as lock_file:
            sys.exit(main(parse_options(), results, lock_file))
    except (UsageError, subprocess.CalledProcessError) as error:
        print(f"error: {error}", file=sys.stderr)
        sys.exit(2 if isinstance(error, UsageError) else 1)
