# SPDX-License-Identifier: Apache-2.0
"""RQ: a job, one that is tried again, one that depends on another, and one for later."""
from datetime import timedelta

import redis
from rq import Queue, Retry, Worker

from common import DB, PORT, URL, start, until
from rq_tasks import add, flaky

client = redis.Redis(port=PORT, db=DB)
queue = Queue("default", connection=client)
start("rq", "worker", "--url", URL, "--with-scheduler", "default")
first = queue.enqueue(add, 1, 2)
jobs = [first, queue.enqueue(flaky, retry=Retry(max=3)), queue.enqueue(add, 3, 4, depends_on=first),
        queue.enqueue_in(timedelta(seconds=2), add, 5, 6)]
until(lambda: all(job.get_status(refresh=True) == "finished" for job in jobs), 40)
assert [job.return_value() for job in jobs] == [3, "done", 7, 11]
assert queue.finished_job_registry.count == 4
assert Worker.all(connection=client)
