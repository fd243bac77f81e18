# SPDX-License-Identifier: Apache-2.0
"""Checks the memory and CPU time of one member with ten million keys or very large collections.

The script fails if a restart, join or restore needs more than 1.15 times the steady-state memory,
or if a join takes more than one snapshot. All other figures are targets. With few keys, fixed
buffers dominate the memory, and the script can fail for that reason alone.
"""

# [test]
# topic = "benchmarks"
# tier = "release"
# needs = ["binaries", "micromamba"]
# seconds = 600
# timeout = 3600
# timed = true

import argparse
import random
import subprocess
import time
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, field

import _harness  # noqa: F401
import environment
import systems
import usage
import wire
from cluster import Cluster, Member, binary, clean_environment, expect, free_ports, wait_until
from conda_tools import tool
from script import plural, run, say, target

environment.require_tools("time")

PEAK_LIMIT = 1.15
BATCH = 1000
TIMEOUT = 600
VALUE = b"$100\r\n%s\r\n" % (b"x" * 100)


def key(number: int) -> bytes:
    """A 16-byte key or element, as a RESP bulk string."""
    return b"$16\r\nkey:%012d\r\n" % number


def batches(command: str, item: Callable[[int], bytes], numbers: range | list) -> Iterator[bytes]:
    """Commands that each have the arguments `item(number)` for up to BATCH numbers."""
    words = command.split()
    head = wire.encode(*words).partition(b"\n")[2]
    per_item = item(0).count(b"$")
    for first in range(0, len(numbers), BATCH):
        part = numbers[first : first + BATCH]
        yield b"*%d\r\n%s%s" % (len(words) + per_item * len(part), head, b"".join(map(item, part)))


def strings(count: int) -> Iterator[bytes]:
    return batches("MSET", lambda n: key(n) + VALUE, range(count))


def stream(count: int) -> Iterator[bytes]:
    head = b"*5\r\n$4\r\nXADD\r\n$5\r\nlarge\r\n"
    for number in range(1, count + 1):
        yield b"%s$12\r\n%010d-0\r\n$5\r\nfield\r\n%s" % (head, number, VALUE)


def scored(number: int) -> bytes:
    return b"$10\r\n%010d\r\n%s" % (number * 2654435761 % 2**32, key(number))


#: The command that counts each collection's elements, and the commands that write them.
COLLECTIONS = {
    "hash": ("HLEN", lambda n: batches("HSET large", lambda i: key(i) + key(i), range(n))),
    "list": ("LLEN", lambda n: batches("RPUSH large", key, range(n))),
    "set": ("SCARD", lambda n: batches("SADD large", key, range(n))),
    "zset": ("ZCARD", lambda n: batches("ZADD large", scored, range(n))),
    "stream": ("XLEN", stream),
}


def pipe(port: int, commands: Iterable[bytes]) -> None:
    """Sends commands in one pipeline, and fails on an error reply."""
    command = [tool("valkey-cli"), "-p", str(port), "--pipe", "--pipe-timeout", str(TIMEOUT)]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        process.stdin.writelines(commands)
        output = process.communicate()[0].decode()
    expect(process.returncode == 0 and "errors: 0," in output, f"a bulk load failed: {output}")


def call(port: int, *words: object) -> object:
    with wire.Wire(port, timeout=TIMEOUT) as connection:
        return connection.call(*words)


def settle(*pids: int) -> int:
    """Waits until the processes have been idle for a second. Returns the first one's memory."""
    wait_until("the servers are idle", lambda: usage.is_idle(pids, 1), TIMEOUT, interval=0)
    return usage.resident_bytes(pids[0])


def megabytes(count: float) -> str:
    return f"{count / 1e6:,.0f} MB"


def kvcli(*words: object) -> tuple[float, int]:
    """Runs kvcli, and returns its CPU seconds and peak memory."""
    command = ["time", "--format=\\n%U %S %M", binary("kvcli"), *map(str, words)]
    done = subprocess.run(
        command, env=clean_environment(), check=False, capture_output=True, text=True
    )
    expect(done.returncode == 0, f"kvcli {' '.join(command[3:])} failed: {done.stderr}")
    user, system, kilobytes = done.stderr.split()[-3:]
    return float(user) + float(system), int(kilobytes) * 1024


def compare_memory(name: str, member: Member, commands: Iterable[bytes], limit: float) -> None:
    """Loads into Valkey what the member holds, and compares their memory."""
    resident = settle(member.process.pid)
    used = int(member.info("memory")["used_memory_rss"])
    with systems.redis("valkey-server") as valkey:
        pipe(valkey.port, commands)
        theirs = settle(*valkey.pids)
    figures = f"{megabytes(resident)}, {resident / theirs:.2f} times Valkey's {megabytes(theirs)}"
    target(resident <= limit * theirs, f"{name}: {figures} (at most {limit})")
    share = used / resident
    target(abs(share - 1) <= 0.1, f"{name}: used_memory_rss is {share:.2f} of that (0.9 to 1.1)")


@dataclass
class Costs:
    """What the operations on one data set cost."""

    keys: int
    #: The memory of the idle member after the keys were written.
    steady: int
    cpu_seconds: dict[str, float] = field(default_factory=dict)
    #: Peak memory as a multiple of the steady state.
    peaks: dict[str, float] = field(default_factory=dict)
    join_snapshots: int = 0

    def add_peak(self, what: str, peak: int, steady: int) -> None:
        self.peaks[what] = peak / steady
        say(f"  {what}: peak {megabytes(peak)}, {peak / steady:.2f} times {megabytes(steady)}")

    def add_member(self, what: str, member: Member) -> None:
        """Records the peak of a member that has loaded all keys.

        The steady state is the lower of its own and the original's, so that neither memory that
        it never frees nor memory that the writes left behind can hide a peak.
        """
        pid = member.process.pid
        steady = min(self.steady, settle(pid))
        self.add_peak(what, usage.peak_bytes(pid), steady)
        found = call(member.client_port, "DBSIZE")
        expect(found == self.keys, f"{what}: {found:,} of {self.keys:,} keys are there")


def restart(cluster: Cluster) -> float:
    """Kills and starts the only member. Returns its CPU seconds until it answers a read."""
    member = cluster.members[0]
    member.kill()
    cluster.start(TIMEOUT).wait_caught_up(TIMEOUT)
    call(member.client_port, "DBSIZE")
    return usage.cpu_seconds(member.process.pid)


def join(cluster: Cluster, costs: Costs) -> None:
    leader = cluster.members[0]
    pid = leader.process.pid

    def snapshots() -> int:
        return leader.log.read_text().count("saved a snapshot")

    steady = min(costs.steady, settle(pid))
    usage.reset_peak(pid)
    snapshots_before, cpu_before = snapshots(), usage.cpu_seconds(pid)
    # The backup made this process take a snapshot, so this proves that they are counted.
    expect(snapshots_before, "the leader has logged no snapshot, so they cannot be counted")
    joiner = cluster.newcomer(*free_ports(2))
    cluster.start(TIMEOUT).wait_caught_up(TIMEOUT)
    call(joiner.client_port, "DBSIZE")
    costs.cpu_seconds["join"] = (
        usage.cpu_seconds(pid) - cpu_before + usage.cpu_seconds(joiner.process.pid)
    )
    settle(pid, joiner.process.pid)
    costs.add_member("join, new member", joiner)
    costs.add_peak("join, leader", usage.peak_bytes(pid), steady)
    costs.join_snapshots = snapshots() - snapshots_before


def take_snapshot(member: Member) -> None:
    index = int(member.info()["raft_applied_index"])
    call(member.client_port, "KV.SNAPSHOT")
    wait_until(
        "a snapshot", lambda: int(member.status().get("raft_snapshot_index", 0)) >= index, TIMEOUT
    )


def delete_most(member: Member, keys: int, seconds: int) -> None:
    pid = member.process.pid
    before = settle(pid)
    pipe(member.client_port, batches("DEL", key, random.sample(range(keys), keys * 9 // 10)))
    start = time.monotonic()
    while usage.resident_bytes(pid) > before / 2 and time.monotonic() - start < seconds:
        time.sleep(0.5)
    after = usage.resident_bytes(pid)
    target(
        after <= before / 2,
        f"{time.monotonic() - start:.0f} s after 90% of the keys were deleted: {megabytes(after)} "
        f"of {megabytes(before)} (at most half within {seconds} s)",
    )


def measure_strings(keys: int, options: argparse.Namespace) -> Costs:
    say(plural(keys, "string"))
    is_full_size = keys == options.keys
    with Cluster(1) as cluster, Cluster(1) as restored:
        # Snapshots are logged at this level.
        cluster.members[0].environment["KVD_LOG_LEVEL"] = "debug"
        member = cluster.start().leader()
        pipe(member.client_port, strings(keys))
        costs = Costs(keys, steady=settle(member.process.pid))
        if is_full_size:
            compare_memory("strings", member, strings(keys), limit=1)
            restart(cluster)
            costs.add_member("restart from a snapshot and the log", member)
        take_snapshot(member)
        costs.cpu_seconds["restart"] = restart(cluster)
        costs.add_member("restart from a snapshot", member)

        # Without a write, the backup would reuse the last snapshot.
        pipe(member.client_port, strings(1))
        backup = cluster.folder / "backup.kvd"
        before = usage.cpu_seconds(member.process.pid)
        client, _ = kvcli(
            "--endpoints", f"127.0.0.1:{member.client_port}", "snapshot", "save", backup
        )
        costs.cpu_seconds["backup"] = usage.cpu_seconds(member.process.pid) - before + client
        join(cluster, costs)
        cluster.end()

        if is_full_size:
            _, peak = kvcli("snapshot", "restore", backup, "--data-dir", restored.members[0].data)
            costs.add_peak("restore, kvcli", peak, costs.steady)
            costs.add_member("restore, kvd", restored.start(TIMEOUT).leader())
            delete_most(restored.members[0], keys, options.wait)
    return costs


def check_strings(options: argparse.Namespace) -> list[str]:
    """Returns the limits that were exceeded."""
    small, large = (measure_strings(keys, options) for keys in (options.keys // 10, options.keys))
    for what, seconds in large.cpu_seconds.items():
        base = small.cpu_seconds[what]
        figures = f"{base:.2f} to {seconds:.2f} s, {seconds / base:.1f} times"
        target(seconds <= 11 * base, f"CPU time of a {what} grows from {figures} (at most 11)")
    snapshots = max(small.join_snapshots, large.join_snapshots)
    say(f"a join took {plural(snapshots, 'new snapshot')}")
    problems = [
        f"{what}: peak memory is {peak:.2f} times the steady state (at most {PEAK_LIMIT})"
        for what, peak in large.peaks.items()
        if peak > PEAK_LIMIT
    ]
    if snapshots > 1:
        problems.append(f"a join took {snapshots} snapshots (at most 1)")
    return problems


def measure_acknowledgements(member: Member, entries: int) -> None:
    """Compares XACK in groups with 1,000 pending entries and in one where all are pending."""
    port, few, groups = member.client_port, 1000, min(50, entries // 1000)

    def deliver(group: str, reads: int) -> None:
        call(port, "XGROUP", "CREATE", "large", group, 0)
        read = wire.encode(*f"XREADGROUP GROUP {group} one COUNT {few} STREAMS large >".split())
        pipe(port, [read] * reads)

    def acknowledge(pending: list[tuple[str, int]]) -> float:
        """Microseconds per XACK on the busiest thread."""
        settle(member.process.pid)
        clock = usage.ThreadClock(member.process.pid)
        pipe(port, (wire.encode("XACK", "large", group, f"{n}-0") for group, n in pending))
        return clock.elapsed()[0][1] / len(pending) * 1e6

    for group in range(groups):
        deliver(f"few{group}", 1)
    numbers = random.sample(range(1, few + 1), few)
    cheap = acknowledge([(f"few{group}", n) for group in range(groups) for n in numbers])
    deliver("all", -(-entries // few))
    costly = acknowledge([("all", n) for n in random.sample(range(1, entries + 1), groups * few)])
    left = [call(port, "XPENDING", "large", group)[0] for group in ("few0", "all")]
    expect(left == [0, entries - groups * few], f"{left} entries are still pending")
    figures = f"{costly:.1f} µs with {entries:,} pending, {cheap:.1f} µs with {few:,}"
    target(costly <= 2 * cheap, f"XACK: {figures} (at most twice)")


def measure_collection(name: str, elements: int) -> None:
    length, commands = COLLECTIONS[name]
    with Cluster(1) as cluster:
        member = cluster.start().leader()
        empty = usage.resident_bytes(member.process.pid)
        pipe(member.client_port, commands(elements))
        found = call(member.client_port, length, "large")
        expect(found == elements, f"the {name} has {found:,} of {elements:,} elements")
        compare_memory(name, member, commands(elements), limit=1.1)
        growth = usage.resident_bytes(member.process.pid) - empty
        share = call(member.client_port, "MEMORY", "USAGE", "large") / growth
        figures = f"{share:.2f} of the {megabytes(growth)} that the process grew by"
        target(abs(share - 1) <= 0.25, f"{name}: MEMORY USAGE is {figures} (0.75 to 1.25)")
        if name == "stream":
            measure_acknowledgements(member, elements)
        else:
            take_snapshot(member)
            seconds, peak = restart(cluster), usage.peak_bytes(member.process.pid)
            say(f"{name}: a restart takes {seconds:.2f} s of CPU time and {megabytes(peak)}")


def body(options: argparse.Namespace) -> None:
    expect(min(options.keys, options.elements) >= 1000, "use at least 1000 keys and elements")
    problems = []
    for part in options.parts or ["strings", *COLLECTIONS]:
        if part == "strings":
            problems += check_strings(options)
        else:
            measure_collection(part, options.elements)
    expect(not problems, "\n  ".join(problems))


def options(parser: argparse.ArgumentParser) -> None:
    add = parser.add_argument
    add("parts", nargs="*", choices=[[], "strings", *COLLECTIONS], help="all by default")
    add("--keys", type=int, default=10_000_000, help="strings of 16 + 100 bytes")
    add("--elements", type=int, default=5_000_000, help="of each collection")
    add("--wait", type=int, default=60, help="seconds for memory to return after the deletion")


if __name__ == "__main__":
    run(__doc__, body, options, limit=3600)
