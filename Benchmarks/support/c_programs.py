# SPDX-License-Identifier: Apache-2.0
"""Compiles the C programs of this folder."""

import functools
import subprocess
import tempfile
from pathlib import Path


@functools.cache
def compiled(name: str) -> str:
    """The path of the program of NAME.c, which exists until the script exits."""
    program, source = f"{_folder().name}/{name}", Path(__file__).with_name(f"{name}.c")
    subprocess.run(["clang", "-O2", source, "-o", program], check=True)
    return program


@functools.cache
def _folder() -> tempfile.TemporaryDirectory:
    return tempfile.TemporaryDirectory(prefix="kvd-programs-")
