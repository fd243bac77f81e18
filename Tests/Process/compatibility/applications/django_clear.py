# SPDX-License-Identifier: Apache-2.0
"""Django: django-redis deletes the keys with one prefix, for backlogs.py."""

import os

from backlog import COUNT, batches, run_phase
from common import URL
from django.conf import settings
from django.core.cache import cache

settings.configure(
    CACHES={"default": {"BACKEND": "django_redis.cache.RedisCache", "LOCATION": URL}}
)


def fill():
    for prefix, count in (("page", COUNT), ("kept", int(os.environ["KEPT"]))):
        for batch in batches(count):
            cache.set_many({f"{prefix}:{n}": f"value {n}" for n in batch}, 86_400)


def clear():
    assert cache.get("page:0") == "value 0"
    print("clearing", flush=True)
    deleted = cache.delete_pattern("page:*")
    # SCAN may return a key twice, and django-redis then counts it twice.
    assert deleted >= COUNT, deleted


run_phase(fill, clear)
