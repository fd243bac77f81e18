# SPDX-License-Identifier: Apache-2.0
"""aiocache: values, counters, a lock, and clearing a namespace."""
import asyncio

from aiocache import Cache
from aiocache.lock import RedLock

from common import DB, PORT


async def main():
    cache = Cache(Cache.REDIS, endpoint="127.0.0.1", port=PORT, db=DB, namespace="n")
    await cache.set("a", 1, ttl=30)
    await cache.add("b", 2)
    await cache.multi_set([("x", 1), ("y", 2)], ttl=9)
    assert await cache.multi_get(["x", "y"]) == [1, 2]
    assert await cache.exists("a")
    await cache.expire("a", 5)
    await cache.increment("i", 2)
    await cache.delete("a")
    async with RedLock(cache, "k", lease=5):
        pass
    await cache.clear(namespace="n")
    await cache.close()


asyncio.run(main())
