# SPDX-License-Identifier: Apache-2.0
"""Runs the tests of a tier. See docs/internals/test-tiers.md."""

import argparse
import itertools
import os
import random
import re
import signal
import subprocess
import sys
import time
from dataclasses import replace
from pathlib import Path

import plan
import report
from declarations import TIERS, UsageError, discover
from plan import Job
from results import Result, Store
from scheduler import Scheduler, estimate
from subject import Subject


def parse_part(text: str) -> tuple[int, int]:
    found = re.fullmatch(r"(\d+)/(\d+)", text)
    if not found or not 1 <= int(found[1]) <= int(found[2]):
        raise argparse.ArgumentTypeError(f"'{text}' is not a part such as 2/4")
    return int(found[1]), int(found[2])


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog=".ci/runner", description=__doc__)
    add = parser.add_argument
    add("tier", choices=TIERS[:-1], help="given by .ci/run, .ci/nightly and .ci/full")
    add("names", nargs="*", metavar="NAME", help="tests or topics (default: the whole tier)")
    add("--without", action="append", default=[], metavar="NAME", help="leave out a test or topic")
    add("--part", type=parse_part, default=(1, 1), metavar="K/N", help="run one of N parts")
    add("--resume", action="store_true", help="run only what has not passed with these inputs")
    carry = "with --resume, save the earlier passes of a test or topic as current; repeatable"
    add("--carry", action="append", default=[], metavar="NAME", help=carry)
    add("--status", action="store_true", help="show the saved results, and run nothing")
    add("--list", action="store_true", help="list the tests, and run nothing")
    add("--seed", type=int, default=random.randrange(1, 10**9), help="default: a fresh one")
    cores = len(os.sched_getaffinity(0))
    add("--cores", type=float, default=cores, help="cores to fill; 0 runs one test at a time")
    add("--strict", action="store_true", help="exit with 1 if a test is skipped")
    verbose = "print the output of every test; with --list, what each test checks"
    add("--verbose", action="store_true", help=verbose)
    return parser.parse_intermixed_args()


def unfinished(jobs: list[Job], store: Store) -> list[Job]:
    """The jobs that have not passed. One that has failed keeps its seed, also after a fix."""
    pending = []
    for job in jobs:
        standing = store.standing(job)
        if not (standing and standing.outcome.is_accepted):
            last = standing or store.latest(job)
            has_failed = last and last.outcome.is_failure
            pending.append(replace(job, seed=last.seed) if last and has_failed else job)
    return pending


def run(
    jobs: list[Job], subject: Subject, store: Store, options: argparse.Namespace
) -> dict[str, Result]:
    results: dict[str, Result] = {}
    numbers = itertools.count(1)

    def finished(job: Job, result: Result) -> None:
        if subject.has_changed(job) and not result.outcome.is_failure:
            report.say(f"The inputs of {job.name} have changed, so its result is not saved.")
        else:
            store.save(job, result)
            results[job.name] = result
        report.row(job, result, f"{next(numbers)}/{len(jobs)}")
        if options.verbose or job.test.topic == "benchmarks":
            report.log(job, store)
        elif result.outcome.is_failure:
            report.log(job, store, last_lines=30)

    report.say(f"{len(jobs)} to run, with seed {options.seed}")
    started = time.monotonic()
    try:
        subject.build(job.test for job in jobs)
        built = time.monotonic()
        Scheduler(subject, store, options.cores).run(jobs, finished)
        report.say(f"build: {built - started:.0f} s, tests: {time.monotonic() - built:.0f} s")
    except KeyboardInterrupt:
        report.say("Interrupted. Continue with --resume.")
    return results


def main(options: argparse.Namespace) -> int:
    if options.status and options.tier == "change":
        raise UsageError("the change tier has no status: the result of `swift test` is not saved")
    if options.carry and not options.resume:
        raise UsageError("--carry needs --resume")
    root = Path.cwd()
    declared = discover(root)
    tests = plan.select(declared, options.tier, options.names, options.without)
    jobs = plan.part(plan.jobs(tests, options.tier, options.seed, os.environ), *options.part)
    if not jobs:
        raise UsageError("no test is selected")
    if options.list:
        report.listing(jobs, with_summaries=options.verbose)
        minutes = estimate(jobs, options.cores) / 60
        report.say(f"about {minutes:.0f} minutes on {options.cores:g} cores, after the builds")
        return 0
    subject = Subject(root, options.tier, declared)
    store = Store(root / (os.getenv("CI_RESULTS") or ".test-results") / options.tier, subject.key)
    carried = [test for word in options.carry for test in plan.matching(declared, word)]
    for job in jobs:
        if job.test in carried:
            store.carry(job, subject.script(job))
    report.say(f"{options.tier} tier on {subject.name}")
    pending = [] if options.status else unfinished(jobs, store) if options.resume else jobs
    fresh = run(pending, subject, store, options) if pending else {}
    due = {job.name for job in pending}
    results = []
    for job in jobs:
        saved = store.standing(job)
        stands = job.name not in due or (saved and saved.outcome.is_failure)
        results.append((job, saved if stands else fresh.get(job.name)))
    report.summary(results, store)

    outcomes = [result.outcome for _, result in results if result]
    if any(outcome.is_failure for outcome in outcomes):
        verdict, code = "FAILED", 1
    elif len(outcomes) < len(jobs) or subject.has_changed(*jobs):
        verdict, code = "INCOMPLETE", 1
    elif not all(outcome.is_accepted for outcome in outcomes):
        verdict, code = "INCOMPLETE", int(options.strict or options.status)
    else:
        verdict, code = "PASSED", 0
    is_whole = not (options.names or options.without) and options.part == (1, 1)
    scope = f"{'the whole' if is_whole else 'a selection of the'} {options.tier} tier"
    if is_whole and options.tier == "change":
        scope = "the change tier without `swift test`"
    report.say(f"{verdict}: {scope}")
    return code


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        sys.exit(main(parse_options()))
    except (UsageError, subprocess.CalledProcessError) as error:
        print(f"error: {error}", file=sys.stderr)
        sys.exit(2 if isinstance(error, UsageError) else 1)
