# SPDX-License-Identifier: Apache-2.0
"""A backup of a sharded cluster has one point in time."""

# [test]
# topic = "sharding"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 35
# cores = 0.5
# settings = ["io-threads", "cold"]

import argparse
import select
import statistics
import subprocess
import time
from pathlib import Path

import _harness  # noqa: F401
from cluster import binary, expect, wait_until
from script import run, say
from sharded import (
    TIMEOUT,
    Sharded,
    add_check_names,
    expect_equal,
    run_checks,
    select_checks,
)
from sharded_load import Writer, fill

BACKUPS = 50


def restored(path: Path, keys: list[str]) -> list[int]:
    with Sharded(1, 1, election_timeout=100) as cluster:
        restore = [binary("kvcli"), "snapshot", "restore", path, "--data-dir", cluster.node(1).data]
        subprocess.run(restore, check=True, capture_output=True)
        with cluster.start().proxy() as proxy:
            return [int(proxy.call("GET", key)) for key in keys]


def ordered_writes() -> None:
    """A client writes to one group after another. No backup has a write without the one before."""
    with Sharded() as cluster:
        fill(cluster.start(), 5000)
        keys, pauses = [group.key("n") for group in cluster.groups()], []
        with Writer(cluster, cluster.node(2), keys, pause=0) as writer:
            wait_until("the first writes", lambda: all(writer.values.values()), TIMEOUT)
            for number in range(BACKUPS):
                writer.longest = 0
                cluster.kvcli("snapshot", "save", cluster.folder / f"backup-{number}")
                pauses.append(1000 * writer.longest)
        expect_equal(writer.errors, [], "the errors")
        found = [restored(cluster.folder / f"backup-{number}", keys) for number in range(BACKUPS)]
    for a, b, c in found:
        expect(a >= b >= c >= a - 1, f"a backup has the counters {a}, {b} and {c}")
    expect(found[-1][0] > found[0][0] + BACKUPS, "the client has hardly written")
    say(
        f"longest write of a backup: median {statistics.median(pauses):.0f} ms, most {max(pauses):.0f} ms"
    )


def announced_writes() -> None:
    """No backup has a subscriber's reaction to a message without the write that has sent it."""
    script = "redis.call('SET', KEYS[1], 1) redis.call('PUBLISH', 'news', '')"
    wrong = []
    for channel in ("news", "__keyevent@0__:set"):
        with Sharded(5, 2) as cluster:
            first, second = cluster.start().groups()
            expect_equal([first.members, second.members], [[1, 2, 3], [1, 4, 5]], "the nodes")
            if cluster.leader().id != 1:
                cluster.kvcli("move-leader", 1)
            a, b, delayer, slow = first.key("a"), second.key("b"), *map(cluster.node, (3, 5))
            with (
                cluster.node(2).connect(15) as backup,
                cluster.proxy(cluster.node(1)) as producer,
                cluster.proxy(cluster.node(1)) as listener,
                cluster.proxy(cluster.node(4)) as consumer,
            ):
                listener.call("SUBSCRIBE", channel)
                # Node 5 is chosen for the second group, and then begins its snapshot late.
                delayer.pause()
                backup.send("KV.GROUP", "SNAPSHOT", 2000, 2, 3, 5)
                time.sleep(0.2)
                slow.pause()
                delayer.resume()
                time.sleep(0.2)
                producer.send("EVAL", script, 1, a)
                if select.select([listener.socket], [], [], 0.3)[0]:
                    consumer.call("HSET", b, 1, 1)
                slow.resume()
                reply = backup.receive()
                expect(isinstance(reply, list), f"the snapshots: {reply}")
                expect_equal(listener.receive()[1], channel.encode(), "the channel")
            found = [has_key(cluster, *reply[1], a), has_key(cluster, *reply[2], b)]
            if found == [False, True]:
                wrong.append(channel)
    expect_equal(wrong, [], "the channels with which a backup has b without a")


def has_key(cluster: Sharded, group: int, node: int, index: int, key: str) -> bool:
    with cluster.node(node).connect(15) as connection:
        connection.call("KV.GROUP", "SELECT", group)
        connection.call("KV.SNAPSHOT", "WAIT", index)
        return key.encode() in connection.call("KV.SNAPSHOT", "READ", index, 0, 65_536)


def later_snapshots() -> None:
    """The snapshots of a backup stay readable while newer ones replace them."""
    with Sharded() as cluster:
        fill(cluster.start())
        cluster.admin("PAUSE", 600_000)
        group, node, index = cluster.admin("SNAPSHOT", 2000, 1, 2, 3)[-1]
        with cluster.node(node).connect(15) as connection:
            connection.call("KV.GROUP", "SELECT", group)
            for _ in range(5):
                fill(cluster, 50)
                expect(connection.call("KV.SNAPSHOT", "SAVE") > index, "no newer snapshot")
            expect_equal(
                len(connection.call("KV.SNAPSHOT", "READ", index, 0, 100)), 100, "the part"
            )


def body(options: argparse.Namespace) -> None:
    run_checks(select_checks([ordered_writes, announced_writes, later_snapshots], options.names))


if __name__ == "__main__":
    run(__doc__, body, add_check_names, limit=900)
