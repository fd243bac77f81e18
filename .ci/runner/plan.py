# SPDX-License-Identifier: Apache-2.0
"""Selects tests, and gives each its arguments, seed and settings."""

import random
import shlex
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from declarations import Test, UsageError

#: The variables that turn each setting on. The harness reads them.
VARIABLES = {
    "io-threads": {"KVD_IO_THREADS": "3"},
    "cold": {"KVD_RESIDENT_MEMORY": "256mi", "KVD_VALUE_CACHE": "0"},
    "sharded": {"KVD_TESTS_SHARDED": "1"},
}


@dataclass(frozen=True)
class Job:
    """One run of a test. Its settings depend only on the seed and the test's name."""

    test: Test
    tier: str
    seed: int
    #: The variables that CI_IO_THREADS or CI_COLD ask for. They replace the drawn settings.
    requested: dict[str, str] = field(default_factory=dict)
    #: Whether the setting `sharded` is on. None leaves that to the seed.
    sharded: bool | None = None

    @property
    def name(self) -> str:
        """Identifies the job among the saved results."""
        mode = ["sharded"] if self.sharded else []
        return "+".join([self.test.name, *describe(self.requested), *mode])

    @property
    def seconds(self) -> int:
        """The usual duration at the size of this tier."""
        return (self.test.release_seconds if self.tier == "release" else None) or self.test.seconds

    @property
    def settings(self) -> dict[str, str]:
        variables = dict(VARIABLES["sharded"]) if self.sharded else {}
        if self.requested or self.tier == "change":
            return variables | self.requested
        if "io-threads" in self.test.settings:
            variables["KVD_IO_THREADS"] = "0"
        for setting in self.test.settings:
            if setting == "sharded" and self.sharded is not None:
                continue
            if random.Random(f"{self.seed} {self.test.name} {setting}").random() < 0.5:
                variables |= VARIABLES[setting]
        return variables

    @property
    def expected_failure(self) -> dict[str, str]:
        setting = self.test.expected_failure.get("setting")
        applies = not setting or VARIABLES[setting].items() <= self.settings.items()
        return self.test.expected_failure if applies else {}

    def command(self, binaries: Path | None, output: Path) -> list[str]:
        words = self.test.command + shlex.split(self.test.arguments.get(self.tier, ""))
        for name, value in {"seed": self.seed, "binaries": binaries, "output": output}.items():
            words = [word.replace(f"{{{name}}}", str(value)) for word in words]
        return words


def describe(settings: Mapping[str, str]) -> list[str]:
    words = [f"io={settings['KVD_IO_THREADS']}"] if "KVD_IO_THREADS" in settings else []
    return words + [name for name in ("cold", "sharded") if VARIABLES[name].keys() & settings]


def select(
    tests: Sequence[Test], tier: str, words: Sequence[str], without: Sequence[str]
) -> list[Test]:
    """The tests that `words` name, or else the whole tier."""
    chosen = set() if words else {test.name for test in tests if test.belongs_to(tier)}
    for word in words:
        matches = matching(tests, word)
        # The release tier runs manual tests on request.
        tiers = [tier, "manual"] if tier == "release" else [tier]
        names = {test.name for test in matches if any(map(test.belongs_to, tiers))}
        if not names:
            raise UsageError(f"{word} is in the {matches[0].tier} tier, not in the {tier} tier")
        chosen |= names
    chosen -= {test.name for word in without for test in matching(tests, word)}
    return [test for test in tests if test.name in chosen]


def matching(tests: Sequence[Test], word: str) -> list[Test]:
    """A script's name includes its variants, unless it ends with a colon."""

    def names(test: Test) -> list[str]:
        cluster = ["cluster"] if test.settings else []
        script = test.name.partition(":")[0]
        return [test.name, f"{test.name}:", script, test.topic, *test.replaces, *cluster]

    matches = [test for test in tests if word.removesuffix(".py") in names(test)]
    if not matches:
        raise UsageError(f"there is no test or topic '{word}'; --list shows them")
    return matches


def jobs(tests: Sequence[Test], tier: str, seed: int, variables: Mapping[str, str]) -> list[Job]:
    planned = []
    for test in tests:
        counts = variables.get("CI_IO_THREADS", "").split() if "io-threads" in test.settings else []
        requests = [{"KVD_IO_THREADS": count} for count in dict.fromkeys(counts)] or [{}]
        if test.name in variables.get("CI_COLD", "").split():
            requests.append(VARIABLES["cold"])
        runs_twice = tier == "release" and test.mode == "both" and "sharded" in test.settings
        modes = [False, True] if runs_twice else [None]
        planned += [Job(test, tier, seed, request, mode) for request in requests for mode in modes]
    return planned


def part(planned: Sequence[Job], number: int, count: int) -> list[Job]:
    """One of `count` parts of similar length. Every machine and seed gives the same parts."""

    def cost(job: Job) -> float:
        return job.seconds * (2 if job.test.timed else job.test.cores)

    parts: list[list[Job]] = [[] for _ in range(count)]
    for job in sorted(planned, key=lambda job: (-cost(job), job.name)):
        min(parts, key=lambda part: sum(map(cost, part))).append(job)
    return parts[number - 1]
