# SPDX-License-Identifier: Apache-2.0
"""Celery: tasks in a chain, in a group and in a chord; asking the workers; taking a task back."""
from celery import chain, chord, group

from celery_tasks import add, app, total
from common import start

start("celery", "-A", "celery_tasks", "worker", "--concurrency", "2", "--loglevel", "warning")
assert chain(add.s(1, 2), add.s(4)).delay().get(timeout=25) == 7
assert group(add.s(i, i) for i in range(4)).delay().get(timeout=15) == [0, 2, 4, 6]
assert chord((add.s(i, i) for i in range(4)), total.s()).delay().get(timeout=15) == 12
assert app.control.inspect(timeout=2).ping()
later = add.apply_async((2, 3), countdown=30)
app.control.revoke(later.id)
later.forget()
