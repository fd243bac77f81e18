# SPDX-License-Identifier: Apache-2.0
"""The commands that the benchmarks send, apart from plain SET and GET."""

import hashlib
import subprocess
from pathlib import Path

import application_programs
from cluster import expect

#: Adds a job to a queue, as the scripts of job queues do.
JOB_SCRIPT = """
local id = redis.call('INCR', KEYS[1])
local job = cjson.decode(ARGV[1])
job.id = id
job.attempts = 0
redis.call('HSET', KEYS[2], 'job:' .. id % 100, cjson.encode(job), 'updated', ARGV[2])
redis.call('LPUSH', KEYS[3], id)
redis.call('LTRIM', KEYS[3], 0, 999)
redis.call('XADD', KEYS[4], 'MAXLEN', '~', 1000, '*', 'event', 'added', 'id', id)
return id
"""
_JOB = '{"name":"resize","data":{"image":"photos/1234.jpg","sizes":[64,256,1024]},"priority":2}'

#: The call of `JOB_SCRIPT`, which must have been loaded.
ADD_JOB = [
    *("EVALSHA", hashlib.sha1(JOB_SCRIPT.encode()).hexdigest(), "4"),
    *(f"queue:{name}" for name in ("id", "jobs", "waiting", "events")),
    *(_JOB, "1700000000000"),
]


def run_bullmq(port: int, jobs: int, concurrency: int, waits_for_aof: bool = False) -> float:
    """Adds and processes jobs with BullMQ. Returns the seconds that this took."""
    program = Path(__file__).with_name("bullmq_jobs.py")
    command = [application_programs.interpreter("bullmq"), program, port, jobs, concurrency]
    if waits_for_aof:
        command.append(1)
    done = subprocess.run(
        list(map(str, command)), check=False, capture_output=True, text=True, timeout=600
    )
    expect(done.returncode == 0, f"BullMQ exited with {done.returncode}: {done.stderr[-500:]}")
    return float(done.stdout)
