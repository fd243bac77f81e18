# SPDX-License-Identifier: Apache-2.0
"""APScheduler: jobs that are kept in Redis run once, again and again, or not at all."""
from datetime import datetime, timedelta

from apscheduler.jobstores.redis import RedisJobStore
from apscheduler.schedulers.background import BackgroundScheduler

from common import DB, PORT, until

runs = []


def note(word):
    runs.append(word)


now = datetime.now().astimezone()
scheduler = BackgroundScheduler(jobstores={"default": RedisJobStore(host="127.0.0.1", port=PORT, db=DB)})
scheduler.start()
scheduler.add_job(note, "date", run_date=now + timedelta(seconds=1), args=["once"])
scheduler.add_job(note, "interval", seconds=1, args=["again"], id="again")
scheduler.add_job(note, "date", run_date=now + timedelta(hours=1), args=["later"], id="later")
until(lambda: runs.count("again") > 1 and "once" in runs, 10)
scheduler.remove_job("later")
assert [job.id for job in scheduler.get_jobs()] == ["again"]
scheduler.remove_all_jobs()
scheduler.shutdown()
assert "later" not in runs
