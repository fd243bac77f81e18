# SPDX-License-Identifier: Apache-2.0
"""Backups: saved from a follower under load, looked at, restored to a new cluster; and what one member has left.

What was acknowledged before a backup was begun is in it. A backup with another byte in it is refused. The members of the
old cluster can't take part in the new one, whatever they are told.
"""

# [test]
# topic = "operations"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 50
# settings = ["io-threads", "sharded"]
# arguments.nightly = "--keys 200000"

import json
import subprocess
import threading

import _harness  # noqa: F401
import environment
import wire
from cluster import binary, clean_environment, expect, wait_until
from proxied import IS_SHARDED, any_cluster
from script import run, say

environment.require_tools("redis-benchmark", "time")

SECONDS_TO_LIVE = 3600


class Counter(threading.Thread):
    """Counts on a member for as long as it is wanted, one increment after the other."""

    def __init__(self, member):
        super().__init__(daemon=True)
        self.member = member
        self.acknowledged = 0
        self.is_over = False

    def run(self):
        with wire.Wire(self.member.client_port, timeout=10) as connection:
            while not self.is_over:
                self.acknowledged = int(connection.call("INCR", "counter"))


def call(name, *arguments):
    """Runs a program; its exit code, what it said, and the megabytes it took."""
    # By a small program in between: a child's peak counts what its parent had when it began.
    done = subprocess.run(
        ["time", "--quiet", "--format=\\n%M", binary(name), *map(str, arguments)], stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE, stderr=subprocess.STDOUT, env=clean_environment(), text=True)
    text, _, kilobytes = done.stdout.rstrip().rpartition("\n")
    return done.returncode, text, int(kilobytes) / 1000


def succeed(name, *arguments):
    code, text, megabytes = call(name, *arguments)
    expect(code == 0, f"{name} {' '.join(map(str, arguments))} ended with {code}: {text}")
    return text, megabytes


def contents(member, keys):
    """All that the load has written, but for the counter."""
    values = {}
    with wire.Wire(member.client_port, timeout=20) as connection:
        for start in range(0, keys, 1000):
            names = [f"key:{number:012}" for number in range(start, start + 1000)]
            values |= zip(names, connection.call("MGET", *names))
    return values


def check(member, expected, counted, keys):
    """Whether a member of a new cluster has what the old one had."""
    expect(contents(member, keys) == expected, "the new cluster has other values")
    with wire.Wire(member.client_port, timeout=10) as connection:
        counter = int(connection.call("GET", "counter"))
        left = int(connection.call("TTL", "mortal"))
        expect(int(connection.call("INCR", "counter")) == counter + 1, "an increment had no effect")
    expect(counter >= counted, f"{counted} increments were acknowledged, and there are {counter}")
    expect(0 < left <= SECONDS_TO_LIVE, f"a key with {SECONDS_TO_LIVE} s to live has {left} s")
    return counter


def refuse_old(new, old):
    """Starts a member of the old cluster in the place of one of the new."""
    victim = new.members[-1]
    victim.terminate()
    data, victim.data = victim.data, old.data
    victim.start()
    code = victim.wait(20)
    expect(code == 3, f"a member of the old cluster ended with {code}: {victim.tail(1)}")
    victim.data = data
    victim.start()
    victim.wait_ready()


def body(options):
    with any_cluster() as old, any_cluster() as new, any_cluster(size=1) as alone:
        old.start()
        leader = old.leader()
        subprocess.run(
            ["redis-benchmark", "-p", str(leader.client_port), "-t", "set", "-r", str(options.keys),
             "-d", str(options.bytes), "-n", str(2 * options.keys), "-c", "20", "-P", "64", "-q"],
            check=True, stdout=subprocess.DEVNULL)
        with wire.Wire(leader.client_port) as connection:
            connection.call("SET", "mortal", "1", "EX", str(SECONDS_TO_LIVE))
        expected = contents(leader, options.keys)

        file = old.folder / "backup.kvd"
        counter = Counter(leader)
        counter.start()
        wait_until("something is counted", lambda: counter.acknowledged > 100, 10)
        before = counter.acknowledged
        follower = old.followers()[0]
        _, megabytes = succeed(
            "kvcli", "--endpoints", f"127.0.0.1:{follower.client_port}", "snapshot", "save", file)
        meanwhile = counter.acknowledged - before
        counter.is_over = True
        counter.join()
        status = json.loads(succeed("kvcli", "-w", "json", "snapshot", "status", file)[0])
        size = file.stat().st_size
        expect(status["bytes"] == size, f"{status['bytes']} bytes are told, the file has {size}")
        expect(status["clusterId"] == leader.info()["raft_cluster_id"], "another cluster is told")
        say(f"{size / 1e6:.1f} MB saved from a follower with {megabytes:.0f} MB of memory, beside "
            f"{meanwhile:,} increments")
        expect(megabytes < 100, f"kvcli took {megabytes:.0f} MB")

        damaged = old.folder / "damaged.kvd"
        content = bytearray(file.read_bytes())
        content[size // 2] ^= 1
        damaged.write_bytes(content)
        for arguments in (["status", damaged], ["restore", damaged, "--data-dir", old.folder / "x"]):
            code, text, _ = call("kvcli", "snapshot", *arguments)
            expect(code == 3 and "is damaged" in text, f"a damaged backup: {code}, {text}")

        for member in new.members:
            succeed("kvcli", "snapshot", "restore", file, "--data-dir", member.data)
        code, text, _ = call("kvcli", "snapshot", "restore", file, "--data-dir", old.members[0].data)
        expect(code == 1, f"a member's data was not spared: {code}, {text}")
        new.start()
        counted = check(new.followers()[0], expected, before, options.keys)
        new.wait_equal()
        for member in old.members:
            member.terminate()
        refuse_old(new, old.members[-1])
        new.wait_caught_up()
        new.wait_equal()
        say(f"restored to three members, with {counted - before} increments more than before the backup")

        for member in new.members:
            member.kill()
        left = new.members[1]
        succeed("kvd", "recover", "--data-dir", left.data, "--yes")
        expect(any(left.data.glob("cluster-*/start-*")), "what was put aside would pass for an old copy")
        if IS_SHARDED:
            succeed("kvcli", "snapshot", "merge", merged := new.folder / "merged.kvd", left.data / "recovered.kvd")
            succeed("kvcli", "snapshot", "restore", merged, "--data-dir", alone.members[0].data)
        else:
            alone.members[0].data = left.data
        alone.start()
        check(alone.members[0], expected, counted + 1, options.keys)
        say("two of three members lost for good: the third goes on as a cluster of its own")


def options(parser):
    parser.add_argument("--keys", type=int, default=500_000)
    parser.add_argument("--bytes", type=int, default=200, help="of each value")


run(__doc__.splitlines()[0], body, options, limit=300)
