# SPDX-License-Identifier: Apache-2.0
"""Makes the harness importable, and enters its virtual environment.

Every folder of scripts has a symbolic link to this file, and every script imports it first.
"""

import sys
from pathlib import Path

# A folder may have helpers of its own in support/.
sys.path.insert(1, str(Path(__file__).parent / "support"))
sys.path.insert(1, str(Path(__file__).resolve().parent))

import environment  # noqa: F401
