# SPDX-License-Identifier: Apache-2.0
"""The servers of dimension_costs.py, and the kinds of operation that it measures on them."""

import itertools
import select
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from typing import Any

import systems
import wire
from cluster import binary, expect, wait_until
from command_turns import TIMEOUT, Pipeline, is_empty
from sharded import Sharded
from usage import settled_cpu_seconds

#: The calls of one turn, without and with a pipeline.
SINGLE_CALLS, PIPELINED_CALLS = 20, 100


class Site:
    """A cluster that has one dimension at one size.

    Commands are templates with ";" between them. In a template, {n} is a new number for each call,
    {i} is that number modulo the size, and other names are those of `values`.
    """

    def __init__(self, port: int, pids: list[int], size: int, stack: ExitStack) -> None:
        self.port, self.size = port, size
        self.values: dict[str, object] = {"size": size}
        self.numbers = itertools.count()
        self._pids, self._stack = pids, stack
        self.client = self.connect()
        #: The connections that make up the dimension, with the command that each has sent.
        self.crowd: dict[int, tuple[wire.Wire, Pipeline]] = {}
        self._poller = stack.enter_context(select.epoll())

    def connect(self) -> wire.Wire:
        return self._stack.enter_context(wire.Wire(self.port, TIMEOUT))

    def cpu_seconds(self) -> float:
        return sum(map(settled_cpu_seconds, self._pids))

    def pipeline(self, template: str, numbers: Iterable[int]) -> Pipeline:
        return Pipeline.of(
            [word.format(n=n, i=n % self.size, **self.values) for word in command.split()]
            for n in numbers
            for command in template.split(";")
        )

    def run(self, template: str, calls: int = 1, on: wire.Wire | None = None) -> list[Any]:
        numbers = itertools.islice(self.numbers, calls)
        return self.pipeline(template, numbers).run(on or self.client)

    def fill(self, template: str) -> None:
        """Runs a template for every number below the size."""
        for start in range(0, self.size, 1000):
            self.pipeline(template, range(start, min(start + 1000, self.size))).run(self.client)

    def gather(self, template: str, *, blocks: bool = False) -> None:
        """Opens as many connections as the size. Each sends the template with its own number."""
        for number in range(self.size):
            connection, request = self.connect(), self.pipeline(template, [number])
            self.crowd[connection.socket.fileno()] = connection, request
            self._poller.register(connection.socket, select.EPOLLIN)
            connection.send_bytes(request.data)
        if blocks:
            line = f"blocked_clients:{self.size}\r".encode()
            wait_until(
                "all clients wait", lambda: line in self.run("INFO clients")[0], TIMEOUT, 0.1
            )
        else:
            for connection, request in self.crowd.values():
                request.receive(connection)

    def serve_woken(self, count: int) -> list[Any]:
        """Takes the replies of this many blocked clients, and then lets them wait again."""
        woken, replies = [], []
        while len(woken) < count:
            events = self._poller.poll(TIMEOUT)
            expect(events, f"only {len(woken)} of {count} waiting clients got a reply")
            for connection, request in (self.crowd[descriptor] for descriptor, _ in events):
                woken.append((connection, request))
                replies += request.receive(connection)
        expect(len(woken) == count, f"{len(woken)} waiting clients got a reply, not {count}")
        for connection, request in woken:
            connection.send_bytes(request.data)
        return replies


@contextmanager
def one_member(size: int) -> Iterator[Site]:
    settings = {"KVD_SNAPSHOT_LOG": "64gb", "KVD_MAX_CLIENTS": "11000"}
    with systems.kvd(binary("kvd"), 1, **settings) as system, ExitStack() as stack:
        yield Site(system.port, system.pids, size, stack)


@contextmanager
def three_nodes(groups: int) -> Iterator[Site]:
    """The node that takes the load leads the group of {key}, but not that of {remote}."""
    with Sharded(groups=groups, election_timeout=3000) as cluster, ExitStack() as stack:
        cluster.start()
        wait_until("the leaders are spread", lambda: _is_balanced(cluster), TIMEOUT, interval=0.1)
        local, *others = (group for group in cluster.groups() if group.slots)
        remote = next(group for group in others if group.leader != local.leader)
        pids = [member.process.pid for member in cluster.members]
        site = Site(cluster.proxy_port(cluster.node(local.leader)), pids, groups, stack)
        site.values |= {"key": local.key("key"), "remote": remote.key("remote")}
        yield site
        leaders = [cluster.owner(site.values[name]).leader for name in ("key", "remote")]
        expect(leaders == [local.leader, remote.leader], "a leader changed during the benchmark")


def _is_balanced(cluster: Sharded) -> bool:
    leaders = [group.leader for group in cluster.groups() if group.slots]
    counts = [leaders.count(member.id) for member in cluster.members]
    return None not in leaders and max(counts) - min(counts) <= 1


@dataclass(frozen=True)
class Operation:
    name: str
    #: Repeats the operation, and returns one reply for each time. It leaves the size as it was.
    turn: Callable[[Site], list[Any]]
    #: True if a reply such as 0 does not mean that the operation has found nothing.
    may_be_empty: bool = False

    def measure(self, site: Site) -> tuple[float, float]:
        """The CPU seconds and the approximate reply bytes of one operation."""
        start = site.cpu_seconds()
        replies = self.turn(site)
        seconds = site.cpu_seconds() - start
        found = self.may_be_empty or not any(map(is_empty, replies))
        expect(found, f"`{self.name}` found nothing at size {site.size}")
        return seconds / len(replies), len(repr(replies)) / len(replies)


def one_by_one(template: str, calls: int = SINGLE_CALLS, may_be_empty: bool = False) -> Operation:
    return Operation(template, lambda s: [s.run(template)[-1] for _ in range(calls)], may_be_empty)


def commands(*templates: str, may_be_empty: bool = False) -> list[Operation]:
    """Each template one by one and in a pipeline.

    A pipeline hides the cost of an event-loop iteration, and a round trip that of a cheap command.
    """

    def pipelined(template: str) -> Operation:
        step = template.count(";") + 1
        return Operation(
            f"{template} (P={PIPELINED_CALLS})",
            lambda site: site.run(template, PIPELINED_CALLS)[step - 1 :: step],
            may_be_empty,
        )

    return [
        operation
        for template in templates
        for operation in (one_by_one(template, may_be_empty=may_be_empty), pipelined(template))
    ]


def delivery(template: str, to_all: bool = False) -> Operation:
    """A write that wakes one blocked client, or all. Each reply to them is one operation."""

    def turn(site: Site) -> list[Any]:
        replies = []
        for _ in range(1 if to_all else SINGLE_CALLS):
            site.run(template)
            replies += site.serve_woken(site.size if to_all else 1)
        return replies

    return Operation(f"a delivery by {template}", turn)


def from_all(template: str) -> Operation:
    """Every connection of the crowd sends one call at the same time."""

    def turn(site: Site) -> list[Any]:
        request = site.pipeline(template, [0])
        for connection, _ in site.crowd.values():
            connection.send_bytes(request.data)
        return [request.receive(connection)[-1] for connection, _ in site.crowd.values()]

    return Operation(f"{template} from all connections", turn)


def received(name: str, template: str) -> Operation:
    """A call that sends one message to the connection `values["listener"]`."""

    def turn(site: Site) -> list[Any]:
        replies = []
        for _ in range(SINGLE_CALLS):
            site.run(template)
            replies.append(site.values["listener"].receive())
        return replies

    return Operation(name, turn)


def visit(template: str) -> Operation:
    def turn(site: Site) -> list[Any]:
        replies = []
        for _ in range(SINGLE_CALLS):
            with wire.Wire(site.port, TIMEOUT) as connection:
                replies.append(site.run(template, on=connection)[-1])
        return replies

    return Operation(f"connect; {template}; close", turn)


def _idle(_: Site) -> list[Any]:
    time.sleep(0.25)
    return [None]


IDLE = Operation("250 ms without requests", _idle, may_be_empty=True)
