# SPDX-License-Identifier: Apache-2.0
"""The files that earlier releases wrote for a durable state machine open with all their rows.

Each fixture holds three members of Examples/ReplicatedSQLite. To add that of a release:

    KVD_BIN=FOLDER python3 Tests/Process/library/stored_machines.py --write RELEASE
"""

# [test]
# topic = "library"
# tier = "nightly"
# needs = ["binaries", "fixed-ports"]
# seconds = 5

import shutil
import tempfile
from pathlib import Path

import _harness  # noqa: F401
from cluster import expect, require_free, wait_until
from script import run, say
from sqlite_cluster import Cluster, build
from stored_clusters import FIXTURES, pack, unpack

#: Commit 5dc453d2 wrote the fixture of 0.4.0.
RELEASES = ("0.4.0",)
#: The members' addresses are part of the stored data.
PORTS = range(14711, 14717)


def start(program, folder):
    require_free(PORTS)
    return Cluster(program, [folder / f"member-{number}" for number in (1, 2, 3)], PORTS)


def write_fixture(release, program, folder):
    """Each member gets a snapshot and entries after it, and is then killed."""
    with start(program, folder) as cluster, cluster.inserting("length(?2)", 100_000):
        wait_until("snapshots", lambda: all(m.snapshots() for m in cluster.members), 120)
        cluster.await_rows(20)
    pack(f"machines/{release}", folder, {"keys": cluster.acknowledged})


def check_fixture(release, program, folder):
    rows = unpack(FIXTURES / f"machines/{release}.tar.xz", folder)["keys"]
    # This member has to rebuild its database from the stored snapshot and log.
    shutil.rmtree(folder / "member-3/machine")
    (folder / "member-3/machine.complete").unlink()
    with start(program, folder) as cluster:
        expect(all(member.snapshots() for member in cluster.members), "a member has no snapshot")
        cluster.acknowledged, cluster.sent = list(rows), len(rows)
        with cluster.inserting("length(?2)", 10):
            cluster.await_rows(100)
        cluster.check_rows()
    say(f"{release}: {len(rows)} rows are on all members, and new ones follow")


def body(options):
    with tempfile.TemporaryDirectory(prefix="raft-stored-") as name:
        program = build(Path(name) / "rsqlite")
        action = write_fixture if options.write else check_fixture
        for release in [options.write] if options.write else RELEASES:
            Path(name, release).mkdir()
            action(release, program, Path(name, release))


def options(parser):
    parser.add_argument("--write", metavar="RELEASE", help="write the fixture of this release")


if __name__ == "__main__":
    run(__doc__.splitlines()[0], body, options)
