# SPDX-License-Identifier: Apache-2.0
"""Members restarted in turn, and leadership moved, under clients that count: no error, and hardly a pause.

redis-py with its default options is connected to members that go on running. Each round asks every member to end
(SIGTERM), the leader first, and starts it again when it has. Writers that lose their connection to a member that
ends go on at the next one; an INCR that was not answered then may or may not have counted, and no other.
"""

# [test]
# topic = "operations"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 20
# timed = true
# settings = ["io-threads", "cold", "sharded"]
# arguments.nightly = "--rounds 2 --moves 8"

import random
import subprocess

import _harness  # noqa: F401
import load

from cluster import binary, expect, wait_until
from counting import Counting, wait_counting
from proxied import any_cluster
from script import plural, run, say, spread


def counted(clients, members, change):
    """Has clients of some members count while something changes; the longest answer, in seconds."""
    for position, client in enumerate(clients):
        client.start(members[position % len(members)])
    wait_counting(clients, "all clients count before the change")
    for client in clients:
        client.longest = 0.0
    change()
    wait_counting(clients, "all clients count after the change")
    for client in clients:
        client.stop()
    return max(client.longest for client in clients)


def restart(cluster, clients, member):
    def change():
        code = member.terminate()
        expect(code == 0, f"member {member.id} ends with exit code {code}: {member.tail(3)}")

    longest = counted(clients, [m for m in cluster.members if m is not member], change)
    member.start()
    member.wait_ready()
    cluster.wait_caught_up()
    return longest


def move(cluster, clients):
    """Asks a random member for another leader; mostly for a certain one."""
    leader = cluster.leader()
    successor = random.choice([None, *cluster.followers()])
    asked = random.choice(cluster.members)

    def change():
        command = [binary("kvcli"), "--endpoints", f"127.0.0.1:{asked.client_port}", "move-leader"]
        if successor:
            command.append(str(successor.id))
        done = subprocess.run(command, capture_output=True, text=True, timeout=10)
        expect(done.returncode == 0, f"move-leader, asked of {asked.id}: {done.stderr}")
        expect(
            done.stdout == f"member {successor.id} is the leader\n" if successor
            else done.stdout.startswith("member ") and done.stdout != f"member {leader.id} is the leader\n",
            f"from {leader.id} to {successor and successor.id}: {done.stdout}")

    longest = counted(clients, cluster.members, change)
    if successor:
        wait_until("the successor leads", lambda: cluster.find_leader() is successor, 5)
    return longest


def body(options):
    ledger = load.Ledger()
    clients = [Counting(f"{number}", False) for number in range(options.clients)]
    with any_cluster() as cluster:
        cluster.start()
        moves = [move(cluster, clients) for _ in range(options.moves)]
        of_leaders, of_followers = [], []
        with load.Load(cluster, ledger, threads=2):
            for _ in range(options.rounds):
                rest = list(cluster.members)
                while rest:
                    leader = cluster.leader()
                    member = leader if leader in rest else rest[0]
                    rest.remove(member)
                    (of_leaders if member is leader else of_followers).append(
                        restart(cluster, clients, member))
        say(ledger.check(cluster.leader()))
        index, text = cluster.wait_equal()
        say(f"KV.HASH {text} at index {index} on all members")
    total = sum(client.count for client in clients)
    if moves:
        say(f"longest answer while leadership was moved {plural(options.moves, 'time')}: "
            f"{spread(moves)}")
    if of_followers:
        say(f"longest answer while a follower ended, {plural(len(of_followers), 'time')}: "
            f"{spread(of_followers)}")
    say(f"longest answer while a leader ended, {plural(len(of_leaders), 'time')}: "
        f"{spread(of_leaders)}; {total:,} INCRs through members that ran: 0 errors")


def options(parser):
    parser.add_argument("--rounds", type=int, default=5, help="restarts of every member")
    parser.add_argument("--moves", type=int, default=20, help="how often leadership is moved")
    parser.add_argument("--clients", type=int, default=4, help="redis-py clients")


if __name__ == "__main__":
    run(__doc__, body, options, limit=400)
