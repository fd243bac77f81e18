# SPDX-License-Identifier: Apache-2.0
"""What a run tests: a commit, any changes to it, and the binaries."""

import hashlib
import os
import subprocess
from collections.abc import Iterable
from pathlib import Path

from declarations import Test, UsageError
from inputs import Inputs
from plan import Job

_VARIABLES = {"binaries": "KVD_BIN", "debug-binaries": "CI_DEBUG_BIN"}


class Subject:
    def __init__(self, root: Path, tier: str, tests: Iterable[Test]) -> None:
        self.root = root
        self._tier = tier
        self._given = {
            need: _folder(variable) for need, variable in _VARIABLES.items() if os.getenv(variable)
        }
        self._folders = dict(self._given)
        self._digests: dict[tuple[str, int], bytes] = {}
        self._files = self._read_files()
        self._inputs = Inputs(root, self._files, tests)
        self._stamps = self._read_stamps()
        self._changed: set[str] = set()
        self._keys: dict[str, str] = {}
        #: It is the bare commit only for a clean tree that is built here.
        self.name = self._output("git", "rev-parse", "HEAD").decode()[:12]
        if self._output("git", "status", "--porcelain"):
            self.name += f"-dirty-{_digest(self._files.values())}"
        #: With the sources, this identifies the binaries without a build.
        self._origin = self._output("swift", "--version") if "Package.swift" in self._files else b""
        if self._given:
            programs = _digest(path.read_bytes() for path in _programs(self._given.values()))
            self.name += f"-binaries-{programs}"
            self._origin += programs.encode()

    def key(self, job: Job) -> str:
        """Equal for runs of a job with the same binaries and inputs."""
        if job.name not in self._keys:
            files = map(self._files.__getitem__, self._inputs.of(job.test, self._files))
            self._keys[job.name] = _digest([self._origin, *files])
        return self._keys[job.name]

    def script(self, job: Job) -> str:
        return _digest([repr(job.test).encode(), self._files.get(job.test.command[-1], b"")])

    def build(self, tests: Iterable[Test]) -> None:
        """Builds the binaries that the tests need, unless the environment names others."""
        tests = list(tests)
        needed = {self._kind(test) for test in tests} - self._folders.keys()
        if "binaries" in needed:
            # The flags of `swift test`, or those of packaging/build-binaries.
            release = ["-c", "release", "--static-swift-stdlib"]
            flags = ["--build-tests"] if self._tier == "change" else release
            self._folders["binaries"] = self._swift_build(*flags)
        if "debug-binaries" in needed:
            for product in ("kvd", "kvcli"):
                self._folders["debug-binaries"] = self._swift_build("--product", product)
        needs = {need for test in tests for need in test.needs}
        if "unit-tests" in needs:
            self._swift_build("--build-tests")
        if "last-release" in needs:
            builder = ["python3", "Tests/Process/harness/releases.py"]
            subprocess.run(builder, cwd=self.root, check=True)

    def binaries(self, test: Test) -> Path | None:
        return self._folders.get(self._kind(test))

    def has_changed(self, *jobs: Job) -> bool:
        """Whether a job's key is outdated. It stays so even if the change is undone."""
        self._changed |= {path for path, _ in self._files.items() ^ self._read_files().items()}
        affected = (self._inputs.of(job.test, self._changed) for job in jobs)
        return self._read_stamps() != self._stamps or any(affected)

    def _kind(self, test: Test) -> str:
        kind = next((need for need in _VARIABLES if need in test.needs), "")
        return "binaries" if kind and self._tier == "change" else kind

    def _swift_build(self, *flags: str) -> Path:
        command = ["swift", "build", *flags, "--scratch-path", os.getenv("CI_SCRATCH") or ".build"]
        subprocess.run(command, cwd=self.root, check=True)
        return Path(os.fsdecode(self._output(*command, "--show-bin-path").strip()))

    def _read_files(self) -> dict[str, bytes]:
        """A digest of the name, mode and contents of each file that git does not ignore."""
        names = self._output("git", "ls-files", "-z", "-co", "--exclude-standard").split(b"\0")
        files = {}
        for name in sorted(map(os.fsdecode, names)):
            if (path := self.root / name).is_file():
                stamp = name, path.stat().st_ctime_ns
                if stamp not in self._digests:
                    head = os.fsencode(f"{name} {os.access(path, os.X_OK)} ")
                    self._digests[stamp] = hashlib.sha256(head + path.read_bytes()).digest()
                files[name] = self._digests[stamp]
        return files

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
    return digest.hexdigest()[:12]
