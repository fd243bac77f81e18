# SPDX-License-Identifier: Apache-2.0
"""Carries out deploy/Dockerfile without a container engine.

The build stage runs in the checkout with this machine's toolchain, so it shares the build
directory. The final stage runs in a minimal Debian root.
"""

import json
import re
import shutil
from pathlib import Path

from cluster import Failure, expect
from debian_root import Root, Sandbox, call
from environment import REPOSITORY
from script import say


def binaries_option(parser):
    parser.add_argument(
        "--binaries",
        type=lambda text: Path(text).resolve(),
        metavar="DIR",
        help="skip the build, and use the programs in DIR (with the Swift runtime linked in)",
    )


class Image:
    """The image's file system and its USER, ENV, VOLUME and ENTRYPOINT."""

    def __init__(self, folder, binaries=None):
        self.user, self.variables, self.volumes, self.entrypoint = "0:0", {}, [], []
        self._binaries = binaries
        self._workdir = None
        build, final = _stages()
        self.root = Root(folder)
        self._build(build)
        expect(final[0][1] == "debian:bookworm-slim", f"the tests lack the base {final[0][1]}")
        for instruction, argument in final[1:]:
            self._apply(instruction, argument)

    def sandbox(self, variables, **options):
        return Sandbox(**{"user": self.user} | options, variables=self.variables | variables)

    def _build(self, stage):
        manifest = (REPOSITORY / "Package.swift").read_text()
        needed = re.match(r"// swift-tools-version: (\S+)", manifest)[1]
        expect(stage[0][1] == f"swift:{needed}-bookworm AS build", f"the package needs {needed}")
        for instruction, argument in stage[1:]:
            if instruction == "WORKDIR":
                self._workdir = argument
            elif instruction == "RUN" and self._binaries:
                say(f"not run, because of --binaries: RUN {argument}")
            elif instruction == "RUN":
                call("sh", "-c", argument, cwd=REPOSITORY)
                say(f"build stage: RUN {argument}")
            elif (instruction, argument) != ("COPY", ". ."):
                raise Failure(f"the tests cannot run {instruction} {argument}")

    def _apply(self, instruction, argument):
        words = argument.split()
        if instruction == "RUN":
            self.root.shell(argument)
        elif instruction == "COPY" and words[0] == "--from=build":
            for path in map(Path, words[1:-1]):
                built = REPOSITORY / path.relative_to(self._workdir)
                source = self._binaries / path.name if self._binaries else built
                shutil.copy(source, self.root / words[-1])
        elif instruction == "COPY":
            for path in words[:-1]:
                shutil.copy(REPOSITORY / path, self.root / words[-1])
        elif instruction == "USER":
            self.user = argument
        elif instruction == "ENV":
            self.variables |= dict(word.split("=", 1) for word in words)
        elif instruction == "VOLUME":
            self.volumes += words
        elif instruction == "ENTRYPOINT":
            self.entrypoint = json.loads(argument)
        elif instruction != "EXPOSE":
            raise Failure(f"the tests cannot run {instruction} {argument}")


def _stages():
    stages = []
    for line in (REPOSITORY / "deploy/Dockerfile").read_text().replace("\\\n", "").splitlines():
        if line.startswith("FROM "):
            stages.append([])
        if line and not line.startswith("#"):
            stages[-1].append(tuple(line.split(" ", 1)))
    return stages


def cgroup_mounts(folder, memory="max", cpu="max"):
    """Mounts that stand in for files of /proc and for /sys in a container with cgroup v2 limits."""
    for path, text in {
        "proc/self/cgroup": "0::/",
        "proc/self/mountinfo": "30 23 0:26 / /sys/fs/cgroup ro - cgroup2 cgroup rw",
        "sys/fs/cgroup/memory.max": memory,
        "sys/fs/cgroup/cpu.max": f"{cpu} 100000",
    }.items():
        (folder / path).parent.mkdir(parents=True, exist_ok=True)
        (folder / path).write_text(f"{text}\n")
    # The rest of /proc stays real: libdispatch traps if it cannot open /proc/TID/stat.
    return {
        f"/{path}": folder / path for path in ("proc/self/cgroup", "proc/self/mountinfo", "sys")
    }
