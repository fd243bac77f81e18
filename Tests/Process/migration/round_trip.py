#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Moves data of every type between Redis, kvd and Valkey, as RDB files and as DUMP payloads."""

# [test]
# topic = "migration"
# tier = "nightly"
# needs = ["binaries", "micromamba"]
# seconds = 15
# cores = 0.5
# settings = ["io-threads", "cold", "sharded"]

import tempfile
import threading
from pathlib import Path

import _harness  # noqa: F401
import script
from cluster import expect, wait_until
from proxied import any_cluster
from round_trip_data import (
    LIBRARY,
    Server,
    clear,
    connect,
    contents,
    expect_contents,
    fill,
    kvcli,
    program,
    read_key,
    run,
)


def files_keep_all_data(redis, member, folder):
    wanted = contents(redis)
    kvcli(member, "import", redis.save())
    expect_contents(member, wanted, "Redis -> kvd")

    file = folder / "export.rdb"
    file.write_bytes(b"an earlier export")
    refused = kvcli(member, "export", file, succeeds=False)
    expect(b"--format" in refused.stderr, f"field TTLs need no format: {refused.stderr}")
    expect(file.read_bytes() == b"an earlier export", "a failed export changed the file")
    expect(list(folder.iterdir()) == [file], "a failed export left a file behind")

    kvcli(member, "export", file, "--format", "valkey")
    with Server("valkey", file) as valkey:
        expect_contents(valkey, wanted, "kvd -> Valkey")
        clear(member)
        kvcli(member, "import", valkey.save())
    expect_contents(member, wanted, "Valkey -> kvd")

    file.write_bytes(kvcli(member, "export", "-", "--format", "redis").stdout)
    with Server("redis", file) as back:
        expect_contents(back, wanted, "kvd -> Redis")
    run(program("redis", "cli"), "-p", member.client_port, "--rdb", file)
    with Server("redis", file) as back:
        expect_contents(back, wanted, "redis-cli --rdb")

    with connect(member) as connection:
        connection.call("DEL", "expiring:3", "expiring:700")
    wanted = contents(member)
    run(program("valkey", "cli"), "-p", member.client_port, "--rdb", file)
    with Server("valkey", file) as valkey:
        expect_contents(valkey, wanted, "valkey-cli --rdb")
    run(program("redis", "cli"), "-p", member.client_port, "--functions-rdb", file)
    with Server("redis", file) as back:
        expect_contents(back, {"functions": wanted["functions"]}, "redis-cli --functions-rdb")


def copy_by_payloads(source, target, name, leave_out=b"\n"):
    """Restores every key of database 0, except those with a prefix."""
    clear(target)
    with connect(source) as one, connect(target) as other:
        keys = [key for key in one.call("KEYS", "*") if not key.startswith(leave_out)]
        for key in keys:
            expiry = max(0, one.call("PEXPIRETIME", key))
            other.call("RESTORE", key, expiry, one.call("DUMP", key), "ABSTTL")
            wanted, found = (read_key(call, key, True) for call in (one.call, other.call))
            expect(wanted == found, f"{name} differs at {key}: {found!r:.600}, not {wanted!r:.600}")
        other.call("FUNCTION", "RESTORE", one.call("FUNCTION", "DUMP"))
        expect(other.call("FCALL", "seven", 0) == 7, f"{name} lost a function")
    script.say(f"DUMP and RESTORE, {name}: {len(keys)} keys and the functions are equal")


def payloads_keep_all_data(redis, member):
    copy_by_payloads(redis, member, "Redis -> kvd")
    with Server("redis") as other, Server("valkey") as valkey:
        copy_by_payloads(member, other, "kvd -> Redis")
        # DUMP writes field TTLs in Redis' format.
        copy_by_payloads(member, valkey, "kvd -> Valkey", leave_out=b"expiring")
        clear(valkey)
        fill(valkey)
        copy_by_payloads(valkey, member, "Valkey -> kvd")


def stream_state_of_redis_8_survives(member, folder):
    file = folder / "streams.rdb"
    with Server("redis") as redis, connect(redis) as connection:
        call = connection.call
        call("FUNCTION", "LOAD", LIBRARY)
        call("XGROUP", "CREATE", "jobs", "workers", 0, "MKSTREAM")
        call("XCFGSET", "jobs", "IDMP-DURATION", 5000, "IDMP-MAXSIZE", 50)
        ids = [call("XADD", "jobs", "IDMP", f"p{n % 2}", n, "*", "n", n) for n in range(4)]
        call("XREADGROUP", "GROUP", "workers", "released", "STREAMS", "jobs", ">")
        released = [ids[2], ids[0], ids[1]]
        for entry in released:
            call("XNACK", "jobs", "workers", "FAIL", "IDS", 1, entry)
        copy_by_payloads(redis, member, "XNACK and IDMP, Redis -> kvd")
    kvcli(member, "export", file, succeeds=False)
    kvcli(member, "export", file, "--format", "redis")
    with Server("redis", file) as redis, connect(redis) as connection:
        again = connection.call("XADD", "jobs", "IDMP", "p1", 3, "*", "n", 3)
        expect(again == ids[3], "Redis does not know a producer's earlier entry")
        claimed = connection.call(
            "XREADGROUP", "GROUP", "workers", "new", "CLAIM", 10**9, "STREAMS", "jobs", ">"
        )
        order = [entry[0] for entry in claimed[0][1]]
        expect(order == released, f"released entries come in the order {order}")
    kvcli(member, "export", file, "--format", "valkey")
    with Server("valkey", file) as valkey, connect(valkey) as connection:
        owners = connection.call("XPENDING", "jobs", "workers")[3]
        expect(owners == [[b"released", b"1"], [b"released_", b"3"]], f"Valkey has {owners}")
    script.say("released entries and idempotent producers: exported to Redis and Valkey")


def an_export_is_one_point_in_time(cluster, member, folder):
    """A writer sets all counters in one command, so every state has equal counters."""
    clear(member)
    keys = [f"counter:{index}" for index in range(200)]
    acknowledged, stop = [0], threading.Event()

    def write():
        with connect(cluster.leader()) as connection:
            while not stop.is_set():
                value = f"{acknowledged[0] + 1:01000}"
                connection.call("MSET", *[word for key in keys for word in (key, value)])
                acknowledged[0] += 1

    writer = threading.Thread(target=write)
    writer.start()
    try:
        wait_until("the writer has begun", lambda: acknowledged[0] > 3, 30)
        before = acknowledged[0]
        kvcli(member, "export", folder / "busy.rdb")
    finally:
        stop.set()
        writer.join()
    for family in ("redis", "valkey"):
        with Server(family, folder / "busy.rdb") as server, connect(server) as connection:
            values = {int(value) for value in connection.call("MGET", *keys)}
            expect(len(values) == 1, f"the export mixes the writes {sorted(values)}")
            expect(min(values) >= before, f"the export has write {values}, not {before}")
    script.say(f"export under writes: all counters at write {min(values)}, at least {before}")


def start_download(member):
    """Returns the connection and the first line of the reply to SYNC."""
    connection = connect(member)
    connection.call("REPLCONF", "rdb-only", 1)
    connection.send("SYNC")
    while (line := connection.reader.readline()) == b"\n":
        pass
    return connection, line


def stalled_readers_harm_nobody(member, folder):
    with connect(member) as connection:
        for index in range(12):
            connection.call("SETRANGE", f"large:{index}", 1 << 20, "x")
        stalled = [start_download(member) for _ in range(3)]
        lines = [line[:5] if line.startswith(b"-") else line[:1] for _, line in stalled]
        expect(lines == [b"$", b"$", b"-BUSY"], f"three downloads got {lines}")
        expect(connection.call("INCR", "alive") == 1, "a write failed during stalled downloads")
    stalled[0][0].close()
    stalled[2][0].close()
    kvcli(member, "export", folder / "large.rdb")
    slow, line = stalled[1]
    with slow:
        data = slow.reader.read()
    expect(len(data) == int(line[1:]), f"the slow reader got {len(data)} bytes of {line}")
    (folder / "slow.rdb").write_bytes(data)
    run(program("redis", "check-rdb"), folder / "slow.rdb")
    script.say("a vanished reader frees its place, and a slow one gets the whole file")


def replicas_and_plain_users_are_refused(member, folder):
    for family in ("redis", "valkey"):
        with Server(family) as replica, connect(replica) as connection:
            connection.call("REPLICAOF", "127.0.0.1", member.client_port)
            wait_until(
                f"{family} logs the refusal",
                lambda log=replica.log: "kvd cannot have Redis replicas" in log.read_text(),
                20,
            )
    with connect(member) as connection:
        connection.call("ACL", "SETUSER", "app", "on", ">secret", "~*", "+@all", "-@admin")
    (folder / "password").write_text("secret")
    login = ("--user", "app", "--password-file", folder / "password")
    refused = kvcli(member, *login, "export", folder / "app.rdb", succeeds=False)
    expect(b"NOPERM" in refused.stderr, f"a user without @admin got {refused.stderr}")
    script.say("replicas and users without @admin are refused")


def stale_data_can_leave_without_a_majority(cluster, member, folder):
    for other in cluster.alive:
        if other is not member:
            other.kill()
    file = folder / "stale.rdb"
    refused = kvcli(member, "--timeout", 4, "export", file, succeeds=False)
    expect(b"--consistency stale" in refused.stderr, f"without a majority: {refused.stderr}")
    kvcli(member, "--consistency", "stale", "export", file)
    run(program("valkey", "check-rdb"), file)
    script.say("without a majority: only a stale export works")


def main(_):
    with any_cluster() as cluster, tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        cluster.start()
        member = cluster.followers()[0]
        with Server("redis") as redis:
            fill(redis)
            files_keep_all_data(redis, member, folder)
            payloads_keep_all_data(redis, member)
        stream_state_of_redis_8_survives(member, folder)
        an_export_is_one_point_in_time(cluster, member, folder)
        stalled_readers_harm_nobody(member, folder)
        replicas_and_plain_users_are_refused(member, folder)
        cluster.wait_equal()
        stale_data_can_leave_without_a_majority(cluster, member, folder)


if __name__ == "__main__":
    script.run(__doc__, main)
