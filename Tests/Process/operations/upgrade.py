# SPDX-License-Identifier: Apache-2.0
"""Members of an older program and of this one in one cluster, upgraded in turn, under clients that count.

The older ones are built from the repository's history, once. Each leads the other, sends it snapshots, and takes in
newcomers with it; one member goes back in between. What only the newer program knows is refused until the last member
has it, and then works by itself.
"""

# [test]
# topic = "operations"
# tier = "nightly"
# needs = ["binaries", "last-release"]
# seconds = 20
# timeout = 3600
# cores = 2
# settings = ["io-threads"]
# arguments.nightly = "--commit 5dc453d2"
# arguments.release = "--commit 5dc453d2 --commit e80da516 --commit 762ec3ee"
# no_sharded_setting = "sharded_upgrade.py upgrades a sharded cluster"
#
# [variant.cold]
# arguments.nightly = "--commit 5dc453d2 --cold"
# arguments.release = "--commit 5dc453d2 --commit e80da516 --commit 762ec3ee --cold"
#
# [variant.ff76d86]
# tier = "release"
# seconds = 300
# arguments.release = "--commit ff76d86"
#
# [variant.022ab0df]
# tier = "release"
# seconds = 300
# arguments.release = "--commit 022ab0df3cff"

import subprocess

import _harness  # noqa: F401
import load
import wire

from cluster import RESIDENT_MEMORY, VALUE_CACHE, Cluster, binary, expect, free_ports, wait_until
from counting import wait_counting
from member_changes import Group, clients, kvcli
from script import run, say, spread
from releases import COMMITS, older_program

HASH_VERSION = 3
#: That of release 0.2.0, from which on all releases bootstrap from a backup in the same way.
SHARED_RESTORE_VERSION = 13
VALUE = "v" * 20_000


class Upgrade:
    """A cluster that begins with the older program, and those who use it."""

    def __init__(self, cluster, older, is_cold):
        self.cluster = cluster
        self.older, self.newer = [str(older)], [binary("kvd")]
        for member in cluster.members:
            member.command = self.older
            member.environment = {"KVD_SNAPSHOT_LOG": "1mi"}
            if is_cold:
                member.environment |= {RESIDENT_MEMORY: "256mi", VALUE_CACHE: "0"}
        cluster.start()
        # A newcomer's place, too.
        self.place = free_ports(2)
        ports = [member.client_port for member in cluster.members]
        self.clients = clients([*ports, self.place[0]])
        self.group = Group(cluster, self.clients)
        self.ledger = load.Ledger()

    def stage(self, name, change):
        """Something happens under load; then all members are equal, whatever they run."""
        for client in self.clients:
            client.start()
        wait_counting(self.clients, "all clients count")
        with load.Load(self.cluster, self.ledger, threads=2, name=name):
            change()
        for client in self.clients:
            client.stop()
        self.cluster.wait_equal()
        say(f"{name}: {self.ledger.check(self.cluster.leader())}")

    def run(self, member, command):
        member.command = command
        self.group.restart(member, "has another program")

    def one_newer(self):
        """A newer follower, and a newer newcomer, which is sent a snapshot by an older leader."""
        self.first = self.cluster.followers()[0]
        self.run(self.first, self.newer)
        self.fill()
        self.group.join("a newer member joins older ones", *self.place)
        self.group.remove(self.cluster.members[-1])

    def newer_leads(self):
        """An older member that was away is sent a snapshot by a newer leader; then that one goes back."""
        kvcli(self.cluster, "move-leader", str(self.first.id))
        away = next(member for member in self.cluster.members if member is not self.first)
        expect(away.terminate() == 0, f"member {away.id} does not end well")
        self.fill()
        away.start()
        away.wait_ready(20)
        self.cluster.wait_caught_up()
        # Releases word this line differently.
        expect(any(words in away.log.read_text() for words in ("goes on from a snapshot", "installed a snapshot")),
               "the older member was not sent a snapshot")
        self.run(self.first, self.older)
        self.run(self.first, self.newer)

    def others_follow(self):
        for member in self.cluster.members:
            if member is not self.first:
                self.run(member, self.newer)

    def fill(self):
        """Writes more than the log keeps."""
        with self.cluster.leader().connect() as connection:
            for number in range(500):
                connection.call("SET", f"filled:{number % 50}", VALUE)

    def backup(self):
        file = self.cluster.folder / "backup.kvd"
        kvcli(self.cluster, "snapshot", "save", str(file))
        return file

    def version(self):
        """The machine version in force, if all members say the same."""
        versions = {member.status().get("raft_machine_version") for member in self.cluster.members}
        return versions.pop() if len(versions) == 1 else None

    def has_hashes(self):
        """Whether the newer member takes a command that the older program does not know."""
        with self.first.connect() as connection:
            try:
                return connection.call("HSET", "hash", "field", "value") >= 0
            except wire.ReplyError as error:
                expect(str(error).endswith("not executed"), f"HSET is answered {error}")
                return False


def restore_together(backup, older, is_compatible):
    """Members of both programs bootstrap from one backup, or refuse to if they would begin with different session ids."""
    with Cluster(size=2) as cluster:
        cluster.members[0].command = [str(older)]
        for member in cluster.members:
            subprocess.run(
                [binary("kvcli"), "snapshot", "restore", backup, "--data-dir", member.data],
                check=True, capture_output=True)
            member.start()
        if is_compatible:
            cluster.start().wait_equal()
            return say("a backup of the older program: restored by a mixed cluster")
        newer = cluster.members[1]
        expect(newer.wait(20) == 2 and "older release" in newer.tail(1), f"a mixed restore: {newer.tail(1)}")
        cluster.end()
        cluster.members[0].command = newer.command
        cluster.start().wait_equal()
        say("a backup of the older program: refused by a mixed cluster, restored by a newer one")


def upgrade_from(older, is_cold):
    with Cluster() as cluster:
        upgrade = Upgrade(cluster, older, is_cold)
        before = upgrade.version()
        if int(before) >= HASH_VERSION:
            restore_together(upgrade.backup(), older, int(before) >= SHARED_RESTORE_VERSION)
        upgrade.stage("a newer follower", upgrade.one_newer)
        upgrade.stage("a newer leader", upgrade.newer_leads)
        expect(upgrade.has_hashes() == (int(before) >= HASH_VERSION), "HSET must work if and only if all members know it")
        expect(upgrade.version() == before, "the machine version has risen before its time")
        if is_cold:
            wait_until("all members have cold values",
                       lambda: all(int(member.info("memory")["cold_value_bytes"]) for member in cluster.members), 30)
        upgrade.stage("all newer", upgrade.others_follow)
        with cluster.leader().connect() as connection:
            values = connection.call("MGET", *(f"filled:{number}" for number in range(50)))
        expect(values == [VALUE.encode()] * 50, "long values have changed")
        wait_until("HSET works", upgrade.has_hashes, 10)
        newest = cluster.leader().info()["raft_machine_versions"].split("-")[-1]
        expect(int(newest) > int(before), f"both programs have machine version {before}")
        wait_until(f"machine version {newest}", lambda: upgrade.version() == newest, 10)
        cluster.wait_equal()
        say(f"machine version {before} until the last was upgraded, then {newest}; "
            f"longest answer during a change: {spread(upgrade.group.pauses)}")


def body(options):
    if options.program:
        return upgrade_from(options.program, options.cold)
    for commit in options.commit or COMMITS:
        say(f"from {commit}")
        upgrade_from(older_program(commit), options.cold)


def options(parser):
    parser.add_argument("--cold", action="store_true", help="keep values on disk (0.2.0 and later)")
    parser.add_argument("--commit", action="append", help=f"build the older kvd from this commit (default: {', '.join(COMMITS)})")
    parser.add_argument("--program", help="an existing older kvd, instead of one that is built")


if __name__ == "__main__":
    run(__doc__, body, options, limit=3600)
