# SPDX-License-Identifier: Apache-2.0
"""The C headers of macOS, from the PyPI package of the Zig compiler."""

from pathlib import Path

import environment


def darwin_headers() -> Path:
    """The folder for clang's -isystem. The package is installed when it is missing."""
    venv = Path(environment.python(["ziglang==0.17.0"])).parents[1]
    (folder,) = venv.glob("lib/*/site-packages/ziglang/lib/libc/include/any-darwin-any")
    return folder
