# SPDX-License-Identifier: Apache-2.0
"""Celery: a task, one that is tried again, and one for later."""
from celery_tasks import add, flaky
from common import start

start("celery", "-A", "celery_tasks", "worker", "--concurrency", "2", "--loglevel", "warning")
assert add.delay(1, 2).get(timeout=25) == 3
assert flaky.delay().get(timeout=15) == 1
assert add.apply_async((2, 3), countdown=2).get(timeout=15) == 5
