# SPDX-License-Identifier: Apache-2.0
"""A load generator for key distributions and values that redis-benchmark does not have.

It builds its requests in advance, and only counts the bytes of the replies. All values have one
size, so an error or a missing key shows as a wrong count.
"""

import itertools
import random
import select
import socket
import time
from collections.abc import Iterable, Iterator
from contextlib import ExitStack
from dataclasses import dataclass

from cluster import expect

#: The longest wait for a reply, in seconds. RocksDB may stall writes for a long time.
TIMEOUT = 120
OK = b"+OK\r\n"


@dataclass(frozen=True)
class Batch:
    """The requests that one connection sends at once."""

    parts: list[bytes]
    operations: int
    reply_bytes: int


@dataclass(frozen=True)
class Result:
    operations: int
    seconds: float
    #: The fraction of one core that the generator used.
    generator_load: float

    @property
    def rate(self) -> float:
        return self.operations / self.seconds


class Requests:
    """Builds batches for numbered keys with incompressible values."""

    def __init__(self, keys: int, value_bytes: int) -> None:
        self.keys = keys
        self._random = random.Random(1)
        # Far more bytes than a compression block holds.
        values = [self._random.randbytes(value_bytes) for _ in range((16 << 20) // value_bytes + 1)]
        encoded = [b"$%d\r\n%b\r\n" % (value_bytes, value) for value in values]
        self._values = itertools.cycle(encoded)
        self._get_reply_bytes = len(encoded[0])

    def uniform(self, count: int, among: int | None = None) -> list[int]:
        return self._random.choices(range(among or self.keys), k=count)

    def zipfian(self, count: int) -> list[int]:
        """As in YCSB: the exponent is 0.99, and the popular keys are scattered."""
        order = list(range(self.keys))
        random.Random(2).shuffle(order)
        weights = list(itertools.accumulate((rank + 1) ** -0.99 for rank in range(self.keys)))
        return self._random.choices(order, cum_weights=weights, k=count)

    def pipelines(self, numbers: list[int], depth: int, write_share: float) -> list[Batch]:
        """GET and SET commands, in batches of `depth`."""
        batches = []
        for start in range(0, len(numbers) - depth + 1, depth):
            parts, reply_bytes = [], 0
            for number in numbers[start : start + depth]:
                if self._random.random() < write_share:
                    parts += b"*3\r\n$3\r\nSET\r\n$16\r\nkey:%012d\r\n" % number, next(self._values)
                    reply_bytes += len(OK)
                else:
                    parts.append(b"*2\r\n$3\r\nGET\r\n$16\r\nkey:%012d\r\n" % number)
                    reply_bytes += self._get_reply_bytes
            batches.append(Batch(parts, depth, reply_bytes))
        return batches

    def bulk_writes(self, numbers: range | list[int]) -> Iterator[Batch]:
        """MSET commands of 64 keys."""
        for start in range(0, len(numbers), 64):
            chosen = numbers[start : start + 64]
            parts = [b"*%d\r\n$4\r\nMSET\r\n" % (1 + 2 * len(chosen))]
            for number in chosen:
                parts += b"$16\r\nkey:%012d\r\n" % number, next(self._values)
            yield Batch(parts, len(chosen), len(OK))


def replay(
    port: int, batches: Iterable[Batch], connections: int, seconds: float = float("inf")
) -> Result:
    """Keeps one batch in flight on each connection, until the batches or the seconds run out."""
    source, buffer = iter(batches), bytearray(1 << 20)
    missing: dict[int, int] = {}
    operations = 0
    with ExitStack() as stack:
        poller = stack.enter_context(select.epoll())
        sockets = {}
        for _ in range(connections):
            connection = stack.enter_context(socket.create_connection(("127.0.0.1", port)))
            connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            poller.register(connection, select.EPOLLIN)
            sockets[connection.fileno()] = connection
        start, start_cpu = time.monotonic(), time.thread_time()

        def send_next(descriptor: int) -> int:
            batch = next(source, None) if time.monotonic() - start < seconds else None
            if batch is None:
                missing.pop(descriptor, None)
                return 0
            sockets[descriptor].sendall(b"".join(batch.parts))
            missing[descriptor] = batch.reply_bytes
            return batch.operations

        operations += sum(map(send_next, sockets))
        while missing:
            events = poller.poll(TIMEOUT)
            expect(events, f"port {port} sent too few bytes; the last began with {buffer[:100]}")
            for descriptor, _ in events:
                count = sockets[descriptor].recv_into(buffer)
                left = missing.get(descriptor, 0) - count
                if count == 0 or left < 0:
                    expect(False, f"port {port} sent an unexpected reply: {buffer[:count][:200]}")
                missing[descriptor] = left
                if left == 0:
                    operations += send_next(descriptor)
        elapsed = time.monotonic() - start
        return Result(operations, elapsed, (time.thread_time() - start_cpu) / elapsed)
