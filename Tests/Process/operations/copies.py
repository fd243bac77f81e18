# SPDX-License-Identifier: Apache-2.0
"""Copies of members, and members without their data, do not harm a cluster."""

# [test]
# topic = "operations"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 58
# cores = 0.5
# settings = ["sharded"]
# mode = "both"

import copy as copying
import shutil
import subprocess

import _harness  # noqa: F401
from cluster import Cluster, binary, expect, free_ports, wait_until
from halts import kvcli
from mishaps import attempt, await_log, call, join, lost_entries, second_cluster, wipe
from proxied import IS_SHARDED, any_cluster
from script import run
from sharded import Sharded, add_check_names, expect_equal, run_checks, select_checks


def recovered_value(data, key):
    with Cluster(size=1) as cluster:
        member = cluster.members[0]
        shutil.copytree(data, member.data)
        command = [binary("kvd"), "recover", "--yes", "--data-dir", member.data]
        subprocess.run(command, check=True, capture_output=True)
        return call(cluster.start(30).leader(), "GET", key)


def start_clone(original, clone):
    """The original is down meanwhile, so nobody can tell the copies that they are copies."""
    original.end()
    for member, copy in zip(original.members, clone.members, strict=True):
        shutil.copytree(member.data, copy.data)
        copy.start()
    for copy in clone.members:
        await_log(copy, "kvd recover --data-dir")


def clone():
    """A clone takes no member's place, and one command makes it independent."""
    with Cluster() as original, Cluster() as staging:
        call(original.start().leader(), "SET", "count", 0)
        original.wait_caught_up()
        start_clone(original, staging)
        original.start(30)
        for member, copy in zip(original.members, staging.members, strict=True):
            member.kill()
            expect(not attempt(copy, "SET", "staging", 1, timeout=2), "the clone took a write")
            call(original.leader(30), "INCR", "count")
            original.start(30)
        leader = original.leader()
        for follower in original.followers():
            follower.kill()
        expect(not attempt(leader, "SET", "k", 1, timeout=3), "copies completed a majority")
        values = call(original.start(30).leader(), "MGET", "count", "staging")
        expect_equal(values, [b"3", None], "the original's data")
        staging.end()
        expect_equal(recovered_value(staging.members[0].data, "count"), b"0", "the clone's data")


def sharded_clone():
    """Copies of nodes complete no majority in a data group."""
    with Sharded() as original, Sharded() as staging:
        start_clone(original.start(), staging)
        owner = original.start().node(original.owner("k").leader)
        for member in set(original.members) - {owner}:
            member.kill()
        expect(not attempt(owner, "SET", "k", 1, timeout=5), "copies completed a majority")
        original.start().wait_replicas_equal()


def late_move():
    """A member that starts at a new address takes part once its move is logged."""
    with any_cluster() as cluster:
        moved = cluster.start().followers()[0]
        moved.kill()
        moved.peer_port = free_ports(1)[0]
        cluster.introduce()
        moved.start()
        advice = f"kvcli member move {moved.id} {moved.peer_address}"
        await_log(moved, advice)
        wait_until(
            "endpoint health names the member",
            lambda: advice in kvcli(moved, "endpoint", "health", code=10),
            30,
            0.1,
        )
        kvcli(cluster.leader(), "member", "move", str(moved.id), moved.peer_address)
        moved.wait_ready(30)
        expect_equal(call(moved, "INCR", "count"), 1, "a write through the moved member")


def move_with_old_list():
    """A moved member needs only a new listen address."""
    with any_cluster() as cluster:
        cluster.start()
        for count, moved in enumerate(cluster.members * 2, 1):
            moved.kill()
            moved.peer_port = free_ports(1)[0]
            moved.environment["KVD_PEER_ADDRESS"] = moved.peer_address
            kvcli(cluster.leader(), "member", "move", str(moved.id), moved.peer_address)
            cluster.start(30)
            expect_equal(call(moved, "INCR", "count"), count, "a write through the moved member")


def late_move_with_old_list():
    """Such a member may also start before its move is logged."""
    with any_cluster() as cluster:
        moved = cluster.start().followers()[0]
        moved.kill()
        moved.peer_port = free_ports(1)[0]
        moved.environment["KVD_PEER_ADDRESS"] = moved.peer_address
        moved.start()
        await_log(moved, "waiting for a majority")
        kvcli(cluster.leader(), "member", "move", str(moved.id), moved.peer_address)
        moved.wait_ready(30)
        expect_equal(call(moved, "INCR", "count"), 1, "a write through the moved member")


def start_copy(cluster, old):
    """Starts a copy of a member at a new address, where it waits, and the member itself again."""
    old.terminate()
    new = copying.copy(old)
    new.folder = cluster.folder / "new"
    new.data = shutil.copytree(old.data, new.folder / "data")
    new.client_port, new.peer_port, new.http_port, direct_port = free_ports(4)
    new.direct_port = old.direct_port and direct_port
    new.initial_cluster = old.initial_cluster.replace(old.peer_address, new.peer_address)
    new.start()
    await_log(new, f"kvcli member move {new.id} {new.peer_address}")
    leader = cluster.start(30).leader()
    cluster.members.append(new)
    return new, leader


def uncommitted_move():
    """The new address does not count while a member without the move may count the old one."""
    with Cluster() as cluster:
        for member in cluster.members:
            member.environment["KVD_ELECTION_TIMEOUT"] = "2000"
        old = cluster.start(30).members[2]
        new, leader = start_copy(cluster, old)
        first, second = cluster.members[:2]
        kvcli(leader, "move-leader", str(first.id))
        call(first, "SET", "k", "before")
        second.pause()
        reply = attempt(first, "KV.MEMBER", "MOVE", new.id, new.peer_address, timeout=4)
        expect(reply is None, "the move was committed without the paused member")
        expect(not attempt(first, "SET", "k", "after", timeout=2), "the copy completed a majority")
        second.resume()
        new.wait_ready(60)


def move_of_running_member():
    """The process at the old address stops, and completes no majority. Its copy becomes the member."""
    with any_cluster() as cluster:
        old = cluster.start().followers()[0]
        new, leader = start_copy(cluster, old)
        call(leader, "SET", "k", "before")
        kvcli(leader, "member", "move", str(new.id), new.peer_address)
        expect_equal(old.wait(30), 3, "the exit code at the old address")
        await_log(old, f"was moved to {new.peer_address}")
        new.wait_ready(30)
        expect_equal(call(new, "GET", "k"), b"before", "a read at the new address")
        old.start()
        expect_equal(old.wait(30), 3, "the exit code after a restart at the old address")


def move_of_an_alias():
    """A process that advertises another name for its address serves, and stops after a move."""
    with any_cluster() as cluster:
        old = cluster.start().followers()[0]
        old.terminate()
        old.environment["KVD_ADVERTISE_PEER_ADDRESS"] = f"localhost:{old.peer_port}"
        old.start()
        old.wait_ready(30)
        expect_equal(call(old, "INCR", "count"), 1, "a write through the member")
        address = f"127.0.0.1:{free_ports(1)[0]}"
        kvcli(cluster.leader(), "member", "move", str(old.id), address)
        expect_equal(old.wait(30), 3, "the exit code at the old address")
        await_log(old, f"was moved to {address}")
        old.start()
        await_log(old, f"its logged address is {address}")


def moves_keep_a_majority():
    """A member that has missed its move is cut off, and a second move is refused until it is back."""
    with any_cluster() as cluster:
        first, second = cluster.start().followers()
        leader = cluster.leader()
        addresses = [f"127.0.0.1:{port}" for port in free_ports(2)]
        first.pause()
        kvcli(leader, "member", "move", str(first.id), addresses[0])
        first.resume()
        text = kvcli(leader, "member", "move", str(second.id), addresses[1], code=1)
        reason = "would lose its majority" if IS_SHARDED else "no reachable majority"
        expect(reason in text, f"the second move: {text}")
        second.kill()
        expect(
            not attempt(leader, "SET", "k", 1, timeout=3), "the old process completed a majority"
        )


def restart_after_move():
    """A member remembers through a restart that a move is committed, although no client has written since."""
    with Cluster() as cluster:
        other, moved = cluster.start().followers()
        leader = cluster.leader()
        moved.kill()
        moved.peer_port = free_ports(1)[0]
        moved.environment["KVD_PEER_ADDRESS"] = moved.peer_address
        first = int(leader.status()["raft_commit_index"])
        kvcli(leader, "member", "move", str(moved.id), moved.peer_address)
        wait_until(
            "an entry follows the move",
            lambda: int(other.status()["raft_commit_index"]) >= first + 2,
            30,
        )
        leader.kill()
        other.kill()
        other.start()
        moved.start()
        cluster.leader(30, [other, moved])


def moves_keep_groups():
    """A node is not moved while its old process could form a majority with nodes that would miss the move."""
    with Sharded(5, 2) as cluster:
        down, needed = (cluster.node(node) for node in cluster.start().groups()[-1].members[:2])
        other = next(member for member in cluster.members if member not in (down, needed))
        move = ("member", "move", str(needed.id), f"127.0.0.1:{free_ports(1)[0]}")
        down.kill()
        cluster.leader(30, cluster.alive)
        text = kvcli(other, *move, code=1)
        expect("would lose its majority" in text, f"the move of a running node: {text}")
        needed.kill()
        cluster.leader(30, cluster.alive)
        text = kvcli(other, *move, code=1)
        expect("would lose its majority" in text, f"the move of a silent node: {text}")
        down.start()
        down.wait_ready(30)
        words = ("KV.MEMBER", "MOVE", *move[2:])
        wait_until("the move", lambda: attempt(other, *words), 30, 0.2)


def move_over_closed_connections():
    """A process that never receives the entry of its move stops when its peers refuse it."""
    with any_cluster() as cluster:
        old, leader = cluster.start().followers()[0], cluster.leader()
        old.pause()
        # The leader stops sending to a follower that does not read.
        for number in range(40):
            call(leader, "SET", number % 2, "x" * 1_000_000)
        address = f"127.0.0.1:{free_ports(1)[0]}"
        kvcli(leader, "member", "move", str(old.id), address)
        old.resume()
        expect_equal(old.wait(30), 3, "the exit code at the old address")
        await_log(old, f"was moved to {address}")


def deleted_lock_file():
    """A directory stays locked without its lock file."""
    with any_cluster(size=1) as cluster:
        data = cluster.start().leader().data
        (data / "LOCK").unlink()
        command = [binary("kvd"), "recover", "--yes", "--data-dir", data]
        done = subprocess.run(command, check=False, capture_output=True, text=True)
        expect(done.returncode and "in use" in done.stderr, f"kvd recover: {done.stderr}")


def wiped_initial_members():
    """Wiped members do not bootstrap while the survivors call them."""
    with Cluster() as cluster:
        initial = list(cluster.start().members)
        survivors = [join(cluster) for _ in range(4)]
        call(cluster.leader(), "SET", "lock", "first")
        wipe(initial)
        for member in initial:
            expect_equal(member.wait(30), 3, "the exit code of a wiped member")
            await_log(member, "--join")
            expect_equal(member.output.read_text(), "", "the output of a wiped member")
        expect_equal(call(cluster.leader(30, survivors), "GET", "lock"), b"first", "the lock")


def late_survivor():
    """A second cluster reports a survivor of the first."""
    with Cluster() as cluster, second_cluster(cluster.start()):
        member = cluster.members[0]
        wait_until("a report", lambda: "another cluster" in member.info()["raft_problem"], 30, 0.1)


def old_copy_wins():
    """The intact member says that entries are missing, and keeps them, also after a restart."""
    with Cluster() as cluster, lost_entries(cluster.start()) as intact:
        await_log(intact, "the leader is missing committed entries")
        cluster.end()
        intact.start()
        await_log(intact, "run kvd recover on this one")
        intact.kill()
        expect_equal(recovered_value(intact.data, "latest"), b"19", "the recovered value")


CHECKS = [
    sharded_clone if IS_SHARDED else clone,
    late_move,
    move_with_old_list,
    late_move_with_old_list,
    deleted_lock_file,
]
CHECKS += [move_of_running_member, moves_keep_a_majority, move_over_closed_connections]
CHECKS += [move_of_an_alias, uncommitted_move, restart_after_move, moves_keep_groups]
CHECKS += [wiped_initial_members, late_survivor, old_copy_wins]


def body(options):
    run_checks(select_checks(CHECKS, options.names))


if __name__ == "__main__":
    run(__doc__, body, add_check_names, limit=600)
