# SPDX-License-Identifier: Apache-2.0
"""Import, export, backup, restore and disaster recovery of a sharded cluster.

One set of data goes from Redis through four clusters, and is compared with Redis after each step.
"""

# [test]
# topic = "sharding"
# tier = "nightly"
# needs = ["binaries", "micromamba"]
# seconds = 15
# cores = 0.5
# settings = ["io-threads", "cold"]

import json
import re
import shutil
import signal
import subprocess
import tempfile
from pathlib import Path

import _harness  # noqa: F401
import wire
from cluster import Cluster, Member, binary, clean_environment, expect, free_ports, wait_until
from import_support import Import, Server, compare, do, fill, pairs
from script import run, say


class Node(Member):
    """A member whose connections are forwarded to all groups."""

    options = ()

    def arguments(self):
        return super().arguments() + list(self.options)

    def connect(self, timeout=5.0):
        connection = super().connect(timeout)
        connection.send("KV.FORWARD")
        connection.receive()
        return connection

    def call(self, *command):
        with self.connect(30) as connection:
            return connection.call(*command)


def new_cluster(folder, size, *options):
    folder.mkdir()
    cluster = Cluster(size, folder)
    cluster.members = [
        Node(m.id, m.folder, m.data, m.client_port, m.peer_port) for m in cluster.members
    ]
    for node in cluster.members:
        node.options, node.http_port = options, free_ports(1)[0]
    cluster.introduce()
    return cluster


def call(program, *arguments, code=0, says=""):
    """Runs a program, checks how it ends, and returns its standard output."""
    done = subprocess.run(
        [binary(program), *map(str, arguments)],
        stdin=subprocess.DEVNULL,
        capture_output=True,
        env=clean_environment(),
        timeout=120,
        check=False,
    )
    text = " ".join((done.stdout[:2000] + done.stderr).decode(errors="replace").split())
    expect(done.returncode == code, f"{arguments} ended with {done.returncode}: {text}")
    expect(says in text, f"{arguments} did not say {says!r}: {text}")
    return done.stdout


def kvcli(node, *arguments, **outcome):
    return call("kvcli", "--endpoints", f"127.0.0.1:{node.client_port}", *arguments, **outcome)


def group_status(node):
    return pairs(node.call("KV.GROUP", "STATUS"))


def wait_settled(node):
    wait_until("the plan is carried out", lambda: group_status(node)[b"settled"], 120, 0.1)


def key_count(redis):
    return sum(map(int, re.findall(rb":keys=(\d+)", redis.call("INFO", "keyspace"))))


def restore(cluster, file):
    for node in cluster.members:
        call("kvcli", "snapshot", "restore", file, "--data-dir", node.data)
    cluster.start(60)


def imports(cluster, redis):
    do(redis, "SELECT 1; SET one 1 EX 3600; SELECT 3; RPUSH three a b; SELECT 0; SAVE")
    Import(cluster, redis.dump).ends(0, "Done")
    count = compare(cluster, redis)
    following = Import(cluster, redis.url, "--replace").says("Following Redis")
    do(redis, "SET a 1; RENAME a b; MOVE b 2; SWAPDB 3 4; SELECT 5; SET a 1; FLUSHDB; SELECT 0")
    do(redis, "MSET a 1 b 2 c 3; DEL a b; MULTI; INCR c; SET d 4 EX 3600; EXEC; PUBLISH p q")
    do(redis, "SET {t}a 1; RENAME {t}a {t}b")
    following.process.send_signal(signal.SIGINT)
    following.ends(0, "Done")
    compare(cluster, redis)
    say(f"imported {count} keys from a file, and followed a server")


def refusals(node):
    try:
        reply = node.call("KV.SNAPSHOT", "READ", 1, 0, 100)
    except wire.ReplyError as error:
        reply = str(error)
    expect("kvcli snapshot save" in str(reply), f"KV.SNAPSHOT READ answered {reply}")
    with node.connect(30) as connection:
        connection.call("KV.GROUP", "SELECT", 0)
        index = connection.call("KV.SNAPSHOT", "SAVE")
        file = node.folder / "directory.kvd"
        file.write_bytes(connection.call("KV.SNAPSHOT", "READ", index, 0, 65536))
    call("kvcli", "snapshot", "status", file, code=3, says="holds only group 0")
    say("no route passes the directory's snapshot off as a backup")


def export(cluster, folder):
    kvcli(cluster.members[0], "export", folder / "export.rdb", "--format", "redis")
    with Server("redis", folder, "--dir", folder, "--dbfilename", "export.rdb") as loaded:
        say(f"Redis loaded {compare(cluster, loaded)} exported keys")


def backup_while_growing(cluster, redis, folder):
    node = cluster.members[1]
    do(redis, "SET once 1")
    node.call("KV.IDEM", "token-of-the-test", "PX", 600_000, "INCR", "once")
    node.call("ACL", "SETUSER", "reader", "on", ">secret", "~*", "+@read")
    node.call("KV.GROUP", "ADD", 3)
    kvcli(node, "snapshot", "save", f"{folder}/backups/", "--keep", 1)
    expect(not group_status(node)[b"paused"], "moves stay paused after the backup")
    (file,) = (folder / "backups").iterdir()
    status = json.loads(call("kvcli", "snapshot", "status", file, "-w", "json"))
    expect(sum(group["slots"] for group in status["groups"]) == 16384, f"status: {status}")
    expect(status["keys"] == key_count(redis), f"status: {status}")
    data = file.read_bytes()
    middle = len(data) // 2
    for damaged in (data[:-1], data[:middle] + bytes([data[middle] ^ 1]) + data[middle + 1 :]):
        (folder / "damaged.kvd").write_bytes(damaged)
        arguments = ["restore", folder / "damaged.kvd", "--data-dir", folder / "unused"]
        call("kvcli", "snapshot", *arguments, code=3, says="is damaged")
    expect(not (folder / "unused").exists(), "a damaged backup left a directory")
    say(f"saved {len(status['groups'])} groups while the cluster grew")
    return file


def check_restored(cluster, redis):
    node = cluster.members[-1]
    compare(cluster, redis)
    reply = node.call("KV.IDEM", "token-of-the-test", "PX", 600_000, "INCR", "once")
    expect(reply == 1, "a retry was executed again after the restore")
    expect(node.call("AUTH", "reader", "secret") == "OK", "a user was lost")
    wait_settled(node)
    for member in cluster.members:
        wait_until("restore/ is deleted", lambda m=member: not (m.data / "restore").exists(), 30)
    cluster.end()
    cluster.start(60)
    wait_settled(node)
    compare(cluster, redis)
    say(f"restored on {len(cluster.members)} nodes, and restarted")


def recover(cluster, redis, folder, foreign_backup):
    """Loses two of four nodes, and with them the majority of the directory and of some groups."""
    for side in (redis, cluster.members[0]):
        side.call("SET", "late", "after the backup")
    # Every replica has the write once it has answered a linearizable request.
    for group in map(pairs, cluster.members[0].call("KV.GROUP", "LIST")):
        for node in (m for m in cluster.members if m.id in group[b"members"]):
            with node.connect(30) as connection:
                connection.call("KV.GROUP", "SELECT", group[b"id"])
                connection.call("KV.SNAPSHOT", "SAVE")
    survivors = cluster.members[:2]
    for node in cluster.members[2:]:
        node.kill()
    stale = folder / "stale.kvd"
    kvcli(survivors[0], "--timeout", 2, "snapshot", "save", stale, code=10, says="stale")
    kvcli(survivors[0], "--consistency", "stale", "snapshot", "save", stale)
    cluster.end()
    replica = next((survivors[0].data / "groups").iterdir())
    call("kvd", "recover", "--data-dir", replica, "--yes", code=3, says="name the node's")
    files = [node.data / "recovered.kvd" for node in survivors]
    for node in (*survivors, survivors[0]):
        call("kvd", "recover", "--data-dir", node.data, "--yes", says="not a complete backup")
    call("kvcli", "snapshot", "status", files[0], code=3, says="there is no snapshot of group")
    merged = folder / "merged.kvd"
    call("kvcli", "snapshot", "merge", merged, files[0], code=3, says="Nothing was written")
    call("kvcli", "snapshot", "merge", merged, *files, foreign_backup, code=3, says="one cluster")
    call("kvcli", "snapshot", "merge", merged, files[0], stale)
    call("kvcli", "snapshot", "merge", merged, *files)
    return merged


def recover_while_moving(cluster, redis, folder):
    """Kills the only node during a move, which the restored cluster has to complete or abort."""
    (node,) = cluster.members
    node.call("KV.GROUP", "ADD", 4)
    wait_until("a move starts", lambda: group_status(node)[b"moves"], 60)
    node.kill()
    call("kvd", "recover", "--data-dir", node.data, "--yes")
    file = node.data / "recovered.kvd"
    status = json.loads(call("kvcli", "snapshot", "status", file, "-w", "json"))
    expect(status["keys"] == key_count(redis), f"status: {status}")
    with new_cluster(folder / "fourth", 1) as restored:
        restore(restored, file)
        wait_settled(restored.members[0])
        say(f"recovered {compare(restored, redis)} keys during a move")


def main(_):
    folder = Path(tempfile.mkdtemp(prefix="kvd-sharded-backups-"))
    try:
        with Server("system", folder) as redis:
            fill(redis, "small", 10)
            fill(redis, "large", 600)
            redis.call("MSET", *(word for n in range(200) for word in (f"key:{n}", "v" * 2000)))
            with new_cluster(folder / "first", 3, "--groups", "3") as cluster:
                cluster.start(60)
                imports(cluster, redis)
                refusals(cluster.members[0])
                export(cluster, folder)
                backup = backup_while_growing(cluster, redis, folder)
            with new_cluster(folder / "second", 4) as cluster:
                restore(cluster, backup)
                check_restored(cluster, redis)
                merged = recover(cluster, redis, folder, backup)
            with new_cluster(folder / "third", 1) as cluster:
                restore(cluster, merged)
                count = compare(cluster, redis)
                say(f"recovered {count} keys from two of four nodes")
                recover_while_moving(cluster, redis, folder)
    finally:
        shutil.rmtree(folder, ignore_errors=True)


if __name__ == "__main__":
    run(__doc__, main)
