# SPDX-License-Identifier: Apache-2.0
"""redlock-py: a lock that is refused to others until it is released."""
from redlock import Redlock

from common import DB, PORT

servers = [{"host": "127.0.0.1", "port": PORT, "db": DB}]
locks = Redlock(servers)
lock = locks.lock("res", 2000)
assert lock
assert not Redlock(servers, retry_count=1).lock("res", 100)
locks.unlock(lock)
assert locks.lock("res", 2000), "unlock had no effect"
