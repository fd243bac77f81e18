# SPDX-License-Identifier: Apache-2.0
"""The actors of dramatiq_basic.py."""
import dramatiq
from dramatiq.brokers.redis import RedisBroker
from dramatiq.results import Results
from dramatiq.results.backends import RedisBackend

from common import IS_ADAPTED, URL

broker = RedisBroker(url=URL, namespace="{dramatiq}") if IS_ADAPTED else RedisBroker(url=URL)
broker.add_middleware(Results(backend=RedisBackend(url=URL)))
dramatiq.set_broker(broker)
tries = 0


@dramatiq.actor(store_results=True)
def add(a, b):
    return a + b


@dramatiq.actor(store_results=True, max_retries=3, min_backoff=500, max_backoff=600)
def flaky():
    global tries
    tries += 1
    if tries < 2:
        raise ValueError("again")
    return tries
