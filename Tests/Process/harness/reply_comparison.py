# SPDX-License-Identifier: Apache-2.0
"""Compares the replies of two servers, apart from what may differ."""

import contextlib
import re

import wire

UNORDERED = {"KEYS", "GEOSEARCH", "GEORADIUS", "GEORADIUSBYMEMBER"}
SETS = {"SMEMBERS", "SINTER", "SUNION", "SDIFF"}
# The number of items per element, in replies that list a hash or scan a collection.
WIDTHS = {"HGETALL": 2, "HKEYS": 1, "HVALS": 1, "HSCAN": 2, "SSCAN": 1, "ZSCAN": 2}
TIMES = {"TTL", "HTTL", "HPTTL", "HEXPIRETIME", "HPEXPIRETIME"}
# The values of these fields of XINFO depend on the clock, or on how Redis stores a stream.
VARYING = (b"idle", b"inactive", b"radix-tree-keys", b"radix-tree-nodes")


class Wire3(wire.Wire):
    """Also reads RESP3. A reply of a type that RESP2 lacks is a tuple that starts with the type."""

    def receive(self):
        line = self._line()
        kind, rest = line[:1].decode(), line[1:]
        if kind in ",#(":
            return (kind, rest)
        if kind == "_":
            return None
        if kind in "%~":
            return (kind, *[self.receive() for _ in range(int(rest) * (2 if kind == "%" else 1))])
        if kind == "*" and int(rest) >= 0:
            return [self.receive() for _ in range(int(rest))]
        if kind in "+-":
            return line.decode(errors="replace")
        if kind == ":":
            return int(rest)
        if kind in "$=":
            return None if int(rest) < 0 else self._exactly(int(rest) + 2)[:-2]
        return ("null array",)


def in_order(reply, width):
    """An aggregate with its elements sorted."""
    items = reply[1:] if isinstance(reply, tuple) else reply
    elements = [items[i : i + width] for i in range(0, len(items), width)]
    return type(reply), sorted(elements, key=repr)


class LongScore(float):
    """Equals any text of the same number. Redis sometimes prints more digits than a score needs."""

    def __eq__(self, other):
        with contextlib.suppress(TypeError, ValueError):
            return float(self) == float(other)
        return False

    __hash__ = float.__hash__


def plain_scores(reply):
    """A reply without negative zeros, in which scores of 16 or more digits compare as numbers."""
    if isinstance(reply, (list, tuple)):
        return type(reply)(plain_scores(item) for item in reply)
    if reply == b"-0":
        return b"0"
    is_long = isinstance(reply, bytes) and re.fullmatch(rb"-?[\d.]{17,}(e[-+]\d+)?", reply)
    return LongScore(reply) if is_long else reply


def normal(command, reply):
    """A reply without what may differ between two correct servers."""
    name, reply = command[0], without_cached_count(reply)
    if isinstance(reply, str) and reply.startswith("-OOM "):
        # kvd adds an explanation to the text of Redis.
        return reply.partition("'maxmemory'")[0]
    if name in TIMES:
        return rounded(reply)
    if name.startswith(("Z", "BZ")):
        reply = plain_scores(reply)
    if name == "ZSCAN" and isinstance(reply, list) and command[-1] != "NOSCORES":
        # For a large sorted set, Redis prints these scores in another format than elsewhere.
        reply[1][1::2] = map(float, reply[1][1::2])
    if name.startswith("X"):
        return timeless(reply, is_pending_list=name == "XPENDING" and len(command) > 3)
    if not isinstance(reply, (list, tuple)):
        return reply
    # Keys named y… hold small sets of integers, and keys named ordered… hold small hashes.
    if len(command) > 1 and command[1].startswith(("y", "ordered")):
        return reply
    if name.endswith("SCAN") and name in WIDTHS:
        width = 1 if command[-1] in ("NOVALUES", "NOSCORES") else WIDTHS[name]
        return [reply[0], in_order(reply[1], width)]
    if name in UNORDERED or name in SETS or name in WIDTHS:
        return in_order(reply, WIDTHS.get(name, 1))
    return reply


def rounded(reply):
    """A TTL or an expiry time, reduced to whether there is one. Fixed expiry times stay."""
    if isinstance(reply, list):
        return [rounded(item) for item in reply]
    is_fixed = not isinstance(reply, int) or reply < 0 or str(reply).startswith("4000000")
    return reply if is_fixed else 1


def without_cached_count(reply):
    """A reply without the last count that Redis caches in a HyperLogLog."""
    if isinstance(reply, list):
        return [without_cached_count(item) for item in reply]
    is_hyperloglog = isinstance(reply, bytes) and reply.startswith(b"HYLL")
    return reply[:8] + reply[16:] if is_hyperloglog else reply


def timeless(reply, is_pending_list=False):
    """The reply of a stream command without times."""
    if isinstance(reply, int):
        return 0 if reply > 10**12 else reply
    if not isinstance(reply, (list, tuple)):
        return reply
    if is_pending_list:
        return [[*item[:2], 0, item[3]] for item in reply]
    return [
        0 if index > 0 and reply[index - 1] in VARYING else timeless(item)
        for index, item in enumerate(reply)
    ]


def is_same(expected, actual):
    """kvd checks the arguments before it looks up the key, so it can report them first."""
    if expected != actual and str(actual).startswith("-ERR ") and "no such key" not in actual:
        is_about_key = str(expected).startswith(
            ("-WRONGTYPE", "-ERR no such key", "-ERR The specified keys must contain string")
        )
        return is_about_key or expected in (None, 0, -1, [])
    return expected == actual
