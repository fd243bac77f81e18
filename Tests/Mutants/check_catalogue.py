#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Checks, without building, that every mutant of the catalogue still applies to the sources.

The test that a mutant names must exist. A filter matches its function, not its display name.
"""

import re
import sys
from pathlib import Path

import catalogue
import rewrite

ROOT = Path(__file__).resolve().parents[2]


def main() -> int:
    mutants = catalogue.load()
    sources = {str(p.relative_to(ROOT)): p.read_bytes() for p in ROOT.glob("Sources/**/*.swift")}
    tests = "".join(path.read_text() for path in ROOT.glob("Tests/**/*.swift"))
    names = "\n".join(re.findall(r"(?:func|struct)\s+(`[^`]+`|\w+)", tests))
    problems = []
    for mutant in mutants:
        if (test := mutant.test or mutant.fallback) and test not in names:
            problems.append(f"{mutant.name}: there is no test function named '{test}'")
        try:
            rewrite.apply([mutant], sources)
        except catalogue.CatalogueError as error:
            problems.append(str(error))
    print(*problems, f"{len(mutants)} mutants, {len(problems)} problems", sep="\n")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
