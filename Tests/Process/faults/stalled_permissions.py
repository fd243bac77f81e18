# SPDX-License-Identifier: Apache-2.0
"""A stalled member does not honor permissions whose removal has been acknowledged."""

# [test]
# topic = "faults"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 25
# cores = 0.25
# settings = ["io-threads", "sharded"]

import random
import time
from contextlib import ExitStack

import _harness  # noqa: F401
import wire
from cluster import expect
from proxied import any_cluster
from script import run, say

#: A change of the user `bob`, and whether the client logs in only after it.
CHANGES = [
    ("DELUSER bob", False),
    ("SETUSER bob -@all", False),
    ("DELUSER bob", True),
    ("SETUSER bob resetpass >other", True),
    ("SETUSER bob off", True),
]
PINGS = 200
COMMANDS = [
    ["DEL", "key"],
    ["GET", "key"],
    ["BLPOP", "jobs", 1],
    ["ACL", "SETUSER", "intruder", "on", "nopass", "+@all"],
    ["KV.SESSION", "NEW"],
    ["KV.GROUP", "ADD", 1, "CONFIRM"],
    ["CONFIG", "SET", "script-max-steps", 1_000_000],
]


def succeeds(connection, skipped):
    try:
        for _ in range(skipped):
            connection.receive()
        return not isinstance(connection.receive(), wire.ReplyError)
    except wire.Disconnected:
        return False


def check(admin, stalled, change, logs_in_later):
    admin.call("ACL", "SETUSER", "bob", "reset", "on", ">secret", "~*", "+@all")
    admin.call("SET", "key", "value")
    admin.call("DEL", "jobs")
    admin.call("RPUSH", "jobs", "job")
    with ExitStack() as stack:
        clients = [stack.enter_context(stalled.connect(30)) for _ in COMMANDS]
        for client in clients:
            client.call("AUTH", *(["other", "secret"] if logs_in_later else ["bob", "secret"]))
            client.call("SET", "recent", "write")
        stalled.pause()
        try:
            admin.call("ACL", *change.split())
            for client, command in zip(clients, COMMANDS, strict=True):
                login = wire.encode("AUTH", "bob", "secret") if logs_in_later else b""
                client.send_bytes(login + wire.encode(*command))
        finally:
            stalled.resume()
        for client, command in zip(clients, COMMANDS, strict=True):
            expect(not succeeds(client, int(logs_in_later)), f"{command} ran after ACL {change}")
    expect(admin.call("GET", "key") == b"value", f"the key was deleted after ACL {change}")
    expect(admin.call("LLEN", "jobs") == 1, f"the job was popped after ACL {change}")
    expect(b"intruder" not in admin.call("ACL", "USERS"), f"a user was added after ACL {change}")
    say(f"ACL {change}: refused")


def check_while_busy(admin, stalled):
    """The member is stopped in the middle of reading its sockets, if the scheduler allows."""
    admin.call("ACL", "SETUSER", "bob", "reset", "on", ">secret", "~*", "+@all")
    with ExitStack() as stack:
        clients = [stack.enter_context(stalled.connect(30)) for _ in range(100)]
        for client in clients:
            client.call("AUTH", "other", "secret")
            client.call("SET", "recent", "write")
            client.call("AUTH", "bob", "secret")
        stalled.pause()
        for client in clients:
            client.send_bytes(wire.encode("PING") * PINGS)
        stalled.resume()
        time.sleep(random.uniform(0.0002, 0.002))
        stalled.pause()
        try:
            admin.call("ACL", "DELUSER", "bob")
            for client in clients:
                client.send("SET", "late", 1)
        finally:
            stalled.resume()
        expect(not any(succeeds(client, PINGS) for client in clients), "a late SET succeeded")
    expect(admin.call("EXISTS", "late") == 0, "a late SET was executed")


def main(_):
    with any_cluster() as cluster:
        cluster.start()
        first, stalled = cluster.leader(), cluster.followers()[0]
        with first.connect(30) as admin:
            admin.call("ACL", "SETUSER", "other", "on", ">secret", "~recent", "+set")
            for change, logs_in_later in CHANGES:
                cluster.wait_caught_up()
                check(admin, stalled, change, logs_in_later)
            for _ in range(4):
                cluster.wait_caught_up()
                check_while_busy(admin, stalled)


if __name__ == "__main__":
    run(__doc__, main)
