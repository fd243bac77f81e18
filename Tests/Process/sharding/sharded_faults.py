# SPDX-License-Identifier: Apache-2.0
"""Three nodes and one group grow to six nodes and eight groups, and shrink back, under faults.

Nodes are killed and cut off in every phase. The workloads of fault_test.py run through redis-py's
cluster client and the proxy port, and their histories must pass its checkers. Both clients and
KVClient also count with protected writes. Needs root, for network namespaces.
"""

# [test]
# topic = "sharding"
# tier = "nightly"
# needs = ["binaries", "root"]
# seconds = 50
# settings = ["io-threads", "cold"]
# mode = "sharded"
# arguments.nightly = "--seed {seed} --shuffles 4"
# arguments.release = "--seed {seed}"

import argparse
import random
import threading
import time
import traceback
import uuid
from collections import Counter
from collections.abc import Callable
from contextlib import suppress

import _harness  # noqa: F401
import wire
from cluster import Failure, Member, binary, expect, wait_until
from fault_testing import checkers, history, report
from fault_testing.runner import Load
from fault_testing.sharded_system import ShardedKvd
from fault_testing.workloads import BUSY_KEYS, WORKLOADS
from namespaces import Network
from partition_shapes import between
from script import run, say
from sharded import SLOTS, TIMEOUT, Sharded, expect_equal, fields, is_retryable, pipeline, slot_of
from swift_counter import SwiftCounter

NODES, GROUPS = 6, 8
#: Data that is written once, so that the moves have something to copy.
BALLAST = {f"ballast:{number}": b"%01000d" % number for number in range(4000)}


class Counters:
    """Threads that increment counters with protected writes, and check each counter's value."""

    def __init__(self, cluster: Sharded, system: ShardedKvd) -> None:
        self.counts: Counter[str] = Counter()
        self._cluster = cluster
        self._system = system
        self._stopping = threading.Event()
        self._failures: list[str] = []
        #: The least and the greatest possible value of each key.
        self._bounds: dict[str, tuple[int, int]] = {}
        jobs = [(self._count_in_swift,)] + [
            (self._count, call, command)
            for call in (self._through_proxy, system.client.call)
            for command in ("KV.IDEM", "KV.ONCE")
        ]
        self._threads = [threading.Thread(target=self._run, args=j, daemon=True) for j in jobs]
        for thread in self._threads:
            thread.start()

    def check(self) -> None:
        expect(not self._failures, "; ".join(self._failures))

    def finish(self) -> None:
        self._stopping.set()
        for thread in self._threads:
            thread.join(TIMEOUT)
            expect(not thread.is_alive(), "a counting client does not stop")
        self.check()
        expect(len(+self.counts) == len(self._threads), f"a client never counted: {self.counts}")
        for key, (least, greatest) in self._bounds.items():
            value = int(self._through_proxy("GET", key) or 0)
            expect(least <= value <= greatest, f"{key} is {value}, not {least} to {greatest}")

    def _run(self, job: Callable[..., None], *arguments: object) -> None:
        try:
            job(*arguments)
        except Exception as error:  # noqa: BLE001 (the run fails with this error)
            traceback.print_exc()
            self._failures.append(f"a counting client failed: {error!r}")

    def _through_proxy(self, *words: object) -> object:
        with self._cluster.proxy(random.choice(self._cluster.members), 4) as proxy:
            return proxy.call(*words)

    def _count(self, call: Callable[..., object], command: str) -> None:
        """Repeats each write until it has a reply, and sometimes once more."""
        name = f"{command} through {'the proxy' if call == self._through_proxy else 'redis-py'}"
        key = "{counters}" + name
        session = insist(self._through_proxy, "KV.SESSION", "NEW", "TTL", 600)
        while not self._stopping.wait(0.1):
            count = self.counts[name] + 1
            identity = [uuid.uuid4().hex]
            if command == "KV.ONCE":
                identity = [session, count, "ACK", count - 1]
            for _ in range(random.choice([1, 2])):
                expect_equal(insist(call, command, *identity, "INCR", key), count, name)
            self.counts[name] = count
            self._bounds[key] = count, count

    def _count_in_swift(self) -> None:
        """Runs Examples/ExactlyOnceCounter again and again, each time on another key."""
        while not self._stopping.wait(1):
            endpoints = ",".join(f"{m.host}:{m.client_port}" for m in self._cluster.members[:3])
            key = f"{{counters}}KVClient {len(self._bounds)}"
            tally = SwiftCounter(endpoints, key, 4).stop(allows_errors=True)
            self.counts["KVClient"] += tally["acknowledged"]
            self._bounds[key] = tally["acknowledged"], tally["acknowledged"] + tally["unknown"]


def insist(call: Callable[..., object], *words: object) -> object:
    """Repeats a command until it gets a definite reply."""
    deadline = time.monotonic() + TIMEOUT
    while True:
        try:
            return call(*words)
        except wire.Disconnected as error:
            problem = error
        except wire.ReplyError as error:
            problem = error
            text = str(error)
            if not text.startswith("INDOUBT") and not text.endswith("; not executed"):
                raise
        expect(time.monotonic() < deadline, f"{words} still fails: {problem}")
        time.sleep(0.05)


class Operator:
    """Changes the cluster, and injects faults until each change is complete."""

    def __init__(self, cluster: Sharded, network: Network, seed: int) -> None:
        self.faults: Counter[str] = Counter()
        #: The moves that were under way when a fault began.
        self.interrupted_moves = 0
        #: Called between faults. They fail if a client has failed.
        self.checks: list[Callable[[], None]] = [cluster.expect_no_crash]
        self._cluster = cluster
        self._network = network
        self._random = random.Random(seed)

    def change(self, what: str, commands: Callable[[], list[list[object]]]) -> None:
        """`commands` gives the KV.GROUP commands that are still needed, whatever became of them."""
        start, faults = time.monotonic(), self.faults.total()
        wait_until(f"the plan to {what}", lambda: self._submit(commands), TIMEOUT, interval=0.1)
        while True:
            self._inject()
            with suppress(Failure):
                if wait_until("the plan is complete", self._is_settled, 1.5, interval=0.1):
                    break
            is_late = time.monotonic() > start + 2 * TIMEOUT
            expect(not is_late, f"the plan to {what} is stuck: {self._cluster.progress()}")
        faults = self.faults.total() - faults
        say(f"{what}: {time.monotonic() - start:.0f} s, faults: {faults}")

    def shuffle(self) -> list[list[object]]:
        groups = [group.id for group in self._cluster.groups()]
        ranges = [(max(0, s - 500), min(s + 500, SLOTS - 1)) for s in map(slot_of, BUSY_KEYS)]
        return [["MOVE", *slots, self._random.choice(groups)] for slots in ranges]

    def _is_settled(self) -> bool:
        progress = self._cluster.progress()
        return progress["sharded"] and progress["settled"]

    def _submit(self, commands: Callable[[], list[list[object]]]) -> bool:
        try:
            for command in commands():
                self._cluster.admin(*command)
        except wire.Disconnected:
            return False
        except wire.ReplyError as error:
            expect(is_retryable(error) or str(error).startswith("INDOUBT"), str(error))
            return False
        return True

    def _inject(self) -> None:
        """Kills or isolates one or two nodes, most often leaders of groups that move slots."""
        cluster = self._cluster
        time.sleep(self._random.uniform(0, 0.1))
        progress = cluster.progress()
        while not (progress["moves"] or progress["settled"]) and self._random.random() < 0.95:
            progress = cluster.progress()
        moving = {m[end] for m in map(fields, progress["moves"]) for end in ("source", "target")}
        leaders = {n["id"] for n in map(fields, progress["nodes"]) if moving & set(n["leads"])}
        self.interrupted_moves += len(progress["moves"])
        nodes = self._random.sample(cluster.members, len(cluster.members))
        if self._random.random() < 0.7:
            nodes.sort(key=lambda member: member.id not in leaders)
        victims = nodes[: self._random.choice([1, 1, 1, 2])]
        kind = ("kills", "partitions")[self.faults.total() % 2]
        self.faults[kind] += 1
        if kind == "kills":
            for victim in victims:
                victim.kill()
            time.sleep(self._random.uniform(0.2, 2))
            for victim in victims:
                victim.start()
            for victim in victims:
                victim.wait_ready(TIMEOUT)
        else:
            self._network.disturb(between(victims, nodes[len(victims) :]), "drop")
            time.sleep(self._random.uniform(1.5, 4))
            self._network.heal()
        for check in self.checks:
            check()


def join(cluster: Sharded, member: Member) -> None:
    member.contacts = ",".join(other.peer_address for other in cluster.members)
    member.start()
    member.wait_ready(TIMEOUT)
    cluster.members.append(member)
    wait_until(
        f"node {member.id} is in the map",
        lambda: len(cluster.progress()["nodes"]) == len(cluster.members),
        TIMEOUT,
        interval=0.1,
    )


def remove(cluster: Sharded, member: Member) -> None:
    def is_removed() -> bool:
        with suppress(wire.ReplyError, wire.Disconnected), cluster.leader().connect() as leader:
            leader.call("KV.MEMBER", "REMOVE", member.id)
        return all(fields(node)["id"] != member.id for node in cluster.progress()["nodes"])

    wait_until(f"node {member.id} is removed", is_removed, TIMEOUT, interval=0.2)
    cluster.members.remove(member)
    member.process.kill()
    member.process.wait()


def grow_and_shrink(
    cluster: Sharded, spares: list[Member], operator: Operator, shuffles: int
) -> None:
    def add_up_to(count: int) -> list[list[object]]:
        # The first ADD replaces the directory as the owner of the slots.
        present = max(1, sum(group.id > 0 for group in cluster.groups()))
        return [["ADD", count - present, "CONFIRM"]] if present < count else []

    def remove_down_to(count: int) -> list[list[object]]:
        return [["REMOVE", group.id] for group in cluster.groups() if group.id > count]

    operator.change("grow to 4 groups", lambda: add_up_to(4))
    for member in spares:
        join(cluster, member)
    operator.change("grow to 6 nodes and 8 groups", lambda: add_up_to(GROUPS))
    operator.change("rebalance", lambda: [["REBALANCE"]])

    # A replica that is recovering from the last fault reports no count.
    def counted_groups() -> list | None:
        found = cluster.groups()
        return found if all(group.keys is not None for group in found) else None

    groups = wait_until("every group reports its keys", counted_groups, TIMEOUT)
    counts = [group.keys for group in groups]
    expect_equal(sum(map(bool, counts)), GROUPS, f"the groups with keys in {counts}")
    replicas = Counter(node for group in groups for node in group.members)
    expect_equal(replicas, dict.fromkeys(range(1, NODES + 1), 4), "the replicas of each node")
    for _ in range(shuffles):
        operator.change("move the busy slots", operator.shuffle)
    operator.change("shrink to 4 groups", lambda: remove_down_to(4))
    operator.change("drain 3 nodes", lambda: [["DRAIN", member.id] for member in spares])
    for member in spares:
        remove(cluster, member)
    for _ in range(shuffles // 2):
        operator.change("move the busy slots", operator.shuffle)
    operator.change("shrink to 1 group", lambda: remove_down_to(1))
    cluster.settle()
    final = [(group.id, group.members) for group in cluster.groups()]
    expect_equal(final, [(1, [1, 2, 3])], "the groups at the end")


def check_histories(cluster: Sharded, load: Load, minutes: float) -> None:
    invalid = []
    for name, records in load.histories.items():
        path = cluster.folder / f"{name}.jsonl"
        history.save(records, path)
        verdict = checkers.check(name, path, minutes)
        say(f"{name}: {'INVALID' if verdict.violations else 'valid'}: {report.describe(verdict)}")
        invalid += [f"{name}: {violation[:600]}" for violation in verdict.violations]
    expect(not invalid, "\n".join(invalid))


def body(options: argparse.Namespace) -> None:
    for program in ("kvcli", "exactly-once-counter"):
        binary(program)
    say(f"seed {options.seed}")
    settings = {"election_timeout": options.election_timeout, "snapshot_log": "1mi"}
    with Network(NODES) as network, Sharded(NODES, groups=1, **settings) as cluster:
        network.take_in(cluster)
        for member in cluster.members:
            cluster.configure(member)
        cluster.members, spares = cluster.members[:3], cluster.members[3:]
        cluster.introduce()
        with cluster.start().proxy() as proxy:
            pipeline(proxy, [["SET", key, value] for key, value in BALLAST.items()])
        system, start = ShardedKvd(cluster), time.monotonic()
        load = Load(system, argparse.Namespace(**vars(options), workloads=WORKLOADS, system=None))
        load.start()
        counters = Counters(cluster, system)
        operator = Operator(cluster, network, options.seed)
        operator.checks += [load.check_clients, counters.check]
        grow_and_shrink(cluster, spares, operator, options.shuffles)
        load.stop()
        load.check_clients()
        counters.finish()
        minutes = (time.monotonic() - start) / 60
        load.read_final_state()
        with cluster.proxy() as proxy:
            values = pipeline(proxy, [["GET", key] for key in BALLAST])
        expect(values == list(BALLAST.values()), "a key that was written before the growth differs")
        cluster.wait_replicas_equal()
        expect_equal(len(system.calls), 2, f"the kinds of clients in {system.calls}")
        say(f"commands: {dict(system.calls)}; protected increments: {dict(counters.counts)}")
        check_histories(cluster, load, minutes)
        expect(operator.interrupted_moves, "no fault happened during a move")
        say(
            f"no write was lost or repeated in {operator.faults['kills']} kills and "
            f"{operator.faults['partitions']} partitions, during {operator.interrupted_moves} moves"
        )


def add_options(parser: argparse.ArgumentParser) -> None:
    add = parser.add_argument
    add("--seed", type=int, default=random.randrange(1_000_000), help="default: a random one")
    add("--shuffles", type=int, default=10, help="extra rounds of moves (default: 10)")
    add("--rate", type=float, default=30.0, help="client steps per second (default: 30)")
    add("--election-timeout", type=int, default=500, metavar="MS", help="default: 500")


if __name__ == "__main__":
    run(__doc__, body, add_options, limit=420)
