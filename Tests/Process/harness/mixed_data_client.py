# SPDX-License-Identifier: Apache-2.0
"""Writes the data set of mixed_data.py while members fail, and compares every value with it."""

import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import closing

import mixed_data
import wire
from cluster import Failure, expect
from mixed_data import STREAM, Part, Reads, array, bulk, integer

Connect = Callable[[], wire.Wire]
#: Called while writes are in flight, with the fraction of them that is done.
Progress = Callable[[float], None]

#: The data that is written or read at a time, in bytes.
STEP_BYTES = 1_000_000
#: For how long a batch is repeated, in seconds.
RETRY_SECONDS = 120
RETRYABLE = ("CLUSTERDOWN", "TRYAGAIN", "LOADING", "INDOUBT", "BUSY", "EXECABORT")
#: The consumer group has read this many entries, and acknowledged the first half.
DELIVERED = 200


class Writer:
    """A connection that repeats each batch until all of its commands have succeeded."""

    def __init__(self, connect: Connect) -> None:
        self._connect = connect
        self._connection: wire.Wire | None = None
        self._batch: list[bytes] = []

    def close(self) -> None:
        if self._connection:
            self._connection.close()
        self._connection = None

    def send(self, batch: list[bytes]) -> None:
        self._batch = batch
        try:
            self._connection = self._connection or self._connect()
            self._connection.send_bytes(b"".join(batch))
        except wire.Disconnected:
            self.close()

    def finish(self) -> None:
        """Waits until the last batch has succeeded."""
        deadline, is_repeat = time.monotonic() + RETRY_SECONDS, False
        while self._batch and (problem := self._receive(is_repeat)):
            expect(time.monotonic() < deadline, f"writes failed for {RETRY_SECONDS} s: {problem}")
            self.close()
            time.sleep(0.1)
            self.send(self._batch)
            is_repeat = True
        self._batch = []

    def _receive(self, is_repeat: bool) -> str | None:
        """Returns why the batch has to be repeated, if it has to."""
        if not self._connection:
            return "no connection"
        try:
            replies = [self._connection.receive() for _ in self._batch]
        except wire.Disconnected as error:
            return str(error)
        if isinstance(replies[-1], list):
            replies += replies.pop()
        errors = [str(reply) for reply in replies if isinstance(reply, wire.ReplyError)]
        errors = [it for it in errors if not (is_repeat and "equal or smaller" in it)]
        expect(not errors or errors[0].startswith(RETRYABLE), f"a write failed: {errors[:1]}")
        return errors[0] if errors else None


def compare(connection: wire.Wire, reads: Reads) -> None:
    """Receives the replies to requests that were sent, and fails at the first wrong byte."""
    expected, offset = b"".join(reads.replies), 0
    while offset < len(expected):
        try:
            chunk = connection.reader.read1(len(expected) - offset)
        except OSError as error:
            raise wire.Disconnected(f"no reply: {error}") from error
        if not chunk:
            raise wire.Disconnected("the connection was closed")
        if not expected.startswith(chunk, offset):
            same = next(n for n, byte in enumerate(chunk) if byte != expected[offset + n])
            raise Failure(_describe(reads, offset + same, chunk[same : same + 120]))
        offset += len(chunk)


def _describe(reads: Reads, offset: int, found: bytes) -> str:
    index = 0
    while offset >= len(reads.replies[index]):
        offset -= len(reads.replies[index])
        index += 1
    words = b" ".join(reads.requests[index].split(b"\r\n")[2:9:2])
    wanted = reads.replies[index][offset : offset + 60]
    return f"the reply to {words[:80]!r} has {found!r} at byte {offset}, instead of {wanted!r}"


class DataSet:
    def __init__(self, total_bytes: int, seed: int = 1) -> None:
        self.total_bytes = total_bytes
        values = mixed_data.Values(seed)
        self.stream = mixed_data.Stream(values, total_bytes)
        self.strings = mixed_data.Strings(values, total_bytes)
        others = (
            mixed_data.SmallCollections,
            mixed_data.LargeList,
            mixed_data.LargeHash,
            mixed_data.LargeSet,
            mixed_data.LargeSortedSet,
        )
        self._parts = [self.stream, self.strings, *(kind(values, total_bytes) for kind in others)]
        expect(self.stream.count >= DELIVERED, f"{total_bytes} bytes are too few for a data set")

    def _steps(self, step_bytes: int) -> list[list[tuple[Part, range]]]:
        """Divides all parts into the same number of ranges."""
        count = max(1, self.total_bytes // step_bytes)
        return [
            [(it, range(it.count * n // count, it.count * (n + 1) // count)) for it in self._parts]
            for n in range(count)
        ]

    def load(self, connect: Connect, progress: Progress = lambda _: None) -> None:
        steps = self._steps(STEP_BYTES)
        batches = ([part.write(numbers) for part, numbers in step] for step in steps)
        self._write(connect, batches, len(steps), progress)
        with connect() as connection:
            connection.call("XGROUP", "CREATE", STREAM, "group", 0)
            entries = array(map(self.stream.entry, range(DELIVERED)))
            reads = Reads()
            reads.add(
                array([array([bulk(STREAM), entries])]),
                *("XREADGROUP", "GROUP", "group", "reader", "COUNT", DELIVERED),
                *("STREAMS", STREAM, ">"),
            )
            acknowledged = [f"{number + 1}-1" for number in range(DELIVERED // 2)]
            reads.add(integer(len(acknowledged)), "XACK", STREAM, "group", *acknowledged)
            connection.send_bytes(b"".join(reads.requests))
            compare(connection, reads)

    def overwrite(self, connect: Connect, progress: Progress = lambda _: None) -> None:
        """Replaces or removes a quarter of everything except the stream."""
        for part in self._parts:
            part.is_overwritten = True
        steps = self._steps(4 * STEP_BYTES)
        batches = (
            [part.overwrite(list(filter(mixed_data.is_changed, numbers))) for part, numbers in step]
            for step in steps
        )
        self._write(connect, batches, len(steps), progress)

    def _write(
        self, connect: Connect, steps: Iterable[list[list[bytes]]], count: int, progress: Progress
    ) -> None:
        """Each part has its own connection. The next step is built while the last is in flight."""
        writers = [Writer(connect) for _ in self._parts]
        try:
            for number, batches in enumerate(steps):
                for writer, batch in zip(writers, batches, strict=True):
                    writer.finish()
                    writer.send(batch)
                progress(number / count)
            for writer in writers:
                writer.finish()
        finally:
            for writer in writers:
                writer.close()

    def verify(self, connect: Connect) -> None:
        """Reads every value, and fails if one differs or if there are other keys."""
        with closing(connect()) as connection:
            pending = Reads()
            for reads in self._all_reads():
                compare(connection, pending)
                connection.send_bytes(b"".join(reads.requests))
                pending = reads
            compare(connection, pending)

    def _all_reads(self) -> Iterator[Reads]:
        for step in self._steps(STEP_BYTES):
            reads = Reads()
            for part, numbers in step:
                part.read(numbers, reads)
            yield reads
        reads, half = Reads(), DELIVERED // 2
        consumers = array([array([bulk(b"reader"), bulk(b"%d" % half)])])
        bounds = [bulk(b"%d-1" % number) for number in (half + 1, DELIVERED)]
        reads.add(array([integer(half), *bounds, consumers]), "XPENDING", STREAM, "group")
        reads.add(integer(sum(part.key_count for part in self._parts)), "DBSIZE")
        yield reads
