# SPDX-License-Identifier: Apache-2.0
"""pottery: Python's containers, a queue, a lock and numbers that are given out once, all in Redis."""
import warnings

import redis
from pottery import NextID, RedisCounter, RedisDeque, RedisDict, RedisList, RedisSet, RedisSimpleQueue, Redlock

from common import DB, PORT

warnings.simplefilter("ignore")
client = redis.Redis(port=PORT, db=DB)
colours = RedisDict({"sky": "blue", "sun": "red"}, redis=client, key="dict")
colours["sun"] = "yellow"
assert colours.pop("sky") == "blue" and dict(colours) == {"sun": "yellow"}
numbers = RedisList([3, 1, 2], redis=client, key="list")
numbers.append(4)
numbers.insert(1, 9)
numbers[0] = 5
assert numbers.pop() == 4 and list(numbers) == [5, 9, 1, 2] and numbers[1:3] == [9, 1]
names = RedisSet({"a", "b"}, redis=client, key="set")
names.add("c")
names.discard("a")
assert set(names) == {"b", "c"} and "b" in names
last = RedisDeque([1, 2], redis=client, key="deque", maxlen=3)
last.extend([3, 4])
assert list(last) == [2, 3, 4] and last.popleft() == 2
votes = RedisCounter("abba", redis=client, key="counter")
votes["c"] = 3
assert votes.most_common(1) == [("c", 3)]
queue = RedisSimpleQueue(redis=client, key="queue")
queue.put({"n": 1})
assert queue.get(timeout=5) == {"n": 1} and queue.empty()
ids = NextID(key="ids", masters={client})
assert [next(ids), next(ids)] == [1, 2]
with Redlock(key="l", masters={client}, auto_release_time=5) as lock:
    lock.extend()
    assert not Redlock(key="l", masters={client}).acquire(blocking=False)
