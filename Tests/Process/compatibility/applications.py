# SPDX-License-Identifier: Apache-2.0
"""Thirty-eight uses of real applications and libraries, as they are, against a follower of three members.

Queues of tasks, caches, sessions, locks, limits and messages, in Python, Ruby and PHP; what each does stands in the folder
`applications`. None is told that this is not Redis.
"""

# [test]
# topic = "compatibility"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 300
# cores = 0.5
# settings = ["io-threads", "cold"]

import re
import time

import _harness  # noqa: F401
import environment
import redis

from cluster import Cluster, expect
from script import run, say
from application_programs import FLOWS, Program, USES, interpreter

PAGE = environment.REPOSITORY / "docs/reference/applications.md"


def tested_names():
    """The applications' names, from the first comment of each program."""
    first = r'^(?:"""|// |# )(?!SPDX)([^:\n]+): '
    return {re.search(first, (FLOWS / command[0]).read_text(), re.MULTILINE)[1] for command in USES.values()}


def body(options):
    chosen = options.names or list(USES)
    unknown = set(chosen) - set(USES)
    expect(not unknown, f"no use is called {' or '.join(unknown)}; there are: {' '.join(USES)}")
    for name in chosen:
        interpreter(name)
    listed = set(re.findall(r"^\| (?!Application |-)(.+?) \|", PAGE.read_text(), re.MULTILINE))
    expect(listed == tested_names(), f"{PAGE.name} and the tests differ in {sorted(listed ^ tested_names())}")
    failures = []
    with Cluster() as cluster:
        cluster.start()
        port = cluster.followers()[0].client_port
        client = redis.Redis(port=port)
        for name in chosen:
            start = time.monotonic()
            url = f"redis://127.0.0.1:{port}/0"
            with Program(name, cluster.folder / name, REDIS_PORT=str(port), REDIS_URL=url) as program:
                works, text = program.wait(options.limit)
            seconds = time.monotonic() - start
            if works:
                say(f"{name:20} works, {seconds:.1f} s")
            else:
                say(f"{name:20} FAILS after {seconds:.0f} s: {text}")
                failures.append(name)
            client.flushall()
            client.script_flush()
        cluster.wait_equal()
    expect(not failures, f"{len(failures)} of {len(chosen)} do not work: {' '.join(failures)}")
    say(f"all {len(chosen)} uses of applications work as they are")


def add_options(parser):
    parser.add_argument("names", nargs="*", help="celery_basic, for instance; all if none is named")
    parser.add_argument("--limit", type=int, default=180, help="seconds that one may take")


if __name__ == "__main__":
    run(__doc__, body, add_options, limit=1800)
