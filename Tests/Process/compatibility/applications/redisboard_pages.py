# SPDX-License-Identifier: Apache-2.0
"""Loads django-redisboard's pages for a server whose database 1 has a key of each type."""

import sys

import django
from django.conf import settings
from django.core.management import call_command
from django.test import Client
from django.urls import path
from redisboard.cli import DJANGO_SETTINGS

TEMPLATES = {
    "BACKEND": "django.template.backends.django.DjangoTemplates",
    "APP_DIRS": True,
    "OPTIONS": {"context_processors": ["django.contrib.auth.context_processors.auth"]},
}
settings.configure(
    **DJANGO_SETTINGS
    | {
        "SECRET_KEY": "test",
        "TEMPLATES": [TEMPLATES],
        "ROOT_URLCONF": __name__,
        "DATABASES": {"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"}},
    }
)
django.setup()

# These modules need the settings.
from django.contrib import admin
from django.contrib.auth.models import User
from redisboard.models import RedisServer

urlpatterns = [path("", admin.site.urls)]
call_command("migrate", verbosity=0)
client = Client()
client.force_login(User.objects.create_superuser("admin"))
server = RedisServer.objects.create(url=sys.argv[1])
pages = {
    "": "user children",
    f"{server.id}/details/": "used_memory",
    f"{server.id}/inspect/": "Database 1",
    f"{server.id}/inspect/0/": "Database 0",
    f"{server.id}/inspect/1/": "zset",
}
for key in ("string", "list", "set", "hash", "zset"):
    pages[f"{server.id}/inspect/1/key/{key}/"] = key
for page, word in pages.items():
    response = client.get(f"/redisboard/redisserver/{page}")
    text = response.content.decode()
    assert response.status_code == 200 and word in text, (page, response.status_code, text)
    assert "<td>?</td>" not in text, f"{page} lacks a figure"
