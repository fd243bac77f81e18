# SPDX-License-Identifier: Apache-2.0
"""A large SQLite database restarts without being rebuilt, and joins in bounded memory."""

# [test]
# topic = "library"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 20
# arguments.nightly = "--megabytes 300"

import tempfile
import time
from pathlib import Path

import _harness  # noqa: F401
from cluster import expect
from script import run, say
from sqlite_cluster import Cluster, build


def body(options):
    with (
        tempfile.TemporaryDirectory(prefix="raft-sqlite-") as name,
        Cluster(build(Path(name) / "rsqlite"), [Path(name) / n for n in "abc"]) as cluster,
    ):
        with cluster.inserting("?2", 50_000):
            cluster.await_rows(20 * options.megabytes, 600)
        member = cluster.members[0]
        member.kill()
        database = member.data / "machine/main.db"
        # A rebuilt file would lack this link, and commands that ran again would repeat rows.
        (Path(name) / "link").hardlink_to(database)
        start = time.monotonic()
        member.start()
        member.await_ready()
        seconds, megabytes = time.monotonic() - start, database.stat().st_size / 1e6
        expect(database.stat().st_nlink == 2, "the restart has rebuilt the database")
        written = member.statistic("io", "wchar") / 1e6
        say(f"restart with {megabytes:.0f} MB: {seconds:.1f} s, {written:.0f} MB written")
        member.replace()
        peak = member.statistic("status", "VmHWM") * 1024 / 1e6
        expect(peak < 200, f"the join took {peak:.0f} MB of memory")
        say(f"join: {peak:.0f} MB of memory")
        cluster.check_rows()


def options(parser):
    parser.add_argument("--megabytes", type=int, default=1050)


if __name__ == "__main__":
    run(__doc__, body, options, limit=1200)
