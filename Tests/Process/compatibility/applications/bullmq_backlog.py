# SPDX-License-Identifier: Apache-2.0
"""BullMQ: a backlog for backlogs.py."""

import asyncio
import time

from backlog import COUNT, TIMEOUT, WORKERS, batches, record, run_phase
from bullmq import Queue, Worker
from common import URL


async def fill():
    queue = Queue("backlog", {"connection": URL})
    delayed = {"timestamp": int(time.time() * 1000), "delay": 1}
    for batch in batches():
        await queue.addBulk(
            [{"name": "record", "data": {"n": n}, "opts": delayed if n % 2 else {}} for n in batch]
        )
    counts = await queue.getJobCounts("waiting", "delayed")
    assert counts["waiting"] == counts["delayed"] == COUNT // 2, counts
    await queue.close()


async def work():
    async def process(job, _token):
        return await asyncio.to_thread(record, job.data["n"])

    options = {"connection": URL, "autorun": False}
    await asyncio.gather(*(Worker("backlog", process, options).run() for _ in range(WORKERS)))


async def check():
    queue = Queue("backlog", {"connection": URL})
    wanted = {"completed": COUNT, "waiting": 0, "delayed": 0, "active": 0, "failed": 0}
    deadline = time.monotonic() + TIMEOUT
    while not wanted.items() <= (counts := await queue.getJobCounts(*wanted)).items():
        assert not counts["failed"], {job.failedReason for job in await queue.getFailed(0, 99)}
        assert time.monotonic() < deadline, counts
        await asyncio.sleep(0.1)
    await queue.close()


asyncio.run(run_phase(fill, work, check))
