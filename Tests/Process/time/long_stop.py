# SPDX-License-Identifier: Apache-2.0
"""A cluster that was stopped for weeks, or restored from an old backup, comes back in the present.

The members run with shifted wall clocks (libfaketime). One wrong clock does not prevent the jump,
clocks that all differ do, and so does an explicit --clock-jump-limit.
"""

# [test]
# topic = "time"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 15
# cores = 0.5
# settings = ["io-threads", "cold", "sharded"]

import subprocess
import time

import _harness  # noqa: F401
import wire
from cluster import Cluster, binary, expect, wait_until
from proxied import any_cluster
from script import run, say
from wall_clock import WallClock

DAY = 86_400


def call(cluster: Cluster, *command: str) -> object:
    with wire.Wire(cluster.leader().client_port) as connection:
        return connection.call(*command)


def days_ahead(cluster: Cluster) -> int:
    """Cluster time minus real time, in days."""
    return round((int(call(cluster, "TIME")[0]) - time.time()) / DAY)


def start(cluster: Cluster, days: list[int], **settings: str) -> None:
    """Restarts all members, each with its wall clock so many days ahead."""
    for member in cluster.alive:
        member.kill()
    for member, offset in zip(cluster.members, days, strict=True):
        WallClock(member).set(offset * DAY)
        member.environment.update(settings)
    cluster.start(timeout=30)


def expect_present(cluster: Cluster, days: int) -> None:
    wait_until(f"cluster time is {days} days ahead", lambda: days_ahead(cluster) == days, 10)
    expect(call(cluster, "GET", "session") is None, "a key outlived its TTL of one hour")
    call(cluster, "SET", "a", "1", "EXAT", str(int(time.time()) + days * DAY + 600))
    ttl = call(cluster, "TTL", "a")
    expect(500 < ttl <= 660, f"a key that expires in ten minutes has a TTL of {ttl}")


def expect_past(cluster: Cluster, why: str) -> None:
    alarm = cluster.leader().status()["raft_clock_alarm"]
    expect(days_ahead(cluster) == 0, f"cluster time jumped although {why}")
    expect(alarm == "jump_refused", f"the alarm is {alarm!r} although {why}")


def kvcli(*arguments: str) -> None:
    done = subprocess.run(
        [binary("kvcli"), *arguments], check=False, capture_output=True, text=True
    )
    expect(done.returncode == 0, f"kvcli {' '.join(arguments)}: {done.stderr}")


def body(_: object) -> None:
    with any_cluster() as cluster, any_cluster() as restored:
        start(cluster, [0, 0, 0])
        call(cluster, "SET", "session", "x", "EX", "3600")
        backup = str(cluster.folder / "backup")
        endpoint = f"127.0.0.1:{cluster.leader().client_port}"
        kvcli("--endpoints", endpoint, "snapshot", "save", backup)

        start(cluster, [14, 14, 14], KVD_CLOCK_JUMP_LIMIT="7")
        expect_past(cluster, "a limit of 7 days was set")
        start(cluster, [14, 60, 400])
        expect_past(cluster, "the wall clocks all differ")
        start(cluster, [14, 14, 14])
        expect_present(cluster, 14)
        say("after 14 days: in the present, unless a limit is set or the clocks all differ")

        for days, wrong in ((100, -300), (200, 4000)):
            call(cluster, "SET", "session", "x", "EX", "3600")
            start(cluster, [wrong, days, days])
            expect_present(cluster, days)
        say("one wall clock that is far behind or far ahead does not prevent the jump")

        for member in restored.members:
            kvcli("snapshot", "restore", backup, "--data-dir", str(member.data))
        start(restored, [30, 30, 30])
        expect_present(restored, 30)
        say("a backup that is 30 days old is restored in the present")


if __name__ == "__main__":
    run(__doc__, body, limit=240)
