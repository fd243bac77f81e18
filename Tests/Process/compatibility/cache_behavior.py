# SPDX-License-Identifier: Apache-2.0
"""Loaded scripts stay, Redis' eviction settings work, and idle times cover all members."""

# [test]
# topic = "compatibility"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 15
# settings = ["io-threads", "cold", "sharded"]

import argparse
import time

import _harness  # noqa: F401
from cluster import expect, wait_until
from proxied import any_cluster, save_snapshots
from script import run
from sharded import (
    TIMEOUT,
    Sharded,
    add_check_names,
    expect_equal,
    expect_error,
    expect_reply,
    pipeline,
    run_checks,
    select_checks,
)
from wire import ReplyError

KEYS = [f"key:{number}" for number in range(8)]


def loaded_scripts() -> None:
    """A loaded script outlasts a cache full of EVALs, a restart from snapshots and a slot move."""
    with any_cluster() as cluster:
        cluster.start()

        def check(round_number: int) -> None:
            texts = [f"return {round_number}{n} --{'x' * 200_000}" for n in range(24)]
            with cluster.members[1].connect(60) as other:
                pipeline(other, [["EVAL", text, 1, KEYS[0]] for text in texts])
            with cluster.members[2].connect(60) as client:
                for key in KEYS:
                    body = [["INCR", key], ["EVALSHA", name, 1, key]]
                    replies = pipeline(client, [["MULTI"], *body, ["EXEC"]])
                    expect_equal(replies[-1], [round_number, 7], f"EXEC on {key}")
                expect_reply(client, ["SCRIPT", "EXISTS", name, evaluated], [1, 0])

        with cluster.members[0].connect(60) as loader:
            name = loader.call("SCRIPT", "LOAD", "return 7")
            evaluated = loader.call("EVAL", "return redis.sha1hex('return 1')", 0)
            loader.call("EVAL", "return 1", 1, KEYS[0])
        check(1)
        save_snapshots(cluster)
        with cluster.members[0].connect(60) as connection:
            connection.call("SAVE")
        for member in cluster.members:
            member.terminate()
        cluster.start()
        if isinstance(cluster, Sharded):
            cluster.move(KEYS[0])
        check(2)
        cluster.wait_equal()


def eviction_settings() -> None:
    """A config file of Redis starts a member, and every policy makes room for writes."""
    settings = {
        "maxmemory-policy": "allkeys-lfu",
        "maxmemory-samples": "10",
        "maxmemory-eviction-tenacity": "20",
        "lfu-log-factor": "5",
        "lfu-decay-time": "2",
    }
    with any_cluster(1) as cluster:
        member = cluster.members[0]
        path = member.folder / "redis.conf"
        path.write_text("maxmemory 1mb\n" + "".join(f"{n} {v}\n" for n, v in settings.items()))
        member.environment["KVD_CONFIG"] = str(path)
        cluster.start()
        with member.connect(60) as client:
            for name, value in settings.items():
                expect_reply(client, ["CONFIG", "GET", name], [name.encode(), value.encode()])
            for scope, ttl in (("allkeys", []), ("volatile", ["EX", 1000])):
                client.call("FLUSHALL")
                for policy in (f"{scope}-{order}" for order in ("lfu", "lrm", "random")):
                    client.call("CONFIG", "SET", "maxmemory-policy", policy)
                    expect_equal(member.info("memory")["maxmemory_policy"], policy, "INFO")
                    for number in range(80):
                        client.call("SET", f"{policy}:{number}", "x" * 20_000, *ttl)
                    expect(client.call("DBSIZE") < 60, f"{policy} has evicted too few keys")


def idle_times() -> None:
    """A key is idle only if no member has used it, and only as far as all members can tell."""
    with any_cluster() as cluster:
        cluster.start()
        first, second, third = cluster.members
        with first.connect(60) as sweeper, second.connect(60) as reader:
            for key in KEYS:
                sweeper.call("SET", key, 1)

            def idle(key: str) -> int:
                def ask() -> list[int] | None:
                    try:
                        return [sweeper.call("OBJECT", "IDLETIME", key)]
                    except ReplyError as error:
                        # The members need a moment to learn of a restart or a removal.
                        expect(str(error).startswith("TRYAGAIN"), str(error))
                        return None

                return int(wait_until("an answer of all members", ask, 10)[0])

            def wait_idle() -> None:
                wait_until("idle keys", lambda: min(map(idle, KEYS)) >= 2, 10, interval=0.1)

            def expect_used(keys: list[str], since: float) -> None:
                for key in keys:
                    seconds = idle(key)
                    expect(seconds <= time.monotonic() - since + 0.5, f"{key}: idle {seconds} s")

            wait_idle()
            start = time.monotonic()
            reader.call("GET", KEYS[0])
            reader.call("MGET", *KEYS[1:4])
            pipeline(reader, [["MULTI"], *(["INCR", key] for key in KEYS[4:7]), ["EXEC"]])
            expect_used(KEYS[:7], start)
            expect(idle(KEYS[7]) >= 2, "the unused key does not look idle")

            wait_idle()
            start = time.monotonic()
            with third.connect(60) as connection:
                connection.call("MGET", *KEYS)
            third.kill()
            expect_error(sweeper, ["OBJECT", "IDLETIME", KEYS[0]], "TRYAGAIN")
            third.start()
            third.wait_ready(TIMEOUT)
            cluster.wait_caught_up()
            expect_used(KEYS, start)
            if isinstance(cluster, Sharded):
                return

            wait_idle()
            start = time.monotonic()
            with third.connect(60) as connection:
                connection.call("MGET", *KEYS)
            sweeper.call("KV.MEMBER", "REMOVE", third.id)
            expect_used(KEYS, start)


def body(options: argparse.Namespace) -> None:
    run_checks(select_checks([loaded_scripts, eviction_settings, idle_times], options.names))


if __name__ == "__main__":
    run(__doc__, body, add_check_names, limit=600)
