# SPDX-License-Identifier: Apache-2.0
"""Tests of selection, settings, parts, scheduling and outcomes."""

import unittest
from dataclasses import replace
from pathlib import Path
from typing import Any

import plan
from declarations import SETTINGS, Test, UsageError
from results import classify
from scheduler import can_start, estimate
from supervisor import TIMED_OUT


def declared(name: str = "a", **fields: Any) -> Test:
    return replace(Test(name, ["run"], "disks", "nightly", [], 10), **fields)


TESTS = [
    declared("lint", topic="lints", tier="change", last_tier="change"),
    declared("quick", tier="change", settings=["io-threads"], replaces=["old"]),
    declared("slow"),
    declared("slow:long", tier="release"),
    declared("speed", topic="benchmarks", tier="manual"),
]


def selected(tier: str, words: str = "", without: str = "") -> str:
    return " ".join(test.name for test in plan.select(TESTS, tier, words.split(), without.split()))


class PlanTests(unittest.TestCase):
    def test_a_tier_includes_the_shorter_tiers(self) -> None:
        self.assertEqual(selected("change"), "lint quick")
        self.assertEqual(selected("nightly"), "quick slow")
        self.assertEqual(selected("release"), "quick slow slow:long")

    def test_names_and_topics_select_tests(self) -> None:
        self.assertEqual(selected("release", "slow.py speed"), "slow slow:long speed")
        self.assertEqual(selected("release", "slow:"), "slow")
        self.assertEqual(selected("release", "cluster"), "quick")
        self.assertEqual(selected("release", "old"), "quick")
        self.assertEqual(selected("nightly", "disks", without="quick"), "slow")

    def test_a_name_that_selects_nothing_is_an_error(self) -> None:
        for words, without in (("quick typo", ""), ("quick speed", ""), ("", "typo")):
            self.assertRaises(UsageError, selected, "nightly", words, without)

    def test_settings_vary_between_tests_and_between_seeds(self) -> None:
        def drawn(name: int, seed: int) -> str:
            test = declared(str(name), settings=list(SETTINGS))
            return str(plan.Job(test, "nightly", seed).settings)

        self.assertEqual(len({drawn(name, 1) for name in range(100)}), 8)
        self.assertEqual(len({drawn(1, seed) for seed in range(100)}), 8)
        self.assertEqual(len({drawn(1, 1) for _ in range(100)}), 1)

    def test_nothing_is_drawn_without_support_or_for_a_change(self) -> None:
        for seed in range(20):
            self.assertEqual(plan.Job(declared(), "nightly", seed).settings, {})
            self.assertEqual(plan.Job(declared(settings=["cold"]), "change", seed).settings, {})

    def test_variables_ask_for_more_runs(self) -> None:
        jobs = plan.jobs(TESTS[1:3], "release", 1, {"CI_IO_THREADS": "0 2", "CI_COLD": "slow"})
        names = [job.name for job in jobs]
        self.assertEqual(names, ["quick+io=0", "quick+io=2", "slow", "slow+cold"])
        self.assertEqual(jobs[1].settings, {"KVD_IO_THREADS": "2"})

    def test_the_release_tier_runs_both_modes_with_every_seed(self) -> None:
        test = declared(settings=list(SETTINGS), mode="both")
        for seed in range(20):
            for variables in ({}, {"CI_IO_THREADS": "2"}):
                jobs = plan.jobs([test], "release", seed, variables)
                modes = ["sharded" in plan.describe(job.settings) for job in jobs]
                self.assertEqual(modes, [False, True])
                self.assertEqual(jobs[1].name, f"{jobs[0].name}+sharded")
        self.assertEqual(len(plan.jobs([test], "nightly", 1, {})), 1)
        self.assertEqual(len(plan.jobs([declared(mode="both")], "release", 1, {})), 1)

    def test_each_tier_has_its_own_arguments(self) -> None:
        test = declared(arguments={"nightly": "{seed} {binaries}/kvd {output}"})
        paths = Path("a b"), Path("c")
        self.assertEqual(plan.Job(test, "nightly", 7).command(*paths), ["run", "7", "a b/kvd", "c"])
        self.assertEqual(plan.Job(test, "release", 7).command(*paths), ["run"])

    def test_parts_are_balanced_and_hold_every_test_once_whatever_their_seeds(self) -> None:
        tests = [declared(str(number), seconds=number) for number in range(1, 13)]
        parts = [plan.part(plan.jobs(tests, "nightly", k, {}), k, 3) for k in (1, 2, 3)]
        self.assertCountEqual([job.test for part in parts for job in part], tests)
        self.assertEqual([sum(job.test.seconds for job in part) for part in parts], [26] * 3)

    def test_release_parts_are_balanced_by_the_release_durations(self) -> None:
        tests = [declared("swarm", seconds=1, release_seconds=30), *map(declared, "abc")]
        for tier, names in (("release", ["swarm"]), ("nightly", ["a", "c"])):
            first = plan.part(plan.jobs(tests, tier, 1, {}), 1, 2)
            self.assertEqual([job.name for job in first], names)

    def test_tests_share_the_cores(self) -> None:
        self.assertTrue(can_start(declared(), [declared(cores=0.5)] * 2, 2))
        self.assertFalse(can_start(declared(), [declared(cores=0.5)] * 3, 2))
        self.assertTrue(can_start(declared(cores=4), [], 2))

    def test_an_elastic_test_uses_the_core_that_a_long_test_leaves_free(self) -> None:
        tests = [declared("long", seconds=100), declared("seeds", seconds=40, cores=2)]
        self.assertEqual(estimate(plan.jobs(tests, "nightly", 1, {}), 2), 140)
        tests[1] = declared("seeds", seconds=40, cores=2, elastic=True)
        self.assertEqual(estimate(plan.jobs(tests, "nightly", 1, {}), 2), 100)

    def test_a_timed_test_runs_alone(self) -> None:
        self.assertFalse(can_start(declared(timed=True), [declared()], 64))
        self.assertFalse(can_start(declared(), [declared(timed=True)], 64))

    def test_only_exclusive_needs_keep_tests_apart(self) -> None:
        ports, root = declared(needs=["fixed-ports", "root"]), declared(needs=["root"])
        self.assertFalse(can_start(ports, [ports], 64))
        self.assertTrue(can_start(ports, [root], 64))

    def test_outcomes(self) -> None:
        known = declared(expected_failure={"reason": "a bug", "output": "^failed: stale"})
        for test, code, output, outcome in (
            (declared(), 0, "nothing skipped: good", "PASS"),
            (declared(), 0, "x\nskipped: no root", "SKIP"),
            (declared(), 0, "target missed: 1 ms", "MISS"),
            (declared(), 1, "skipped: one part", "FAIL"),
            (known, 1, "x\nfailed: stale", "XFAIL"),
            (known, 1, "failed: lost", "FAIL"),
            (known, TIMED_OUT, "failed: stale", "FAIL"),
            (known, 0, "", "XPASS"),
            (known, 0, "skipped: no root", "SKIP"),
        ):
            job = plan.Job(test, "nightly", 1)
            self.assertEqual(classify(job, code, output)[0], outcome, output)

    def test_a_failure_of_one_setting_is_expected_only_with_it(self) -> None:
        fault = {"reason": "a bug", "output": "stale", "setting": "sharded"}
        test = declared(settings=["sharded"], expected_failure=fault)
        jobs = [plan.Job(test, "nightly", seed) for seed in range(20)]
        found = {(bool(job.settings), classify(job, 1, "stale")[0]) for job in jobs}
        self.assertEqual(found, {(True, "XFAIL"), (False, "FAIL")})
