# SPDX-License-Identifier: Apache-2.0
"""Full disks, missing files, damaged logs and few descriptors all have a way out."""

# [test]
# topic = "disks"
# tier = "nightly"
# needs = ["binaries", "root"]
# seconds = 75
# cores = 0.5
# settings = ["sharded"]

import shutil
from contextlib import ExitStack, contextmanager
from pathlib import Path

import _harness  # noqa: F401
import power
import tiering
import value_marks
import wire
from cluster import Cluster, expect, wait_until
from disk_filling import Books, write_until_full
from halts import kvcli
from mishaps import attempt, call
from proxied import any_cluster, leader_of
from script import run
from sharded import Sharded, add_check_names, expect_equal, pipeline, run_checks, select_checks
from strace import Tracer


def flood(member, command, count):
    with member.connect(60) as connection:
        for _ in range(count // 100):
            connection.send_bytes(wire.encode(*command) * 100)
            for reply in [connection.receive() for _ in range(100)]:
                is_error = isinstance(reply, wire.ReplyError)
                is_full = str(reply).startswith(("NOSPACE", "OOM"))
                expect(is_full or not is_error, f"{command[0]}: {reply}")


@contextmanager
def full_cluster():
    power.require_loop_device()
    with any_cluster() as cluster, ExitStack() as stack:
        for member in cluster.members:
            disk = power.Disk(cluster.folder, f"disk-{member.id}", megabytes=48)
            disk.mount()
            stack.callback(disk.unmount)
            member.data = disk.mountpoint / "data"
        stack.callback(cluster.end)
        books = Books()
        write_until_full(cluster.start().leader(), books)
        yield cluster, books


def full_and_slow():
    """While all disks are full, a member with slow snapshots keeps the space for them."""
    with full_cluster() as (cluster, books):
        keys = [f"missing-{number}" * 350 for number in range(10)]
        leader = leader_of(cluster, keys[0])
        slow = next(member for member in cluster.members if member is not leader)
        tracer = Tracer(slow.process.pid, cluster.folder, "slow", delay_renames=1_000_000)
        try:
            for key in [keys[0]] * 10 + keys * 2:
                flood(leader, ("DEL", key), 1000)
        finally:
            tracer.stop()
        for member in cluster.members:
            books.delete(member, 10)
            wait_until("log space", lambda m=member: attempt(m, "DEL", keys[0]) == 0, 30, 0.2)
        cluster.wait_equal()


def full_disks():
    """Deletes work on full disks whatever clients have sent, also after a restart."""
    with full_cluster() as (cluster, books):
        job = ("EVAL", "return redis.call('RPUSH', KEYS[1], ARGV[1])", 1, "jobs", "x" * 8000)
        floods = [
            (job, 10_000),
            (("EXPIRE", f"key:{max(books.present)}", 9999), 100_000),
            (("DEL", "missing" * 500), 20_000),
        ]
        for member, (command, count) in zip(cluster.members, floods, strict=True):
            flood(member, command, count)
            books.delete(member, 10)
            cluster.end()
            books.delete(cluster.start(60).leader(), 10)
        call(cluster.leader(), "FLUSHALL")
        wait_until("space", lambda: attempt(cluster.leader(), "SET", "k", 1), 60, 0.2)


def missing_files():
    """A scrub writes deleted files again, so that the members can restart."""
    with Cluster() as cluster:
        cluster.start()
        patterns = ["snapshots/*", "wal/*", "identity", "start-*", "snapshots", "wal"]
        for number, pattern in enumerate(patterns):
            value_marks.forget_log(cluster)
            call(cluster.leader(), "SET", "number", number)
            for member in cluster.members:
                paths = list(member.data.glob(pattern))
                expect(paths, f"no file matches {pattern}")
                for path in paths:
                    shutil.rmtree(path) if path.is_dir() else path.unlink(missing_ok=True)
            for member in cluster.members:
                kvcli(member, "check", "disk")
            cluster.end()
            value = call(cluster.start(30).leader(), "GET", "number")
            expect_equal(int(value), number, f"the value after deleting {pattern}")


def damaged_logs():
    """Different entries are damaged on two members, and then on all three."""
    for count in (2, 3):
        with any_cluster() as cluster:
            values = [value_marks.text(str(number)) for number in range(100)]
            with cluster.start().leader().connect() as connection:
                for number, value in enumerate(values):
                    connection.call("SET", number, value)
            cluster.wait_caught_up()
            cluster.end()
            for member in cluster.members[:count]:
                files, names = member.data.glob("**/wal/*"), [str(20 * member.id)]
                expect(value_marks.corrupt(files, names, value_marks.flip), "no such entry")
            for member in cluster.start(60).members:
                expect(call(member, "MGET", *range(100)) == values, "values were lost")


def small_limits():
    """Idle clients leave descriptors for value files, and huge pages do not inflate memory."""
    with Sharded(1, 16, resident_memory="128mi", value_cache=0) as cluster, ExitStack() as stack:
        member = cluster.members[0]
        member.command = ["prlimit", "--nofile=1024", *member.command]
        proxy = stack.enter_context(cluster.start().proxy(timeout=60))
        status = Path(f"/proc/{member.process.pid}/status").read_text()
        expect("THP_enabled:\t0" in status, "the process may use transparent huge pages")
        for _ in range(int(member.info("clients")["maxclients"]) - 4):
            stack.enter_context(member.connect()).call("PING")
        for turn in range(10):
            pipeline(proxy, [["SET", f"{turn}:{n}", "x" * 4000] for n in range(1000)])
            tiering.take_snapshot(member)
        replies = pipeline(proxy, [["APPEND", f"{n % 10}:{n}", "y"] for n in range(1000)])
        expect_equal(set(replies), {4001}, "the replies")
        expect("open files" not in member.log.read_text(), "the member ran out of descriptors")


CHECKS = [missing_files, damaged_logs, small_limits, full_disks, full_and_slow]


def body(options):
    power.enter_namespace()
    run_checks(select_checks(CHECKS, options.names))


if __name__ == "__main__":
    run(__doc__, body, add_check_names, limit=600)
