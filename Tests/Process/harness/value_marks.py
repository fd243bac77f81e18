# SPDX-License-Identifier: Apache-2.0
"""Values with marks by which a test can find them in a member's files, and damage them there."""

import os
import random
from collections.abc import Callable, Iterable
from contextlib import suppress
from pathlib import Path

import tiering

# isort: split
from cluster import Cluster, Member
from sharded import expect_equal, pipeline

Corruption = Callable[[bytes], bytes]


def text(name: str, size: int = 2000) -> bytes:
    """A value that starts with a mark by which it can be found in the files."""
    return f"<{name}>".encode().ljust(size, b".")


def flip(old: bytes) -> bytes:
    bit = random.randrange(8 * len(old))
    return (int.from_bytes(old) ^ 1 << bit).to_bytes(len(old))


def garble(old: bytes) -> bytes:
    return bytes(byte ^ 0x55 for byte in old)


def corrupt(paths: Iterable[Path], names: Iterable[str], change: Corruption) -> int:
    """Changes 64 bytes after the mark of every copy of some values. Returns how many it found."""
    marks, found = [f"<{name}>".encode() for name in names], set()
    for path in paths:
        with suppress(FileNotFoundError), path.open("r+b") as file:
            image = file.read()
            for mark in marks:
                start = -1
                while (start := image.find(mark, start + 1)) >= 0:
                    at = start + len(mark) + 10
                    os.pwrite(file.fileno(), change(image[at : at + 64]), at)
                    found.add(mark)
    return len(found)


def damage(member: Member, names: list[str], change: Corruption = garble) -> None:
    found = corrupt(member.data.glob("**/values/*.values"), names, change)
    expect_equal(found, len(names), f"the values found in the files of member {member.id}")


def forget_log(cluster: Cluster) -> None:
    """Has the members drop the log entries and snapshots that could derive the values."""
    for _ in range(3):
        with cluster.leader().connect(60) as connection:
            pipeline(connection, [["SET", "filler", "x" * 100_000]] * 12 + [["DEL", "filler"]])
        for member in cluster.alive:
            tiering.take_snapshot(member)
