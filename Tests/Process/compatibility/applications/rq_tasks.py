# SPDX-License-Identifier: Apache-2.0
"""The jobs of rq_basic.py."""
import redis

from common import DB, PORT


def add(a, b):
    return a + b


def flaky():
    if redis.Redis(port=PORT, db=DB).incr("flaky") < 2:
        raise ValueError("again")
    return "done"
