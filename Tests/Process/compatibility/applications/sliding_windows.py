# SPDX-License-Identifier: Apache-2.0
"""Sends 500 requests to each of several limiters that have a limit of 100 in ten minutes."""

import itertools
import os
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

import limits
import ratelimit_io
from botdetection import ctx, redislib
from redis import Redis

PORTS = [int(port) for port in os.environ["PORTS"].split()]
CONNECTIONS, REQUESTS, LIMIT, SECONDS = 50, 10, 100, 600
#: Names each request by the time, and records it in the windows of all its keys.
SCRIPT = """local clock = redis.call('TIME')
if redis.call('ZCOUNT', KEYS[#KEYS], clock[1] - 600, '+inf') >= 100 then return 0 end
for _, key in ipairs(KEYS) do redis.call('ZADD', key, clock[1], table.concat(clock, ':')) end
return 1"""


def with_limits(client, _):
    storage = limits.storage.RedisStorage("redis://", connection_pool=client.connection_pool)
    limiter = limits.strategies.MovingWindowRateLimiter(storage)
    return lambda: limiter.hit(limits.RateLimitItemPerSecond(LIMIT, SECONDS), "all")


def with_botdetection(client, _):
    """The limiter of SearXNG. It names each request by the reply to TIME."""
    ctx.cfg.set("botdetection.redis.secret_hash", "builtins.str")
    return lambda: redislib.incr_sliding_window(client, "all", SECONDS) <= LIMIT


def with_ratelimit_io(client, _):
    limiter = ratelimit_io.RateLimiter(
        client,
        limit=ratelimit_io.Limit(LIMIT, seconds=SECONDS),
        key="all",
        algorithm=ratelimit_io.Algorithm.SLIDING_WINDOW,
        max_wait=0,
    )

    def request():
        try:
            limiter.acquire_sync()
        except ratelimit_io.RateLimitExceededError:
            return False
        return True

    return request


def with_script(client, _):
    return lambda: client.eval(SCRIPT, 1, "window")


def with_script_for_two_keys(client, number):
    """In a sharded cluster, the group of the first key runs the script."""
    return lambda: client.eval(SCRIPT, 2, f"user:{number}", "shared window")


def count_admitted(limiter):
    ports = itertools.islice(itertools.cycle(PORTS), CONNECTIONS)
    clients = [Redis("127.0.0.1", port, socket_timeout=60) for port in ports]
    requests = [limiter(client, number) for number, client in enumerate(clients)]
    start = threading.Barrier(CONNECTIONS)

    def work(request):
        start.wait()
        return sum(request() for _ in range(REQUESTS))

    with ThreadPoolExecutor(CONNECTIONS) as pool:
        return sum(pool.map(work, requests))


def count_admitted_in_pipeline():
    pipeline = Redis("127.0.0.1", PORTS[0], socket_timeout=60).pipeline(transaction=False)
    for _ in range(1000):
        pipeline.eval(SCRIPT, 1, "pipelined window")
    return sum(pipeline.execute())


LIMITERS = with_limits, with_botdetection, with_ratelimit_io, with_script, with_script_for_two_keys
counts = {limiter.__name__: count_admitted(limiter) for limiter in LIMITERS}
counts["in_one_pipeline"] = count_admitted_in_pipeline()
for name, count in counts.items():
    print(f"{name.replace('_', ' ')}: {count} admitted")
sys.exit(any(count != LIMIT for count in counts.values()))
