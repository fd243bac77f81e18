# SPDX-License-Identifier: Apache-2.0
"""Long scripts run to their end or change nothing, while members keep their roles and clients wait.

It also checks that the limits of scripts hold on all members and after a restart.
"""

# [test]
# topic = "overload"
# tier = "release"
# needs = ["binaries"]
# seconds = 90
# timed = true
# settings = ["io-threads", "sharded"]

import subprocess
from concurrent.futures import ThreadPoolExecutor

import _harness  # noqa: F401
import due_jobs
import wire
from cluster import binary, expect, wait_until
from due_jobs import DELAYED, KEYS, NOTIFY, READY
from proxied import any_cluster
from script import run, say

TIMEOUT = 180
ENDLESS = "redis.call('SET', KEYS[1], 'half') while true do end"
#: Its sort cannot pause, and takes longer than an election timeout.
SORTING = "local t = {} for i = 1, 6e6 do t[i] = math.random() end table.sort(t) return #t"


def ask(member, *words):
    with member.connect(TIMEOUT) as connection:
        connection.send(*words)
        return connection.receive()


def is_undone(reply):
    return isinstance(reply, wire.ReplyError) and str(reply).endswith("nothing changed")


def backlogs(cluster):
    with cluster.followers()[0].connect(TIMEOUT) as connection:
        for count, size in (60_000, 20), (300_000, 20), (40_000, 2000):
            due_jobs.schedule(connection, count, size)
            moved = connection.call("EVAL", due_jobs.SCRIPT + "return due", *due_jobs.MOVE[2:])
            jobs = [due_jobs.job(number, size) for number in range(count)]
            expect(moved == jobs == connection.call("LRANGE", READY, 0, -1), "jobs differ")
            left = connection.call("ZCARD", DELAYED), connection.call("LLEN", NOTIFY)
            expect(left == (1, count), f"delayed jobs and notifications: {left}")
            connection.call("DEL", *KEYS)
            say(f"moved and returned {count:,} jobs of {size} bytes")


def other_clients(cluster):
    terms = [member.info()["raft_term"] for member in cluster.members]
    ask(cluster.leader(), "SET", "{q}key", "whole")
    for text in SORTING, ENDLESS:
        with ThreadPoolExecutor(7) as pool:
            script = pool.submit(ask, cluster.leader(), "EVAL", text, 1, "{q}key")

            def repeat(member, wanted, *words, script=script):
                with member.connect(TIMEOUT) as connection:
                    while not script.done():
                        expect(connection.call(*words) == wanted, f"a wrong reply to {words}")

            calls = (b"whole", "GET", "{q}key"), ("OK", "SET", "{q}other", 1)
            for client in [pool.submit(repeat, m, *c) for m in cluster.members for c in calls]:
                client.result()
        reply = script.result()
        expect(is_undone(reply) if text == ENDLESS else reply == 6e6, f"the reply is {reply!r}")
    cluster.wait_equal(TIMEOUT)
    expect(terms == [member.info()["raft_term"] for member in cluster.members], "an election")
    say("no client got an error during two long scripts")


def settings(cluster):
    first, second, third = cluster.members
    limits = [b"script-max-steps", b"500000", b"script-max-memory", b"8388608"]
    expect(ask(first, "CONFIG", "SET", *limits) == "OK", "CONFIG SET failed")
    for value in "-1", "many", "9" * 30:
        expect(ask(first, "CONFIG", "SET", limits[0], value) != "OK", f"{value} was accepted")
    with second.connect(TIMEOUT) as connection, third.connect(TIMEOUT) as worker:
        due_jobs.schedule(connection, 2000, 20)
        for words in ("MULTI",), ("CONFIG", "SET", limits[0], 0), ("DISCARD",):
            connection.call(*words)
        worker.send("BLPOP", READY, 0)
        for words in ("MULTI",), ("RPUSH", READY, "early"), due_jobs.MOVE:
            connection.call(*words)
        connection.send("EXEC")
        reply = connection.receive()
        expect(is_undone(reply) and str(reply).startswith("EXECABORT"), f"EXEC got {reply!r}")
        for words in ("MULTI",), ("RPUSH", READY, "early"), ("SETBIT", NOTIFY, 2**31, 1), ("EXEC",):
            connection.send(*words)
            reply = connection.receive()
        expect(str(reply).startswith("EXECABORT"), f"after a refused command, EXEC got {reply!r}")
        connection.call("RPUSH", READY, "real")
        expect(worker.receive()[1] == b"real", "a blocked client got an undone element")
    for member in cluster.members:
        member.kill()
    cluster.start(TIMEOUT)
    for member in cluster.members:
        expect(ask(member, "CONFIG", "GET", "script-max-*") == limits, "the limits were lost")
        expect(is_undone(ask(member, *due_jobs.MOVE)), "the step limit does not hold")
        expect(ask(member, "ZCARD", DELAYED) == 2001, "jobs were lost")
    first.kill()
    first.start([*first.arguments(), "--script-max-steps", "9000000"])
    wait_until("the option holds", lambda: ask(second, *due_jobs.MOVE) is None, TIMEOUT)
    first.wait_ready(TIMEOUT)
    say("the limits are replicated, and a stopped transaction changes nothing")


def memory_limit(cluster):
    member = cluster.leader()
    ask(member, "SET", "big", "x" * 2_000_000)
    ask(member, "CONFIG", "SET", "maxmemory", "1mb")
    wait_until("writes are refused", lambda: "OOM" in str(ask(member, "SET", "{big}", 1)), TIMEOUT)
    adding = "KV.IDEM", "token", "EVAL", "return redis.call('SET', KEYS[1], 1)", 1, "{big}"
    refusal = str(ask(member, *adding))
    expect(refusal.startswith("OOM"), f"a script with a token added data: {refusal}")
    endpoint = f"127.0.0.1:{member.client_port}"
    words = ["eval", "return redis.call('DEL', KEYS[1])", "1", "big"]
    subprocess.run([binary("kvcli"), "--endpoints", endpoint, *words], check=True, timeout=TIMEOUT)
    expect(ask(member, "EXISTS", "big") == 0, "kvcli's script did not run at the memory limit")
    expect(str(ask(member, *adding)) == refusal, "a retry below the limit is another command")


def body(_):
    for parts in (settings, memory_limit), (backlogs, other_clients):
        with any_cluster() as cluster:
            cluster.start()
            for part in parts:
                part(cluster)
            cluster.wait_equal(TIMEOUT)


if __name__ == "__main__":
    run(__doc__, body)
