# SPDX-License-Identifier: Apache-2.0
"""Examples/Scheduler builds as a separate package, with targets named Platform, HTTP and Lua.

Module names are global to a build, so these would collide with internal modules of the same names.
The program then goes through the checks of scheduler.py.
"""

# [test]
# topic = "packaging"
# tier = "release"
# needs = []
# seconds = 120
# cores = 2

import shutil
import tempfile
from pathlib import Path

import _harness  # noqa: F401
import environment
from debian_root import call
from scheduler_checks import EXAMPLE, check_program
from script import run, say

USER_TARGETS = ("Platform", "HTTP", "Lua", "KVAdmin", "KVTransfer")


def add_target(package, name):
    """Adds a module to the package, and uses it in the program."""
    (package / name).mkdir()
    (package / name / "Name.swift").write_text(f'public let name = "{name}"\n')
    (package / f"Sources/Uses{name}.swift").write_text(
        f"import {name}\nimport Raft\nimport RaftTransport\nlet nameOf{name} = {name}.name\n"
    )
    with (package / "Package.swift").open("a") as manifest:
        manifest.write(f'package.targets.append(.target(name: "{name}", path: "{name}"))\n')
        manifest.write(f'package.targets[0].dependencies.append("{name}")\n')


def body(_):
    with tempfile.TemporaryDirectory(prefix="raft-scheduler-") as name:
        package = Path(name) / "Scheduler"
        shutil.copytree(EXAMPLE / "Sources", package / "Sources")
        manifest = (EXAMPLE / "Package.swift").read_text()
        (package / "Package.swift").write_text(
            manifest.replace('"../.."', f'"{environment.REPOSITORY}"')
        )
        for target in USER_TARGETS:
            add_target(package, target)
        call("swift", "build", "--product", "scheduler", cwd=package)
        check_program(package / ".build/debug/scheduler", Path(name))
        say(f"the package built and ran with its own targets {', '.join(USER_TARGETS)}")


if __name__ == "__main__":
    run(__doc__.split("\n")[0], body, limit=1200)
