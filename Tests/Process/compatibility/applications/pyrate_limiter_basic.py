# SPDX-License-Identifier: Apache-2.0
"""PyrateLimiter: the third request within a minute is refused."""
import redis
from pyrate_limiter import Duration, Limiter, Rate, RedisBucket

from common import DB, PORT

bucket = RedisBucket.init([Rate(2, Duration.MINUTE)], redis.Redis(port=PORT, db=DB), "bucket")
limiter = Limiter(bucket)
assert [bool(limiter.try_acquire("x", blocking=False)) for _ in range(3)] == [True, True, False]
assert bucket.count() == 2
bucket.flush()
assert limiter.try_acquire("x", blocking=False)
