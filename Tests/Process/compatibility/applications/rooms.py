# SPDX-License-Identifier: Apache-2.0
"""Sixteen people use 24 rooms. Who holds the lock of a room, one of redis-py's, walks in, and finds nobody there."""
import random
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import redis

from master import SECONDS, master

end = time.monotonic() + SECONDS
rooms = [threading.Lock() for _ in range(24)]                   # held by who is in the room


def visit_rooms(_):
    """How many visits there were, how many locks could not be taken or released, and how often two held one."""
    client = master()
    visits = failures = clashes = 0
    while time.monotonic() < end:
        number = random.randrange(len(rooms))
        lock = client.lock(f"room:{number}", timeout=8)
        try:
            if not lock.acquire(blocking=False):
                time.sleep(0.02)
                continue
            if rooms[number].acquire(blocking=False):
                time.sleep(0.5)
                visits += 1
                rooms[number].release()
            else:
                clashes += 1
            lock.release()
        except redis.RedisError:                                # such as a release whose first answer was lost
            failures += 1
    return visits, failures, clashes


with ThreadPoolExecutor(16) as people:
    visits, failures, clashes = map(sum, zip(*people.map(visit_rooms, range(16))))
print(f"rooms: {visits:,} visits, {failures} failures, {clashes} times two held one lock")
sys.exit(clashes > 0 or visits < 50)
