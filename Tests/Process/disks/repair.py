# SPDX-License-Identifier: Apache-2.0
"""A member is killed in the middle of its work on files, and bytes of them are flipped: it comes back with everything.

strace sends the kill at a random system call on the files concerned, so each one is known to have hit what it was aimed at.
"""

# [test]
# topic = "disks"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 15
# settings = ["io-threads"]
# arguments.nightly = "--rounds 4"
# no_sharded_setting = "it aims kills and damage at the files of one group"

import random
import signal

import _harness  # noqa: F401
import environment
import load
from cluster import Cluster, binary, expect, wait_until
from script import run, say

environment.require_tools("strace")

VALUE = "v" * 20_000


def write(cluster, megabytes):
    """Overwrites the two megabytes that the state has."""
    with cluster.leader().connect(30) as connection:
        for _ in range(megabytes):
            keys = random.sample(range(100), 50)
            connection.call("MSET", *(word for key in keys for word in (f"filled:{key}", VALUE)))


def segments(member):
    return sorted(member.data.glob("wal/*.log"))


def snapshots(member):
    return sorted(member.data.glob("snapshots/*.state"))


WRITING = [("pwrite64", number) for number in range(1, 5)] + [("fdatasync", 1), ("rename", 1)]
#: The files of each kind of work, and the calls at which it may be hit: which, and the how-manieth.
WORK = {
    "a snapshot": (lambda member: [member.data / "snapshots/next"], WRITING),
    "an installation": (lambda member: [member.data / "snapshots/incoming"], WRITING),
    "a purge": (lambda member: segments(member) + snapshots(member), [("unlink", 1), ("unlink", 2)]),
    "a replay": (segments, [("pread64", number) for number in range(1, 9)]),
}


def bring_back(cluster, member):
    member.command = [binary("kvd")]
    member.start()
    member.wait_ready(30)
    cluster.wait_caught_up()


def kill_during(work, cluster):
    files, calls = WORK[work]
    call, number = random.choice(calls)
    member = random.choice(cluster.followers())
    member.kill()
    if work == "an installation":
        write(cluster, 45)
    member.command = [
        "strace", "-D", "-f", "-qq", "-o", "/dev/null", *(f"-P{path}" for path in files(member)),
        f"--trace={call}", f"--inject={call}:signal=KILL:when={number}", binary("kvd")]
    member.start()
    wait_until(f"{call} {number} of {work}", lambda: not member.is_alive or write(cluster, 1), 30, 0.1)
    expect(member.process.returncode == -signal.SIGKILL, f"it ended by itself: {member.tail(1)}")
    bring_back(cluster, member)


#: A file of each kind, and where it has something to say.
FILES = {
    "identity": lambda member: (member.data / "identity", random.randrange(16, 48)),
    "newest snapshot": lambda member: (snapshots(member)[-1], random.randrange(1 << 20)),
    "newest segment's header": lambda member: (segments(member)[-1], random.randrange(512)),
    "log": lambda member: next(
        (path, place) for path in reversed(segments(member)) if (place := path.read_bytes().find(b"flip me")) > 0),
}


def flip_in(kind, cluster):
    member = random.choice(cluster.followers())
    with member.connect() as connection:
        for value in ("flip me", "what follows says that it was on disk"):
            connection.call("SET", "key", value)
    expect(member.terminate() == 0, f"member {member.id} does not end well")
    path, place = FILES[kind](member)
    content = bytearray(path.read_bytes())
    content[place] ^= 1 << random.randrange(8)
    path.write_bytes(content)
    bring_back(cluster, member)
    cluster.wait_equal()
    told = [line for line in member.log.read_text().splitlines() if "disk error" in line and path.name in line]
    expect(told, f"the member says nothing of byte {place} of {path.name}")
    expect(not path.exists() or path.read_bytes() != content, f"{path.name} is still damaged")
    say(f"a bit of the {kind}: {told[0].split('error=')[1]}")


def body(options):
    with Cluster() as cluster:
        for member in cluster.members:
            member.environment = {"KVD_SNAPSHOT_LOG": "1mi"}
        cluster.start()
        write(cluster, 10)
        ledger = load.Ledger()
        for work in WORK:
            with load.Load(cluster, ledger, threads=1, name=work):
                for _ in range(options.rounds):
                    kill_during(work, cluster)
            cluster.wait_equal()
            say(f"{options.rounds} kills in the middle of {work}: {ledger.check(cluster.leader())}")
        for kind in FILES:
            flip_in(kind, cluster)
        say(f"all is repaired: {ledger.check(cluster.leader())}")


def options(parser):
    parser.add_argument("--rounds", type=int, default=20, help="of each kind of work")


run(__doc__.splitlines()[0], body, options, limit=900)
