# SPDX-License-Identifier: Apache-2.0
"""Snapshots and a log of large values stay out of the page cache, and a restart reads them whole."""

# [test]
# topic = "disks"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 5
# settings = ["sharded"]

import random

import _harness  # noqa: F401
import environment
from cluster import expect
from debian_root import call
from proxied import any_cluster, raft_values, save_snapshots
from script import Skipped, run, say
from wire import Wire


def cached_bytes(paths):
    return sum(map(int, call("fincore", "-bno", "RES", *paths).split()))


def body(_):
    environment.require_packages(["util-linux-extra"])
    values = [random.randbytes(100_001) for _ in range(600)]
    with any_cluster(1) as cluster:
        if call("stat", "-fc", "%T", cluster.folder).strip() in ("tmpfs", "zfs"):
            raise Skipped("the temporary directory has no ordinary page cache")
        (member,) = cluster.members
        member.environment |= {"KVD_SNAPSHOT_LOG": "1gi"}
        cluster.start()
        with Wire(member.client_port, 30) as wire:
            for key, value in enumerate(values):
                wire.call("SET", key, value)
            log = cached_bytes(cluster.folder.glob("**/wal/0*.log"))
        save_snapshots(cluster)
        snapshot = cached_bytes(cluster.folder.glob("**/snapshots/*.state"))
        say(f"of 60 MB each, {log:,} bytes of the log and {snapshot:,} of the snapshot are cached")
        expect(log < 15e6 and snapshot < 1e6, "too much is in the page cache")
        member.kill()
        cluster.start()
        with Wire(member.client_port, 30) as wire:
            expect(all(raft_values(member, "snapshot_index")), "no snapshot was loaded")
            expect([wire.call("GET", key) for key in range(600)] == values, "values differ")


if __name__ == "__main__":
    run(__doc__, body)
