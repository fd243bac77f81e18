# SPDX-License-Identifier: Apache-2.0
"""A backlog of delayed jobs, and the script with which job queues move those that are due."""

import wire

DELAYED, READY, NOTIFY = KEYS = ("{q}delayed", "{q}ready", "{q}notify")
SCRIPT = """
local due = redis.call('ZRANGE', KEYS[1], '-inf', ARGV[1], 'BYSCORE')
redis.call('ZREMRANGEBYSCORE', KEYS[1], '-inf', ARGV[1])
for _, job in ipairs(due) do redis.call('RPUSH', KEYS[2], job) redis.call('RPUSH', KEYS[3], 1) end
"""
MOVE = ("EVAL", SCRIPT, 3, *KEYS, 10**9)


def job(number: int, size: int) -> bytes:
    return str(number).zfill(size).encode()


def schedule(connection: wire.Wire, count: int, size: int) -> None:
    """Adds jobs that are due, and one that is not."""
    connection.call("ZADD", DELAYED, 10**10, "later")
    for start in range(0, count, 1000):
        numbers = range(start, min(count, start + 1000))
        connection.call("ZADD", DELAYED, *(word for n in numbers for word in (n, job(n, size))))
