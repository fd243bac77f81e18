# SPDX-License-Identifier: Apache-2.0
"""huey: a task, one that is tried again, one for later, one that is taken back, and a lock."""
from huey.exceptions import TaskException

from common import start
from huey_tasks import add, flaky, huey

start("huey_consumer", "huey_tasks.huey", "--workers", "2", "--scheduler-interval", "1")
assert add(1, 2).get(blocking=True, timeout=20) == 3
twice = flaky()
try:
    twice.get(blocking=True, timeout=20)
except TaskException:
    twice.reset()
assert twice.get(blocking=True, timeout=20) == 2
later = add.schedule((2, 3), delay=2)
never = add.schedule((1, 1), delay=60)
never.revoke()
assert never.is_revoked()
assert later.get(blocking=True, timeout=20) == 5
with huey.lock_task("l"):
    assert huey.is_locked("l")
assert not huey.is_locked("l")
