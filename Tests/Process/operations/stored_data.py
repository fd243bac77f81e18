# SPDX-License-Identifier: Apache-2.0
"""Data directories and backups that earlier releases wrote open with all their data.

The fixtures are in Tests/Process/operations/stored_data. Each holds the directories of three members and
what the release itself answered about its data. Commits e80da516 and 5dc453d2 wrote those of
0.3.0 and 0.4.0.
To add those of a release:

    python3 Tests/Process/operations/stored_data.py --write RELEASE --binaries FOLDER
"""

# [test]
# topic = "operations"
# tier = "change"
# needs = ["binaries", "fixed-ports"]
# seconds = 35
# cores = 0.5
# settings = ["io-threads"]
# no_sharded_setting = "every run opens both sharded and unsharded fixtures"

import shutil
import tempfile
from functools import partial
from pathlib import Path

import _harness  # noqa: F401
import stored_data_sets as sets
from cluster import Cluster, binary, expect, wait_until
from script import run, say
from sharded import TIMEOUT, Sharded, pipeline
from stored_clusters import (
    FIRST_RELEASE,
    FIXTURES,
    TAGS,
    WITH_STOPPED_SCRIPT,
    WITHOUT_FILTERS,
    compare,
    compare_through,
    pack,
    start,
    start_upgraded,
    stored_cluster,
    succeed,
    take_snapshots,
    unpack,
    use_stored_addresses,
    wait_upgraded,
    with_settings,
    write_retries,
)

#: These have only a plain fixture. Later releases also have a resident and a sharded one.
EARLY_RELEASES = (FIRST_RELEASE, "ff76d86")
WITHOUT_DOCUMENTS = (*EARLY_RELEASES, "762ec3ee")
REQUIRED = (
    *EARLY_RELEASES,
    *(
        name + kind
        for name in ("762ec3ee", "0.3.0", "0.4.0")
        for kind in ("", "-resident", "-sharded")
    ),
)
#: Without a value cache, every value goes to a value file.
RESIDENT = {"KVD_RESIDENT_MEMORY": "128mi", "KVD_VALUE_CACHE": "0"}
MANIFEST_HEADER = b"RaftSnap\3\0\0\0"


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


def cold_bytes(member):
    return int(member.info("memory")["cold_value_bytes"])


def save_backup(binaries, member, folder):
    address = f"127.0.0.1:{member.client_port}"
    succeed(binaries / "kvcli", "--endpoints", address, "snapshot", "save", folder / "backup.kvd")


def write_fixture(release, binaries, folder, settings):
    """Leaves one member behind, one with an uncommitted entry, and one with a torn write."""
    is_first = release == FIRST_RELEASE
    is_early = release in EARLY_RELEASES
    with stored_cluster(folder, settings) as cluster:
        for member in cluster.members:
            member.command = [str(binaries / "kvd")]
            if is_first:
                as_first_release(member)
        with cluster.start().leader().connect() as connection:
            sets.pipeline(connection, sets.STRINGS)
            if not is_first:
                sets.pipeline(connection, sets.collections(TAGS[0]))
                connection.call("SCRIPT", "LOAD", sets.SCRIPT)
            if not is_early:
                pipeline(connection, sets.newer_data(TAGS[0]))
            if release not in WITHOUT_DOCUMENTS:
                pipeline(connection, sets.documents(TAGS[0]))
            if release not in WITHOUT_FILTERS:
                pipeline(connection, sets.filters(TAGS[0]))
        cluster.wait_caught_up()
        for member in cluster.members if settings else []:
            wait_until("cold values", lambda m=member: cold_bytes(m) > 300_000, TIMEOUT)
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
            if not is_early:
                pipeline(connection, sets.newer_data(TAGS[1]) + sets.CHANGES)
            expected = {"retries": write_retries(connection), "uncommitted": leader.id}
            if release not in WITHOUT_DOCUMENTS:
                pipeline(connection, sets.documents(TAGS[1]))
                expected["searches"] = sets.search(connection, TAGS)
            if release not in WITHOUT_FILTERS:
                pipeline(connection, sets.filters(TAGS[1]))
            if release == WITH_STOPPED_SCRIPT:
                sets.write_stopped_script(connection)
            expected["keys"] = (sets.read_strings if is_first else sets.read_all)(connection)
            if not is_first:
                expected["users"] = sets.text(connection.call("ACL", "LIST"))
                save_backup(binaries, leader, folder)
            if not is_early:
                expected["details"] = sets.read_details(connection)
            torn.kill()
            connection.send("SET", "uncommitted", "never acknowledged")
            log = max(leader.data.glob("wal/*.log"))
            wait_until("the entry is logged", lambda: b"never acknowledged" in log.read_bytes(), 5)
            leader.kill()
        tear_tail(torn)
    pack(f"{release}-resident" if settings else release, folder, expected)


def write_sharded_fixture(release, binaries, folder):
    """Has a slot move in the snapshots and one in the logs, and leaves one node behind."""
    with use_stored_addresses(Sharded(groups=2, folder=folder)) as cluster:
        for member in cluster.members:
            member.command = [str(binaries / "kvd")]
        with cluster.start().proxy() as proxy:
            sets.pipeline(proxy, list(sets.for_shards(sets.STRINGS)))
            proxy.call("SCRIPT", "LOAD", sets.SCRIPT)
            for tag in TAGS:
                pipeline(proxy, [*sets.for_shards(sets.collections(tag)), *sets.newer_data(tag)])
                if release not in WITHOUT_DOCUMENTS:
                    pipeline(proxy, sets.documents(tag))
                if release not in WITHOUT_FILTERS:
                    pipeline(proxy, sets.filters(tag) + sets.other_databases(tag))
                source = cluster.owner(f"{tag}:events")
                cluster.move(
                    f"{tag}:events", next(g for g in cluster.groups() if g.id != source.id)
                )
                if tag == TAGS[0]:
                    take_snapshots(cluster)
            cluster.members[2].kill()
            wait_until(
                "new leaders", lambda: {g.leader for g in cluster.groups()} <= {1, 2}, TIMEOUT
            )
            cluster.leader()
            pipeline(proxy, sets.CHANGES)
            if release == WITH_STOPPED_SCRIPT:
                sets.write_stopped_script(proxy)
            databases = 1 if release in WITHOUT_FILTERS else 16
            expected = {
                "databases": databases,
                "retries": write_retries(proxy),
                "keys": sets.read_all(proxy, databases),
                "details": sets.read_details(proxy),
                "users": sets.text(proxy.call("ACL", "LIST")),
                "slots": slots(cluster),
            }
            if release not in WITHOUT_DOCUMENTS:
                expected["searches"] = sets.search(proxy, TAGS)
        save_backup(binaries, cluster.members[0], folder)
    pack(f"{release}-sharded", folder, expected)


def slots(cluster):
    return [[group.id, group.slots] for group in cluster.groups()]


# Opening one.


def check_directories(folder, expected, settings):
    with stored_cluster(folder, settings) as cluster:
        compare(start_upgraded(cluster, expected), expected)
        cluster.wait_equal()
        cluster.end()
        start(cluster, cluster.members)
        for member in cluster.members:
            compare(member, expected)
        cluster.wait_equal()


def restore(backup, cluster):
    for member in cluster.members:
        succeed(binary("kvcli"), "snapshot", "restore", backup, "--data-dir", member.data)


def check_backup(backup, expected, settings):
    with with_settings(Cluster(), settings) as cluster:
        restore(backup, cluster)
        compare(wait_upgraded(cluster, start(cluster, cluster.members)), expected)
        cluster.wait_equal()


def check_recovery(directory, expected):
    """`kvd recover` also applies the entry that was never committed."""
    keys = expected["keys"] | {"0 uncommitted": ["string", "never acknowledged", -1]}
    with Cluster(size=1) as cluster:
        data = shutil.copytree(directory, cluster.members[0].data)
        succeed(binary("kvd"), "recover", "--yes", "--data-dir", data)
        compare(wait_upgraded(cluster, start(cluster, cluster.members)), expected | {"keys": keys})


def compare_sharded(cluster, expected):
    wait_upgraded(cluster, start(cluster, cluster.members))
    cluster.settle()
    expect(slots(cluster) == expected["slots"], f"the groups have the slots {slots(cluster)}")
    with cluster.proxy() as proxy:
        compare_through(proxy, expected, expected.get("databases", 1))
    cluster.wait_replicas_equal()


def check_sharded(folder, expected):
    with use_stored_addresses(Sharded(groups=2, folder=folder)) as cluster:
        for _ in ("after the upgrade", "after a restart"):
            compare_sharded(cluster, expected)
            cluster.end()
    with Sharded(groups=1) as cluster:
        restore(folder / "backup.kvd", cluster)
        compare_sharded(cluster, expected)
    return "three nodes, a backup"


def require_value_files(folder):
    """Each member must need its value files: its newest snapshot is a manifest without values."""
    for data in folder.glob("data-*"):
        snapshot = max(data.glob("snapshots/*.state")).read_bytes()
        values = b"".join(path.read_bytes() for path in data.glob("values/*.values"))
        sample = b"0123456789" * 10
        is_cold = sample in values and sample not in snapshot
        expect(snapshot.startswith(MANIFEST_HEADER) and is_cold, f"{data.name} has no cold values")


def check_unsharded(folder, expected, settings):
    if settings:
        require_value_files(folder)
    check_recovery(folder / f"data-{expected['uncommitted']}", expected)
    check_directories(folder, expected, settings)
    checked = "three directories, kvd recover"
    if (folder / "backup.kvd").exists():
        check_backup(folder / "backup.kvd", expected, settings)
        checked += ", a backup"
    return checked


def check_fixture(fixture, folder):
    expected = unpack(fixture, folder)
    if "-sharded" in fixture.name:
        checked = check_sharded(folder, expected)
    else:
        checked = check_unsharded(folder, expected, RESIDENT if "-resident" in fixture.name else {})
    say(f"{fixture.name}: {len(expected['keys'])} keys are the same ({checked})")


def body(options):
    if options.write:
        expect(options.binaries, "--write needs --binaries")
        writers = [partial(write_fixture, settings={})]
        if options.write not in EARLY_RELEASES:
            writers += [partial(write_fixture, settings=RESIDENT), write_sharded_fixture]
        for write in writers:
            with tempfile.TemporaryDirectory(prefix="kvd-stored-") as folder:
                write(options.write, options.binaries.resolve(), Path(folder))
        return
    for name in REQUIRED:
        expect((FIXTURES / f"{name}.tar.xz").exists(), f"{name} is missing from {FIXTURES}")
    for fixture in sorted(FIXTURES.glob(f"{options.only or '*'}.tar.xz")):
        with tempfile.TemporaryDirectory(prefix="kvd-stored-") as folder:
            check_fixture(fixture, Path(folder))


def options(parser):
    parser.add_argument("--only", choices=REQUIRED, help="check only this fixture")
    parser.add_argument("--write", metavar="RELEASE", help="write the fixtures of this release")
    parser.add_argument("--binaries", type=Path, help="the folder with its kvd and kvcli")


if __name__ == "__main__":
    run(__doc__.splitlines()[0], body, options, limit=400)
