# SPDX-License-Identifier: Apache-2.0
"""SAQ: a job, several at once, one that is tried again, one for later, and one that must not be queued twice."""
import asyncio
import time

from common import start
from saq_tasks import queue


async def main():
    await queue.connect()
    # What a worker sweeps away when it starts: also a job that it has just taken and not marked yet.
    while not await queue.redis.exists(queue.namespace("sweep")):
        await asyncio.sleep(0.05)
    assert await queue.apply("add", a=1, b=2, timeout=20) == 3
    assert await queue.map("add", [{"a": n, "b": n} for n in range(3)], timeout=20) == [0, 2, 4]
    assert await queue.apply("flaky", retries=3, timeout=20) == 2
    later = await queue.enqueue("add", a=2, b=3, scheduled=time.time() + 2, key="x")
    assert await queue.enqueue("add", a=2, b=3, key="x") is None
    await later.refresh(until_complete=20)
    assert later.result == 5
    await queue.disconnect()


start("saq", "saq_tasks.settings")
asyncio.run(main())
