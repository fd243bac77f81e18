# SPDX-License-Identifier: Apache-2.0
"""Archives and standbys that earlier releases wrote open with all their data, and continue.

The fixtures are in Tests/Process/operations/stored_data/regions. Each holds a primary, its archive,
and a standby that lacks the last write. Commits e80da516 and 5dc453d2 wrote those of 0.3.0 and
0.4.0.
To add those of a release:

    KVD_BIN=FOLDER python3 Tests/Process/operations/stored_regions.py --write RELEASE
"""

# [test]
# topic = "operations"
# tier = "change"
# needs = ["binaries", "fixed-ports"]
# seconds = 30
# cores = 0.5
# settings = ["io-threads"]
# no_sharded_setting = "every run opens both sharded and unsharded fixtures"

import argparse
import shutil
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import _harness  # noqa: F401
import stored_data_sets as sets
from archives import Archive, eventually
from cluster import require_free
from regions import Region
from script import run, say
from sharded import TIMEOUT, expect_equal, pipeline
from stored_clusters import (
    FIXTURES,
    PEER_PORTS,
    TAGS,
    WITH_STOPPED_SCRIPT,
    WITHOUT_FILTERS,
    compare_through,
    pack,
    start,
    take_snapshots,
    unpack,
    wait_upgraded,
    write_retries,
)

RELEASES = ("0.3.0", "0.4.0")
#: The number of groups, by the suffix of the fixture's name.
KINDS = {"": 1, "-sharded": 2}
#: Those of the primary and of the standby.
CLIENT_PORTS = (14704, 14705)

Expected = dict[str, Any]


def stored_region(folder: Path, side: int, groups: int, **settings: object) -> Region:
    """One node with the addresses that are in the stored data."""
    folder.mkdir(exist_ok=True)
    region = Region(1, groups, folder, election_timeout=300, **settings)
    ports = CLIENT_PORTS[side], PEER_PORTS[side]
    require_free(ports)
    region.members[0].client_port, region.members[0].peer_port = ports
    region.introduce()
    return region


def primary_of(archive: Archive, groups: int) -> Region:
    return stored_region(archive.folder / "primary", 0, groups, archive=archive.url)


def standby_in(folder: Path) -> Region:
    return stored_region(folder, 1, 1, standby_of=f"127.0.0.1:{CLIENT_PORTS[0]}")


def wait_archived(archive: Archive, primary: Region) -> str:
    """Returns a restorable time after all writes. A stored cluster's clock is not the machine's."""
    seconds = int(primary.call("TIME")[0]) + 1
    moment = datetime.fromtimestamp(seconds, UTC).strftime("%Y-%m-%dT%H:%M:%S.000Z")

    def is_archived() -> bool:
        primary.call("DEL", "nothing")
        return any(part["to"] > moment for part in archive.ranges())

    eventually("the archive has caught up", is_archived)
    return moment


def compact(region: Region) -> bool:
    """Writes to every group and takes snapshots. True once no log has its first segment."""
    region.call("DEL", *(f"nothing:{number}" for number in range(16)))
    region.call("ACL", "SETUSER", "default", "on")
    take_snapshots(region)
    return not any(region.folder.rglob("wal/0000000000000001.log"))


def write_fixture(release: str, kind: str, archive: Archive) -> None:
    """The standby gets the first half of the data in a snapshot, and the rest from the log."""
    groups = KINDS[kind]
    databases, adapt = (16, iter) if groups == 1 else (1, sets.for_shards)
    with (
        primary_of(archive, groups) as primary,
        standby_in(archive.folder / "standby") as standby,
    ):
        # The archive begins after a compaction, so that its snapshot has data too.
        variables = primary.members[0].environment
        del variables["KVD_ARCHIVE"]
        with primary.start().proxy() as proxy:
            sets.pipeline(proxy, list(adapt(sets.STRINGS)))
            proxy.call("SCRIPT", "LOAD", sets.SCRIPT)
            pipeline(proxy, [*adapt(sets.collections(TAGS[0])), *newer_types(release, TAGS[0])])
        # A restart closes the log segments, so that they can be deleted.
        primary.end()
        primary.start()
        eventually("the logs are compacted", lambda: compact(primary))
        primary.end()
        variables["KVD_ARCHIVE"] = archive.url
        wait_archived(archive, primary.start())
        standby.start().wait_for(primary)
        with primary.proxy() as proxy:
            pipeline(proxy, [*adapt(sets.collections(TAGS[1])), *newer_types(release, TAGS[1])])
            pipeline(proxy, sets.CHANGES)
            if release == WITH_STOPPED_SCRIPT:
                sets.write_stopped_script(proxy)
            expected = {
                "databases": databases,
                "retries": write_retries(proxy),
                "keys": sets.read_all(proxy, databases),
                "details": sets.read_details(proxy),
                "searches": sets.search(proxy, TAGS),
                "users": sets.text(proxy.call("ACL", "LIST")),
                "time": wait_archived(archive, primary),
            }
        standby.wait_for(primary)
        standby.end()
        primary.call("SET", "late", 1)
        wait_archived(archive, primary)
    for log in archive.folder.glob("*/kvd-*"):
        log.unlink()
    pack(f"regions/{release}{kind}", archive.folder, expected)


def newer_types(release: str, tag: str) -> list[list[object]]:
    filters = [] if release in WITHOUT_FILTERS else sets.filters(tag)
    return sets.newer_data(tag) + sets.documents(tag) + filters


def compare(region: Region, expected: Expected, *later_keys: str) -> None:
    wait_upgraded(region, region.leader(TIMEOUT))
    for tag in TAGS:
        for kind in ("docs", "goods"):
            # This waits until every group serves, and has built the index.
            region.call("FT.SEARCH", f"{tag}-{kind}", "tea")
    keys = expected["keys"] | {f"0 {key}": ["string", "1", -1] for key in later_keys}
    with region.proxy() as proxy:
        compare_through(proxy, expected | {"keys": keys}, expected["databases"])


def check_restore(archive: Archive, point: list[str], expected: Expected, *later_keys: str) -> None:
    with Region(1, groups=1, election_timeout=300) as region:
        archive.ask("restore", *point, "--data-dir", region.members[0].data)
        start(region, region.members)
        compare(region, expected, *later_keys)


def check_promotion(folder: Path, expected: Expected) -> None:
    """The primary is down, so the data can come only from the standby's own directory."""
    with standby_in(shutil.copytree(folder / "standby", folder / "promoted")) as standby:
        start(standby, standby.members)
        standby.promote()
        compare(standby, expected)


def check_continuation(archive: Archive, groups: int, expected: Expected) -> None:
    """The upgraded primary extends its archive, and switches over to the upgraded standby."""
    with (
        primary_of(archive, groups) as primary,
        standby_in(archive.folder / "standby") as standby,
    ):
        for region in (standby, primary):
            start(region, region.members)
        compare(primary, expected, "late")
        primary.call("SET", "upgraded", 1)
        wait_archived(archive, primary)
        expect_equal(len(archive.ranges()), 1, "the number of restorable ranges")
        check_restore(archive, [], expected, "late", "upgraded")
        standby.wait_for(primary)
        standby.wait_verified()
        primary.yield_to(standby)
        compare(standby, expected, "late", "upgraded")


def check_fixture(release: str, kind: str, archive: Archive) -> None:
    expected = unpack(FIXTURES / f"regions/{release}{kind}.tar.xz", archive.folder)
    archive.ask("verify")
    check_restore(archive, ["--to-time", expected["time"]], expected)
    check_promotion(archive.folder, expected)
    check_continuation(archive, KINDS[kind], expected)
    say(f"{release}{kind}: {len(expected['keys'])} keys are the same (an archive, a standby)")


def body(options: argparse.Namespace) -> None:
    action = write_fixture if options.write else check_fixture
    for release in [options.write] if options.write else RELEASES:
        for kind in KINDS:
            with Archive() as archive:
                action(release, kind, archive)


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--write", choices=RELEASES, help="write the fixtures of this release")


if __name__ == "__main__":
    run(__doc__.splitlines()[0], body, add_options)
