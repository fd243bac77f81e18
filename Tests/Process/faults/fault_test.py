# SPDX-License-Identifier: Apache-2.0
"""Runs workloads against five members under combined faults, and checks the histories.

See docs/internals/fault-testing.md. Needs root, for network namespaces.
"""

# [test]
# topic = "faults"
# tier = "nightly"
# needs = ["binaries", "root"]
# seconds = 120
# release_seconds = 240
# timeout = 3900
# cores = 0.5
# settings = ["io-threads"]
# mode = "unsharded"
# arguments.nightly = "--seed {seed} --minutes 1 --report {output}"
# arguments.release = "--seed {seed} --minutes 3 --report {output}"
# no_sharded_setting = "it has sharded variants, which also move slots"
#
# [variant.cold]
# tier = "release"
# arguments.release = "--cold --leases on --seed {seed} --minutes 3 --report {output}"
#
# [variant.sharded]
# mode = "sharded"
# tier = "release"
# arguments.release = "--groups 4 --seed {seed} --minutes 3 --report {output}"
#
# [variant.sharded_cold]
# mode = "sharded"
# arguments.nightly = "--groups 4 --cold --seed {seed} --minutes 1 --report {output}"
# arguments.release = "--groups 4 --cold --seed {seed} --minutes 3 --report {output}"
#
# [variant.cross_group]
# mode = "sharded"
# arguments.nightly = "--groups 4 --cross-group --seed {seed} --minutes 1 --report {output}"
# arguments.release = "--groups 4 --cross-group --seed {seed} --minutes 3 --report {output}"
#
# [variant.long]
# mode = "sharded"
# tier = "manual"
# release_seconds = 1900
# arguments.release = "--groups 4 --cross-group --seed {seed} --minutes 30 --report {output}"

import argparse
import json
import random
import shutil
import tempfile
from collections.abc import Callable, Iterable
from pathlib import Path

import _harness  # noqa: F401
import releases
from cluster import binary, expect
from fault_testing import checkers, report, self_test
from fault_testing.faults import FAULTS, REDIS_FAULTS
from fault_testing.runner import record_run
from fault_testing.workloads import WORKLOADS
from script import plural, run, say


def complete(options: argparse.Namespace) -> None:
    """Fills in the defaults that depend on the system, and refuses what does not apply to it."""
    is_redis = options.system == "redis"
    is_sharded = options.groups > 1
    expect(options.groups >= 1, f"--groups {options.groups} must be at least 1")
    expect(not is_redis or not (is_sharded or options.cold), "--groups and --cold need kvd")
    expect(is_sharded or "move" not in (options.faults or []), "--faults move needs --groups")
    expect(is_sharded or not options.cross_group, "--cross-group needs --groups")
    kvd_faults = [name for name in FAULTS if is_sharded or name != "move"]
    applicable = {
        "workloads": [name for name in WORKLOADS if not (is_redis and name == "watchers")],
        "faults": REDIS_FAULTS if is_redis else kvd_faults,
    }
    for option, names in applicable.items():
        if getattr(options, option) is None:
            setattr(options, option, names)
        for name in getattr(options, option):
            expect(name in names, f"--{option} {name} does not apply to {options.system}")
    expect(options.workloads, "--workloads needs at least one workload")
    if "upgrade" not in options.faults:
        options.upgrade_from = None
    elif options.upgrade_from:
        expect(shutil.which(options.upgrade_from), f"{options.upgrade_from} is not a program")
    else:
        options.upgrade_from = str(releases.older_program(releases.LAST_RELEASE))
    if other := options.mixed_with:
        expect(not is_redis, "--mixed-with needs kvd")
        expect(shutil.which(other), f"{other} is not a program")
    binary("kvcli")


def check_run(folder: Path) -> None:
    recorded = json.loads((folder / "run.json").read_text())
    # The checkers need the final reads, which a run that did not finish lacks.
    names = [] if recorded["failure"] else recorded["workloads"]
    verdicts = {
        name: checkers.check(name, folder / f"{name}.jsonl", recorded["minutes"]) for name in names
    }
    for name, verdict in verdicts.items():
        say(f"{name}: {'INVALID' if verdict.violations else 'valid'}: {report.describe(verdict)}")
        for violation in verdict.violations:
            say(f"  {violation[:600]}")
    say(f"report: {report.write(folder, recorded, verdicts)}")
    expect(not recorded["failure"], recorded["failure"])
    lost = sum(verdict.lost_writes for verdict in verdicts.values())
    invalid = [name for name, verdict in verdicts.items() if verdict.violations]
    say(recorded["final_state"])
    say(f"{plural(lost, 'acknowledged write')} lost; faults: {report.describe_faults(recorded)}")
    expect(not invalid, f"invalid histories: {', '.join(invalid)}")


def body(options: argparse.Namespace) -> None:
    say(f"self-test: the checkers reject {self_test.run()} corrupted histories")
    if options.self_test:
        return
    if options.recheck:
        expect((options.recheck / "run.json").exists(), f"{options.recheck} has no run.json")
        check_run(options.recheck)
        return
    complete(options)
    folder = options.report or Path(tempfile.mkdtemp(prefix="kvd-fault-report-"))
    folder.mkdir(parents=True, exist_ok=True)
    expect(not any(folder.iterdir()), f"{folder} is not empty; choose another --report directory")
    say(f"{options.system}, seed {options.seed}, {options.minutes:g} min")
    record_run(options, folder)
    check_run(folder)


def names_among(known: Iterable[str]) -> Callable[[str], list[str]]:
    def parse(text: str) -> list[str]:
        names = [] if text == "none" else list(dict.fromkeys(text.split(",")))
        for name in names:
            if name not in known:
                raise argparse.ArgumentTypeError(f"'{name}' is not one of {', '.join(known)}")
        return names

    return parse


def positive(text: str) -> float:
    if not 0 < float(text) <= 100_000:
        raise argparse.ArgumentTypeError(f"{text} must be above 0 and at most 100000")
    return float(text)


def add_options(parser: argparse.ArgumentParser) -> None:
    add = parser.add_argument
    add("--system", choices=["kvd", "redis"], default="kvd", help="redis runs with Sentinel")
    add("--minutes", type=positive, default=2.0, help="least length of the run (default: 2)")
    add("--seed", type=int, default=random.randrange(1_000_000), help="default: a random one")
    add("--leases", choices=["on", "off"], default="off", help="leader leases (default: off)")
    add("--groups", type=int, default=1, help="shard the keys over this many groups (default: 1)")
    add("--cross-group", action="store_true", help="use keys of several groups together")
    add("--cold", action="store_true", help="keep nearly every value on disk")
    add("--rate", type=positive, default=40.0, help="client steps per second (default: 40)")
    for option, known in (("--workloads", WORKLOADS), ("--faults", FAULTS)):
        text = f"comma-separated, from: {', '.join(known)} (default: all)"
        add(option, type=names_among(known), metavar="LIST", help=text)
    add("--upgrade-from", metavar="KVD", help="the older binary (default: build the last release)")
    add("--mixed-with", metavar="KVD", help="another build of this version, for members 2 and 4")
    add("--report", type=Path, metavar="DIR", help="default: a new temporary directory")
    add("--recheck", type=Path, metavar="DIR", help="only check the histories of an earlier run")
    add("--self-test", action="store_true", help="only test the checkers")


if __name__ == "__main__":
    early = argparse.ArgumentParser(description=__doc__)
    add_options(early)
    # The extra hour is for building the older binary and for checking.
    run(__doc__, body, add_options, limit=int(early.parse_args().minutes * 60) + 3600)
