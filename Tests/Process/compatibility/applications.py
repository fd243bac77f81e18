# SPDX-License-Identifier: Apache-2.0
"""Thirty-eight uses of real applications and libraries, as they are, against a follower of three members.

Queues of tasks, caches, sessions, locks, limits and messages, in Python, Ruby and PHP; what each does stands in the folder
`applications`. None is told that this is not Redis.

With --groups, they use the proxy port of a sharded cluster while their keys move. In database 1, all must work as they are. In
database 0, those that the manual lists must fail as they are, and work with the listed change.
"""

# [test]
# topic = "compatibility"
# tier = "release"
# needs = ["binaries"]
# seconds = 370
# cores = 0.5
# settings = ["io-threads", "cold", "sharded"]

import re
import time
from contextlib import ExitStack

import _harness  # noqa: F401
import environment
import redis

from across_groups import Repeater, slot_mover
from cluster import Cluster, expect, wait_until
from proxied import group_count
from script import run, say
from sharded import Sharded
from application_programs import FLOWS, Program, USES, interpreter

PAGE = environment.REPOSITORY / "docs/reference/applications.md"
#: The uses whose scripts need undeclared keys in other slots.
NEED_CHANGE = {"bullmq", "channels_core", "dramatiq", "limits", "prefect", "python_redis_lock", "streaq"}
MUST_RUN_UNCHANGED = {"Django", "RQ", "Celery", "Sidekiq"}
SCRIPT_REFUSAL = re.compile(r"outside the slot|in a sharded cluster|which is sharded")


def application_names(uses):
    """The applications' names, from the first comment of each program."""
    first = r'^(?:"""|// |# )(?!SPDX)([^:\n]+): '
    return {re.search(first, (FLOWS / USES[name][0]).read_text(), re.MULTILINE)[1] for name in uses}


def check_page():
    unsharded, sharded = PAGE.read_text().split("## In a sharded cluster")
    sections = unsharded.partition("\n## ")[0], sharded
    for section, uses in zip(sections, (USES, NEED_CHANGE), strict=True):
        listed = set(re.findall(r"^\| (?!Application |-)(.+?) \|", section, re.MULTILINE))
        differing = listed ^ application_names(uses)
        expect(not differing, f"{PAGE.name} and the tests differ in {sorted(differing)}")
    changed = MUST_RUN_UNCHANGED & application_names(NEED_CHANGE)
    expect(not changed, f"{sorted(changed)} must run unchanged on a sharded cluster")


def expect_refusal(name, program, limit):
    """A worker may log the error and try again, so this does not wait for the program's end."""
    def is_refused():
        return SCRIPT_REFUSAL.search(program.output.read_text(errors="replace"))

    wait_until(f"an error of {name}", lambda: is_refused() or program.process.poll() is not None, limit, 0.1)
    expect(is_refused(), f"{PAGE.name} lists {name}, but none of its scripts was refused: {program.wait(0)[1]}")


def body(options):
    chosen = options.names or list(USES)
    unknown = set(chosen) - set(USES)
    expect(not unknown, f"no use is called {' or '.join(unknown)}; there are: {' '.join(USES)}")
    for name in chosen:
        interpreter(name)
    check_page()
    for database in options.database or ([0, 1] if options.groups > 1 else [0]):
        run_all(chosen, database, options)


def run_all(chosen, database, options):
    failures = []
    is_sharded = options.groups > 1
    adapted = NEED_CHANGE.intersection(chosen if is_sharded and database == 0 else [])
    with Sharded(4, options.groups) if is_sharded else Cluster() as cluster, ExitStack() as stack:
        follower = cluster.start().followers()[0]
        port = cluster.proxy_port(follower) if is_sharded else follower.client_port
        mover = Repeater(lambda: cluster.move_database(database), 0.3) if database else slot_mover(cluster)
        moves = stack.enter_context(mover) if is_sharded else None
        client = redis.Redis(port=port)
        address = {"REDIS_PORT": str(port), "REDIS_URL": f"redis://127.0.0.1:{port}/{database}"}
        for name in chosen:
            if name in adapted:
                with Program(name, cluster.folder / f"{name}-unchanged", **address) as program:
                    expect_refusal(name, program, options.limit)
                client.flushall()
            if moves:
                moves.wait_steps(1)
            start = time.monotonic()
            with Program(name, cluster.folder / name, ADAPTED=str(int(name in adapted)), **address) as program:
                works, text = program.wait(options.limit)
            seconds = time.monotonic() - start
            if works:
                say(f"{name:20} works{' with the listed change' if name in adapted else ''}, {seconds:.1f} s")
            else:
                say(f"{name:20} FAILS after {seconds:.0f} s: {text}")
                failures.append(name)
            expect(database == 0 or client.dbsize() == 0, f"{name} has used database 0")
            client.flushall()
            client.script_flush()
        stack.close()
        if moves:
            say(f"keys moved {moves.count} times")
            cluster.wait_replicas_equal()
        cluster.wait_equal()
    expect(not failures, f"{len(failures)} of {len(chosen)} do not work: {' '.join(failures)}")
    say(f"{len(chosen) - len(adapted)} of {len(chosen)} uses of applications work as they are in database {database}")


def add_options(parser):
    parser.add_argument("names", nargs="*", help="celery_basic, for instance; all if none is named")
    parser.add_argument("--groups", type=int, default=group_count(4), help="shard the cluster over this many groups")
    parser.add_argument("--database", type=int, action="append", help="default: 0, and also 1 if sharded")
    parser.add_argument("--limit", type=int, default=180, help="seconds that one may take")


if __name__ == "__main__":
    run(__doc__, body, add_options, limit=1800)
