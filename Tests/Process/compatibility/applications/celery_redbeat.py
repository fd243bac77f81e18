# SPDX-License-Identifier: Apache-2.0
"""RedBeat: a task that Celery sends every second, by a schedule that is kept in Redis."""
import redis
from celery import Celery
from celery.schedules import schedule
from redbeat import RedBeatSchedulerEntry

from common import URL, start, until

client = redis.Redis.from_url(URL)
app = Celery("tasks", broker=URL, backend=URL)
app.conf.update(
    redbeat_redis_url=URL, beat_max_loop_interval=1, broker_connection_retry_on_startup=True,
    beat_schedule={"count": {"task": "count", "schedule": 1}})


@app.task(name="count")
def count():
    client.incr("count")


if __name__ == "__main__":
    later = RedBeatSchedulerEntry("later", "count", schedule(3600), app=app).save()
    start("celery", "-A", "celery_redbeat", "worker", "--beat", "--scheduler", "redbeat.RedBeatScheduler",
          "--concurrency", "1", "--loglevel", "warning")
    until(lambda: int(client.get("count") or 0) > 2, 30)
    assert RedBeatSchedulerEntry.from_key(later.key, app=app).task == "count"
    later.delete()
