# SPDX-License-Identifier: Apache-2.0
"""python-redis-lock: who waits for a lock gets it as soon as it is released."""
import threading
import time

import redis
import redis_lock

from common import DB, IS_ADAPTED, PORT

client = redis.Redis(port=PORT, db=DB)
lock = redis_lock.Lock(client, "l", expire=30, auto_renewal=True)
assert lock.acquire()
assert not redis_lock.Lock(client, "l").acquire(blocking=False)
threading.Timer(0.5, lock.release).start()
start = time.monotonic()
with redis_lock.Lock(client, "l", expire=30) as other:
    assert time.monotonic() - start < 5, "who waits was not woken"
    other.extend(60)
    assert other.locked()
redis_lock.Lock(client, "left", expire=30).acquire()
if IS_ADAPTED:
    redis_lock.Lock(client, "left").reset()
else:
    redis_lock.reset_all(client)
assert redis_lock.Lock(client, "left", expire=30).acquire(blocking=False)
