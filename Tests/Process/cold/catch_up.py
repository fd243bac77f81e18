# SPDX-License-Identifier: Apache-2.0
"""A member with cold values that has missed more than the log holds is sent only what differs."""

# [test]
# topic = "cold"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 40
# settings = ["io-threads"]
# no_sharded_setting = "it measures the snapshot transfer of one group"

import argparse
import random
import urllib.request

import _harness  # noqa: F401
import tiering
import usage
from cluster import Cluster, Member, expect, free_ports, wait_until
from repair_cluster import COLLECTIONS, LIMIT, TIMEOUT
from script import run, say
from sharded import add_check_names, pipeline, run_checks, select_checks
from tiering import MIB, Peaks

COUNT, SIZE = 40_000, 2000
#: Half of the data is in strings, and half in one collection of each type.
DATA_BYTES = 2 * COUNT * SIZE


def received_bytes(member: Member) -> int:
    url = f"http://{member.http_host}:{member.http_port}/metrics"
    with urllib.request.urlopen(url, timeout=TIMEOUT) as response:
        lines = response.read().decode().splitlines()
    name = "raft_transport_received_bytes_total"
    return sum(int(line.split()[-1]) for line in lines if line.startswith(name))


def write(member: Member, commands: list[list[object]]) -> None:
    with member.connect(TIMEOUT) as connection:
        for start in range(0, len(commands), 500):
            pipeline(connection, commands[start : start + 500])


def return_after_compaction(cluster: Cluster) -> None:
    """Starts the member that is down once the leader has deleted the entries that it has missed."""
    missed = list((cluster.leader().data / "wal").glob("*.log"))

    def is_log_gone() -> bool:
        write(cluster.leader(), [["SET", "busy", bytes(SIZE)]] * 5000)
        for member in cluster.alive:
            tiering.take_snapshot(member)
        return not any(path.exists() for path in missed)

    wait_until("the leader has deleted the entries that were missed", is_log_gone, TIMEOUT)
    cluster.start(TIMEOUT).wait_equal(TIMEOUT)


def share_sent(changed_share: float, other_limit: int = LIMIT) -> float:
    """The part of the data that a member receives after some keys and elements have changed."""
    noise = random.Random(1)
    peaks = Peaks(LIMIT)
    with Cluster() as cluster:
        absent = cluster.members[2]
        absent.http_port = free_ports(1)[0]
        for member in cluster.members:
            tiering.configure(member, LIMIT if member is absent else other_limit)
            member.environment["KVD_SNAPSHOT_LOG"] = "4mi"
        cluster.start()
        commands = [["SET", n, noise.randbytes(SIZE)] for n in range(COUNT)]
        for kind, add in COLLECTIONS.items():
            commands += [add(kind, n, noise.randbytes(SIZE)) for n in range(COUNT // 5)]
        write(cluster.leader(), commands)
        cluster.wait_caught_up(TIMEOUT)
        tiering.take_snapshot(absent)
        absent.kill()

        changed = noise.sample(range(COUNT), int(changed_share * COUNT))
        commands = [["SET", n, noise.randbytes(noise.randrange(2 * SIZE))] for n in changed]
        for kind, add in COLLECTIONS.items():
            commands += [add(kind, COUNT + n, noise.randbytes(SIZE)) for n in range(20)]
        write(cluster.leader(), [*commands, ["LPOP", "list", 9], ["ZPOPMIN", "zset", 9]])
        return_after_compaction(cluster)
        share = received_bytes(absent) / DATA_BYTES
        for member in cluster.members if other_limit else [absent]:
            peaks.record(member)
        peaks.check()
    say(f"  {changed_share:.0%} of the strings changed, and {share:.1%} of the data was sent")
    return share


def few_changes() -> None:
    """Scattered changes cost the blocks that they are in."""
    expect(share_sent(0.01) < 0.08, "too much was sent")


def leader_in_memory() -> None:
    """The leader needs no value files."""
    expect(share_sent(0.01, other_limit=0) < 0.08, "too much was sent")


def all_strings_changed() -> None:
    """What has changed is sent once."""
    expect(0.45 < share_sent(1) < 0.7, "the wrong amount was sent")


def sparse_bitmaps() -> None:
    """Copying many equal blocks from large values does not read those values again and again."""
    noise, size, keys = random.Random(1), 8 * MIB, range(4)

    def set_bits() -> None:
        bits = [["SETBIT", key, noise.randrange(8 * size), 1] for key in keys for _ in range(60)]
        write(cluster.leader(), bits)

    with Cluster() as cluster:
        absent = cluster.members[2]
        tiering.configure(absent, 4 * LIMIT)
        for member in cluster.members:
            member.environment["KVD_SNAPSHOT_LOG"] = "4mi"
        write(cluster.start().leader(), [["SETBIT", key, 8 * size - 1, 1] for key in keys])
        set_bits()
        cluster.wait_caught_up(TIMEOUT)
        tiering.take_snapshot(absent)
        absent.kill()
        set_bits()
        return_after_compaction(cluster)
        ratio = usage.io_counters(absent.process.pid)["rchar"] / (len(keys) * size)
    say(f"  the member read the data {ratio:.1f} times")
    expect(ratio < 15, "the member read too much")


def body(options: argparse.Namespace) -> None:
    tiering.ignore_inherited_limits()
    checks = [few_changes, leader_in_memory, all_strings_changed, sparse_bitmaps]
    run_checks(select_checks(checks, options.names))


if __name__ == "__main__":
    run(__doc__, body, add_check_names, limit=600)
