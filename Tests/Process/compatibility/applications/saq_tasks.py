# SPDX-License-Identifier: Apache-2.0
"""The jobs of saq_basic.py."""
from saq import Queue

from common import URL

queue = Queue.from_url(URL)
tries = 0


async def add(context, *, a, b):
    return a + b


async def flaky(context):
    global tries
    tries += 1
    if tries < 2:
        raise ValueError("again")
    return tries


settings = {"queue": queue, "functions": [add, flaky], "concurrency": 2}
