# SPDX-License-Identifier: Apache-2.0
"""Runs three members with Thread Sanitizer under mixed load, and fails on any report.

Every kind of client runs against every member, with and without TLS. Meanwhile leadership moves,
the members take snapshots and reload their settings, and each one is stopped and started again.
"""

# [test]
# topic = "sanitizers"
# tier = "release"
# needs = []
# seconds = 500
# timeout = 3600
# cores = 2
# no_sharded_setting = "not adapted yet: its mixed load is written for one group"

import argparse
import os
import signal
import subprocess
import time
from pathlib import Path

import _harness  # noqa: F401
import environment
import usage
from cluster import IO_THREADS, Cluster, Member, expect, free_ports
from encryption import encrypt, make_certificates
from mixed_load import MixedLoad
from script import plural, run, say

#: In seconds. Sanitized debug builds are slow.
TIMEOUT = 120


def build() -> Path:
    scratch = environment.REPOSITORY / ".build-tsan"
    command = ["swift", "build", "--sanitize=thread", "--product", "kvd", "--scratch-path", scratch]
    done = subprocess.run(command, cwd=environment.REPOSITORY, check=False)
    expect(done.returncode == 0, "the build with --sanitize=thread failed")
    return scratch / "debug"


def require_sanitizer(program: Path) -> None:
    expect(program.exists(), f"{program} does not exist")
    expect(b"__tsan_init" in program.read_bytes(), f"{program} was built without --sanitize=thread")


def configure(cluster: Cluster, io_threads: int) -> None:
    (cluster.folder / "secret").write_text("a secret for the members of this test\n")
    make_certificates(cluster.folder)
    settings = {
        IO_THREADS: str(io_threads),
        "KVD_TLS_OPTIONAL": "true",
        "KVD_ELECTION_TIMEOUT": "2000",
        "KVD_SNAPSHOT_LOG": "1mi",
        "TSAN_OPTIONS": f"log_path={cluster.folder}/tsan second_deadlock_stack=1",
    }
    for member in cluster.members:
        member.http_port = free_ports(1)[0]
        encrypt(member, cluster.folder, **settings)


def require_io_threads(member: Member, count: int) -> None:
    names = [name for name, _ in usage.ThreadClock(member.process.pid).elapsed()]
    found = sum(name.startswith("kvd-io-") for name in names)
    expect(found == count, f"member {member.id} has {found} of {count} I/O threads: {names}")


def call(member: Member, *words: str) -> None:
    with member.connect(TIMEOUT) as connection:
        connection.call(*words)


def stop(member: Member) -> None:
    code = member.terminate(TIMEOUT)
    expect(code == 0, f"member {member.id} exited with {code} on SIGTERM")


def exercise(cluster: Cluster, options: argparse.Namespace) -> None:
    cluster.start(TIMEOUT)
    for member in cluster.members:
        require_io_threads(member, options.io_threads)
    with MixedLoad(cluster.members, cluster.folder / "ca.crt") as load:

        def keep_running(what: str) -> None:
            time.sleep(options.seconds)
            load.wait_for_progress(TIMEOUT)
            say(f"{what}: {load.rounds:,} rounds of client work so far")

        keep_running("steady load")
        leader = cluster.leader(TIMEOUT)
        call(leader, "KV.MOVELEADER")
        expect(cluster.leader(TIMEOUT) is not leader, "leadership did not move")
        keep_running("leadership moved")
        for member in cluster.members:
            member.signal(signal.SIGHUP)
            call(member, "KV.SNAPSHOT")
        keep_running("settings reloaded, snapshots taken")
        for member in cluster.members:
            stop(member)
            cluster.start(TIMEOUT)
            keep_running(f"member {member.id} restarted")
    cluster.wait_equal(TIMEOUT)
    for member in cluster.members:
        stop(member)


def body(options: argparse.Namespace) -> None:
    folder = (options.binaries or build()).resolve()
    require_sanitizer(folder / "kvd")
    os.environ["KVD_BIN"] = str(folder)
    with Cluster() as cluster:
        configure(cluster, options.io_threads)
        try:
            exercise(cluster, options)
        finally:
            # A report explains more than the failure that it may have caused.
            reports = "".join(p.read_text(errors="replace") for p in cluster.folder.glob("tsan.*"))
            if reports:
                say(reports)
            count = plural(reports.count("SUMMARY: ThreadSanitizer"), "report")
            expect(not reports, f"Thread Sanitizer wrote {count}")
    say(f"no report from three members with {plural(options.io_threads, 'I/O thread')}")


def options(parser: argparse.ArgumentParser) -> None:
    add = parser.add_argument
    add("--binaries", type=Path, metavar="DIR", help="skip the build, and use the kvd in DIR")
    add("--seconds", type=float, default=5, help="of load in each of the six phases")
    add("--io-threads", type=int, default=3, metavar="N")


if __name__ == "__main__":
    run(__doc__, body, options, limit=3600)
