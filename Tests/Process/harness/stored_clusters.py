# SPDX-License-Identifier: Apache-2.0
"""Packs the stored data of earlier releases, starts clusters from it, and compares their keys."""

import hashlib
import json
import subprocess
import tarfile
from pathlib import Path

import stored_data_sets as sets
from cluster import Cluster, expect, require_free, wait_until
from script import say
from sharded import TIMEOUT

FIXTURES = Path(__file__).parents[1] / "operations/stored_data"
FIRST_RELEASE = "79f2fa9"
#: The fixtures of this release have a script that it stopped halfway, after their snapshots.
WITH_STOPPED_SCRIPT = "0.3.0"
#: The releases without Bloom filters, and with only database 0 in a sharded cluster.
WITHOUT_FILTERS = (FIRST_RELEASE, "ff76d86", "762ec3ee", "0.3.0")
#: Peer addresses are part of the stored data. These are below the range of `free_ports`.
PEER_PORTS = (14701, 14702, 14703)
TAGS = ("snapshotted", "logged")


def with_settings(cluster, settings):
    for member in cluster.members:
        member.environment |= settings
    return cluster


def stored_cluster(folder, settings=None):
    return use_stored_addresses(with_settings(Cluster(folder=folder), settings or {}))


def use_stored_addresses(cluster):
    require_free(PEER_PORTS)
    for member, port in zip(cluster.members, PEER_PORTS, strict=True):
        member.peer_port = port
    cluster.introduce()
    return cluster


def succeed(*command):
    done = subprocess.run(
        list(map(str, command)), check=False, capture_output=True, text=True, timeout=60
    )
    expect(done.returncode == 0, f"{command} exits with {done.returncode}: {done.stderr}")


def write_retries(connection):
    """Commands with a session and with a token, and their replies."""
    session = connection.call("KV.SESSION", "NEW", "TTL", 86_400)
    commands = [
        ["KV.ONCE", session, 1, "INCR", "session"],
        ["KV.IDEM", "stored-token", "PX", 3_600_000, "INCR", "token"],
    ]
    return [[command, connection.call(*command)] for command in commands]


def take_snapshots(cluster):
    for member in cluster.members:
        for group in (0, *(group.id for group in cluster.groups())):
            with member.connect(TIMEOUT) as connection:
                connection.call("KV.GROUP", "SELECT", group)
                connection.call("KV.SNAPSHOT")


def pack(name, folder, expected):
    (folder / "expected.json").write_text(json.dumps(expected, indent=1, sort_keys=True))

    def anonymous(entry):
        entry.uid, entry.gid, entry.uname, entry.gname = 0, 0, "", ""
        return entry

    target = FIXTURES / f"{name}.tar.xz"
    with tarfile.open(target, "w:xz") as archive:
        for path in sorted(folder.iterdir()):
            if not path.name.startswith("kvd-"):
                archive.add(path, path.name, filter=anonymous)
    say(f"wrote {target.name}: {len(expected['keys'])} keys, {target.stat().st_size:,} bytes")


def unpack(fixture, folder):
    """Returns what the release answered about the data."""
    subprocess.run(["tar", "-xJf", fixture, "-C", folder], check=True)
    return json.loads((folder / "expected.json").read_text())


def start(cluster, members):
    for member in members:
        # Cluster time continues from the stored log, so sessions and tokens have not expired.
        member.environment |= {"KVD_CLOCK_JUMP_LIMIT": "0"}
        member.start()
    for member in members:
        member.wait_ready(30)
    return cluster.leader()


def expect_same(found, expected):
    for key in sorted(found.keys() | expected.keys()):
        has, had = (str(keys.get(key)) for keys in (found, expected))
        expect(has == had, f"key {key!r} is {has[:200]}, and was {had[:200]}")


def compare(member, expected):
    with member.connect() as connection:
        compare_through(connection, expected)


def compare_through(connection, expected, databases=16):
    for command, reply in expected["retries"]:
        again = connection.call(*command)
        expect(again == reply, f"the retry {command} is answered {again}, not {reply}")
    expect_same(sets.read_all(connection, databases), expected["keys"])
    if "details" in expected:
        expect_same(sets.read_details(connection), expected["details"])
    if "searches" in expected:
        expect_same(sets.search(connection, TAGS), expected["searches"])
    if "users" not in expected:
        return
    users = sets.text(connection.call("ACL", "LIST"))
    expect(users == expected["users"], f"the users are {users}")
    digest = hashlib.sha1(sets.SCRIPT.encode()).hexdigest()
    expect(connection.call("EVALSHA", digest, 0, "x") == b"script x", "the script is gone")
    for tag in TAGS:
        reply = connection.call("FCALL", tag, 0, "!")
        expect(reply == f"{tag}!".encode(), f"function {tag} returns {reply}")
    for tag in TAGS:
        connection.call("AUTH", tag, f"password-{tag}")


def start_upgraded(cluster, expected):
    """Starts all members; the leader."""
    # The others elect a leader first, so that the uncommitted entry is overwritten.
    last = cluster.members[expected["uncommitted"] - 1]
    start(cluster, [member for member in cluster.members if member is not last])
    return wait_upgraded(cluster, start(cluster, [last]))


def wait_upgraded(cluster, leader):
    """Waits until the newest machine version is active; the leader."""
    newest = leader.info()["raft_machine_versions"].split("-")[-1]
    wait_until(
        f"machine version {newest}",
        lambda: all(m.status().get("raft_machine_version") == newest for m in cluster.members),
        10,
    )
    return leader
