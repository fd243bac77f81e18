# SPDX-License-Identifier: Apache-2.0
"""RQ: a backlog for backlogs.py."""

import sys
from datetime import UTC, datetime

import redis
from backlog import COUNT, TIMEOUT, WORKERS, batches, in_processes, record, run_phase
from common import DB, PORT, until
from rq import Queue, SimpleWorker

PRODUCERS = 10
RESULT_TTL = 86_400

client = redis.Redis(port=PORT, db=DB)
queue = Queue("backlog", connection=client)


def fill():
    due = datetime.now(UTC)

    def schedule(index):
        for n in range(1, COUNT, 2)[index::PRODUCERS]:
            queue.enqueue_at(due, record, n, result_ttl=RESULT_TTL)

    in_processes(PRODUCERS, schedule)
    for batch in batches():
        jobs = [Queue.prepare_data(record, [n], result_ttl=RESULT_TTL) for n in batch[::2]]
        queue.enqueue_many(jobs)
    assert queue.count == queue.scheduled_job_registry.count == COUNT // 2


def work():
    def run_worker(_):
        # The default worker forks for every job, which would take most of the test's time.
        SimpleWorker([queue], connection=client).work(with_scheduler=True, logging_level="WARNING")
        sys.exit("the worker has stopped")

    in_processes(WORKERS, run_worker)


def check():
    until(lambda: queue.finished_job_registry.count == COUNT, TIMEOUT)
    others = (queue.scheduled_job_registry, queue.started_job_registry, queue.failed_job_registry)
    counts = [it.count for it in (queue, *others)]
    assert not any(counts), counts


run_phase(fill, work, check)
