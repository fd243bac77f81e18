# SPDX-License-Identifier: Apache-2.0
"""Which files can affect a test. A file counts unless a rule here excludes it."""

import re
from collections.abc import Iterable
from pathlib import Path

from declarations import Test

_DOCUMENT = re.compile(r"docs/.*|([^/]*|Sources/.*)\.md")
_UNIT_TEST = re.compile(r"Tests/\w+Tests/.*")
_IMPORT = re.compile(r"^\s*(?:import|from) (\w+)|(\w+)\.py\"", re.MULTILINE)


class Inputs:
    def __init__(self, root: Path, paths: Iterable[str], tests: Iterable[Test]) -> None:
        self._scripts = {test.command[-1] for test in tests}
        self._modules = {path: (root / path).read_text() for path in paths if path.endswith(".py")}
        self._imports = {
            path: {"".join(names) for names in _IMPORT.findall(text)}
            for path, text in self._modules.items()
        }

    def of(self, test: Test, paths: Iterable[str]) -> list[str]:
        used = self._used_modules(test)
        code = "".join(self._modules[path] for path in used)

        def counts(path: str) -> bool:
            if _DOCUMENT.fullmatch(path):
                return test.topic == "documentation" or f'"{path}"' in code
            if _UNIT_TEST.fullmatch(path):
                return "build-folder" in test.needs or f'"{Path(path).parent.name}"' in code
            return path in used or path not in self._scripts and not path.startswith(".github/")

        return [path for path in paths if test.last_tier == "change" or counts(path)]

    def _used_modules(self, test: Test) -> set[str]:
        """The test's script, and the modules with a name that it imports, also indirectly."""
        used: set[str] = set()
        found = self._modules.keys() & test.command
        while found:
            used |= found
            names = {f"{name}.py" for path in found for name in self._imports[path]}
            found = {path for path in self._modules if path.rpartition("/")[2] in names} - used
        return used
