# SPDX-License-Identifier: Apache-2.0
"""Adds, removes and restarts members while clients count."""

import shutil
import subprocess
import time

from redis.backoff import NoBackoff
from redis.cluster import ClusterNode, RedisCluster
from redis.retry import Retry
from redis.sentinel import Sentinel

from cluster import binary, expect, wait_until
from counting import Counting, wait_counting
from script import plural, say, spread


def kvcli(cluster, *words):
    endpoints = ",".join(f"127.0.0.1:{member.client_port}" for member in cluster.alive)
    done = subprocess.run(
        [binary("kvcli"), "--endpoints", endpoints, *words], capture_output=True, text=True, timeout=20)
    expect(done.returncode == 0, f"kvcli {' '.join(words)}: {done.stderr}")
    return done.stdout


class Group:
    """A cluster of changing members, and what each change cost those who used it."""

    def __init__(self, cluster, clients):
        self.cluster = cluster
        self.clients = clients
        self.pauses = []

    def plan(self, what, change):
        """Carries out something that clients are not to notice; the longest answer meanwhile, in seconds."""
        for client in self.clients:
            client.longest = 0.0
        change()
        wait_counting(self.clients, f"all clients count after: {what}")
        self.pauses.append(max(client.longest for client in self.clients))
        return self.pauses[-1]

    def change(self, what, change, voters):
        """Changes members, and waits until these vote."""
        def vote():
            change()
            wait_until(f"{what}: {voters} vote", lambda: self.voters() == voters, 30)

        pause = self.plan(what, vote)
        say(f"{what}: {voters} vote; longest answer {1000 * pause:.0f} ms")

    def move_leader(self, times):
        """Has another member lead every second."""
        pauses = []
        for _ in range(times):
            moment = time.monotonic()
            pauses.append(self.plan("leadership moves", lambda: kvcli(self.cluster, "move-leader")))
            time.sleep(max(0.0, moment + 1 - time.monotonic()))
        say(f"leadership moved {plural(times, 'time')}: longest answer {spread(pauses)}")

    def restart(self, member, what="is restarted"):
        """Ends a member, and starts it again; the longest answer meanwhile, in seconds."""
        def restart():
            code = member.terminate()
            expect(code == 0, f"member {member.id} ends with exit code {code}: {member.tail(3)}")
            member.start()
            # It replays all the writes of the test, which takes long if every value is on disk.
            member.wait_ready(60)
            self.cluster.wait_caught_up()

        return self.plan(f"member {member.id} {what}", restart)

    def restart_all(self):
        """Every member in turn, the leader first."""
        leader = self.cluster.leader()
        members = [leader, *(member for member in self.cluster.members if member is not leader)]
        pauses = [self.restart(member) for member in members]
        say(f"{plural(len(pauses), 'member')} restarted in turn: longest answer {spread(pauses)}")

    def voters(self):
        rows = [line.split() for line in kvcli(self.cluster, "member", "list").splitlines()[1:]]
        expect(rows, "no member is listed")
        return [int(row[0]) for row in rows] if all(row[1] == "voter" for row in rows) else None

    @property
    def ids(self):
        return [member.id for member in self.cluster.members]

    def join(self, what, *ports):
        member = self.cluster.newcomer(*ports)
        self.change(what, lambda: (member.start(), member.wait_ready(30)), self.ids)

    def remove(self, member):
        self.cluster.members.remove(member)

        def leave():
            kvcli(self.cluster, "member", "remove", str(member.id))
            code = member.wait(20)
            expect(code == 0, f"member {member.id} ends with exit code {code}: {member.tail(3)}")

        self.change(f"member {member.id} leaves", leave, self.ids)

    def lose_disk(self, member):
        """A machine that comes back with an empty disk, at the address that it had."""
        self.cluster.members.remove(member)
        member.kill()
        shutil.rmtree(member.data)
        self.join(f"member {member.id} has lost its disk", member.client_port, member.peer_port)


def clients(ports):
    """Two that look for the leader by Sentinel, and two as cluster clients."""
    nodes = [("127.0.0.1", port) for port in ports]

    def by_sentinel():
        # Where nobody is, it is not to ask again and again.
        once = {"socket_timeout": 5, "retry": Retry(NoBackoff(), 0)}
        return Sentinel(nodes, sentinel_kwargs=once, socket_timeout=5).master_for("kvd")

    def as_cluster():
        # It asks who is there only when it has lost a node: by then, all that it knew may have been replaced.
        return RedisCluster(
            startup_nodes=[ClusterNode(*node) for node in nodes], dynamic_startup_nodes=False,
            socket_timeout=5)

    return [Counting(f"{number}", False, connect=connect)
            for number, connect in enumerate((by_sentinel, as_cluster) * 2)]
