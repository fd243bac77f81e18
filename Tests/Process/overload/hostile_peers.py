# SPDX-License-Identifier: Apache-2.0
"""Strangers and liars at the ports where members talk to each other, while clients count.

Three attacks, each for a third of the time. *Strangers*, who don't know the cluster's secret, say who they
are, send frames and repeat what members have sent: nothing of it has an effect, the leader stays. *The wire*
between the members turns bits over, leaves bytes out and sends them again. *A liar* knows the secret, and sends
numbers that nobody reaches in everybody's name. No member ends, none is harmed after a restart, writes are
taken again at once, and every acknowledged one is there.
"""

# [test]
# topic = "overload"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 20
# timed = true
# settings = ["io-threads"]
# arguments.nightly = "--seconds 18"
# no_sharded_setting = "it builds the peer messages of only one group"

import random
import socket
import time

import _harness  # noqa: F401
import load
import peer
import wire
from cluster import Failure, expect
from script import plural, run, say
from relay import guarded

EXTREMES = [2**64 - 1, 2**63, 2**63 - 1, 2**62, 2**62 - 1, 2**60, 2**50]
#: Within this a write is taken again when an attack is over.
RETURN = 2.0


def lies(member):
    """Messages with a number that nobody reaches and others that are right at the moment."""
    status = member.status()
    term, last = int(status.get("raft_term", 1)), int(status.get("raft_last_index", 1))
    right = {"term": term, "next term": term + 1, "last term": term, "last": last,
             "commit": int(status.get("raft_commit_index", 1)), "number": 1,
             "stream": 2**63 | member.id << 47 | 1}
    wall = int(time.time() * 1000)
    for kind, (names, _) in peer.MESSAGES.items():
        for place, name in enumerate(names):
            if name in ("number", "stream") and len(names) == 2:
                continue
            numbers = [right[name] for name in names]
            numbers[place] = random.choice(EXTREMES)
            yield peer.message(kind, numbers, wall)
    yield peer.message(9, [term, 0, 0], wall, clock=random.choice([2**62, 253_402_300_799_999]))


def attack_as_liar(cluster, secret, until):
    """Everybody hears lies in everybody's name."""
    sent = 0
    while time.monotonic() < until:
        for member in cluster.members:
            for other in cluster.members:
                if other is member:
                    continue
                for frame in lies(member):
                    try:
                        liar = peer.Peer(member.peer_port, other.id, member.id, secret)
                        expect(liar.is_welcome, f"member {member.id} does not take in who knows the secret")
                        liar.send(frame)
                        sent += 1
                        liar.close()
                    except OSError:
                        pass
                    if time.monotonic() >= until:
                        break
    expect(sent > 0, "no member listens to a liar: does the script still speak as members do?")
    return sent


def attack_as_stranger(cluster, relays, until):
    """What members have said to each other is repeated, and whoever has no secret lies."""
    leader, term = cluster.leader(), cluster.leader().status()["raft_term"]
    tried = 0
    while time.monotonic() < until:
        for member, relay in zip(cluster.members, relays):
            other = random.choice([m for m in cluster.members if m is not member])
            for secret in (None, b"not the secret of this cluster"):
                try:
                    stranger = peer.Peer(member.peer_port, other.id, member.id, secret)
                    if not secret:
                        expect(not stranger.is_welcome, f"member {member.id} takes in a stranger")
                    for frame in lies(member):
                        stranger.send(frame)
                    stranger.close()
                except OSError:
                    pass
                tried += 1
            if relay.heard:
                with socket.create_connection(("127.0.0.1", member.peer_port), 5) as again:
                    try:
                        again.sendall(random.choice(relay.heard))
                    except OSError:
                        pass
                tried += 1
    status = cluster.leader().status()
    expect(
        cluster.leader() is leader and status["raft_term"] == term,
        f"strangers moved the cluster from term {term} to {status['raft_term']}")
    return tried


def wait_served(cluster):
    """How long it takes until every member takes a write."""
    start = time.monotonic()
    for member in cluster.members:
        while True:
            expect(member.is_alive, f"member {member.id} ended: {member.tail(1)}")
            try:
                with wire.Wire(member.client_port, RETURN) as connection:
                    connection.call("INCR", "returned")
                break
            except (wire.Disconnected, wire.ReplyError) as error:
                if time.monotonic() - start > 10:
                    raise Failure(f"member {member.id} takes no writes again: {error}") from error
    took = time.monotonic() - start
    expect(took < RETURN, f"writes were taken again after {took:.1f} s")
    return took


def body(options):
    ledger = load.Ledger()
    cluster, relays, secret = guarded()
    with cluster:
        cluster.start()
        # Something to repeat.
        cluster.members[2].kill()
        cluster.start()
        share = options.seconds / 3
        with load.Load(cluster, ledger, threads=3):
            tried = attack_as_stranger(cluster, relays, time.monotonic() + share)
            say(f"strangers: {plural(tried, 'attempt')}, the leader stays; "
                f"writes after {wait_served(cluster):.2f} s")
            for relay in relays:
                relay.is_hostile = True
            time.sleep(share)
            for relay in relays:
                relay.is_hostile = False
            say(f"wire: {plural(sum(relay.altered for relay in relays), 'alteration')}; "
                f"writes after {wait_served(cluster):.2f} s")
            sent = attack_as_liar(cluster, secret, time.monotonic() + share)
            say(f"liar: {plural(sent, 'message')}; writes after {wait_served(cluster):.2f} s")
        for member in cluster.members:
            expect("sent an invalid message" in member.log.read_text(),
                   f"member {member.id} has not heard the lies")
        # Who knows the secret can bring about elections, each of which is worth a line.
        lines = max(
            sum(" term=" not in line for line in member.log.read_text().splitlines())
            for member in cluster.members)
        expect(lines < 400, f"an attack fills the log: {lines} lines")
        for member in cluster.members:
            member.kill()
        cluster.start()
        wait_served(cluster)
        cluster.wait_equal()
        for member in cluster.members:
            figures = ledger.check(member)
    say(f"{options.seconds} s of hostile peers, all killed and started again; "
        f"{lines} lines of log at most: {figures}")


def options(parser):
    parser.add_argument("--seconds", type=int, default=60)


if __name__ == "__main__":
    run(__doc__, body, options, limit=300)
