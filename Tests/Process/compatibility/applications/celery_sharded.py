# SPDX-License-Identifier: Apache-2.0
"""Celery: tasks, retries and chords with a hash tag in all keys, until the file `stop` exists."""

from pathlib import Path

from celery import chord
from celery_tasks import add, app, flaky, total
from common import start

app.conf.broker_transport_options = {"global_keyprefix": "{jobs}"}
app.conf.result_backend_transport_options = {"global_keyprefix": "{jobs}"}

if __name__ == "__main__":
    start("celery", "-A", "celery_sharded", "worker", "--concurrency", "1", "--loglevel", "warning")
    retried = flaky.delay()
    rounds = 0
    while not Path("stop").exists():
        rounds += 1
        assert add.apply_async((rounds, 1), countdown=0.1).get(timeout=60) == rounds + 1
        assert chord([add.s(n, n) for n in range(3)])(total.s()).get(timeout=30) == 6
        Path("rounds").write_text("." * rounds)
    assert retried.get(timeout=30) == 1
    assert app.control.ping(timeout=10, limit=1)
