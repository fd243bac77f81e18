# SPDX-License-Identifier: Apache-2.0
"""limits: each of its three ways to count refuses the third request within a minute."""
from limits import parse
from limits.storage import storage_from_string
from limits.strategies import FixedWindowRateLimiter, MovingWindowRateLimiter, SlidingWindowCounterRateLimiter

from common import IS_ADAPTED, URL

storage = storage_from_string(URL)
limit = parse("2/minute")
for strategy in FixedWindowRateLimiter, MovingWindowRateLimiter, SlidingWindowCounterRateLimiter:
    limiter, name = strategy(storage), strategy.__name__
    assert limiter.test(limit, name)
    assert [limiter.hit(limit, name) for _ in range(3)] == [True, True, False], name
    assert limiter.get_window_stats(limit, name).remaining == 0
    limiter.clear(limit, name)
    assert limiter.hit(limit, name)
if not IS_ADAPTED:
    assert storage.reset()
