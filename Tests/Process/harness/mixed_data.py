# SPDX-License-Identifier: Apache-2.0
"""A data set of all types that derives from a seed, so that it need not be kept in memory.

It consists of parts, each of which has numbered items. A part builds the requests that write,
overwrite and read a range of its items, and the exact bytes of the replies to the reads. A batch
of writes can be repeated, so it can be sent again after a member was killed.
"""

import random
from abc import ABC, abstractmethod
from collections.abc import Iterable
from dataclasses import dataclass, field

from wire import encode

STREAM = b"stream"
NIL = b"$-1\r\n"
#: Strings with a TTL expire at this Unix time plus their number.
EXPIRY = 4_000_000_000


def bulk(value: bytes) -> bytes:
    return b"$%d\r\n%b\r\n" % (len(value), value)


def array(encoded: Iterable[bytes]) -> bytes:
    items = list(encoded)
    return b"*%d\r\n%b" % (len(items), b"".join(items))


def integer(value: int) -> bytes:
    return b":%d\r\n" % value


def is_changed(number: int) -> bool:
    """Whether the overwrites replace or remove this item."""
    return number % 4 == 3


class Values:
    """Each value is its own name and version, followed by a slice of one random buffer."""

    def __init__(self, seed: int) -> None:
        self._buffer = random.Random(seed).randbytes(3 << 20)

    def get(self, name: bytes, number: int, size: int, version: int = 0) -> bytes:
        start = (number * 2_654_435_761 + version * 40_503) % (2 << 20)
        label = b"%b/%d/%d/" % (name, number, version)
        return label + self._buffer[start : start + max(0, size - len(label))]


@dataclass
class Reads:
    """Requests, and the replies that they must get."""

    requests: list[bytes] = field(default_factory=list)
    replies: list[bytes] = field(default_factory=list)

    def add(self, reply: bytes, *words: object) -> None:
        self.requests.append(encode(*words))
        self.replies.append(reply)


class Part(ABC):
    #: The fraction of the data set, and the average size of an item in bytes.
    share: float
    size: int

    def __init__(self, values: Values, total_bytes: int) -> None:
        self.values = values
        self.count = max(8, int(total_bytes * self.share / self.size))
        self.is_overwritten = False

    def version(self, number: int) -> int:
        return int(self.is_overwritten and is_changed(number))

    @property
    def key_count(self) -> int:
        return 1

    @abstractmethod
    def write(self, numbers: range) -> list[bytes]:
        """The requests that create these items, after all earlier ones."""

    @abstractmethod
    def overwrite(self, numbers: list[int]) -> list[bytes]:
        """The requests that replace or remove these items."""

    @abstractmethod
    def read(self, numbers: range, reads: Reads) -> None:
        """Adds the requests that read these items."""


class Stream(Part):
    share, size = 0.4, 1000

    def entry(self, number: int) -> bytes:
        payload = self.values.get(STREAM, number, self.size)
        return b"*2\r\n%b*2\r\n$1\r\nf\r\n%b" % (bulk(b"%d-1" % (number + 1)), bulk(payload))

    def write(self, numbers: range) -> list[bytes]:
        # The transaction leaves no gap, which a repeated XADD could not fill.
        adds = [
            encode(b"XADD", STREAM, b"%d-1" % (n + 1), b"f", self.values.get(STREAM, n, self.size))
            for n in numbers
        ]
        return [encode("MULTI"), *adds, encode("EXEC")]

    def overwrite(self, numbers: list[int]) -> list[bytes]:
        return []

    def read(self, numbers: range, reads: Reads) -> None:
        entries = array(map(self.entry, numbers))
        reads.add(entries, "XRANGE", STREAM, numbers.start + 1, numbers.stop)
        reads.add(integer(self.count), "XLEN", STREAM)


class Strings(Part):
    """Every tenth has a TTL, and one in 10,000 has 1 MB. The overwrites delete some."""

    SIZES = (20, 100, 300, 700, 1000, 1500, 2000, 2500, 3000, 4000, 5780)
    share, size = 0.4, 2000

    @staticmethod
    def key(number: int) -> bytes:
        return b"string:%d" % number

    def value(self, number: int) -> bytes | None:
        version = self.version(number)
        if version and number % 100 == 3:
            return None
        is_large = number % 10_000 == 500 + 3 * version
        size = 1_000_000 if is_large else self.SIZES[(number + version) % len(self.SIZES)]
        return self.values.get(b"string", number, size, version)

    @property
    def key_count(self) -> int:
        return self.count - (len(range(3, self.count, 100)) if self.is_overwritten else 0)

    def write(self, numbers: Iterable[int]) -> list[bytes]:
        return [self._request(number) for number in numbers]

    overwrite = write

    def _request(self, number: int) -> bytes:
        value = self.value(number)
        if value is None:
            return encode(b"DEL", self.key(number))
        expiry = (b"EXAT", EXPIRY + number) if number % 10 == 1 else ()
        return encode(b"SET", self.key(number), value, *expiry)

    def read(self, numbers: range, reads: Reads) -> None:
        for number in numbers:
            value = self.value(number)
            reads.add(NIL if value is None else bulk(value), b"GET", self.key(number))
            if number % 10 == 1:
                reads.add(integer(EXPIRY + number), b"EXPIRETIME", self.key(number))


class SmallCollections(Part):
    """Hashes, sets, lists and sorted sets of five elements, in turn."""

    KINDS = (b"hash", b"set", b"list", b"zset")
    FIELDS = (b"0", b"1", b"2", b"3", b"4")
    share, size = 0.08, 1000

    @property
    def key_count(self) -> int:
        return self.count

    def _item(self, number: int) -> tuple[bytes, bytes, list[bytes]]:
        # Four in a row have one type, so that the overwrites reach every type.
        kind, version = self.KINDS[number // 4 % 4], self.version(number)
        elements = [self.values.get(name, number, self.size // 5, version) for name in self.FIELDS]
        return kind, b"%b:%d" % (kind, number), elements

    def write(self, numbers: Iterable[int]) -> list[bytes]:
        commands = {b"hash": b"HSET", b"set": b"SADD", b"list": b"RPUSH", b"zset": b"ZADD"}
        requests = []
        for kind, key, elements in map(self._item, numbers):
            if kind in (b"hash", b"zset"):
                elements = [it for pair in zip(self.FIELDS, elements, strict=True) for it in pair]
            requests += [encode(b"DEL", key), encode(commands[kind], key, *elements)]
        return requests

    overwrite = write

    def read(self, numbers: range, reads: Reads) -> None:
        for kind, key, elements in map(self._item, numbers):
            listed = array(map(bulk, elements))
            if kind == b"hash":
                reads.add(listed, b"HMGET", key, *self.FIELDS)
                reads.add(integer(5), b"HLEN", key)
            elif kind == b"set":
                reads.add(array([integer(1)] * 5), b"SMISMEMBER", key, *elements)
                reads.add(integer(5), b"SCARD", key)
            else:
                reads.add(listed, b"LRANGE" if kind == b"list" else b"ZRANGE", key, 0, -1)


class LargeCollection(Part):
    key: bytes
    share, size = 0.03, 500

    def element(self, number: int, version: int = 0) -> bytes:
        return self.values.get(self.key, number, self.size, version)

    def current(self, numbers: Iterable[int]) -> list[bytes]:
        return [self.element(number, self.version(number)) for number in numbers]

    @property
    def remaining(self) -> int:
        """The number of elements, if the overwrites remove some."""
        return self.count - (self.count // 4 if self.is_overwritten else 0)


class LargeList(LargeCollection):
    key = b"large:list"

    def write(self, numbers: range) -> list[bytes]:
        trim = ("LTRIM", self.key, 0, numbers.start - 1) if numbers.start else ("DEL", self.key)
        return [encode(*trim), encode("RPUSH", self.key, *self.current(numbers))]

    def overwrite(self, numbers: list[int]) -> list[bytes]:
        return [encode(b"LSET", self.key, n, self.element(n, 1)) for n in numbers]

    def read(self, numbers: range, reads: Reads) -> None:
        elements = array(map(bulk, self.current(numbers)))
        reads.add(elements, "LRANGE", self.key, numbers.start, numbers.stop - 1)
        reads.add(integer(self.count), "LLEN", self.key)


class LargeHash(LargeCollection):
    key = b"large:hash"

    def write(self, numbers: range | list[int]) -> list[bytes]:
        pairs = zip(numbers, self.current(numbers), strict=True)
        return [encode("HSET", self.key, *(word for pair in pairs for word in pair))]

    overwrite = write

    def read(self, numbers: range, reads: Reads) -> None:
        reads.add(array(map(bulk, self.current(numbers))), "HMGET", self.key, *numbers)
        reads.add(integer(self.count), "HLEN", self.key)


class LargeSet(LargeCollection):
    key = b"large:set"

    def write(self, numbers: range) -> list[bytes]:
        return [encode("SADD", self.key, *map(self.element, numbers))]

    def overwrite(self, numbers: list[int]) -> list[bytes]:
        return [encode("SREM", self.key, *map(self.element, numbers))]

    def read(self, numbers: range, reads: Reads) -> None:
        flags = array(integer(1 - self.version(number)) for number in numbers)
        reads.add(flags, "SMISMEMBER", self.key, *map(self.element, numbers))
        reads.add(integer(self.remaining), "SCARD", self.key)


class LargeSortedSet(LargeCollection):
    key = b"large:zset"

    def write(self, numbers: range) -> list[bytes]:
        return [encode("ZADD", self.key, *(word for n in numbers for word in (n, self.element(n))))]

    def overwrite(self, numbers: list[int]) -> list[bytes]:
        return [encode("ZREM", self.key, *map(self.element, numbers))]

    def read(self, numbers: range, reads: Reads) -> None:
        kept = [number for number in numbers if not self.version(number)]
        pairs = array(bulk(word) for n in kept for word in (self.element(n), b"%d" % n))
        reads.add(pairs, "ZRANGEBYSCORE", self.key, numbers.start, numbers.stop - 1, "WITHSCORES")
        reads.add(integer(self.remaining), "ZCARD", self.key)
