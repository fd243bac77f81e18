# SPDX-License-Identifier: Apache-2.0
"""Every member replaced, from one to five and back, under clients that count: no error, and hardly a pause.

redis-py by Sentinel and as a cluster client, and programs with KVClient, look for the leader, with no proxy, and are
told only where members may be; other writers keep books of what was acknowledged. One member founds the cluster. Others
join by one command, leave by one, and one loses its disk and takes its place again; leadership is moved every second,
and every member restarted in turn. An INCR of a key that one client has for itself must return one more than the last.
"""

# [test]
# topic = "operations"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 55
# timed = true
# settings = ["io-threads", "cold"]
# arguments.nightly = "--moves 15"
# no_sharded_setting = "it uses Sentinel, and removes members without draining them"

import statistics
import threading

import _harness  # noqa: F401
import load
import wire

from swift_counter import SwiftCounter
from cluster import Cluster, Member, expect, free_ports, wait_until
from counting import wait_counting
from script import plural, run, say, spread
from member_changes import Group, clients, kvcli

PLACES = 8
#: What a planned change may cost those who wait for an answer, in seconds: the median of all.
COST = 0.1


class Programs:
    """One program after another that counts with KVClient, told only where members may be."""

    KEY = "counted:programs"

    def __init__(self, cluster, ports):
        self.cluster = cluster
        self.endpoints = ",".join(f"127.0.0.1:{port}" for port in ports)
        self.tallies = []
        self.failure = None
        self.stopping = threading.Event()
        self.thread = threading.Thread(target=self._run, daemon=True)
        self.thread.start()

    def _run(self):
        try:
            while not self.stopping.is_set():
                self.tallies.append(SwiftCounter(self.endpoints, self.KEY, 4).stop())
        except (Exception, SystemExit) as error:
            self.failure = f"KVClient: {error}"

    def stop(self):
        """Compares what the last of them leaves behind with what they have counted; a line of figures."""
        self.stopping.set()
        self.thread.join(30)
        expect(not self.thread.is_alive(), "a program with KVClient does not end")
        expect(not self.failure, self.failure)
        errors = sum(tally["unknown"] + tally["not_executed"] for tally in self.tallies)
        expect(errors == 0, f"KVClient saw {plural(errors, 'error')}")
        count = sum(tally["acknowledged"] for tally in self.tallies)
        with self.cluster.leader().connect() as connection:
            counted = int(connection.call("GET", self.KEY))
        expect(counted == count, f"{count} INCRs by KVClient were acknowledged, and {counted} have counted")
        longest = max(tally["longest_ms"] for tally in self.tallies)
        return f"{plural(len(self.tallies), 'program')} with KVClient: {count:,} INCRs, each once; longest answer {longest} ms"


def wait_in_vain(cluster, client_port, peer_port):
    """Where a process waits until somebody takes it in, clients are sent on to other addresses at once."""
    stranger = Member("stranger", cluster.folder, cluster.folder / "data-stranger", client_port, peer_port)
    stranger.contacts = f"127.0.0.1:{free_ports(1)[0]}"
    stranger.start()
    try:
        wait_until("it is not taken in", lambda: "cannot join the cluster yet" in stranger.tail(1), 10)
        try:
            stranger.info(timeout=5)
            answer = "an answer"
        except wire.Disconnected as error:
            answer = str(error)
        expect("cannot connect" in answer, f"who asks a process that is no member yet is told: {answer}")
    finally:
        stranger.kill()


def stop_while_leaving():
    """`kvcli member remove` and then `systemctl stop`: that is a first signal, though the member is ending already."""
    with Cluster() as cluster:
        member = cluster.start().followers()[0]
        with member.connect() as deaf:
            # It waits some seconds for a client that takes no replies.
            deaf.call("SET", "long", "x" * (1 << 20))
            deaf.send_bytes(b"GET long\r\n" * 100)
            kvcli(cluster, "member", "remove", str(member.id))
            wait_until("it knows that it is removed", lambda: "removed from the cluster" in member.tail(5), 10)
            code = member.terminate()
        expect(code == 0, f"a removed member that is told to stop ends with exit code {code}: {member.tail(1)}")
        cluster.members.remove(member)


def body(options):
    stop_while_leaving()
    client_ports, peer_ports = free_ports(PLACES), free_ports(PLACES)
    ports = list(zip(client_ports, peer_ports))
    ledger = load.Ledger()
    counting = clients(client_ports)
    with Cluster(1) as cluster:
        founder = cluster.members[0]
        founder.client_port, founder.peer_port = ports.pop()
        founder.initial_cluster = f"1={founder.peer_address}"
        cluster.start()
        wait_in_vain(cluster, *ports[-1])
        group = Group(cluster, counting)
        for client in counting:
            client.start()
        wait_counting(counting, "all clients count")
        programs = Programs(cluster, client_ports)
        with load.Load(cluster, ledger, threads=2):
            for _ in range(4):
                group.join("another joins", *ports.pop())
            for member in [cluster.leader(), cluster.followers()[0]]:
                group.remove(member)
            group.move_leader(options.moves)
            group.restart_all()
            group.lose_disk(cluster.followers()[0])
            while min(group.ids) < 6:
                group.join("another joins", *ports.pop())
                group.remove(min(cluster.members, key=lambda member: member.id))
            while len(cluster.members) > 1:
                group.remove(cluster.leader())
            group.join("another joins", *ports.pop())
        for client in counting:
            client.stop()
        say(programs.stop())
        say(ledger.check(cluster.leader()))
        index, text = cluster.wait_equal()
        say(f"KV.HASH {text} at index {index} on all members")
    total = sum(client.count for client in counting)
    say(f"longest answer during {plural(len(group.pauses), 'change')}: {spread(group.pauses)}; "
        f"{total:,} INCRs by clients that look for the leader: 0 errors")
    expect(statistics.median(group.pauses) <= COST, f"half of the changes cost more than {1000 * COST:.0f} ms")


def options(parser):
    parser.add_argument("--moves", type=int, default=60, help="how often leadership is moved, every second")


if __name__ == "__main__":
    run(__doc__, body, options, limit=400)
