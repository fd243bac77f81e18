# SPDX-License-Identifier: Apache-2.0
"""redis-py: its own lock, extended, renewed, and refused to others."""
import redis

from common import DB, PORT

client = redis.Redis(port=PORT, db=DB)
with client.lock("l", timeout=5) as lock:
    lock.extend(5)
    lock.reacquire()
    assert lock.owned()
    assert not client.lock("l").acquire(blocking=False)
