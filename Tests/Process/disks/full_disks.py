# SPDX-License-Identifier: Apache-2.0
"""Full disks end nobody: new data is refused, reads and deletions go on, and service returns by itself.

Each member has a small file system of its own. Clients fill all three with new keys, then delete some; a file of
somebody else's takes all that is left, on all members and on one alone; and a member is killed while there is no
room for it to start. Nothing acknowledged is lost, and every refusal says that nothing was executed.
"""

# [test]
# topic = "disks"
# tier = "nightly"
# needs = ["binaries", "root", "loop-devices"]
# seconds = 45
# cores = 0.5
# settings = ["io-threads", "cold"]
# mode = "unsharded"
# no_sharded_setting = "it follows the snapshots and the leader of one group; see cold_space.py"

import time

import _harness  # noqa: F401
import power
from cluster import Cluster, expect, wait_until
from script import plural, run, say
from disk_filling import BATCH, Books, ROOM_SECONDS, VALUE, expect_service, fill, free, wait_for_writes, write_until_full


def wait_for_room(member):
    wait_until(f"member {member.id} has room again", lambda: member.status().get("raft_disk_full") == "0", ROOM_SECONDS)


def shorten_logs(cluster):
    """A member with a long log is about to be full by itself: then one disk that is filled would not be the only one."""
    cluster.wait_caught_up()
    for member in cluster.members:
        wanted = int(member.info()["raft_applied_index"])
        with member.connect() as connection:
            connection.call("KV.SNAPSHOT")
        wait_until(f"a snapshot of member {member.id}",
                   lambda: int(member.status().get("raft_snapshot_index", 0)) >= wanted, ROOM_SECONDS)
        wait_for_room(member)


def filled_by_clients(cluster, books):
    for member in cluster.members[:2]:
        write_until_full(member, books)
        full = len(books.present)
        expect_service(cluster, books)
        books.delete(cluster.members[0], full // 2)
        seconds = wait_for_writes(cluster, books, 20)
        say(f"full with {plural(full, 'key')} of {len(VALUE)} bytes; half of them deleted: new ones are taken "
            f"after {seconds:.1f} s")


def filled_by_others(cluster, disks, books):
    for disk in disks:
        fill(disk)
    write_until_full(cluster.members[0], books)
    expect_service(cluster, books)
    victim = cluster.followers()[0]
    victim.kill()
    victim.start()
    time.sleep(2)
    expect(victim.is_alive, f"member {victim.id} does not wait for room: {victim.tail(1)}")
    for disk in disks:
        free(disk)
    victim.wait_ready()
    seconds = wait_for_writes(cluster, books, 10)
    # Writes need only a majority with room; the third may have to take a snapshot first.
    for member in cluster.members:
        wait_for_room(member)
    say(f"somebody else's file removed: new keys are taken after {seconds:.1f} s")


def one_alone(cluster, disks, books):
    shorten_logs(cluster)
    victim = cluster.followers()[0]
    disk = disks[cluster.members.index(victim)]
    fill(disk)
    leader = cluster.leader()
    written = 0
    while victim.status().get("raft_disk_full") != "1":
        fill(disk)  # The member frees its old files in the background.
        expect(books.write(leader) == 0, "one full disk of three stops everybody")
        written += BATCH
        expect(written < 100_000, f"member {victim.id} does not notice that its disk is full")
    for _ in range(20):
        expect(books.write(victim) == 0, "one full disk of three stops everybody")
    expect(victim.is_alive, f"member {victim.id} has ended: {victim.tail(1)}")
    free(disk)
    wait_for_room(victim)
    cluster.wait_caught_up()
    say(f"one follower's disk full: {plural(written + 20 * BATCH, 'key')} written meanwhile, and it has them now")


def leader_alone(cluster, disks, books):
    shorten_logs(cluster)
    victim = cluster.leader()
    disk = disks[cluster.members.index(victim)]
    fill(disk)
    others = [member for member in cluster.members if member is not victim]
    written = 0
    while cluster.leader() is victim:
        fill(disk)
        written += BATCH - books.write(others[0])
        expect(written < 100_000, f"member {victim.id} leads on without room")
    seconds = wait_for_writes(cluster, books, 10)
    expect(victim.status().get("raft_disk_full") == "1", "it left without need")
    free(disk)
    wait_for_room(victim)
    cluster.wait_caught_up()
    say(f"the leader's disk full: another member leads, and new keys are taken after {seconds:.1f} s")


def body(options):
    power.enter_namespace()
    power.require_loop_device()
    books = Books()
    with Cluster() as cluster:
        disks = []
        try:
            for member in cluster.members:
                disk = power.Disk(cluster.folder, f"disk-{member.id}", megabytes=options.megabytes)
                disks.append(disk)
                disk.mount()
                member.data = disk.mountpoint / "data"
            cluster.start()
            filled_by_clients(cluster, books)
            filled_by_others(cluster, disks, books)
            one_alone(cluster, disks, books)
            leader_alone(cluster, disks, books)
            cluster.wait_equal()
            for member in cluster.members:
                books.check(member)
            say(f"{plural(len(books.present), 'key')} acknowledged and not deleted: all there; "
                f"{plural(len(books.refused), 'key')} refused: none there")
        finally:
            cluster.end()
            for disk in disks:
                disk.unmount()


def options(parser):
    parser.add_argument("--megabytes", type=int, default=256, help="the size of each file system")


if __name__ == "__main__":
    run(__doc__, body, options, limit=300)
