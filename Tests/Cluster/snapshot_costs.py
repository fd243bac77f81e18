# SPDX-License-Identifier: Apache-2.0
"""What snapshots are worth, and what they cost.

Three members with a million keys: how long one takes to be ready after kill -9, beside a Redis that loads the same from its
AOF; and what clients and the loop of the leader feel of snapshots, at half of the peak.
"""

import multiprocessing
import subprocess
import threading
import time
import urllib.request

import environment
import wire
from cluster import Cluster, expect, free_ports, resident_megabytes, wait_until
from load import Stream
from redis_server import Redis
from script import plural, run, say

environment.require_tools("redis-benchmark")


def write(member, count, keys):
    """SETs of 100 bytes to random keys, as fast as they go; the seconds they took."""
    start = time.monotonic()
    subprocess.run(
        ["redis-benchmark", "-p", str(member.client_port), "-t", "set", "-r", str(keys),
         "-d", "100", "-n", str(count), "-c", "50", "-P", "64", "-q"],
        check=True, stdout=subprocess.DEVNULL)
    return time.monotonic() - start


def fill(server, count, first=0):
    """Each of so many keys once, of 16 bytes and with 100."""
    value = b"x" * 100
    with wire.Wire(server.client_port, timeout=30) as connection:
        under_way = 0
        for start in range(first, first + count, 1000):
            size = min(1000, first + count - start)
            connection.send_bytes(b"".join(
                b"*3\r\n$3\r\nSET\r\n$16\r\nkey:%012d\r\n$100\r\n%s\r\n" % (number, value)
                for number in range(start, start + size)))
            under_way += size
            while under_way > 8000 or start + size == first + count and under_way:
                expect(connection.receive() == "OK", "a SET was refused")
                under_way -= 1


def take_snapshot(member):
    """Has a member write its data down now; the seconds that took."""
    start = time.monotonic()
    before = int(member.info()["raft_snapshot_index"])
    with wire.Wire(member.client_port) as connection:
        connection.call("KV.SNAPSHOT")
    wait_until(
        "a snapshot", lambda: int(member.status().get("raft_snapshot_index", 0)) > before, 60)
    return time.monotonic() - start


def entries(member, count):
    """Makes the log longer by so many entries, by writes that come one after the other."""
    goal = int(member.info()["raft_commit_index"]) + count
    while True:
        missing = goal - int(member.info()["raft_commit_index"])
        if missing <= 0:
            return
        subprocess.run(
            ["redis-benchmark", "-p", str(member.client_port), "-t", "set", "-r", "1000000",
             "-d", "100", "-n", str(max(100, missing)), "-c", "1", "-q"],
            check=True, stdout=subprocess.DEVNULL)


def starts(options):
    """How long members take to be ready after kill -9, and Redis for the same keys and as many writes behind them."""
    with Cluster() as cluster:
        for member in cluster.members:
            member.environment = {"KVD_SNAPSHOT_LOG": "8gi"}
        cluster.start()
        fill(cluster.leader(), options.keys)
        cluster.wait_caught_up(60)
        for member in cluster.members:
            take_snapshot(member)
        entries(cluster.leader(), options.entries)
        cluster.wait_caught_up(60)
        with Redis(cluster.folder, sync="everysec") as redis:
            fill(redis, options.keys)
            fill(redis, options.entries)
            # What the last second has brought is to be there, too.
            time.sleep(1.5)
            theirs, one, all_members = [], [], []
            for _ in range(3):
                redis.kill()
                theirs.append(redis.start())
                member = cluster.followers()[0]
                member.kill()
                one.append(seconds_to_start([member]))
                for member in cluster.members:
                    member.kill()
                all_members.append(seconds_to_start(cluster.members))
        cluster.wait_equal()
        say(f"{plural(options.keys, 'key')} and {options.entries:,} entries of the log: "
            f"one member is ready after {min(one):.2f} s, all three after {min(all_members):.2f} s; "
            f"Redis has loaded its AOF after {min(theirs):.2f} s")
        expect(min(one) < min(theirs), "a member takes longer than Redis")
        expect(min(all_members) < 2 * min(theirs), "three members take longer than Redis twice")


def seconds_to_start(members):
    start = time.monotonic()
    for member in members:
        member.start()
    for member in members:
        member.wait_ready(60)
    return time.monotonic() - start


def press(member, keys, rate, seconds):
    """Writes at a fixed rate; for a process of its own, as threads of one wait for each other."""
    stream = Stream(member, keys, rate)
    threading.Timer(seconds, lambda: setattr(stream, "is_over", True)).start()
    stream.run()


def turn_counts(member):
    """How many turns of the loop took at most so many seconds, by the metrics."""
    with urllib.request.urlopen(f"http://127.0.0.1:{member.http_port}/metrics", timeout=10) as page:
        lines = page.read().decode().splitlines()
    prefix = 'raft_turn_duration_seconds_bucket{le="'
    counts = {}
    for line in lines:
        if line.startswith(prefix):
            bound, count = line[len(prefix):].split('"} ')
            counts[float(bound.replace("+Inf", "inf"))] = int(count)
    return counts


class Phase:
    """Single writes beside a fixed rate of others: how long they took, and the turns of the leader's loop."""

    def __init__(self, member, options, rate, work):
        pressure = multiprocessing.Process(
            target=press, args=(member, options.keys, rate, options.seconds + 1), daemon=True)
        pressure.start()
        time.sleep(1)
        before = turn_counts(member)
        times = []
        end = time.monotonic() + options.seconds
        worker = threading.Thread(target=work, args=(end,), daemon=True)
        worker.start()
        with wire.Wire(member.client_port, timeout=10) as connection:
            while time.monotonic() < end:
                start = time.monotonic()
                connection.call("SET", "probe", "1")
                times.append(time.monotonic() - start)
        after = turn_counts(member)
        worker.join()
        pressure.join()
        times.sort()
        self.count = len(times)
        self.p999 = times[int(len(times) * 0.999)] * 1000
        self.longest = times[-1] * 1000
        # The metrics say how many took at most so long, those of the classes before included.
        self.turns = {}
        shorter = 0
        for bound in sorted(after):
            total = after[bound] - before[bound]
            self.turns[bound * 1000] = total - shorter
            shorter = total

    @property
    def long_turns(self):
        return sum(count for bound, count in self.turns.items() if bound > 5)

    def __str__(self):
        turns = ", ".join(
            f"{'more' if bound == float('inf') else f'≤ {bound:g} ms'}: {count:,}"
            for bound, count in self.turns.items() if count)
        return (f"{plural(self.count, 'write')}, p99.9 {self.p999:.1f} ms, longest {self.longest:.1f} ms\n"
                f"  turns of the leader's loop: {turns}")


def turns(options):
    """What clients and the loop feel of snapshots, at half of the peak."""
    with Cluster() as cluster:
        for member in cluster.members:
            member.http_port = free_ports(1)[0]
            member.environment = {"KVD_SNAPSHOT_LOG": "8gi"}
        cluster.start()
        leader = cluster.leader()
        fill(leader, options.keys)
        count = min(300_000, 3 * options.keys)
        rate = int(count / write(leader, count, options.keys) / 2)
        before = resident_megabytes(leader)
        without = Phase(leader, options, rate, lambda end: None)
        say(f"{rate:,} writes a second to {plural(options.keys, 'key')}, without a snapshot: {without}")
        taken = []

        def take_one_after_the_other(end):
            while time.monotonic() < end:
                taken.append(take_snapshot(leader))
        beside = Phase(leader, options, rate, take_one_after_the_other)
        say(f"beside {plural(len(taken), 'snapshot')} of {max(taken, default=0):.1f} s: {beside}")
        say(f"memory {before:.0f} MB, then {resident_megabytes(leader):.0f} MB")
        expect(taken, "no snapshot was taken")
        expect(cluster.leader() is leader, "the leader changed")
        expect(beside.p999 < without.p999 + 10, "snapshots add more than 10 ms to p99.9")
        expect(
            beside.long_turns <= without.long_turns,
            f"{beside.long_turns} turns took more than 5 ms, and {without.long_turns} without snapshots")


PARTS = {"starts": starts, "turns": turns}


def body(options):
    for name in options.parts or PARTS:
        PARTS[name](options)


def options(parser):
    parser.add_argument("parts", nargs="*", choices=[[], *PARTS], help="which parts; all by default")
    parser.add_argument("--keys", type=int, default=1_000_000)
    parser.add_argument("--entries", type=int, default=100_000, help="of the log behind the snapshot, for starts")
    parser.add_argument("--seconds", type=int, default=20, help="with snapshots, and without, for turns")


run(__doc__.splitlines()[0], body, options, limit=600)
