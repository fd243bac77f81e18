# SPDX-License-Identifier: Apache-2.0
"""Examples/ReplicatedSQLite has every row once after kills, power cuts and a replacement."""

# [test]
# topic = "library"
# tier = "nightly"
# needs = ["binaries", "root", "loop-devices"]
# seconds = 20
# arguments.nightly = "--kills 20 --cuts 2"

import contextlib
import random
import subprocess
import tempfile
from pathlib import Path

import _harness  # noqa: F401
import power
from cluster import expect
from power_outage import cut
from script import run, say
from sharded import expect_equal
from sqlite_cluster import ADAPTER, Cluster, build


def kill_members(cluster, count):
    for number in range(count):
        victims = random.sample(cluster.members, 3 if number % 10 == 9 else 1)
        for member in victims:
            member.kill()
        for member in victims:
            member.start()
        cluster.await_rows(random.randrange(40, 400))
    say(f"{count} rounds of kill -9")


def cut_power(cluster, disks, count):
    real = 0
    for number in range(count):
        for disk in disks:
            disk.plant()
        cluster.await_rows(500)
        real += cut(cluster, disks, random.sample(range(3), 3 - number % 2))
        for member in cluster.members:
            member.start()
    expect(real > 0, "no power cut lost unsynced data")
    say(f"{real} power cuts lost unsynced data")


def exceed_limits(cluster):
    """Endless statements fail. `check_rows` later shows that they have added and lost no row."""
    digits = ", ".join(f"({digit})" for digit in range(10))
    endless = f"WITH d(n) AS (VALUES {digits}) SELECT count(*) FROM d" + ", d" * 13
    insert = f"INSERT INTO rows SELECT 'undone', 0 UNION ALL SELECT 'endless', ({endless})"
    for verb, sql, unit in (("execute", insert, "steps"), ("query", endless, "seconds")):
        words = [cluster.program, verb, sql]
        done = subprocess.run(
            words, check=False, env=cluster.env, capture_output=True, text=True, timeout=60
        )
        is_limited = "exceeded its limit" in done.stderr and unit in done.stderr
        expect(done.returncode == 1 and is_limited, f"an endless {verb} gave {done.stderr!r}")
        cluster.await_rows(100)
    say("an endless command and an endless query have failed at their limits")


def check_adapter(folder):
    """Runs the adapter's own checks. Many of their commands reach the limit, so it is lowered."""
    source, limit = ADAPTER.read_text(), ".steps(50_000_000)"
    expect_equal(source.count(limit), 1, "the limits for commands")
    adapter = folder / ADAPTER.name
    adapter.write_text(source.replace(limit, ".steps(5000)"))
    check = build(folder / "check", adapter, Path(__file__).with_name("sqlite_conformance.swift"))
    expect_equal(subprocess.check_output(check, text=True, timeout=120), "passed\n", "Conformance")


def body(options):
    lines = ADAPTER.read_text().count("\n")
    expect(lines <= 400, f"the adapter has {lines} lines")
    power.enter_namespace()
    power.require_loop_device()
    with tempfile.TemporaryDirectory(prefix="raft-sqlite-") as name, contextlib.ExitStack() as end:
        check_adapter(Path(name))
        disks = [power.Disk(name, f"disk-{number}") for number in range(3)]
        for disk in disks:
            end.callback(disk.unmount)
            disk.mount()
        program = build(Path(name) / "rsqlite")
        directories = [disk.mountpoint / "data" for disk in disks]
        cluster = end.enter_context(Cluster(program, directories, query_seconds=1))
        # The padding fills the log, so that snapshots and compaction meet the faults too.
        with cluster.inserting("length(?2)", 4000):
            exceed_limits(cluster)
            kill_members(cluster, options.kills)
            cut_power(cluster, disks, options.cuts)
            cluster.await_rows(16_000, 120)
            cluster.members[0].replace()
            cluster.await_rows(500)
        cluster.check_rows()
        say(f"{cluster.sent} rows, each once on every member; the adapter has {lines} lines")


def options(parser):
    parser.add_argument("--kills", type=int, default=100)
    parser.add_argument("--cuts", type=int, default=6)


if __name__ == "__main__":
    run(__doc__, body, options, limit=900)
