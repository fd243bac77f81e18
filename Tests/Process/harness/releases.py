# SPDX-License-Identifier: Apache-2.0
"""Builds kvd of earlier releases from the repository's history."""

import os
import shutil
import subprocess
import tempfile
from pathlib import Path

import environment

from cluster import expect
from script import Skipped

#: The commit of release 0.4.0. The nightly tier builds no other release.
LAST_RELEASE = "5dc453d2"
#: The commit of release 0.3.0.
RELEASE_3 = "e80da516"
#: All releases, and the first commit with today's peer protocol and file formats, which has no hashes yet.
COMMITS = (LAST_RELEASE, RELEASE_3, "762ec3ee", "ff76d86", "022ab0df3cff")


def older_program(commit):
    """kvd of a commit. A variable such as KVD_BIN_e80da516 names a folder that has it already."""
    variable = f"KVD_BIN_{commit}"
    if not os.environ.get(variable):
        with environment.locked(f"release-{commit}"):
            return _build(commit)
    program = Path(os.environ[variable]).resolve() / "kvd"
    expect(program.is_file(), f"{program} is missing: set {variable} to the folder with kvd")
    return program


def _build(commit):
    """kvd as it was at a commit, kept where the scripts' Python is."""
    program = environment.CACHE / f"kvd-{commit}"
    if program.exists():
        return program
    with tempfile.TemporaryDirectory(prefix="kvd-older-") as folder:
        source = Path(folder) / "source"
        source.mkdir()
        archive = subprocess.run(
            ["git", "archive", commit], cwd=environment.REPOSITORY, capture_output=True)
        if archive.returncode != 0:
            raise Skipped(f"the repository's history does not reach back to {commit}")
        subprocess.run(["tar", "-x"], cwd=source, input=archive.stdout, check=True)
        built = subprocess.run(
            ["swift", "build", "-c", "release", "--product", "kvd", "--scratch-path", f"{folder}/build"],
            cwd=source, stdin=subprocess.DEVNULL, capture_output=True, text=True)
        expect(built.returncode == 0, f"kvd of {commit} can't be built: {built.stdout[-2000:]}")
        partial = program.with_suffix(f".{os.getpid()}")
        shutil.copy(Path(folder) / "build/release/kvd", partial)
        partial.rename(program)
    return program


if __name__ == "__main__":
    older_program(LAST_RELEASE)
