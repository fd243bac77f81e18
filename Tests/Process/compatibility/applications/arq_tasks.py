# SPDX-License-Identifier: Apache-2.0
"""The jobs of arq_basic.py."""
from arq import Retry, cron
from arq.connections import RedisSettings

from common import DB, PORT


async def add(context, a, b):
    return a + b


async def flaky(context):
    if context["job_try"] < 2:
        raise Retry(defer=1)
    return context["job_try"]


class WorkerSettings:
    functions = [add, flaky]
    redis_settings = RedisSettings(database=DB, port=PORT, conn_retries=1)
    cron_jobs = [cron(add, second={0, 10, 20, 30, 40, 50}, run_at_startup=False)]
    allow_abort_jobs = True
