# SPDX-License-Identifier: Apache-2.0
"""taskiq: a task, and one that is tried again, through a list, a stream and messages."""
import asyncio
import os
import sys

os.environ["BROKER"] = sys.argv[1]                              # for the worker, too
from common import start
from taskiq_tasks import add, broker, flaky


async def main():
    await broker.startup()
    if sys.argv[1] == "pubsub":
        await asyncio.sleep(6)                                  # a message that no worker hears is gone
    assert (await (await add.kiq(1, 2)).wait_result(timeout=20)).return_value == 3
    assert (await (await flaky.kiq()).wait_result(timeout=20)).return_value == 2
    await broker.shutdown()


start("taskiq", "worker", "taskiq_tasks:broker", "--workers", "1")
asyncio.run(main())
