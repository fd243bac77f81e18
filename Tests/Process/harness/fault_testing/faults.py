# SPDX-License-Identifier: Apache-2.0
"""The faults, and the schedule that combines them.

Each fault is a generator. It starts the fault, yields a description, and then ends the fault.
"""

import math
import random
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import wire
from cluster import wait_until
from namespaces import Network
from partition_shapes import FAULTS as PARTITIONS
from partition_shapes import between
from script import say
from sharded import SLOTS, slot_of
from strace import Tracer

from . import ballast
from .history import FaultPeriod
from .system import SIZE
from .workloads import BUSY_KEYS

#: The part of the run after which all members should have the current version.
UPGRADE_PHASE = 0.3
#: The bytes at the end of the log that are never damaged. They hold more than one write.
LOG_TAIL = 250_000


@dataclass
class Round:
    """Faults that overlap. At most one of them acts on each node's process."""

    system: Any
    network: Network
    folder: Path
    random: random.Random
    #: The part of the run that has passed, from 0 to 1.
    progress: float
    _claimed: list[Any] = field(default_factory=list)

    def leader_first(self) -> list[Any]:
        nodes = self.random.sample(self.system.nodes, SIZE)
        leader = self.system.leader()
        return sorted(nodes, key=lambda node: node is not leader)

    def claim(self, count: int, among: list[Any] | None = None) -> list[Any]:
        """Up to `count` nodes that no other fault uses. The leader is often one of them."""
        if among is None:
            prefers_leader = self.random.random() < 0.5
            nodes = self.system.nodes
            among = self.leader_first() if prefers_leader else self.random.sample(nodes, SIZE)
        chosen = [node for node in among if node not in self._claimed][:count]
        self._claimed += chosen
        return chosen


def hosts(nodes: list[Any]) -> str:
    return ", ".join(node.host for node in nodes)


def partition(round: Round) -> Iterator[str]:
    leader, *others = ring = round.leader_first()
    isolating = [
        ("the leader is cut off", "drop", between([leader], others)),
        ("the leader is in a minority of two", "drop", between(ring[:2], ring[2:])),
    ]
    partial = [
        ("two followers are cut off", "drop", between(ring[:3], ring[3:])),
        (
            "each node reaches only its neighbors in a ring",
            "drop",
            [(ring[i], ring[(i + step) % SIZE]) for i in range(SIZE) for step in (2, 3)],
        ),
        *((name, verdict, list(pairs(leader, others))) for name, verdict, pairs in PARTITIONS[1:]),
    ]
    name, verdict, pairs = round.random.choice(round.random.choice([isolating, partial]))
    round.network.disturb(pairs, verdict)
    yield f"{name} (leader {leader.host})"
    round.network.heal()


def kill(round: Round) -> Iterator[str]:
    if nodes := round.claim(round.random.choice([1, 1, 1, 2, 2, 3, SIZE])):
        for node in nodes:
            node.kill()
        yield f"kill -9 of {hosts(nodes)}"
        for node in nodes:
            node.start()


def pause(round: Round) -> Iterator[str]:
    if nodes := round.claim(round.random.choice([1, 1, 2])):
        for node in nodes:
            node.pause()
        yield f"SIGSTOP of {hosts(nodes)}"
        for node in nodes:
            node.resume()


def clock(round: Round) -> Iterator[str]:
    """Steps one wall clock. Two wrong clocks may set cluster time after three members restart."""
    node = round.leader_first()[round.random.choice([0, 0, 1])]
    seconds = round.random.choice([-1, 1]) * round.random.choice([2, 60, 3600, 30 * 86400])
    node.clock.set(seconds)
    yield f"the wall clock of {node.host} steps by {seconds:+,} s"
    node.clock.set(0)


def stall(round: Round) -> Iterator[str]:
    if nodes := round.claim(round.random.choice([1, 1, 2, 3])):
        seconds = round.random.choice([0.2, 1, 600])
        # The portable back end calls only fsync.
        syncs = "fdatasync,fsync"
        tracers = [
            Tracer(node.pid, round.folder, node.host, int(seconds * 1e6), syncs, syncs=syncs)
            for node in nodes
        ]
        yield f"each sync of {hosts(nodes)} takes up to {seconds} s"
        for tracer in tracers:
            tracer.stop()


def damage(round: Round) -> Iterator[str]:
    """Flips a bit in a file of one stopped member, which must then repair itself."""
    for node in round.claim(1):
        node.terminate()
        # A node of a sharded cluster has one more data directory for each of its replicas.
        top = node.member.data
        data = round.random.choice(sorted(top.glob("**/identity"))).parent
        parts = _repairable_parts(data)
        if (values := ballast.stored_parts(data)) and round.random.random() < 0.5:
            parts = values
        path, offsets = round.random.choice(parts)
        offset = round.random.choice(offsets)
        with path.open("r+b") as file:
            file.seek(offset)
            byte = file.read(1)[0]
            file.seek(offset)
            file.write(bytes([byte ^ 1 << round.random.randrange(8)]))
        node.start()
        yield f"a flipped bit at byte {offset} of {path.relative_to(top)} on {node.host}"


def _repairable_parts(data: Path) -> list[tuple[Path, range]]:
    """Files and offsets. A member cannot repair damage at the very end of its log."""
    parts = [(data / "identity", range(48))]
    for path in sorted(data.glob("snapshots/*.state"))[-1:]:
        parts.append((path, range(path.stat().st_size)))
    for path in sorted(data.glob("wal/*.log"), reverse=True):
        end = len(path.read_bytes().rstrip(b"\0")) - LOG_TAIL
        if end > 0:
            # Recent entries are not in a snapshot yet, so the member needs the leader's help.
            return [*parts, (path, range(end)), (path, range(max(0, end - 300_000), end))]
    return parts


def membership(round: Round) -> Iterator[str]:
    for node in round.claim(1):
        change = round.random.choice([_replace, _remove, _demote])
        yield from change(round.system, node)


def _replace(system: Any, node: Any) -> Iterator[str]:
    system.rejoin(node)
    yield f"{node.host} loses its disk and joins as a new member"


def _remove(system: Any, node: Any) -> Iterator[str]:
    member = node.member.info(timeout=10)["raft_id"]
    system.administer("KV.MEMBER", "REMOVE", member)
    yield f"{node.host} is removed, and later joins as a new member"

    def is_removed() -> bool:
        system.administer("KV.MEMBER", "REMOVE", member)
        rows = system.administer("KV.MEMBER", "LIST")
        return bool(rows) and all(row[1].decode() != member for row in rows)

    wait_until(f"member {member} is removed", is_removed, 90, interval=0.3)
    system.rejoin(node)


def _demote(system: Any, node: Any) -> Iterator[str]:
    member = node.member.info(timeout=10)["raft_id"]
    system.administer("KV.MEMBER", "DEMOTE", member)
    yield f"{node.host} is demoted, and later promoted"
    # An unfinished demotion must not take effect after the promotion.
    for change, role in (("DEMOTE", b"learner"), ("PROMOTE", b"voter")):

        def has_role(change: str = change, role: bytes = role) -> bool:
            system.administer("KV.MEMBER", change, member)
            rows = system.administer("KV.MEMBER", "LIST") or []
            return any(row[1].decode() == member and row[3] == role for row in rows)

        wait_until(f"{change} of member {member}", has_role, 90, interval=0.3)


def upgrade(round: Round) -> Iterator[str]:
    """Upgrades the members that are due, in turn. If none is due, restarts one with SIGTERM."""
    older = [node for node in round.leader_first() if not node.is_upgraded]
    due = math.ceil(SIZE * round.progress / UPGRADE_PHASE) - (SIZE - len(older))
    upgraded = round.claim(max(due, 0), among=older)
    if nodes := upgraded or round.claim(1):
        for node in nodes:
            node.terminate()
            if upgraded:
                node.install(node.program)
            node.start()
            wait_until(f"{node.host} listens", lambda node=node: _listens(node), 60, interval=0.1)
        yield f"{'upgrade' if upgraded else 'restart'} of {hosts(nodes)}"


def with_due_upgrade(round: Round, kinds: list[str]) -> list[str]:
    """Starts a round with an upgrade if one is due. A short run may not draw one in time."""
    upgraded = sum(node.is_upgraded for node in round.system.nodes)
    is_due = upgraded + 1 <= SIZE * round.progress / UPGRADE_PHASE
    return list(dict.fromkeys(["upgrade", *kinds])) if is_due else kinds


def _listens(node: Any) -> bool:
    try:
        node.member.connect().close()
    except wire.Disconnected:
        return False
    return True


def move(round: Round) -> Iterator[str]:
    """Moves the slots of three workloads. The directory refuses while it has no majority."""
    accepted = []
    for slot in map(slot_of, round.random.sample(BUSY_KEYS, 3)):
        first, last = max(0, slot - 500), min(slot + 500, SLOTS - 1)
        group = round.random.choice(round.system.group_ids)
        if round.system.administer("KV.GROUP", "MOVE", first, last, group):
            accepted.append(f"{first}-{last} to group {group}")
    round.system.moves += len(accepted)
    if accepted:
        yield f"slots {', '.join(accepted)}"


FAULTS: dict[str, Callable[[Round], Iterator[str]]] = {
    fault.__name__: fault
    for fault in (partition, kill, pause, clock, stall, damage, membership, upgrade, move)
}
REDIS_FAULTS = ["partition", "kill", "pause", "stall"]


def schedule(kinds: list[str], seed: int, is_sharded: bool) -> Iterator[list[str]]:
    """One to three kinds for each round. Every kind occurs before any kind occurs again."""
    chance = random.Random(seed)
    while True:
        deck = chance.sample(kinds, len(kinds))
        while deck:
            count = chance.randint(1, 3)
            # Together, these could destroy two of a group's three replicas.
            while is_sharded and {"damage", "membership"} <= set(deck[:count]):
                count -= 1
            yield deck[:count]
            deck = deck[count:]


def run_round(round: Round, kinds: list[str], periods: list[FaultPeriod]) -> None:
    """Starts the faults one after another, ends them in another order, and waits for recovery."""
    active = []
    for kind in kinds:
        start, fault = time.monotonic_ns(), FAULTS[kind](round)
        if description := next(fault, None):
            say(f"{time.strftime('%H:%M:%S')} {kind}: {description}")
            periods.append(FaultPeriod(kind, description, start, time.monotonic_ns()))
            active.append((periods[-1], fault))
            time.sleep(round.random.uniform(0, 1))
    time.sleep(round.random.uniform(2, 7))
    round.random.shuffle(active)
    # Finishing a membership change needs a majority, so the other faults end first.
    for period, fault in sorted(active, key=lambda pair: pair[0].kind == "membership"):
        next(fault, None)
        period.end = time.monotonic_ns()
        time.sleep(round.random.uniform(0, 0.5))
    round.system.wait_healthy()
    time.sleep(round.random.uniform(1, 3))
