# SPDX-License-Identifier: Apache-2.0
"""A power cut under two members at once, then under all three: nothing acknowledged is lost.

Each member's directory is on a file system of its own. Under load all members are stopped, which makes
one instant of all of them; at that instant the backing files of two are copied, as their mounted file
systems have left them; then all are killed and start again, two from the copies, the third from its
own directory. Every third round cuts all three.
"""

# [test]
# topic = "disks"
# tier = "nightly"
# needs = ["binaries", "root", "loop-devices"]
# seconds = 15
# settings = ["io-threads", "cold", "sharded"]
# mode = "both"
# arguments.nightly = "--rounds 3"
# replaces = ["all_killed"]

import _harness  # noqa: F401
import load
import power
from cluster import expect, wait_until
from proxied import any_cluster
from script import run, say
from power_outage import cut

ROUNDS = [(0, 1), (1, 2), (0, 1, 2), (2, 0), (0, 1), (0, 1, 2)]


def rounds(cluster, disks, ledger, options):
    done = 0
    for number in range(options.rounds + 3):
        chosen = ROUNDS[done % len(ROUNDS)]
        for disk in disks:
            disk.plant()
        before = ledger.acknowledged_count
        with load.Load(cluster, ledger, name=f"cut:{number}"):
            wait_until(
                "writes are acknowledged",
                lambda: ledger.acknowledged_count >= before + options.writes, 30)
            is_real = cut(cluster, disks, chosen)
        cluster.start(timeout=20)
        cluster.wait_equal()
        for member in cluster.members:
            figures = ledger.check(member)
        names = ", ".join(str(cluster.members[index].id) for index in chosen)
        say(f"power cut under members {names}: {figures}")
        if not is_real:
            say("unsynced data survived, so this cut proves nothing and is repeated")
            continue
        done += 1
        if done == options.rounds:
            return
    expect(False, f"only {done} cuts lost the unsynced data")


def body(options):
    power.enter_namespace()
    power.require_loop_device()
    ledger = load.Ledger()
    with any_cluster() as cluster:
        disks = []
        try:
            for member in cluster.members:
                disk = power.Disk(cluster.folder, f"disk-{member.id}")
                disks.append(disk)
                disk.mount()
                member.data = disk.mountpoint / "data"
            cluster.start()
            rounds(cluster, disks, ledger, options)
            expect(ledger.acknowledged_count > 0, "nothing was acknowledged")
        finally:
            cluster.end()
            for disk in disks:
                disk.unmount()


def options(parser):
    parser.add_argument("--rounds", type=int, default=6)
    parser.add_argument("--writes", type=int, default=2000, help="acknowledged before each cut")


if __name__ == "__main__":
    run(__doc__, body, options, limit=300)
