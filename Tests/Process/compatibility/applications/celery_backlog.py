# SPDX-License-Identifier: Apache-2.0
"""Celery: a backlog for backlogs.py, with late acknowledgements and stored results."""

import os
from datetime import UTC, datetime, timedelta

import redis
from backlog import COUNT, TIMEOUT, WORKERS, batches, in_processes, record, run_phase
from celery import Celery
from common import DB, PORT, URL, until

PRODUCERS = 10
NODES = 3

app = Celery("backlog", broker=URL, backend=URL)
app.conf.update(task_acks_late=True, broker_connection_retry_on_startup=True)
task = app.task(record, name="record")


def fill():
    # Workers hold delayed tasks unacknowledged. A time in the future lets those pile up.
    due = datetime.now(UTC) + timedelta(seconds=5 + COUNT / 200)

    def produce(index):
        for n in range(index, COUNT, PRODUCERS):
            task.apply_async([n], task_id=f"job-{n}", eta=due if n % 2 else None)

    in_processes(PRODUCERS, produce)
    assert redis.Redis(port=PORT, db=DB).llen("celery") == COUNT


def work():
    def run_node(_):
        app.worker_main(["-q", "worker", f"-c{WORKERS // NODES}", f"-nnode{os.getpid()}@test"])

    in_processes(NODES, run_node)


def check():
    client = redis.Redis(port=PORT, db=DB)
    until(lambda: not client.exists("celery", "unacked", "unacked_index"), TIMEOUT)
    for batch in batches():
        stored = client.mget([app.backend.get_key_for_task(f"job-{n}") for n in batch])
        results = [value and app.backend.decode_result(value)["result"] for value in stored]
        assert results == list(batch), results


run_phase(fill, work, check)
