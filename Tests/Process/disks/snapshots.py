# SPDX-License-Identifier: Apache-2.0
"""Logs that don't grow, members that begin from a snapshot, and members that are sent one.

Three members: their folders stay small however much is written; one that was away for longer than the log reaches
back catches up while the others go on; and members that are killed at any moment, in the middle of a snapshot, a
purge, an installation or a start, lose nothing and come back equal. A snapshot is finished whatever changes meanwhile.
"""

# [test]
# topic = "disks"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 60
# timed = true
# settings = ["io-threads"]
# arguments.nightly = "--writes 4000000 --rounds 6"
# no_sharded_setting = "its sizes and counts are those of one log"

import os
import random
import subprocess
import threading
import time

import _harness  # noqa: F401
import environment
import wire
from cluster import Cluster, expect, resident_megabytes, wait_until
from load import Stream
from script import plural, run, say

environment.require_tools("redis-benchmark")

MEGABYTE = 1_000_000


def folder_size(member):
    size = 0
    for folder, _, names in os.walk(member.data):
        for name in names:
            try:
                size += os.path.getsize(os.path.join(folder, name))
            except FileNotFoundError:
                pass
    return size / MEGABYTE


def write(member, count, keys):
    """SETs of 100 bytes to random keys, as fast as they go; the seconds they took."""
    start = time.monotonic()
    subprocess.run(
        ["redis-benchmark", "-p", str(member.client_port), "-t", "set", "-r", str(keys),
         "-d", "100", "-n", str(count), "-c", "50", "-P", "64", "-q"],
        check=True, stdout=subprocess.DEVNULL)
    return time.monotonic() - start


def bounded(options):
    with Cluster() as cluster:
        cluster.start()
        seconds = 0
        sizes, memories = [], []
        for _ in range(10):
            seconds += write(cluster.leader(), options.writes // 10, 10_000)
            sizes.append(max(folder_size(member) for member in cluster.members))
            memories.append(max(resident_megabytes(member) for member in cluster.members))
        say(f"{plural(options.writes, 'SET')} of 10,000 keys, {options.writes / seconds:,.0f}/s: "
            f"folders of at most {max(sizes):.0f} MB, {max(memories):.0f} MB of memory")
        expect(max(sizes) < 300, f"a folder has {max(sizes):.0f} MB")
        expect(max(memories[5:]) < 1.25 * max(memories[:5]), f"memory grows: {memories}")
        cluster.wait_equal()


class Heartbeat(threading.Thread):
    """Writes one key after the other, and notes the longest time without an answer."""

    def __init__(self, member):
        super().__init__(daemon=True)
        self.member = member
        self.longest = 0.0
        self.is_over = False

    def run(self):
        with wire.Wire(self.member.client_port, timeout=10) as connection:
            last = time.monotonic()
            while not self.is_over:
                connection.call("SET", "heartbeat", "1")
                now = time.monotonic()
                self.longest = max(self.longest, now - last)
                last = now
                time.sleep(0.005)


def laggard(options):
    with Cluster() as cluster:
        # The default can keep so much log that the member needs no snapshot.
        for member in cluster.members:
            member.environment = {"KVD_SNAPSHOT_LOG": "32mi"}
        cluster.start()
        leader = cluster.leader()
        write(leader, 3 * options.keys, options.keys)
        away = cluster.followers()[0]
        with away.connect() as connection:
            connection.call("SET", "deleted meanwhile", "1")
        away.kill()
        with leader.connect() as connection:
            connection.call("DEL", "deleted meanwhile")
        term = leader.info()["raft_term"]
        write(leader, 2 * options.keys, options.keys)
        beat = Heartbeat(leader)
        beat.start()
        pressure = Stream(leader, options.keys, options.rate)
        pressure.start()
        start = time.monotonic()
        away.start()
        target = int(leader.info()["raft_commit_index"])
        wait_until(
            "the member that was away has caught up",
            lambda: int(away.status().get("raft_applied_index", 0)) >= target, 120)
        seconds = time.monotonic() - start
        pressure.is_over = True
        pressure.join()
        beat.is_over = True
        beat.join()
        text = away.log.read_text()
        say(f"{plural(2 * options.keys, 'write')} behind, {options.keys:,} keys: there again after "
            f"{seconds:.1f} s beside {pressure.written / seconds:,.0f} writes a second; the longest time without a commit was "
            f"{beat.longest * 1000:.0f} ms")
        expect("installed a snapshot" in text, "it was not sent a snapshot")
        with away.connect() as connection:
            expect(connection.call("GET", "deleted meanwhile") is None, "the snapshot was merged into what was there")
        expect(leader.info()["raft_term"] == term, "there was another election")
        expect(beat.longest < 1, f"nothing was committed for {beat.longest:.1f} s")
        cluster.wait_equal()


def increment(member, token):
    """Counts once, however often it takes: who was left behind last may have to catch up first."""
    def done():
        try:
            with wire.Wire(member.client_port, timeout=10) as connection:
                return connection.call("KV.IDEM", token, "INCR", "rounds")
        except (wire.ReplyError, wire.Disconnected):
            return None
    wait_until("a write is answered", done, 20)


def kills(options):
    """Members that snapshot all the time are killed at any moment, and one is often left behind."""
    with Cluster() as cluster:
        for member in cluster.members:
            member.environment = {"KVD_SNAPSHOT_LOG": "1mi"}
        cluster.start()
        counted = 0
        installed = 0
        # About one round in five needs a snapshot, so go on until one has.
        while counted < options.rounds or (not installed and counted < options.rounds + 80):
            victim = random.choice(cluster.members)
            others = [member for member in cluster.members if member is not victim]
            victim.kill()
            leader = cluster.leader(among=others)
            increment(leader, f"round {counted}")
            counted += 1
            # Enough to leave the victim behind in about every other round.
            write(leader, random.randrange(1000, 60_000), 1000)
            victim.start()
            time.sleep(random.random() * options.pause)
            if random.random() < 0.5:
                # In the middle of whatever it is at: reading its log, or taking over another state.
                victim.kill()
                victim.start()
            wait_until("the victim is ready", lambda: victim.is_ready, 20)
            installed += "installed a snapshot" in victim.log.read_text()
        cluster.wait_caught_up()
        cluster.wait_equal()
        with wire.Wire(cluster.leader().client_port) as connection:
            total = int(connection.call("GET", "rounds"))
        expect(total == counted, f"{counted} increments were acknowledged, and there are {total}")
        say(f"{plural(counted, 'round')} of kill -9: nothing lost, equal states; "
            f"{installed} members went on from another one's snapshot")
        expect(installed > 0, "no member was ever sent a snapshot")


def overrun(_):
    """Each of these short commands has a megabyte kept for a snapshot: no disk is fast enough for that."""
    keys = [f"long:{number}" for number in range(700)]
    with Cluster() as cluster:
        leader = cluster.start().leader()
        with wire.Wire(leader.client_port, timeout=30) as connection:
            for key in keys:
                connection.call("SETRANGE", key, MEGABYTE, "x")
            wanted = int(leader.info()["raft_applied_index"])
            term = leader.info()["raft_term"]
            connection.call("KV.SNAPSHOT")
            start, longest, rounds = time.monotonic(), 0, 0
            while int(leader.info(timeout=30)["raft_snapshot_index"]) < wanted:
                expect(time.monotonic() < start + 60, "no snapshot is finished while the commands go on")
                sent = time.monotonic()
                appends = b"".join(wire.encode("APPEND", key, "y") for key in keys)
                rounds += 1
                if rounds % 2:
                    connection.send_bytes(appends)
                    lengths = [connection.receive() for _ in keys]
                else:
                    connection.send_bytes(wire.encode("MULTI") + appends + wire.encode("EXEC"))
                    lengths = [connection.receive() for _ in range(len(keys) + 2)][-1]
                expect(lengths == [MEGABYTE + 1 + rounds] * len(keys), "an APPEND has gone wrong")
                longest = max(longest, time.monotonic() - sent)
        given_up = leader.log.read_text().count("abandoned a snapshot")
        say(f"a snapshot of {len(keys)} MB that all change at once: done after {time.monotonic() - start:.1f} s, "
            f"{given_up} given up before; commands waited for {longest:.1f} s at most")
        expect(given_up > 0, "the log tells of no snapshot that was given up")
        expect(leader.info()["raft_term"] == term, "the commands have cost the leader its office")
        cluster.wait_equal()


PARTS = {"bounded": bounded, "laggard": laggard, "kills": kills, "overrun": overrun}


def body(options):
    for name in options.parts or PARTS:
        PARTS[name](options)


def options(parser):
    parser.add_argument("parts", nargs="*", choices=[[], *PARTS], help="which parts; all by default")
    parser.add_argument("--writes", type=int, default=20_000_000, help="to a few keys")
    parser.add_argument("--keys", type=int, default=1_000_000, help="of the member that is away")
    parser.add_argument("--rate", type=int, default=60_000, help="of writes while it comes back")
    parser.add_argument("--rounds", type=int, default=20, help="of kill -9")
    parser.add_argument("--pause", type=float, default=0.3, help="seconds until another kill")


run(__doc__.splitlines()[0], body, options, limit=1200)
