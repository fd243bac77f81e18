# SPDX-License-Identifier: Apache-2.0
"""Members repair single values while they serve, and a scrub finds damage that nothing reads."""

# [test]
# topic = "cold"
# tier = "release"
# needs = ["binaries"]
# seconds = 100
# cores = 2
# settings = ["io-threads"]
# arguments.release = "--seed {seed}"
# no_sharded_setting = "it starts sharded clusters itself"

import argparse
import random
import threading
from concurrent.futures import ThreadPoolExecutor

import _harness  # noqa: F401
import tiering
from cluster import Cluster, Member, expect, free_ports, wait_until
from repair_cluster import (
    COLLECTIONS,
    ELEMENTS,
    LIMIT,
    TIMEOUT,
    check_disk,
    filled,
    health,
    total,
    touch,
)
from script import run, say
from sharded import (
    Sharded,
    add_check_names,
    expect_equal,
    expect_reply,
    pipeline,
    run_checks,
    select_checks,
    slot_of,
)
from tiering import MIB
from value_marks import Corruption, damage, flip, garble, text


def expect_no_rebuild(cluster: Cluster, term: str) -> None:
    for member in cluster.members:
        expect_equal(member.info()["raft_term"], term, f"the term of member {member.id}")
        log = member.log.read_text()
        for event in ("installed", "waiting for a snapshot", "rebuilt"):
            expect(event not in log, f"the log of member {member.id} has '{event}'")


def damage_under_load(change: Corruption, strings: int) -> None:
    with filled(3, strings, cache=2 * MIB) as cluster:
        term = cluster.leader().info()["raft_term"]
        numbers = random.sample(range(strings // 2), 285)
        targets = {}
        for member in cluster.members:
            names = [f"s{numbers.pop()}" for _ in range(95)]
            names += [f"{kind}{member.id}.{random.randrange(ELEMENTS)}" for kind in COLLECTIONS]
            targets[member] = names
        is_done = threading.Event()

        def load(member: Member) -> None:
            with member.connect(TIMEOUT) as connection:
                while not is_done.is_set():
                    number = random.randrange(strings // 2, strings)
                    touch(connection, f"s{number}", is_write=number % 2 == 0)

        def use_half(member: Member) -> None:
            with member.connect(TIMEOUT) as connection:
                for name in targets[member][:45] + targets[member][95:]:
                    touch(connection, name, is_write=random.random() < 0.7)

        with ThreadPoolExecutor(6) as pool:
            loads = [pool.submit(load, member) for member in cluster.members]
            try:
                for member, names in targets.items():
                    damage(member, names, change)
                list(pool.map(use_half, cluster.members))
                check_disk(cluster)
            finally:
                is_done.set()
            for future in loads:
                future.result()
        figures = [health(member) for member in cluster.members]
        expect(min(it["found"] for it in figures) >= 90, f"too little was found: {figures}")
        expect_equal(total(check_disk(cluster), "found"), 0, "what a second scrub found")
        sent, size = total(figures, "sent_bytes"), strings * 2000
        say(f"  found {total(figures, 'found')}, and sent {sent:,} of {size:,} bytes")
        expect(sent <= size // 100, f"the repairs sent {sent:,} bytes")
        expect_no_rebuild(cluster, term)
        cluster.wait_equal(TIMEOUT)
        for member, names in targets.items():
            member.kill()
            cluster.start(TIMEOUT)
            with member.connect(TIMEOUT) as connection:
                for name in names:
                    touch(connection, name, is_write=False)
            expect_equal(health(member)["found"], 0, "what was damaged after a restart")


def flipped_bits() -> None:
    """Three members get 100 flipped bits each under load, and no client notices."""
    damage_under_load(flip, strings=20_000)


def garbled_values() -> None:
    """The same holds for damage that only a peer can repair."""
    damage_under_load(garble, strings=100_000)


def peer_without_the_option() -> None:
    """Two members lose the same values, and the third, which has no value files, sends them."""
    with filled(3) as cluster:
        donor, *others = cluster.members
        donor.kill()
        tiering.configure(donor, 0)
        cluster.start(TIMEOUT).wait_caught_up(TIMEOUT)
        names = ["s1", *(f"{kind}1.700" for kind in COLLECTIONS)]
        for member in others:
            damage(member, names)
        for member in others:
            with member.connect(TIMEOUT) as connection:
                for name in names:
                    touch(connection, name, is_write=False)
        expect(health(donor)["sent_bytes"] > 0, "the intact member has sent nothing")


def overwritten_everywhere() -> None:
    """A member that needs a value which all others have long replaced installs a snapshot."""
    with filled(3) as cluster:
        member = cluster.followers()[0]
        member.terminate()
        damage(member, ["s1"])
        with cluster.leader().connect(TIMEOUT) as connection:
            connection.call("APPEND", 1, "!")
        for other in cluster.alive:
            tiering.take_snapshot(other)
        # A restart forgets the addresses of replaced values.
        for other in cluster.alive:
            other.kill()
        cluster.start(TIMEOUT).wait_equal(TIMEOUT)
        with member.connect(TIMEOUT) as connection:
            expect_reply(connection, "GET 1", text("s1") + b"!")
        log = member.log.read_text()
        expect("installed" in log and "waiting for a snapshot" not in log, member.tail(5))


def transfer_of_damaged_values() -> None:
    """A snapshot with many damaged values is sent without one retransmission for each."""
    with filled(3) as cluster:
        leader = cluster.leader()
        damage(leader, [f"s{n}" for n in range(300)])
        newcomer = cluster.newcomer(*free_ports(2))
        cluster.start(TIMEOUT).wait_equal(TIMEOUT)
        expect("installed" in newcomer.log.read_text(), "no snapshot was sent")
        expect_equal(health(leader)["repaired"], 300, "the repaired values")


def move_of_a_lost_value() -> None:
    """A slot with a value that all replicas have lost moves once its key is deleted."""
    with Sharded(groups=2) as cluster:
        for member in cluster.members:
            tiering.configure(member, LIMIT, cache=0)
            member.environment["KVD_SNAPSHOT_LOG"] = "1mi"
        with cluster.start().proxy() as proxy:
            pipeline(proxy, [["SET", f"{{a}}{n}", text(f"s{n}")] for n in range(50)])
            source = cluster.owner("a")
            # The log must no longer have the value.
            for member in cluster.members * 3:
                pipeline(proxy, [["SET", "{a}filler", "x" * 100_000]] * 12)
                with member.connect(TIMEOUT) as connection:
                    pipeline(connection, [["KV.GROUP", "SELECT", source.id], ["KV.SNAPSHOT"]])
            for member in cluster.members:
                damage(member, ["s1"])
            earlier = cluster.progress()["last_move"]
            cluster.admin("MOVE", slot_of("a"), slot_of("a"), 3 - source.id)

            def is_retried() -> bool:
                return cluster.progress()["last_move"] > earlier + 1

            wait_until("the move is aborted and begins again", is_retried, TIMEOUT, 0.1)
            expect_reply(proxy, "DEL {a}1", 1)
            wait_until("the slot moves", lambda: cluster.owner("a").id != source.id, TIMEOUT, 0.1)
            expect_reply(proxy, "GET {a}2", text("s2"))


def sharded_cluster() -> None:
    """kvcli check disk repairs the replicas of all groups."""
    with Sharded(groups=3) as cluster:
        for member in cluster.members:
            tiering.configure(member, LIMIT, cache=0)
        with cluster.start().proxy() as connection:
            pipeline(connection, [["SET", n, text(f"s{n}")] for n in range(3000)])
        cluster.wait_replicas_equal()
        expect_equal(total(check_disk(cluster), "found"), 0, "the findings on intact disks")
        for position, member in enumerate(cluster.members):
            damage(member, [f"s{n}" for n in range(position, 60, 3)])
        results = check_disk(cluster)
        expect_equal([it["repaired"] for it in results], [20] * 3, "the repaired values")


def snapshot_during_a_scrub() -> None:
    """A scrub does not report the log that a snapshot from the leader has replaced as missing."""
    with Cluster(3) as cluster:
        for member in cluster.members:
            member.environment |= {"KVD_SNAPSHOT_LOG": "1mi", "KVD_SCRUB_RATE": "64ki"}
        leader = cluster.start().leader()
        follower = cluster.followers()[0]
        with leader.connect(TIMEOUT) as writer, follower.connect(TIMEOUT) as scrubbed:
            pipeline(writer, [["SET", n, "x" * 100_000] for n in range(30)])
            cluster.wait_caught_up()
            scrubbed.call("KV.SNAPSHOT")
            scrubbed.call("KV.SCRUB")
            wait_until("the scrub has begun", lambda: health(follower)["read_bytes"], TIMEOUT)
            follower.pause()
            for _ in range(4):
                for _ in range(400):
                    writer.call("SET", "big", "y" * 100_000)
                writer.call("KV.SNAPSHOT")
            follower.resume()
        wait_until("a snapshot", lambda: "installed" in follower.log.read_text(), TIMEOUT)
        wait_until("the scrub has ended", lambda: not health(follower)["running"], TIMEOUT)
        expect_equal(health(follower)["found"], 0, "the findings on an intact disk")


def body(options: argparse.Namespace) -> None:
    tiering.ignore_inherited_limits()
    random.seed(options.seed)
    checks = [
        flipped_bits,
        garbled_values,
        peer_without_the_option,
        overwritten_everywhere,
        transfer_of_damaged_values,
        move_of_a_lost_value,
        sharded_cluster,
        snapshot_during_a_scrub,
    ]
    run_checks(select_checks(checks, options.names))


def add_options(parser: argparse.ArgumentParser) -> None:
    add_check_names(parser)
    parser.add_argument("--seed", type=int, default=1)


if __name__ == "__main__":
    run(__doc__, body, add_options, limit=900)
