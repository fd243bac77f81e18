# SPDX-License-Identifier: Apache-2.0
"""What members say to each other, from outside: handshakes, frames and messages, true or not."""

import hashlib
import hmac
import os
import socket
import struct

MAGIC = bytes([0xB7, 0x52, 0x61, 0x66, 0x74, 0x0D, 0x0A, 0x1A])
VERSION = 5
HELLO, ANSWER, PROOF = 1, 2, 3
CONTROL, BULK = 0, 1


def _table():
    for byte in range(256):
        crc = byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
        yield crc


_CRC = list(_table())


def crc32c(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc = crc >> 8 ^ _CRC[(crc ^ byte) & 0xFF]
    return crc ^ 0xFFFFFFFF


def record(kind, body):
    """A record of the handshake."""
    data = MAGIC + struct.pack("<BHH", kind, VERSION, len(body)) + body
    return data + struct.pack("<I", crc32c(data))


def hello(sender, receiver, channel=CONTROL, challenge=None):
    """Who dials whom; of no cluster, which every cluster takes in."""
    body = struct.pack("<BBHH", channel, 0, sender, receiver)
    # At the end, nothing of what others are to know of the dialer: how clients find it, and where members do.
    return record(HELLO, body + (b"\1" + challenge if challenge else b"\0") + bytes(8))


class Peer:
    """A connection to a member in the name of another."""

    def __init__(self, port, sender, receiver, secret=None, channel=CONTROL):
        self.socket = socket.create_connection(("127.0.0.1", port), 5)
        self.key = None
        self.count = 0
        greeting = hello(sender, receiver, channel, os.urandom(16) if secret else None)
        try:
            self.socket.sendall(greeting)
            if secret:
                proof, answer = self._record(), self._record()
                said = b"".join((proof[13:29], greeting, answer))
                code = hmac.digest(secret, b"\1" + said, "sha256")
                self.socket.sendall(record(PROOF, proof[13:29] + code))
                self.key = hmac.digest(secret, b"\3" + said, "sha256")
            else:
                answer = self._record()
        except OSError:
            self.socket.close()
            raise
        #: Whether the member takes it for the one it says it is.
        self.is_welcome = answer[8] == ANSWER and answer[13] == 1

    def _record(self):
        head = self._exactly(13)
        return head + self._exactly(struct.unpack_from("<H", head, 11)[0] + 4)

    def _exactly(self, count):
        data = b""
        while len(data) < count:
            more = self.socket.recv(count - len(data))
            if not more:
                raise ConnectionResetError("the member has closed the connection")
            data += more
        return data

    def send(self, frame):
        """Sends a frame as members do; raises OSError when the member has hung up."""
        if self.key:
            head = struct.pack("<QI", self.count, len(frame))
            self.count += 1
            header = struct.pack("<Q", len(frame)) + self._code(head)[:8] + self._code(head + frame)[:16]
        else:
            header = struct.pack("<II", len(frame), crc32c(frame))
            header += struct.pack("<I", crc32c(header))
        self.socket.sendall(header + frame)

    def _code(self, data):
        return hmac.new(self.key, data, hashlib.sha256).digest()

    def close(self):
        self.socket.close()


# The messages, by the number of their kind: the 64-bit numbers that they hold, by name, and what follows.
MESSAGES = {
    1: (["next term", "last term", "last"], b""),
    2: (["term"], b"\0"),
    3: (["next term", "last term", "last"], b""),
    4: (["term"], b""),
    5: (["term"], b""),
    6: (["term", "last term", "last", "commit", "number"], struct.pack("<I", 0)),
    7: (["term", "last"], b""),
    8: (["term", "last", "last term", "last", "number"], b""),
    9: (["term", "commit", "number"], b""),
    10: (["term", "number", "last", "last"], b""),
    11: (["term", "commit"], b""),
    12: (["term", "number"], b""),
    13: (["term", "number", "last"], b""),
    14: (["term", "stream", "number"], struct.pack("<I", 1) + bytes(40)),
    15: (["term", "stream", "number"], b""),
    19: (["term"], b""),
    20: (["term", "number"], b""),
    21: (["term", "number"], struct.pack("<IIII", 1, 1, 0xFFFFFFFF, 0xFFFFFFFF)),
    22: (["term", "last"], b""),
    23: (["last", "number"], b""),
    25: (["next term", "last term", "last"], b""),
}


def message(kind, numbers, wall, clock=-1):
    """A message of group 1; `numbers` are its own, in order."""
    body = struct.pack(f"<{len(numbers)}Q", *numbers)
    return struct.pack("<BBHQqq", 3, kind, 0, 1, clock, wall) + body + MESSAGES[kind][1]
