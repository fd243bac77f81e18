# SPDX-License-Identifier: Apache-2.0
"""With ample disk space, overwrites cause fewer snapshots, unless `--snapshot-log` is set."""

# [test]
# topic = "disks"
# tier = "release"
# needs = ["binaries"]
# seconds = 40
# timed = true
# no_sharded_setting = "its sizes and counts are those of one log"

import shutil
import tempfile

import _harness  # noqa: F401
from cluster import Cluster, expect, wait_until
from script import Skipped, run, say
from wire import Wire

KEYS, ROUNDS = 128, 16


def value(number):
    return bytes([number]) * (256 << 10)


def count_snapshots(**environment):
    """Overwrites 32 MiB of data repeatedly, and checks it after a crash."""
    with Cluster(1) as cluster:
        (member,) = cluster.members
        member.environment |= environment
        cluster.start()
        indexes = set()
        with Wire(member.client_port, 30) as wire:
            for number in range(ROUNDS):
                for key in range(KEYS):
                    wire.call("SET", key, value(number))
                indexes.add(member.info(timeout=30)["raft_snapshot_index"])
        member.kill()
        cluster.start()
        with Wire(member.client_port, 30) as wire:
            values = {wire.call("GET", key) for key in range(KEYS)}
        expect(values == {value(ROUNDS - 1)}, "values differ after the restart")
        return len(indexes - {"0"})


def restarts_keep_the_log_short():
    """Each run ends with a postponed snapshot, and with more log than a start keeps in memory."""
    with Cluster(1) as cluster:
        (member,) = cluster.members
        for number in range(8):
            cluster.start()
            with Wire(member.client_port, 30) as wire:
                for key in range(3 * KEYS):
                    wire.call("SET", key % (2 * KEYS), value(number))
            member.terminate(30)
        size = sum(path.stat().st_size for path in cluster.folder.glob("*/wal/0*.log")) >> 20
        say(f"{size} MiB of log remain of 768 MiB, after 7 restarts")
        expect(0 < size < 550, "the log grows with each restart")


def a_restart_keeps_the_longer_log():
    """Snapshots during the replay would compact the log that a standby may still need."""
    with Cluster(1) as cluster:
        (member,) = cluster.members
        cluster.start()
        with Wire(member.client_port, 30) as wire:
            for key in range(KEYS):
                wire.call("SET", key, value(0))
            wire.call("KV.SNAPSHOT")
            wait_until("a snapshot", lambda: int(member.info()["raft_snapshot_index"]) >= KEYS, 30)
            for key in range(5 * KEYS // 2):
                wire.call("SET", key % KEYS, value(1))
        member.kill()
        before = set(member.data.glob("snapshots/*"))
        cluster.start()
        with Wire(member.client_port, 30) as wire:
            expect(wire.call("GET", 0) == value(1), "a value differs after the restart")
        member.terminate(30)
        new = set(member.data.glob("snapshots/0*")) - before
        expect(not new, f"the restart has written {new}")


def body(_):
    if shutil.disk_usage(tempfile.gettempdir()).free < 8 << 30:
        raise Skipped("the temporary directory has less than 8 GiB of free space")
    a_restart_keeps_the_longer_log()
    restarts_keep_the_log_short()
    default, fixed = count_snapshots(), count_snapshots(KVD_SNAPSHOT_LOG="32mi")
    say(f"{default} snapshots by default, and {fixed} with --snapshot-log 32mi")
    expect(2 <= default <= 0.7 * fixed, "the default must take fewer snapshots, but some")


if __name__ == "__main__":
    run(__doc__, body)
