# SPDX-License-Identifier: Apache-2.0
"""The platform layer compiles against the headers of macOS, and a call that only Linux has does not.

clang compiles the layer's C for macOS. The Swift compiler has no standard library for macOS here, so
it type-checks the portable back end for Linux, with a CSwiftRaftPOSIX made from the headers of macOS.
This proves names and types. It does not prove linking or behavior.
"""

# [test]
# topic = "library"
# tier = "nightly"
# needs = []
# seconds = 15

import re
import shutil
import subprocess
import tempfile
from pathlib import Path

import _harness  # noqa: F401
import environment
from cluster import expect
from darwin_headers import darwin_headers
from script import run, say

LAYER: Path = environment.REPOSITORY / "Sources/Base/Platform"
HEADER: Path = LAYER / "CPOSIX/posix.h"
(MACOS,) = re.findall(
    r"\.macOS\(\.v(\d+)\)", (environment.REPOSITORY / "Package.swift").read_text()
)
SWIFT: list[str] = [
    *("swiftc", "-typecheck", "-wmo", "-swift-version", "6", "-warnings-as-errors"),
    *("-module-name", "SwiftRaftPlatform", "-package-name", "check", "-diagnostic-style", "llvm"),
    *("-enable-upcoming-feature", "ExistentialAny"),
    *("-enable-upcoming-feature", "InternalImportsByDefault"),
    *("-enable-upcoming-feature", "MemberImportVisibility"),
]
#: Stands in for the module Synchronization. The real one loads Glibc, whose structures would be mixed
#: with those under test.
SYNCHRONIZATION: str = """
public enum Ordering { case relaxed, acquiring, releasing, acquiringAndReleasing, sequentiallyConsistent }
public func atomicMemoryFence(ordering: Ordering) {}
public struct Atomic<Value>: ~Copyable, Sendable {
    public init(_ value: Value) {}
    public func load(ordering: Ordering) -> Value { fatalError() }
    public func store(_ value: Value, ordering: Ordering) {}
    public func exchange(_ value: Value, ordering: Ordering) -> Value { value }
    public func compareExchange(expected: Value, desired: Value, ordering: Ordering) -> (Bool, Value) { (true, desired) }
    public func add(_ value: Value, ordering: Ordering) {}
    public func subtract(_ value: Value, ordering: Ordering) {}
}
"""
IMPORTS: str = "import CSwiftRaftPOSIX\nimport Synchronization\n"
#: Compiles only with the structures of macOS, and not if Glibc is loaded too.
ONLY_DARWIN: str = """
func fields() -> (timespec, UInt16, UInt8, Int32) {
    (stat().st_mtimespec, stat().st_mode, sockaddr().sa_family, timeval().tv_usec)
}
"""
#: Each of these must be refused. The last is declared, but only for a later version of macOS.
PLANTED: dict[str, str] = {
    "accept4": "accept4(0, nil, nil, 0)",
    "posix_fadvise": "posix_fadvise(0, 0, 0, 0)",
    "st_mtim": "stat().st_mtim",
    "pipe2": "pipe2(nil, 0)",
}


def execute(*command: str | Path) -> subprocess.CompletedProcess[str]:
    return subprocess.run(command, text=True, capture_output=True, check=False)


def clang(architecture: str, *arguments: str | Path) -> str:
    done = execute(
        *("clang", f"--target={architecture}-apple-macos{MACOS}", "-nostdlibinc", "-fno-blocks"),
        *("-isystem", darwin_headers(), "-x", "c", *arguments),
    )
    expect(done.returncode == 0, f"clang fails for {architecture}:\n{done.stderr[-5000:]}")
    return done.stdout


def compile_c(architecture: str, folder: Path) -> None:
    for source in (HEADER, LAYER / "CPages/pages.c"):
        clang(
            architecture,
            *("-c", source, "-o", folder / "object.o", "-I", LAYER / "CPages/include"),
            *("-Wall", "-Werror", "-Wunguarded-availability", "-Wno-unused"),
        )


def make_module(architecture: str, folder: Path) -> None:
    """Writes the C module as one preprocessed header, which Swift can import on any system."""
    # With these macros, the headers declare what Swift sees on a Mac.
    flatten = ("-E", "-P", "-dD", "-D__swift__=60300", "-DSWIFT_CLASS_EXTRA=")
    predefined = set(clang(architecture, *flatten, "/dev/null").splitlines())
    lines = clang(architecture, *flatten, HEADER).splitlines()
    # For Linux, the compiler ignores the version of macOS that introduced a function.
    text = re.sub(
        r"availability\(macosx?, ?introduced=(\d+)\.\d+\)",
        lambda match: "unavailable" if int(MACOS) < int(match[1]) < 1000 else match[0],
        "\n".join(line for line in lines if line not in predefined),
    )
    (folder / HEADER.name).write_text(text)
    shutil.copy(HEADER.with_name("module.modulemap"), folder)


def make_synchronization(folder: Path) -> None:
    source = folder / "Synchronization.swift"
    source.write_text(SYNCHRONIZATION)
    done = execute(
        "swiftc",
        "-emit-module",
        "-parse-as-library",
        "-module-name",
        source.stem,
        source,
        "-o",
        source.with_suffix(".swiftmodule"),
    )
    expect(done.returncode == 0, f"swiftc has failed:\n{done.stderr}")


def type_errors(folder: Path, addition: str) -> list[str]:
    """The errors of the whole Swift module with one more file."""
    extra = folder / "Addition.swift"
    extra.write_text(IMPORTS + addition)
    done = execute(*SWIFT, "-I", folder, *sorted(LAYER.rglob("*.swift")), extra)
    errors = sorted({line for line in done.stderr.splitlines() if "error: " in line})
    expect(bool(errors) == bool(done.returncode), f"swiftc has failed:\n{done.stderr[-5000:]}")
    return errors


def check_planted(folder: Path) -> None:
    errors = type_errors(
        folder, "".join(f"func plant_{name}() {{ _ = {use} }}\n" for name, use in PLANTED.items())
    )
    for name in PLANTED:
        expect(any(f"'{name}'" in error for error in errors), f"{name} was accepted: {errors}")
    say(f"refused: {', '.join(PLANTED)}")


def main(_: object) -> None:
    for architecture in ("arm64", "x86_64"):
        with tempfile.TemporaryDirectory(prefix="darwin-") as name:
            folder = Path(name)
            compile_c(architecture, folder)
            make_module(architecture, folder)
            make_synchronization(folder)
            errors = type_errors(folder, ONLY_DARWIN)
            expect(not errors, f"errors for {architecture}:\n" + "\n".join(errors[:40]))
            say(f"{architecture}: the C compiles, and the Swift type-checks")
            if architecture == "arm64":
                check_planted(folder)


run(__doc__, main)
