# SPDX-License-Identifier: Apache-2.0
"""BullMQ: a plain job, one for later, one that is tried again, and one with a priority."""
import asyncio

from bullmq import Queue, Worker

from common import DB, IS_ADAPTED, PORT

connection = {"host": "127.0.0.1", "port": PORT, "db": DB}
options = {"connection": connection} | ({"prefix": "{bull}"} if IS_ADAPTED else {})


async def main():
    done, tries = [], {}

    async def process(job, token):
        tries[job.id] = tries.get(job.id, 0) + 1
        if job.name == "flaky" and tries[job.id] < 2:
            raise ValueError("again")
        await job.updateProgress(50)
        done.append(job.name)
        return {"ok": 1}

    worker = Worker("q", process, dict(options))
    queue = Queue("q", dict(options))
    await queue.add("plain", {"a": 1})
    await queue.add("later", {}, {"delay": 1500})
    await queue.add("flaky", {}, {"attempts": 3, "backoff": {"type": "fixed", "delay": 500}})
    await queue.add("prio", {}, {"priority": 5})
    while len(done) < 4:
        await asyncio.sleep(0.1)
    assert sorted(done) == ["flaky", "later", "plain", "prio"]
    await asyncio.sleep(0.3)
    await queue.getJobCounts("completed", "failed", "delayed", "wait")
    await worker.close()
    await queue.close()


asyncio.run(asyncio.wait_for(main(), 30))
