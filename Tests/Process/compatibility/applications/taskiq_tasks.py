# SPDX-License-Identifier: Apache-2.0
"""The tasks of taskiq_basic.py."""
import os

import taskiq_redis
from taskiq import SimpleRetryMiddleware

from common import URL

Broker = {"list": taskiq_redis.ListQueueBroker, "stream": taskiq_redis.RedisStreamBroker,
          "pubsub": taskiq_redis.PubSubBroker}[os.environ["BROKER"]]
broker = (Broker(url=URL)
          .with_result_backend(taskiq_redis.RedisAsyncResultBackend(redis_url=URL, result_ex_time=60))
          .with_middlewares(SimpleRetryMiddleware(default_retry_count=3)))
tries = 0


@broker.task
async def add(a: int, b: int) -> int:
    return a + b


@broker.task(retry_on_error=True)
async def flaky() -> int:
    global tries
    tries += 1
    if tries < 2:
        raise ValueError("again")
    return tries
