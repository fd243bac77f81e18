# SPDX-License-Identifier: Apache-2.0
"""A member writes and loads snapshots on ramfs, which reports no size and has no direct I/O."""

# [test]
# topic = "disks"
# tier = "nightly"
# needs = ["binaries", "root"]
# seconds = 5
# settings = ["sharded"]

import random

import _harness  # noqa: F401
from cluster import expect
from debian_root import call
from proxied import any_cluster, raft_values, save_snapshots
from script import run
from wire import Wire


def body(_):
    values = [random.randbytes(100_001) for _ in range(400)]
    with any_cluster(1) as cluster:
        (member,) = cluster.members
        member.data.mkdir(exist_ok=True)
        call("mount", "-t", "ramfs", "ramfs", member.data)
        try:
            cluster.start()
            with Wire(member.client_port, 30) as wire:
                for key, value in enumerate(values):
                    wire.call("SET", key, value)
            save_snapshots(cluster)
            member.kill()
            cluster.start()
            expect(sum(raft_values(member, "snapshot_index")) > 400, "no snapshot was loaded")
            with Wire(member.client_port, 30) as wire:
                expect([wire.call("GET", key) for key in range(400)] == values, "values differ")
        finally:
            call("umount", "--lazy", member.data)


if __name__ == "__main__":
    run(__doc__, body)
