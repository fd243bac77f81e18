# SPDX-License-Identifier: Apache-2.0
"""The tasks of huey_basic.py."""
from huey import RedisHuey

from common import URL

huey = RedisHuey("tasks", url=URL)
tries = 0


@huey.task()
def add(a, b):
    return a + b


@huey.task(retries=2, retry_delay=1)
def flaky():
    global tries
    tries += 1
    if tries < 2:
        raise ValueError("again")
    return tries
