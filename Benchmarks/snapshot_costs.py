# SPDX-License-Identifier: Apache-2.0
"""What snapshots are worth, and what they cost.

Three members with a million keys: how long one takes to be ready after kill -9, beside a Redis that loads the same from its
AOF; and what clients and the loop of the leader feel of snapshots, at half of the peak.
"""

# [test]
# topic = "benchmarks"
# tier = "release"
# needs = ["binaries"]
# seconds = 200
# timed = true

import collections
import multiprocessing
import os
import random
import re
import select
import socket
import statistics
import subprocess
import time
import urllib.request
from pathlib import Path

import _harness  # noqa: F401
import environment
import wire
from cluster import Cluster, expect, free_ports, resident_megabytes, wait_until
from redis_server import Redis
from script import plural, run, say, target

environment.require_tools("redis-benchmark")


def write(member, count, keys):
    """SETs of 100 bytes to random keys, as fast as they go; the seconds they took."""
    start = time.monotonic()
    subprocess.run(
        ["redis-benchmark", "-p", str(member.client_port), "-t", "set", "-r", str(keys),
         "-d", "100", "-n", str(count), "-c", "50", "-P", "64", "-q"],
        check=True, stdout=subprocess.DEVNULL)
    return time.monotonic() - start


def commands(numbers):
    """SETs of keys of 16 bytes, to 100."""
    return b"".join(b"*3\r\n$3\r\nSET\r\n$16\r\nkey:%012d\r\n$100\r\n%s\r\n" % (number, b"x" * 100) for number in numbers)


def fill(server, count, first=0):
    """Each of so many keys once."""
    with wire.Wire(server.client_port, timeout=30) as connection:
        under_way = 0
        for start in range(first, first + count, 1000):
            size = min(1000, first + count - start)
            connection.send_bytes(commands(range(start, start + size)))
            under_way += size
            while under_way > 8000 or start + size == first + count and under_way:
                expect(connection.receive() == "OK", "a SET was refused")
                under_way -= 1


def take_snapshot(member):
    """Has a member write its data down now; the seconds that took."""
    start = time.monotonic()
    before = int(member.info()["raft_snapshot_index"])
    with wire.Wire(member.client_port) as connection:
        connection.call("INCR", "snapshots")
        connection.call("KV.SNAPSHOT")
    wait_until(
        "a snapshot", lambda: int(member.status().get("raft_snapshot_index", 0)) > before, 60, 0.05)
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
        target(min(one) < min(theirs), "one member restarts faster than Redis")
        target(min(all_members) < 2 * min(theirs), "three members restart in twice the time of Redis")


def seconds_to_start(members):
    start = time.monotonic()
    for member in members:
        member.start()
    for member in members:
        member.wait_ready(60)
    return time.monotonic() - start


BATCH = 250


def press(port, keys, rate, seconds):
    """Writes at a fixed rate; the milliseconds from when each batch was due to its last answer, sorted.

    For a process of its own, as threads of one wait for each other.
    """
    numbers = random.sample(range(keys), keys // 2)
    batches = [commands(numbers[start:start + BATCH]) for start in range(0, len(numbers) - BATCH + 1, BATCH)]
    count, times, sent, received = int(seconds * rate / BATCH), [], 0, 0
    with socket.create_connection(("127.0.0.1", port), 10) as connection:
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        start = time.monotonic()

        def since_due(batch):
            return time.monotonic() - start - batch * BATCH / rate
        while len(times) < count:
            if sent < count and since_due(sent) >= 0:
                connection.sendall(batches[sent % len(batches)])
                sent += 1
            if select.select([connection], [], [], max(0, -since_due(sent)) if sent < count else 10)[0]:
                answers = connection.recv(1 << 16)
                expect(answers and b"-" not in answers, f"writes were answered with {answers[:100]}")
                received += answers.count(b"\n")
                while len(times) < received // BATCH:
                    times.append(1000 * since_due(len(times)))
    return sorted(times)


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
    """Some seconds of writes at a fixed rate: how long they took, and the turns of the leader's loop."""

    def __init__(self, pool, member, options, rate, takes_snapshots):
        before = turn_counts(member)
        writes = pool.apply_async(press, (member.client_port, options.keys, rate, options.seconds))
        self.snapshots = 0
        while takes_snapshots and not writes.ready():
            take_snapshot(member)
            self.snapshots += 1
        times = writes.get()
        after = turn_counts(member)
        self.p50, self.p999 = times[len(times) // 2], times[int(len(times) * 0.999)]
        # The metrics say how many took at most so long, those of the classes before included.
        self.turns = collections.Counter()
        shorter = 0
        for bound in sorted(after):
            total = after[bound] - before[bound]
            self.turns[bound * 1000] = total - shorter
            shorter = total
        self.long_turns = sum(count for bound, count in self.turns.items() if bound > 5)


def describe(phases):
    turns = ", ".join(
        f"{'more' if bound == float('inf') else f'≤ {bound:g} ms'}: {count:,}"
        for bound, count in sorted(sum((phase.turns for phase in phases), collections.Counter()).items()))
    return (f"p50 {statistics.median(phase.p50 for phase in phases):.1f} ms, p99.9 "
            + " ".join(f"{phase.p999:.0f}" for phase in phases) + f" ms\n  turns of the leader's loop: {turns}")


def forget_peak(member):
    """The megabytes that a member has now; from here on its peak is noted anew."""
    Path(f"/proc/{member.process.pid}/clear_refs").write_text("5")
    return resident_megabytes(member)


def peak_megabytes(member):
    status = Path(f"/proc/{member.process.pid}/status").read_text()
    return int(re.search(r"VmHWM:\s*(\d+)", status)[1]) * 1024 / 1e6


def apply_thread(member):
    """The ID of the thread that applies the log: kvd-apply, or else the main thread."""
    names = Path(f"/proc/{member.process.pid}/task").glob("*/comm")
    return next((int(name.parent.name) for name in names if name.read_text() == "kvd-apply\n"), member.process.pid)


def turns(options):
    """What clients and the loop feel of snapshots, at half of the peak: in pairs of phases, without and with them."""
    with Cluster() as cluster, multiprocessing.Pool(1) as pool:
        for member in cluster.members:
            member.http_port = free_ports(1)[0]
            member.environment = {"KVD_SNAPSHOT_LOG": "8gi"}
        cluster.start()
        leader = cluster.leader()
        fill(leader, options.keys)
        count = min(300_000, 3 * options.keys)
        rate = int(count / statistics.median(write(leader, count, options.keys) for _ in range(3)) / 2)

        def compare(count, figure):
            """The median of what snapshots add to a figure of a phase."""
            pairs = [[Phase(pool, leader, options, rate, takes) for takes in (False, True)] for _ in range(count)]
            without, beside = zip(*pairs)
            say(f"without a snapshot: {describe(without)}")
            say(f"beside {plural(sum(phase.snapshots for phase in beside), 'snapshot')}: {describe(beside)}")
            return statistics.median(figure(one) - figure(other) for other, one in pairs)

        say(f"{rate:,} writes a second to {plural(options.keys, 'key')}")
        before = forget_peak(leader)
        rise = compare(options.pairs, lambda phase: phase.p999)
        # A turn is timed by the clock: while the loop waits for a core that it shares with two other members and the load,
        # it is long for no work of its own.
        say("the leader's loop gets a core whenever it wants one")
        try:
            os.sched_setscheduler(apply_thread(leader), os.SCHED_FIFO, os.sched_param(1))
        except PermissionError:
            say("  no, it does not: that takes root")
        more_turns = compare(options.pairs // 2 + 1, lambda phase: phase.long_turns)
        memory = peak_megabytes(leader) / before
        with wire.Wire(leader.client_port) as connection:
            connection.call("KV.SNAPSHOT")
        fill(leader, options.keys)
        utmost = peak_megabytes(leader) / before
        say(f"snapshots add {rise:.1f} ms to p99.9, and {more_turns:g} turns of more than 5 ms; "
            f"memory {memory:.2f} times {before:.0f} MB, {utmost:.2f} where every key changes")
        expect(cluster.leader() is leader, "the leader changed")
        target(rise <= 10 and more_turns <= 0, "at most 10 ms, and no long iteration of the event loop")
        expect(memory <= 1.25 and utmost <= 1.5, "wanted: at most 1.25 and 1.5 times")


PARTS = {"starts": starts, "turns": turns}


def body(options):
    for name in options.parts or PARTS:
        PARTS[name](options)


def options(parser):
    parser.add_argument("parts", nargs="*", choices=[[], *PARTS], help="which parts; all by default")
    parser.add_argument("--keys", type=int, default=1_000_000)
    parser.add_argument("--entries", type=int, default=100_000, help="of the log behind the snapshot, for starts")
    parser.add_argument("--seconds", type=int, default=5, help="of a phase with snapshots or without, for turns")
    parser.add_argument("--pairs", type=int, default=7, help="of such phases")


run(__doc__.splitlines()[0], body, options, limit=600)
