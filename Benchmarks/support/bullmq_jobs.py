# SPDX-License-Identifier: Apache-2.0
"""Adds jobs with BullMQ, processes them, and prints the seconds. Arguments: PORT JOBS CONCURRENCY."""

import asyncio
import sys
import time

from bullmq import Job, Queue, Worker


async def main(port: int, jobs: int, concurrency: int) -> None:
    settings = {"connection": {"host": "127.0.0.1", "port": port}}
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
