# SPDX-License-Identifier: Apache-2.0
"""Adds jobs with BullMQ, processes them, and prints the seconds.

Arguments: PORT JOBS CONCURRENCY [WAITS]. If WAITS is 1, WAITAOF follows each script.
"""

import asyncio
import sys
import time

from bullmq import Job, Queue, Worker
from redis.asyncio import Connection, ConnectionPool


class DurableConnection(Connection):
    """Returns a script's reply once the primary and one replica have synced its writes."""

    _ran_script = False

    async def send_command(self, *words: object, **options: object) -> None:
        await super().send_command(*words, **options)
        self._ran_script = words[0] in ("EVAL", "EVALSHA")

    async def read_response(self, *arguments: object, **options: object) -> object:
        reply = await super().read_response(*arguments, **options)
        must_wait = self._ran_script
        while must_wait:
            # write_load.c explains the timeout.
            await self.send_command("WAITAOF", 1, 1, 3)
            must_wait = 0 in await super().read_response()
        return reply


async def main(port: int, jobs: int, concurrency: int, waits: int = 0) -> None:
    connection = {"host": "127.0.0.1", "port": port}
    if waits:
        connection["connection_pool"] = ConnectionPool(
            connection_class=DurableConnection, decode_responses=True, **connection
        )
    settings = {"connection": connection}
    queue = Queue("benchmark", settings)
    finished = asyncio.Semaphore(0)

    async def add(count: int) -> None:
        for _ in range(count):
            data = {"image": "photos/1234.jpg", "sizes": [64, 256, 1024]}
            await queue.add("resize", data, {"removeOnComplete": 100})

    async def process(job: Job, _token: str) -> dict[str, int]:
        return {"images": len(job.data["sizes"])}

    start = time.monotonic()
    await asyncio.gather(*(add(jobs // concurrency) for _ in range(concurrency)))
    worker = Worker("benchmark", process, {**settings, "concurrency": concurrency})
    worker.on("completed", lambda *_: finished.release())
    for _ in range(jobs // concurrency * concurrency):
        await finished.acquire()
    print(time.monotonic() - start)
    await worker.close(force=True)
    await queue.close()


asyncio.run(main(*map(int, sys.argv[1:])))
