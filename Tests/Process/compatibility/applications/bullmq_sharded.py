# SPDX-License-Identifier: Apache-2.0
"""BullMQ: jobs of every kind in a queue with a hash tag, until the file `stop` exists."""

import asyncio
import os
from collections import Counter
from pathlib import Path

from bullmq import Queue, Worker
from common import PORT
from redis.asyncio import Redis, RedisCluster

KINDS = {
    "plain": {},
    "delayed": {"delay": 100},
    "flaky": {"attempts": 3, "backoff": {"type": "fixed", "delay": 50}},
    "urgent": {"priority": 5},
}


def options() -> dict[str, object]:
    client = RedisCluster if os.environ["CLIENT"] == "cluster" else Redis
    connection = client(host="127.0.0.1", port=PORT, decode_responses=True)
    return {"connection": connection, "prefix": "{jobs}"}


async def main() -> None:
    runs: Counter[str] = Counter()

    async def process(job, _token):
        runs[job.name] += 1
        if job.name == "flaky" and job.attemptsMade == 0:
            raise ValueError("the first attempt fails")
        await job.updateProgress(50)

    worker, queue = Worker("queue", process, options()), Queue("queue", options())
    rounds = 0
    while not Path("stop").exists():
        rounds += 1
        for name, settings in KINDS.items():
            await queue.add(name, {}, settings)
        while await queue.getCompletedCount() < rounds * len(KINDS):
            await asyncio.sleep(0.05)
        Path("rounds").write_text("." * rounds)
    assert runs == dict.fromkeys(KINDS, rounds) | {"flaky": 2 * rounds}, runs
    assert await queue.getFailedCount() == 0
    await worker.close()
    await queue.close()


asyncio.run(main())
