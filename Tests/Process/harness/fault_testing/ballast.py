# SPDX-License-Identifier: Apache-2.0
"""Values that are written once. Moves copy them, and members with cold values load them."""

import random
from pathlib import Path

import wire
from cluster import expect

_VALUES = {f"ballast:{number}": random.Random(number).randbytes(4000) for number in range(100)}


def write(connection: wire.Wire) -> None:
    for key, value in _VALUES.items():
        connection.call("SET", key, value)


def check(connection: wire.Wire) -> None:
    """Reads every value, which also makes the member notice any damage to one."""
    for key, value in _VALUES.items():
        found = connection.call("GET", key)
        expect(found == value, f"{key} was never changed, but is now {str(found)[:60]}")


def stored_parts(data: Path) -> list[tuple[Path, range]]:
    """Where the value files of a data directory hold these values."""
    parts = []
    for path in sorted(data.glob("values/*.values")):
        contents = path.read_bytes()
        for value in _VALUES.values():
            if (start := contents.rfind(value)) >= 0:
                parts.append((path, range(start, start + len(value))))
    return parts
