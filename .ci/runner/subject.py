# SPDX-License-Identifier: Apache-2.0
"""What a run tests: a commit, any changes to it, and the binaries."""

import hashlib
import os
import subprocess
from collections.abc import Iterable
from pathlib import Path

from declarations import Test, UsageError

_VARIABLES = {"binaries": "KVD_BIN", "debug-binaries": "CI_DEBUG_BIN"}


class Subject:
    def __init__(self, root: Path, tier: str) -> None:
        self.root = root
        self._tier = tier
        self._given = {
            need: _folder(variable) for need, variable in _VARIABLES.items() if os.getenv(variable)
        }
        self._folders = dict(self._given)
        self._sources = self._read_sources()
        self._stamps = self._read_stamps()
        self._has_changed = False
        #: Names the saved results. It is the bare commit only for a clean tree that is built here.
        self.name = self._sources
        if self._given:
            programs = _programs(self._given.values())
            self.name += f"-binaries-{_digest(path.read_bytes() for path in programs)}"

    def build(self, tests: Iterable[Test]) -> None:
        """Builds the binaries that the tests need, unless the environment names others."""
        needed = {self._kind(test) for test in tests} - self._folders.keys()
        if "binaries" in needed:
            # The flags of `swift test`, or those of packaging/build-binaries.
            release = ["-c", "release", "--static-swift-stdlib"]
            flags = ["--build-tests"] if self._tier == "change" else release
            self._folders["binaries"] = self._swift_build(*flags)
        if "debug-binaries" in needed:
            for product in ("kvd", "kvcli"):
                self._folders["debug-binaries"] = self._swift_build("--product", product)

    def binaries(self, test: Test) -> Path | None:
        return self._folders.get(self._kind(test))

    def has_changed(self) -> bool:
        """Once true, it stays true, even if the change is undone."""
        current = self._read_sources(), self._read_stamps()
        self._has_changed |= current != (self._sources, self._stamps)
        return self._has_changed

    def _kind(self, test: Test) -> str:
        kind = next((need for need in _VARIABLES if need in test.needs), "")
        return "binaries" if kind and self._tier == "change" else kind

    def _swift_build(self, *flags: str) -> Path:
        command = ["swift", "build", *flags, "--scratch-path", os.getenv("CI_SCRATCH") or ".build"]
        subprocess.run(command, cwd=self.root, check=True)
        return Path(os.fsdecode(self._output(*command, "--show-bin-path").strip()))

    def _read_sources(self) -> str:
        commit = self._output("git", "rev-parse", "HEAD").decode()[:12]
        changes = [self._output("git", "diff", "--binary", "--no-ext-diff", "HEAD", "--")]
        untracked = self._output("git", "ls-files", "-z", "--others", "--exclude-standard")
        for name in untracked.split(b"\0"):
            path = self.root / os.fsdecode(name)
            changes += [name, path.read_bytes() if path.is_file() else b""]
        return f"{commit}-dirty-{_digest(changes)}" if any(changes) else commit

    def _read_stamps(self) -> list[tuple[Path, int]]:
        """Covers only given binaries. Tests may relink the others, from the same sources."""
        return [(path, path.stat().st_mtime_ns) for path in _programs(self._given.values())]

    def _output(self, *command: str) -> bytes:
        return subprocess.check_output(command, cwd=self.root)


def _folder(variable: str) -> Path:
    path = Path(os.environ[variable]).resolve()
    if not path.exists():
        raise UsageError(f"{variable} names {path}, which does not exist")
    return path if path.is_dir() else path.parent


def _programs(folders: Iterable[Path]) -> list[Path]:
    paths = (path for folder in folders for path in sorted(folder.iterdir()))
    return [path for path in paths if path.is_file() and os.access(path, os.X_OK)]


def _digest(pieces: Iterable[bytes]) -> str:
    digest = hashlib.sha256()
    for piece in pieces:
        digest.update(hashlib.sha256(piece).digest())
    return digest.hexdigest()[:8]
