# SPDX-License-Identifier: Apache-2.0
"""Data directories and backups that earlier releases wrote open with all their data.

The fixtures are in Tests/Cluster/stored_data. Each holds the directories of three members and
what the release itself answered about its data. To add one for a release:

    python3 Tests/Cluster/stored_data.py --write COMMIT --binaries FOLDER
"""

import hashlib
import json
import shutil
import subprocess
import tarfile
import tempfile
from pathlib import Path

import stored_data_sets as sets
from cluster import Cluster, binary, expect, require_free, wait_until
from script import run, say

FIXTURES = Path(__file__).parent / "stored_data"
FIRST_RELEASE = "79f2fa9"
#: Peer addresses are part of the stored data. These are below the range of `free_ports`.
PEER_PORTS = (14701, 14702, 14703)
TAGS = ("snapshotted", "logged")


def stored_cluster(folder):
    return use_stored_addresses(Cluster(folder=folder))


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


# Writing a fixture.


def as_first_release(member):
    """79f2fa9 has no HTTP server."""
    arguments = member.arguments()[:-2]
    member.arguments = lambda: arguments


def tear_tail(member):
    """Appends the first part of a batch to the log, as a power cut may leave it."""
    path = max(member.data.glob("wal/*.log"))
    content = bytearray(path.read_bytes())
    end = -(-len(content.rstrip(b"\0")) // 512) * 512
    content[end : end + 200] = content[512:712]
    path.write_bytes(content)


def write_retries(connection):
    """Commands with a session and with a token, and their replies."""
    session = connection.call("KV.SESSION", "NEW", "TTL", 86_400)
    commands = [
        ["KV.ONCE", session, 1, "INCR", "session"],
        ["KV.IDEM", "stored-token", "PX", 3_600_000, "INCR", "token"],
    ]
    return [[command, connection.call(*command)] for command in commands]


def write_fixture(release, binaries, folder):
    """Leaves one member behind, one with an uncommitted entry, and one with a torn write."""
    is_first = release == FIRST_RELEASE
    with stored_cluster(folder) as cluster:
        for member in cluster.members:
            member.command = [str(binaries / "kvd")]
            if is_first:
                as_first_release(member)
        with cluster.start().leader().connect() as connection:
            sets.pipeline(connection, sets.STRINGS)
            if not is_first:
                sets.pipeline(connection, sets.collections(TAGS[0]))
                connection.call("SCRIPT", "LOAD", sets.SCRIPT)
        cluster.wait_caught_up()
        for member in [] if is_first else cluster.members:
            with member.connect() as connection:
                connection.call("KV.SNAPSHOT")
            wait_until("a snapshot", lambda m=member: any(m.data.glob("snapshots/*.state")), 10)
        cluster.end()
        leader = cluster.start().leader()
        behind, torn = cluster.followers()
        behind.kill()
        with leader.connect() as connection:
            connection.call("SET", "late", "written without one member")
            if not is_first:
                sets.pipeline(connection, sets.collections(TAGS[1]))
            expected = {"retries": write_retries(connection), "uncommitted": leader.id}
            expected["keys"] = (sets.read_strings if is_first else sets.read_all)(connection)
            if not is_first:
                expected["users"] = sets.text(connection.call("ACL", "LIST"))
                address = f"127.0.0.1:{leader.client_port}"
                backup = folder / "backup.kvd"
                succeed(binaries / "kvcli", "--endpoints", address, "snapshot", "save", backup)
            torn.kill()
            connection.send("SET", "uncommitted", "never acknowledged")
            log = max(leader.data.glob("wal/*.log"))
            wait_until("the entry is logged", lambda: b"never acknowledged" in log.read_bytes(), 5)
            leader.kill()
        tear_tail(torn)
    (folder / "expected.json").write_text(json.dumps(expected, indent=1, sort_keys=True))

    def anonymous(entry):
        entry.uid, entry.gid, entry.uname, entry.gname = 0, 0, "", ""
        return entry

    target = FIXTURES / f"{release}.tar.xz"
    with tarfile.open(target, "w:xz") as archive:
        for path in sorted(folder.iterdir()):
            if not path.name.startswith("kvd-"):
                archive.add(path, path.name, filter=anonymous)
    say(f"wrote {target.name}: {len(expected['keys'])} keys, {target.stat().st_size:,} bytes")


# Opening one.


def start(cluster, members):
    for member in members:
        # Cluster time continues from the stored log, so sessions and tokens have not expired.
        member.environment |= {"KVD_CLOCK_JUMP_LIMIT": "0"}
        member.start()
    for member in members:
        member.wait_ready(30)
    return cluster.leader()


def compare(member, expected):
    with member.connect() as connection:
        compare_through(connection, expected)


def compare_through(connection, expected, databases=16):
    for command, reply in expected["retries"]:
        again = connection.call(*command)
        expect(again == reply, f"the retry {command} is answered {again}, not {reply}")
    found = sets.read_all(connection, databases)
    for key in sorted(found.keys() | expected["keys"].keys()):
        has, had = (str(keys.get(key)) for keys in (found, expected["keys"]))
        expect(has == had, f"key {key!r} is {has[:200]}, and was {had[:200]}")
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


def check_directories(folder, expected):
    with stored_cluster(folder) as cluster:
        compare(start_upgraded(cluster, expected), expected)
        cluster.wait_equal()
        cluster.end()
        start(cluster, cluster.members)
        for member in cluster.members:
            compare(member, expected)
        cluster.wait_equal()


def check_backup(backup, expected):
    with Cluster() as cluster:
        for member in cluster.members:
            succeed(binary("kvcli"), "snapshot", "restore", backup, "--data-dir", member.data)
        compare(wait_upgraded(cluster, start(cluster, cluster.members)), expected)
        cluster.wait_equal()


def check_recovery(directory, expected):
    """`kvd recover` also applies the entry that was never committed."""
    keys = expected["keys"] | {"0 uncommitted": ["string", "never acknowledged", -1]}
    with Cluster(size=1) as cluster:
        data = shutil.copytree(directory, cluster.members[0].data)
        succeed(binary("kvd"), "recover", "--yes", "--data-dir", data)
        compare(wait_upgraded(cluster, start(cluster, cluster.members)), expected | {"keys": keys})


def check_fixture(fixture, folder):
    subprocess.run(["tar", "-xJf", fixture, "-C", folder], check=True)
    expected = json.loads((folder / "expected.json").read_text())
    check_recovery(folder / f"data-{expected['uncommitted']}", expected)
    check_directories(folder, expected)
    checked = "three directories, kvd recover"
    if (folder / "backup.kvd").exists():
        check_backup(folder / "backup.kvd", expected)
        checked += ", a backup"
    say(f"{fixture.name}: {len(expected['keys'])} keys are the same ({checked})")


def body(options):
    if options.write:
        expect(options.binaries, "--write needs --binaries")
        with tempfile.TemporaryDirectory(prefix="kvd-stored-") as folder:
            write_fixture(options.write, options.binaries.resolve(), Path(folder))
        return
    fixtures = sorted(FIXTURES.glob("*.tar.xz"))
    expect(len(fixtures) >= 2, f"fixtures are missing from {FIXTURES}")
    for fixture in fixtures:
        with tempfile.TemporaryDirectory(prefix="kvd-stored-") as folder:
            check_fixture(fixture, Path(folder))


def options(parser):
    parser.add_argument("--write", metavar="COMMIT", help="write the fixture of this release")
    parser.add_argument("--binaries", type=Path, help="the folder with its kvd and kvcli")


if __name__ == "__main__":
    run(__doc__.splitlines()[0], body, options, limit=180)
