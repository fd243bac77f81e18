# SPDX-License-Identifier: Apache-2.0
"""A member whose disk hangs serves its clients on, and says what is wrong; a leader hands over.

Every fdatasync of one follower takes a second more. Clients write and read through it all the while: each
is answered, with what the cluster did, and the member's log names the disk. Then the same happens to the
leader, and to all members: who leads changes if that helps, and only then. A member whose disk stops
completely sends its clients elsewhere once it cannot follow the log, and takes them back afterwards.
"""

# [test]
# topic = "disks"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 50
# timed = true
# settings = ["io-threads"]
# mode = "unsharded"
# arguments.nightly = "--seconds 20"
# no_sharded_setting = "it needs a member that only follows, and counts the terms of one group"

import statistics
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager

import _harness  # noqa: F401
import wire
from cluster import Cluster, binary, expect, wait_until
from script import run, say
from strace import Tracer

DELAY = 1_000_000  # µs a sync
SECONDS = 10
VALUE = "v" * 20_000


def serve(member):
    """Writes and reads by turns; how long each took, in seconds."""
    writes, reads = [], []
    end = time.monotonic() + SECONDS
    with wire.Wire(member.client_port, timeout=10) as connection:
        while time.monotonic() < end:
            start = time.monotonic()
            reply = connection.call("INCR", "count")
            writes.append(time.monotonic() - start)
            expect(reply == len(writes), f"INCR number {len(writes)} was answered {reply}")
            start = time.monotonic()
            reply = connection.call("GET", "count")
            reads.append(time.monotonic() - start)
            expect(int(reply) == len(writes), f"GET after INCR {len(writes)} was answered {reply}")
    return writes, reads


@contextmanager
def slow_disks(cluster, members):
    """Every fdatasync of these members takes a second more."""
    with ExitStack() as stack:
        for member in members:
            tracer = Tracer(
                member.process.pid, cluster.folder, f"slow-{member.id}", delay_sync=DELAY)
            stack.callback(tracer.stop)
        yield


def write(members, seconds):
    """SETs of 20 kB by eight clients a member, one after the other; when each ended, in seconds."""
    start = time.monotonic()

    def client(member, number):
        ends = []
        with wire.Wire(member.client_port, timeout=30) as connection:
            while time.monotonic() < start + seconds:
                try:
                    connection.call("SET", f"slow:{member.id}:{number}", VALUE)
                    ends.append(time.monotonic() - start)
                except wire.ReplyError as error:
                    # If all disks take seconds, some writes are not answered for in time.
                    expect(str(error).startswith("INDOUBT"), f"SET was answered {error}")
        return ends

    with ThreadPoolExecutor(8 * len(members)) as pool:
        clients = [pool.submit(client, m, i) for m in members for i in range(8)]
        return sorted(end for client in clients for end in client.result())


def leader_hands_over(cluster):
    """Writes go on within two seconds, through another leader."""
    leader = cluster.leader()
    with slow_disks(cluster, [leader]):
        ends = write(cluster.followers(), SECONDS)
        successor = cluster.leader()
    gap = max(b - a for a, b in zip([0, *ends], [*ends, SECONDS]))
    say(f"the leader's disk hangs: {len(ends)} writes of 20 kB in {SECONDS} s, the longest time "
        f"without one {gap * 1000:.0f} ms, another leads")
    expect(successor is not leader, "the member whose disk hangs leads on")
    expect(gap < 2, f"for {gap:.1f} s nothing was written")
    cluster.wait_caught_up()


def nobody_is_better(cluster, seconds):
    """All disks are equally slow: leadership stays where it is."""
    term = cluster.leader().status()["raft_term"]
    with slow_disks(cluster, cluster.members):
        ends = write(cluster.members, seconds)
        changes = int(cluster.leader().status()["raft_term"]) - int(term)
    say(f"all disks hang: {len(ends)} writes in {seconds} s, {changes} changes of leader")
    expect(ends and changes <= 1, f"{changes} changes of leader in {seconds} s")
    cluster.wait_caught_up()


def refuses_at_once(member):
    """Whether a write is refused because of the disk. Any other outcome is a write that went through or is in doubt."""
    try:
        with wire.Wire(member.client_port, timeout=10) as connection:
            connection.call("SET", "probe", VALUE)
    except wire.ReplyError as error:
        text = str(error)
        return text.startswith("CLUSTERDOWN") and "disk" in text and text.endswith("; not executed")
    except wire.Disconnected:
        pass
    return False


def sends_clients_elsewhere(cluster, victim):
    """The disk stops completely, under more writes than the member can buffer."""
    others = [member for member in cluster.members if member is not victim]
    subscriber = wire.Wire(victim.client_port, timeout=30)
    subscriber.call("SUBSCRIBE", "news")
    tracer = Tracer(victim.process.pid, cluster.folder, "stopped", delay_sync=600 * DELAY,
                    calls="fdatasync")
    try:
        with wire.Wire(others[0].client_port, timeout=30) as connection:
            for _ in range(150):
                connection.call("SET", "filler", "v" * 1_000_000)
        wait_until("the member refuses writes", lambda: refuses_at_once(victim), 30)
        try:
            expect(False, f"the subscriber was not disconnected, and got {subscriber.receive()}")
        except wire.Disconnected:
            pass
        endpoints = ",".join(f"127.0.0.1:{member.client_port}" for member in [victim, *others])
        done = subprocess.run([binary("kvcli"), "--endpoints", endpoints, "set", "moved", "yes"],
                              capture_output=True, text=True, timeout=30)
        expect(done.returncode == 0, f"kvcli did not move to another member: {done.stderr}")
    finally:
        tracer.stop()
        subscriber.close()

    def serves():
        try:
            with wire.Wire(victim.client_port, timeout=10) as connection:
                return connection.call("GET", "moved") in ("yes", b"yes")
        except (wire.ReplyError, wire.Disconnected):
            return False

    wait_until("the member serves again", serves, 60)
    cluster.wait_equal()


def body(options):
    with Cluster() as cluster:
        cluster.start()
        victim = cluster.followers()[0]
        tracer = Tracer(victim.process.pid, cluster.folder, "hung", delay_sync=DELAY)
        try:
            writes, reads = serve(victim)
        finally:
            tracer.stop()
        for name, times in (("writes", writes), ("reads", reads)):
            say(f"{len(times)} {name} through the member whose disk hangs: median "
                f"{statistics.median(times) * 1000:.1f} ms, longest {max(times) * 1000:.0f} ms")
        expect(len(writes) > 2 * SECONDS, f"only {len(writes)} writes in {SECONDS} s")
        words = [line for line in victim.log.read_text().splitlines() if "disk is not responding" in line]
        expect(words, "the member's log does not name the disk")
        say(words[0])
        cluster.wait_caught_up()
        cluster.wait_equal()
        wait_until("the disk answers again", lambda: victim.status()["raft_disk_silent_ms"] == "0", 10)
        sends_clients_elsewhere(cluster, cluster.followers()[0])
        sends_clients_elsewhere(cluster, cluster.leader())
        say("a follower and a leader whose disk stopped sent their clients elsewhere, and took them back")
        leader_hands_over(cluster)
        nobody_is_better(cluster, options.seconds)
        cluster.wait_equal()


def options(parser):
    parser.add_argument("--seconds", type=int, default=60, help="for how long all disks hang")


if __name__ == "__main__":
    run(__doc__, body, options, limit=420)
