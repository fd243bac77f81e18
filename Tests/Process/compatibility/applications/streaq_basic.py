# SPDX-License-Identifier: Apache-2.0
"""streaQ: a task, one for later, and one that waits for another."""
import asyncio

from common import start
from streaq_tasks import add, worker


async def main():
    async with worker:
        first = await add.enqueue(1, 2)
        assert (await first.result(20)).result == 3
        later = await add.enqueue(2, 3).start(delay=2)
        behind = await add.enqueue(3, 4).start(after=later.id)
        assert (await later.result(20)).result == 5
        assert (await behind.result(20)).result == 7


start("streaq", "run", "streaq_tasks:worker")
asyncio.run(main())
