#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Every stored case that names a mutant passes, and still leads to the bug of that mutant.

If the stored seed no longer reaches the bug, another seed with the case's settings and faults must.
--update stores that seed, and also searches among ordinary seeds.
"""

# [test]
# topic = "mutation"
# tier = "manual"
# arguments.soak = ""
# needs = ["build-folder"]
# seconds = 500
# timeout = 3600
# cores = 2

import json
import re
import subprocess
import sys
import tempfile
from pathlib import Path

import _harness  # noqa: F401
from case_search import CaseSearch
from raftsim import REPOSITORY, Failure

from script import run, say

sys.path.insert(0, str(REPOSITORY / "Tests" / "Mutants"))
import catalogue  # noqa: E402
import scratch  # noqa: E402

CASES = REPOSITORY / "Tests" / "RaftSimulationTests" / "Cases"


def body(options):
    mutants = {mutant.name: mutant for mutant in catalogue.load() if mutant.is_applicable}
    program = options.program
    if not program:
        folder = REPOSITORY / ".build-mutants"
        scratch.prepare(folder, list(mutants.values()))
        program = scratch.build(folder)

    checked, lost = 0, []
    for path in sorted(CASES.glob("*.json")):
        case = json.loads(path.read_text())
        if not (named := re.search(r"mutant (M\w+)", case["note"])):
            continue
        done = subprocess.run([program, "replay", path], capture_output=True, text=True)
        if done.returncode:
            raise Failure(f"{path.name} fails with no mutant:\n{done.stdout[-2000:]}")
        checked += 1
        with tempfile.TemporaryDirectory() as folder:
            search = CaseSearch(program, mutants[named[1]].number, Path(folder))
            if search.detects(case):
                say(f"{path.name} detects {named[1]}")
            elif found := search.find(case, may_replace=options.update):
                say(f"{path.name} detects {named[1]} after a search, with seed {found['seed']}")
                if options.update:
                    path.write_text(search.shrink(found))
            else:
                lost.append(f"{path.name} ({named[1]})")
    if lost:
        raise Failure(f"no seed leads these cases to their bugs: {', '.join(lost)}")
    if not checked:
        raise Failure("no stored case names a mutant")
    say(f"{checked} stored cases fail with their mutants, and pass without")


def options(parser):
    parser.add_argument("--update", action="store_true", help="store the cases that the search finds")
    parser.add_argument("--program", type=Path, help="a raftsim with the mutants compiled in")


run(__doc__, body, options, limit=3600)
