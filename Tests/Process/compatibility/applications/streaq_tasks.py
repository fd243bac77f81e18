# SPDX-License-Identifier: Apache-2.0
"""The tasks of streaq_basic.py."""
from streaq import Worker

from common import IS_ADAPTED, URL

worker = Worker(redis_url=URL, queue_name="{default}") if IS_ADAPTED else Worker(redis_url=URL)


@worker.task
async def add(a: int, b: int) -> int:
    return a + b
