# SPDX-License-Identifier: Apache-2.0
"""Fills disks, and checks what a cluster serves while they are full."""

import os
import time

import wire
from cluster import expect, wait_until

VALUE = b"x" * 1000
BATCH = 200
#: A snapshot that found no room is tried again after 10 s, and may be what makes some.
ROOM_SECONDS = 20


class Books:
    """Which keys are there, and which were refused."""

    def __init__(self):
        self.next = 0
        self.present = set()
        self.refused = set()

    def write(self, member, count=BATCH):
        """New keys through a member; how many were refused."""
        keys = range(self.next, self.next + count)
        self.next += count
        refused = 0
        with wire.Wire(member.client_port, timeout=10) as connection:
            connection.send_bytes(b"".join(wire.encode("SET", f"key:{key}", VALUE) for key in keys))
            for key in keys:
                reply = connection.receive()
                if reply == "OK":
                    self.present.add(key)
                    continue
                text = str(reply)
                expect(text.startswith("NOSPACE ") and text.endswith("; not executed"),
                       f"member {member.id} answered SET with: {text}")
                self.refused.add(key)
                refused += 1
        return refused

    def delete(self, member, count):
        keys = sorted(self.present)[:count]
        with wire.Wire(member.client_port, timeout=10) as connection:
            for start in range(0, len(keys), BATCH):
                part = keys[start:start + BATCH]
                removed = connection.call("DEL", *(f"key:{key}" for key in part))
                expect(removed == len(part), f"DEL of {len(part)} keys removed {removed}")
        self.present -= set(keys)

    def check(self, member):
        """All that was acknowledged is there, and nothing else."""
        with wire.Wire(member.client_port, timeout=10) as connection:
            expect(connection.call("DBSIZE") == len(self.present),
                   f"member {member.id} has {connection.call('DBSIZE')} keys, not {len(self.present)}")
            keys = sorted(self.present)
            for start in range(0, len(keys), BATCH):
                values = connection.call("MGET", *(f"key:{key}" for key in keys[start:start + BATCH]))
                expect(all(value == VALUE for value in values),
                       f"member {member.id} has lost some of keys {keys[start]}…")


def fill(disk):
    """Takes the last byte of a file system, as a log file of somebody else's may."""
    chunk = bytes(1 << 20)
    with open(disk.mountpoint / "filler", "ab", buffering=0) as file:
        while len(chunk) > 0:
            try:
                file.write(chunk)
                os.fsync(file.fileno())
            except OSError:
                chunk = chunk[:len(chunk) // 2]


def free(disk):
    os.remove(disk.mountpoint / "filler")


def write_until_full(member, books):
    """Until nothing is taken for some seconds: what a snapshot lets go of is room, too."""
    refused_since = None
    while refused_since is None or time.monotonic() - refused_since < 4:
        if books.write(member) < BATCH:
            refused_since = None
            expect(len(books.present) < 1_000_000, "the disks never get full")
        else:
            refused_since = refused_since or time.monotonic()
            time.sleep(0.1)


def expect_service(cluster, books):
    """What every member still does while new data is refused."""
    for member in cluster.members:
        expect(member.is_alive, f"member {member.id} has ended: {member.tail(1)}")
        with wire.Wire(member.client_port, timeout=10) as connection:
            key = min(books.present)
            expect(connection.call("GET", f"key:{key}") == VALUE, f"member {member.id} has lost a key")
        books.delete(member, 10)


def wait_for_writes(cluster, books, timeout):
    """How long it takes until new keys are taken again, through any member."""
    start = time.monotonic()
    for member in cluster.members:
        wait_until("new keys are taken again", lambda: books.write(member, 1) == 0, timeout, 0.1)
    return time.monotonic() - start
