# SPDX-License-Identifier: Apache-2.0
"""What the tests and the benchmark of large values share."""

import argparse
import random
from collections.abc import Iterable

import wire
from cluster import Cluster, Member, expect
from proxied import raft_values

MIB = 1 << 20
#: The time for one command, in seconds. It allows for debug binaries on a busy machine.
TIMEOUT = 300


def make_value(size: int) -> bytes:
    """Random bytes whose period is no power of two, so that a misplaced part changes them."""
    block = random.randbytes(1_000_003)
    return (block * (size // len(block) + 1))[:size]


def expect_same(connection: wire.Wire, command: Iterable[object], wanted: object) -> None:
    """Checks a reply, and keeps large values out of the message."""
    words = list(command)
    connection.send(*words)
    reply = connection.receive()
    if reply != wanted:
        shown = [f"<{len(word)} bytes>" if isinstance(word, bytes) else word for word in words]
        expect(False, f"{shown}: found {str(reply)[:200]}")


def terms(member: Member) -> list[int]:
    """The terms of the member's groups, which an election raises."""
    return [int(member.info(timeout=TIMEOUT)["raft_term"]), *raft_values(member, "term")]


def add_size_options(parser: argparse.ArgumentParser, mebibytes: int) -> None:
    parser.add_argument("--mebibytes", type=int, default=mebibytes, help="the size of a value")
    parser.add_argument("--election-timeout", type=int, default=300, help="in milliseconds")


def configure(cluster: Cluster, options: argparse.Namespace) -> None:
    for member in cluster.members:
        member.environment["KVD_ELECTION_TIMEOUT"] = str(options.election_timeout)
