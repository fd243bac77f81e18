# SPDX-License-Identifier: Apache-2.0
"""Django: sessions in the cache and cached values, with its own client, with django-redis, and what only that can do."""
import sys

import django
from django.conf import settings
from django.core.cache import cache
from django.http import HttpResponse
from django.test import Client
from django.urls import path

from common import URL


def visit(request):
    request.session["n"] = request.session.get("n", 0) + 1
    return HttpResponse(str(request.session["n"]))


def leave(request):
    request.session.flush()
    return HttpResponse("bye")


urlpatterns = [path("", visit), path("out", leave)]


kind = sys.argv[1]
settings.configure(
    SECRET_KEY="x", ALLOWED_HOSTS=["*"], ROOT_URLCONF=__name__,
    SESSION_ENGINE="django.contrib.sessions.backends.cache",
    MIDDLEWARE=["django.contrib.sessions.middleware.SessionMiddleware"],
    CACHES={"default": {"LOCATION": URL, "BACKEND": {
        "core": "django.core.cache.backends.redis.RedisCache"}.get(kind, "django_redis.cache.RedisCache")}})
django.setup()
browser = Client()
assert [browser.get("/").content for _ in range(3)] == [b"1", b"2", b"3"]
browser.get("/out")
cache.set("a", 1, 30)
cache.add("a", 2)
cache.incr("a")
assert cache.get("a") == 2
cache.set_many({"x": 1, "y": [2]}, 60)
assert cache.get_many(["x", "y"]) == {"x": 1, "y": [2]}
cache.touch("x", 99)
cache.get_or_set("z", lambda: 5, 9)
cache.delete("a")
if kind == "full":
    assert sorted(cache.keys("*")) == sorted(cache.iter_keys("*")) == ["x", "y", "z"]
    assert 90 < cache.ttl("x") <= 99 and cache.persist("x") and cache.ttl("x") is None
    with cache.lock("l", timeout=5):
        assert not cache.lock("l").acquire(blocking=False)
    cache.set("n", 1, nx=True)
    assert cache.delete_pattern("[xy]") == 2
    cache.clear()
    assert not cache.has_key("n")
