# SPDX-License-Identifier: Apache-2.0
"""A value of 512 MiB is whole or absent after its leader is killed, and survives without elections.

It is written through a follower. Afterwards a follower restarts, a member joins, and a backup is
restored to a new cluster.
"""

# [test]
# topic = "failover"
# tier = "release"
# needs = ["binaries"]
# seconds = 120
# timed = true
# mode = "both"
# settings = ["io-threads", "cold", "sharded"]

import subprocess
from concurrent.futures import ThreadPoolExecutor

import _harness  # noqa: F401
import wire
from cluster import binary, clean_environment, expect, free_ports, wait_until
from large_values_support import (
    MIB,
    TIMEOUT,
    add_size_options,
    configure,
    expect_same,
    make_value,
    terms,
)
from proxied import IS_SHARDED, any_cluster, leader_of, save_snapshots
from script import run, say
from sharded import expect_equal
from usage import io_counters

KEY = "largest"


def kvcli(*arguments):
    command = [binary("kvcli"), *map(str, arguments)]
    done = subprocess.run(
        command, env=clean_environment(), capture_output=True, timeout=TIMEOUT, check=False
    )
    expect(done.returncode == 0, f"kvcli {arguments} failed: {done.stderr!r}")


def expect_everywhere(cluster, wanted):
    cluster.wait_equal(TIMEOUT)
    for member in cluster.alive:
        with member.connect(TIMEOUT) as connection:
            expect_same(connection, ["GET", KEY], wanted)


def write_during_failover(cluster, value):
    """Kills the leader when it has logged a quarter of the value, and restarts it afterwards."""
    leader = leader_of(cluster, KEY)
    member = next(member for member in cluster.members if member is not leader)
    start = io_counters(leader.process.pid)["wchar"]
    with member.connect(TIMEOUT) as connection, ThreadPoolExecutor(1) as pool:
        connection.send("SET", KEY, value)
        pending = pool.submit(connection.receive)
        wait_until(
            "the leader writes the value",
            lambda: io_counters(leader.process.pid)["wchar"] - start > len(value) // 4,
            TIMEOUT,
            interval=0.001,
        )
        expect(not pending.done(), "the write ended before the leader was killed")
        leader.kill()
        reply = pending.result()
        cluster.start(TIMEOUT)
        is_present = connection.call("EXISTS", KEY) == 1
    say(f"the write got {reply!r}, and the value is {'present' if is_present else 'absent'}")
    if isinstance(reply, wire.ReplyError):
        is_refused = str(reply).endswith("not executed") and not is_present
        expect(is_refused or str(reply).startswith("INDOUBT"), "the reply is wrong")
    else:
        expect(is_present, "an acknowledged write is lost")
    expect_everywhere(cluster, value if is_present else None)


def survive(cluster, value, backup):
    leader = leader_of(cluster, KEY)
    member = next(m for m in cluster.members if m not in (leader, cluster.leader()))
    before = terms(leader)
    with member.connect(TIMEOUT) as connection:
        expect_same(connection, ["SET", KEY, value], "OK")
    expect_everywhere(cluster, value)
    save_snapshots(cluster)
    kvcli("--endpoints", f"{member.host}:{member.client_port}", "snapshot", "save", backup)
    expect_equal(terms(leader), before, "the terms after a write, snapshots and a backup")

    # In a sharded cluster, every node leads some group, and a new node takes over replicas.
    def expect_no_election(event):
        expect(IS_SHARDED or terms(leader) == before, f"there was an election during {event}")
        say(f"the value has survived {event}")

    member.kill()
    cluster.start(TIMEOUT)
    expect_everywhere(cluster, value)
    expect_no_election("a restart")

    newcomer = cluster.newcomer(*free_ports(2))
    newcomer.environment |= leader.environment
    newcomer.start()
    newcomer.wait_ready(TIMEOUT)
    expect_everywhere(cluster, value)
    expect_no_election("a join")


def body(options):
    value = make_value(options.mebibytes * MIB)
    with any_cluster() as cluster, any_cluster() as restored:
        configure(cluster, options)
        configure(restored, options)
        backup = cluster.folder / "backup.kvd"
        write_during_failover(cluster.start(TIMEOUT), value)
        value = value[::-1]
        survive(cluster, value, backup)
        cluster.end()
        for member in restored.members:
            kvcli("snapshot", "restore", backup, "--data-dir", member.data)
        restored.start(TIMEOUT)
        leader = leader_of(restored, KEY)
        before = terms(leader)
        expect_everywhere(restored, value)
        expect_equal(terms(leader), before, "the terms of the restored cluster")
        say("the value has survived a restore")


if __name__ == "__main__":
    run(__doc__, body, lambda parser: add_size_options(parser, mebibytes=512), limit=1800)
