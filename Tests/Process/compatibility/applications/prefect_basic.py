# SPDX-License-Identifier: Apache-2.0
"""Prefect: messages between its servers, leases, locks, and the tasks in the background that Docket does for it."""
import asyncio
import os
from datetime import datetime, timedelta, timezone
from uuid import uuid4

from common import DB, IS_ADAPTED, PORT, URL

os.environ |= {"PREFECT_REDIS_MESSAGING_HOST": "127.0.0.1", "PREFECT_REDIS_MESSAGING_PORT": str(PORT),
               "PREFECT_REDIS_MESSAGING_DB": str(DB),
               "PREFECT_HOME": os.getcwd()}
from docket import Docket, Worker
from prefect.server.utilities.messaging import StopConsumer
from prefect_redis.lease_storage import ConcurrencyLeaseStorage
from prefect_redis.locking import RedisLockManager
from prefect_redis.messaging import Cache, Consumer, Publisher


async def messages():
    received = []

    async def take(message):
        received.append(message.data)
        if len(received) == 2:
            raise StopConsumer(ack=True)

    async with Publisher("news", Cache("news"), deduplicate_by="id") as publisher:
        for text, name in (b"a", "1"), (b"a", "1"), (b"b", "2"):
            await publisher.publish_data(text, {"id": name})
    await asyncio.wait_for(Consumer("news", starting_message_id="0").run(take), 10)
    assert received == ["a", "b"]


async def leases():
    storage, limit = ConcurrencyLeaseStorage(), uuid4()
    lease = await storage.create_lease([limit], timedelta(seconds=30))
    assert await storage.renew_lease(lease.id, timedelta(seconds=60))
    assert await storage.read_active_lease_ids() == [lease.id]
    await storage.revoke_lease(lease.id)
    assert await storage.read_lease(lease.id) is None


def locks():
    manager = RedisLockManager(port=PORT, db=DB)
    assert manager.acquire_lock("l", "one", hold_timeout=30)
    assert not manager.acquire_lock("l", "other", acquire_timeout=0.2)
    manager.release_lock("l", "one")
    assert not manager.is_locked("l")


async def tasks():
    done = []

    async def note(word: str):
        done.append(word)

    async with Docket("{tasks}" if IS_ADAPTED else "tasks", URL) as docket, Worker(docket) as worker:
        docket.register(note)
        await docket.add(note)("now")
        soon = datetime.now(timezone.utc) + timedelta(seconds=1)
        for name in "later", "never":
            await docket.add(note, soon, name)(name)
        await docket.cancel("never")
        await asyncio.wait_for(worker.run_until_finished(), 20)
    assert done == ["now", "later"]


locks()
for part in (messages, tasks) if IS_ADAPTED else (messages, leases, tasks):
    asyncio.run(part())
