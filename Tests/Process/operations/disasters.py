# SPDX-License-Identifier: Apache-2.0
"""Recovery, restore, backup and repair lose nothing, on real files and processes.

strace kills `kvd recover` and the migration at each of their renames and syncs.
"""

# [test]
# topic = "operations"
# tier = "nightly"
# needs = ["binaries", "fixed-ports"]
# seconds = 20
# cores = 0.5
# settings = ["io-threads"]
# no_sharded_setting = "it recovers members in place, which a sharded node cannot do"

import itertools
import json
import re
import shutil
import subprocess

import _harness  # noqa: F401
import environment
import stored_clusters
import stored_data_sets as sets
import wire
from cluster import Cluster, binary, expect, free_ports, wait_until
from script import run, say
from stored_clusters import succeed

environment.require_tools("strace")

SMALL_SEGMENTS = {"KVD_SNAPSHOT_LOG": "1mi"}


def fill(member, count, size=10):
    with member.connect(30) as connection:
        for start in range(0, count, 50):
            commands = [["SET", f"key:{n}", "v" * size] for n in range(start, start + 50)]
            expect(set(sets.pipeline(connection, commands)) == {"OK"}, "a write is refused")


def take_snapshot(member):
    applied = int(member.info()["raft_applied_index"])
    with member.connect() as connection:
        connection.call("KV.SNAPSHOT")
    wait_until("a snapshot", lambda: int(member.info()["raft_snapshot_index"]) >= applied, 30)


def flip(path, offset):
    content = bytearray(path.read_bytes())
    content[offset] ^= 1
    path.write_bytes(content)


def killer(call, number):
    return ["strace", "-D", "-f", "-qq", "-o", "/dev/null", f"--trace={call}"] + [
        f"--inject={call}:signal=KILL:when={number}"
    ]


def recover(data):
    return [binary("kvd"), "recover", "--yes", "--data-dir", str(data)]


def count_keys(data):
    """The number of keys in a cluster that starts from a recovered directory."""
    with Cluster(size=1) as cluster:
        cluster.members[0].data = data
        with cluster.start(30).leader().connect() as connection:
            return connection.call("DBSIZE")


def killed_recovery():
    with Cluster(size=1) as cluster:
        member = cluster.members[0]
        member.environment = SMALL_SEGMENTS
        cluster.start()
        fill(member, 1000, size=6000)
        take_snapshot(member)
        member.kill()
        for older in sorted(member.data.glob("snapshots/*.state"))[:-1]:
            older.unlink()
        kills = 0
        for call in ("/^rename", "fdatasync", "fsync"):
            for number in itertools.count(1):
                data = shutil.copytree(member.data, cluster.folder / "copy")
                first = subprocess.run(
                    [*killer(call, number), *recover(data)], check=False, capture_output=True
                )
                succeed(*recover(data))
                keys = count_keys(data)
                expect(keys == 1000, f"killed at {call} {number}: {keys} of 1000 keys")
                shutil.rmtree(data)
                if first.returncode == 0:
                    break
                expect(first.returncode == -9, f"recover fails: {first.stderr}")
                kills += 1
        expect(kills > 10, f"only {kills} kills have hit")
        say(f"kvd recover killed at {kills} points and run again: all 1000 keys each time")


def killed_migration():
    with Cluster(size=1) as scratch:
        folder = scratch.folder
        fixture = stored_clusters.FIXTURES / f"{stored_clusters.FIRST_RELEASE}.tar.xz"
        subprocess.run(["tar", "-xJf", fixture, "-C", folder], check=True)
        expected = json.loads((folder / "expected.json").read_text())
        with stored_clusters.stored_cluster(folder) as cluster:
            kills = 0
            for member in cluster.members:
                # Each start gets one rename further: the segments, then the identity.
                paths = [f"-P{member.data / name}" for name in ("wal/next", "identity.tmp")]
                member.command = [*killer("/^rename", 2), *paths, binary("kvd")]
                while (member.data / "identity").read_bytes()[12] == 2:
                    member.start()
                    expect(member.wait(30) == -9, f"kvd was not killed: {member.tail(1)}")
                    kills += 1
                member.command = [binary("kvd")]
            stored_clusters.compare(stored_clusters.start_upgraded(cluster, expected), expected)
        say(f"the migration killed {kills} times: all {len(expected['keys'])} keys")


def damaged_header():
    with Cluster(size=1) as cluster:
        member = cluster.members[0]
        for count in (1000, 2000, 3000, 4000):
            cluster.start()
            fill(member, count)
            member.terminate()
        flip(sorted(member.data.glob("wal/*.log"))[-2], 60)
        succeed(*recover(member.data))
        keys = count_keys(member.data)
        expect(keys == 4000, f"{keys} of 4000 keys")
        say("kvd recover with a damaged segment header: all 4000 keys")


def restored_twice():
    with Cluster(size=1) as old:
        endpoint = f"127.0.0.1:{old.start().leader().client_port}"
        fill(old.leader(), 50)
        backup = old.folder / "backup.kvd"
        succeed(binary("kvcli"), "--endpoints", endpoint, "snapshot", "save", backup)
        outlived = None
        for _ in range(2):
            with Cluster(size=1) as new:
                data = new.members[0].data
                succeed(binary("kvcli"), "snapshot", "restore", backup, "--data-dir", data)
                with new.start().leader().connect() as connection:
                    session = connection.call("KV.SESSION", "NEW")
                    if outlived:
                        connection.send("KV.ONCE", outlived, 1, "SET", "a", "old client")
                        reply = connection.receive()
                        expect(isinstance(reply, wire.ReplyError), "the old session is accepted")
                    connection.call("KV.ONCE", session, 1, "SET", "a", "new client")
                    expect(connection.call("GET", "a") == b"new client", "a write is lost")
                outlived = session
        say("one backup restored twice: the first cluster's session means nothing to the second")


def concurrent_saves():
    with Cluster(size=1) as cluster:
        member = cluster.start().leader()
        fill(member, 1000, size=6000)
        save = [binary("kvcli"), "--endpoints", f"127.0.0.1:{member.client_port}"]
        save += ["--timeout", "60", "snapshot", "save"]
        for name, target in (("file", ["file/one.kvd"]), ("folder", ["folder", "--keep", "1"])):
            (cluster.folder / name).mkdir()
            savers = [
                subprocess.Popen([*save, *target], cwd=cluster.folder, stdout=subprocess.DEVNULL)
                for _ in range(4)
            ]
            codes = [saver.wait(120) for saver in savers]
            files = list((cluster.folder / name).iterdir())
            expect(codes == [0] * 4 and len(files) == 1, f"to a {name}: {codes}, {files}")
            succeed(binary("kvcli"), "snapshot", "status", files[0])
        say("four saves at once, to a file and to a folder: one intact backup each")


def new_directories():
    with Cluster(size=1) as cluster:
        member = cluster.start().leader()
        top = cluster.folder.resolve()
        endpoint = ["--endpoints", f"127.0.0.1:{member.client_port}"]
        for parent, command in (
            ("saved", [*endpoint, "snapshot", "save", f"{top}/saved/a/b/"]),
            ("new", ["snapshot", "restore", f"{top}/saved/a/b/", "--data-dir", f"{top}/new/a/b"]),
        ):
            trace = top / "trace"
            succeed("strace", "-fy", "--trace=fsync", "-o", trace, binary("kvcli"), *command)
            synced = set(re.findall(r"fsync\(\d+<([^>]*)>", trace.read_text()))
            needed = {str(top / path) for path in (".", parent, f"{parent}/a", f"{parent}/a/b")}
            expect(needed <= synced, f"not synced: {sorted(needed - synced)}")
        say("new directories are synced together with their new parents")


def damage_snapshots(member):
    """Stops a member whose log is compacted, and damages all its snapshots."""
    for _ in range(3):
        fill(member, 500, size=6000)
        take_snapshot(member)
    expect(member.terminate() == 0, f"member {member.id} does not stop cleanly")
    expect(not any(member.data.glob("wal/*0001.log")), "the log was never compacted")
    for snapshot in member.data.glob("snapshots/*.state"):
        flip(snapshot, 1000)


def lone_member():
    with Cluster(size=1) as cluster:
        member = cluster.members[0]
        member.environment = SMALL_SEGMENTS
        damage_snapshots(cluster.start().leader())
        snapshots = sorted(member.data.glob("snapshots/*"))
        member.start()
        expect(member.wait(20) == 3, f"it does not exit with 3: {member.tail(1)}")
        expect(sorted(member.data.glob("snapshots/*")) == snapshots, "its snapshots are touched")
        say("a member without peers reports its damaged snapshots, and keeps them")


def grown_cluster():
    with Cluster(size=1) as cluster:
        first = cluster.members[0]
        first.environment = SMALL_SEGMENTS
        cluster.start().end()
        succeed(*recover(first.data))
        cluster.start()
        for _ in range(2):
            member = cluster.newcomer(*free_ports(2))
            member.start()
            member.wait_ready(30)
        wait_until("three voters", lambda: first.status().get("raft_voters") == "1,2,3", 30)
        damage_snapshots(first)
        first.start()
        first.wait_ready(60)
        cluster.wait_equal()
        say("a cluster grown from one member repairs that member's snapshots from a peer")


SCENARIOS = {
    scenario.__name__: scenario
    for scenario in (
        killed_recovery,
        killed_migration,
        damaged_header,
        restored_twice,
        concurrent_saves,
        new_directories,
        lone_member,
        grown_cluster,
    )
}


def body(options):
    for name in options.scenarios or SCENARIOS:
        SCENARIOS[name]()


def options(parser):
    parser.add_argument("scenarios", nargs="*", help=f"some of: {', '.join(SCENARIOS)}")


if __name__ == "__main__":
    run(__doc__.splitlines()[0], body, options, limit=600)
