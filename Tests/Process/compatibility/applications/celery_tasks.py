# SPDX-License-Identifier: Apache-2.0
"""The tasks of the flows with Celery."""
from celery import Celery

from common import URL

app = Celery("tasks", broker=URL, backend=URL)
app.conf.update(task_acks_late=True, broker_connection_retry_on_startup=True, result_expires=3600,
                task_track_started=True, worker_prefetch_multiplier=1)


@app.task
def add(a, b):
    return a + b


@app.task(bind=True, max_retries=3)
def flaky(self):
    if self.request.retries < 1:
        raise self.retry(countdown=1)
    return self.request.retries


@app.task
def total(numbers):
    return sum(numbers)
