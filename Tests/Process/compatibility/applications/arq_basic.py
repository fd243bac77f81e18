# SPDX-License-Identifier: Apache-2.0
"""arq: a job, one that is tried again, one for later, and one that must not be queued twice."""
import asyncio

from arq import create_pool

from arq_tasks import WorkerSettings
from common import start


async def main():
    pool = await create_pool(WorkerSettings.redis_settings)
    now = await pool.enqueue_job("add", 1, 2)
    flaky = await pool.enqueue_job("flaky")
    later = await pool.enqueue_job("add", 2, 3, _defer_by=2)
    assert await pool.enqueue_job("add", 1, 1, _job_id="x")
    assert await pool.enqueue_job("add", 1, 1, _job_id="x") is None
    assert await now.result(timeout=20) == 3
    assert await flaky.result(timeout=20) == 2
    assert await later.result(timeout=20) == 5
    await pool.aclose()


start("arq", "arq_tasks.WorkerSettings")
asyncio.run(main())
