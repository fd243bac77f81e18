# SPDX-License-Identifier: Apache-2.0
"""Finds the tests and reads what they declare. See docs/internals/test-tiers.md."""

import ast
import itertools
import re
import shlex
import tomllib
from collections import Counter
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from needs import NEEDS

#: Each tier includes those before it. A manual test runs only on request.
TIERS = ("change", "nightly", "release", "manual")
#: `.ci/soak` runs the tests that have arguments for it.
SOAK = "soak"
SETTINGS = ("io-threads", "cold", "sharded")
MODES = ("unsharded", "sharded", "both")
SCRIPTS = (
    "Tests/Process/*.py",
    "Tests/Process/*/*.py",
    "Tests/Compatibility/*.py",
    "Tests/Models/*.py",
    "Tests/Simulation/*.py",
    "Benchmarks/*.py",
)
#: Declares the checks that are commands instead of scripts.
CHECKS = ".ci/checks.toml"

_TYPES: dict[str, type | tuple[type, ...]] = {
    "topic": str,
    "tier": str,
    "last_tier": str,
    "needs": list,
    "seconds": int,
    "release_seconds": int,
    "timeout": int,
    "cores": (int, float),
    "elastic": bool,
    "timed": bool,
    "settings": list,
    "no_sharded_setting": str,
    "mode": str,
    "summary": str,
    "arguments": dict,
    "expected_failure": dict,
    "replaces": list,
}


class UsageError(Exception):
    """A declaration or the command line is wrong."""


@dataclass(frozen=True)
class Test:
    name: str
    command: list[str]
    topic: str
    tier: str
    needs: list[str]
    #: The usual duration in the first tier. It orders the tests and balances the parts.
    seconds: int
    #: The usual duration in the release tier, if it differs much.
    release_seconds: int | None = None
    last_tier: str = "manual"
    timeout: int = 1800
    #: The cores that the test keeps busy.
    cores: float = 1
    #: True if the test only gets slower with fewer cores, so one free core is enough to start it.
    elastic: bool = False
    #: True if the test measures time, and so must run alone.
    timed: bool = False
    settings: list[str] = field(default_factory=list)
    #: Why a process test does not have the setting `sharded`.
    no_sharded_setting: str = ""
    #: The kind of cluster that every run of the release tier tests. With "both", a test that has
    #: the setting `sharded` runs twice there.
    mode: str = ""
    #: What the test checks. For a script, the default is the first paragraph of its docstring.
    summary: str = ""
    #: The arguments for each tier.
    arguments: dict[str, str] = field(default_factory=dict)
    #: A known fault: its `reason`, and a regular expression for the `output` that shows it.
    #: With a `setting`, the fault appears only if that is on.
    expected_failure: dict[str, str] = field(default_factory=dict)
    #: The names of deleted tests that this one covers.
    replaces: list[str] = field(default_factory=list)

    @property
    def reserved_cores(self) -> float:
        return min(self.cores, 1) if self.elastic else self.cores

    def belongs_to(self, tier: str) -> bool:
        if tier == SOAK:
            return SOAK in self.arguments
        return TIERS.index(self.tier) <= TIERS.index(tier) <= TIERS.index(self.last_tier)

    def always_runs(self, mode: str) -> bool:
        """True if every run of the release tier has the test in this mode."""
        return self.belongs_to("release") and self.mode in (mode, "both")


def discover(root: Path) -> list[Test]:
    paths = sorted(path for pattern in (*SCRIPTS, CHECKS) for path in root.glob(pattern))
    tests: list[Test] = []
    for path in paths:
        if path.parent.name == "harness" or path.name == "_harness.py":
            continue
        name, text = path.relative_to(root), path.read_text()
        try:
            tests += _read_script(name, text) if path.suffix == ".py" else _read_checks(text)
        except (UsageError, tomllib.TOMLDecodeError, re.error, SyntaxError) as error:
            raise UsageError(f"{name}: {error}") from None
    for repeated, count in Counter(test.name for test in tests).items():
        if count > 1:
            raise UsageError(f"{count} tests have the name {repeated}")
    return tests


def _read_script(path: Path, text: str) -> Iterator[Test]:
    lines = itertools.dropwhile(lambda line: line != "# [test]", text.splitlines())
    comment = itertools.takewhile(lambda line: line.startswith("#"), lines)
    tables = tomllib.loads("\n".join(line[1:] for line in comment))
    if not tables:
        raise UsageError("no '# [test]' declaration; see docs/internals/test-tiers.md")
    _require_known("table", tables, ("test", "variant"))
    command = ["python3", str(path)]
    docstring = ast.get_docstring(ast.parse(text)) or ""
    fields = {"summary": " ".join(docstring.split("\n\n")[0].split())} | tables["test"]
    yield _test(path.stem, command, fields)
    for variant, changes in tables.get("variant", {}).items():
        yield _test(f"{path.stem}:{variant}", command, fields | changes)


def _read_checks(text: str) -> Iterator[Test]:
    for name, fields in tomllib.loads(text).items():
        if "command" not in fields:
            raise UsageError(f"{name} does not declare its command")
        yield _test(name, shlex.split(fields.pop("command")), fields)


def _test(name: str, command: list[str], fields: dict[str, Any]) -> Test:
    _require_known("key", fields, _TYPES)
    for key in ("topic", "tier", "needs", "seconds"):
        if key not in fields:
            raise UsageError(f"{name} does not declare its {key}")
    for key, value in fields.items():
        if not isinstance(value, _TYPES[key]):
            raise UsageError(f"{key} = {value!r} has the wrong type")
    test = Test(name, command, **fields)
    _require_known("tier", [test.tier, test.last_tier, *test.arguments.keys() - {SOAK}], TIERS)
    _require_known("need", test.needs, NEEDS)
    _require_known("setting", test.settings, SETTINGS)
    if test.mode:
        _require_known("mode", [test.mode], ["both"] if "sharded" in test.settings else MODES)
    if not test.belongs_to(test.tier):
        raise UsageError(f"{name} would never run: its last_tier is before its tier")
    if known := test.expected_failure:
        if set(known) - {"setting"} != {"reason", "output"} or not all(known.values()):
            raise UsageError("expected_failure needs a reason and an output")
        re.compile(known["output"])
        if "setting" in known:
            _require_known("setting", [known["setting"]], test.settings)
    return test


def _require_known(kind: str, words: Iterable[str], known: Iterable[str]) -> None:
    for word in words:
        if word not in known:
            raise UsageError(f"unknown {kind} '{word}': choose from {', '.join(known)}")
