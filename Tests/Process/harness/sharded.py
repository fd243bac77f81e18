# SPDX-License-Identifier: Apache-2.0
"""What the tests of sharding share: nodes with proxy ports, KV.GROUP, and checks of replies."""

import binascii
import http.client
import itertools
import re
import signal
import subprocess
import time
from collections.abc import Callable, Iterable
from contextlib import closing
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Self

import redis
import wire
from cluster import (
    Cluster,
    Failure,
    Member,
    binary,
    clean_environment,
    expect,
    free_ports,
    wait_until,
)
from script import say

SLOTS = 16_384
#: The time for a plan or a recovery, in seconds. It allows for debug binaries on a busy machine.
TIMEOUT = 60
CRASH = re.compile(r"^Thread .* crashed")


def slot_of(key: str) -> int:
    tag = key.partition("{")[2].partition("}")
    return binascii.crc_hqx((tag[0] if tag[0] and tag[1] else key).encode(), 0) % SLOTS


def fields(reply: list[Any]) -> dict[str, Any]:
    """A map, which RESP2 sends as a flat array."""
    return {name.decode(): value for name, value in zip(reply[::2], reply[1::2], strict=True)}


def is_retryable(error: Exception) -> bool:
    return str(error).startswith(("CLUSTERDOWN", "TRYAGAIN", "LOADING", "BUSY"))


def expect_equal(found: object, wanted: object, what: str) -> None:
    expect(found == wanted, f"{what}: expected {str(wanted)[:300]}, found {str(found)[:300]}")


def expect_reply(connection: wire.Wire, command: str | Iterable[object], wanted: object) -> None:
    words = command.split() if isinstance(command, str) else list(command)
    connection.send(*words)
    expect_equal(connection.receive(), wanted, str(words)[:200])


def expect_error(connection: wire.Wire, command: str | Iterable[object], text: str) -> None:
    words = command.split() if isinstance(command, str) else list(command)
    connection.send(*words)
    reply = connection.receive()
    is_refused = isinstance(reply, wire.ReplyError) and text in str(reply)
    expect(is_refused, f"{words}: expected an error with '{text}', found {reply!r}")


def pipeline(connection: wire.Wire, commands: list[list[object]]) -> list[Any]:
    """Sends commands in batches and returns their replies. Fails on an error reply."""
    replies = []
    for start in range(0, len(commands), 200):
        batch = commands[start : start + 200]
        connection.send_bytes(b"".join(wire.encode(*command) for command in batch))
        replies += [connection.receive() for _ in batch]
    for command, reply in zip(commands, replies, strict=True):
        expect(not isinstance(reply, wire.ReplyError), f"{str(command)[:100]}: {reply}")
    return replies


@dataclass
class Group:
    """A row of KV.GROUP LIST."""

    id: int
    slots: list[list[int]]
    leader: int | None
    members: list[int]
    keys: int | None
    databases: list[int] = field(default_factory=list)

    def owns(self, key: str) -> bool:
        slot = slot_of(key)
        return any(first <= slot <= last for first, last in self.slots)

    def key(self, name: str) -> str:
        """A key that starts with `name`, and has a hash tag of one of this group's slots."""
        expect(self.slots, f"group {self.id} has no slots")
        keys = (f"{name}{{{name}{number}}}" for number in itertools.count())
        return next(filter(self.owns, keys))


class Sharded(Cluster):
    """Nodes with proxy ports. `settings` are kvd's options, such as `io_threads=2`."""

    def __init__(
        self, size: int = 3, groups: int = 3, folder: Path | None = None, **settings: object
    ) -> None:
        super().__init__(size, folder)
        settings = {"election_timeout": 1000} | settings
        self._settings = {f"KVD_{name.upper()}": str(value) for name, value in settings.items()}
        self._initial_groups = groups
        self._proxy_ports: dict[Member, int] = {}
        for member in self.members:
            member.environment["KVD_GROUPS"] = str(groups)
            self.configure(member)

    def configure(self, member: Member) -> None:
        """Sets a node's options. Call it again after changing the node's host."""
        port = self._proxy_ports.setdefault(member, free_ports(1)[0])
        member.environment |= self._settings | {"KVD_PROXY_ADDRESS": f"{member.host}:{port}"}

    def start(self, timeout: float = TIMEOUT) -> Self:
        super().start(timeout)
        if self._initial_groups > 1:
            self.settle()
        return self

    def join(self, replacing: Member | None = None) -> Member:
        """Starts a new node, at the addresses of a dead one if that is given."""
        ports = (replacing.client_port, replacing.peer_port) if replacing else free_ports(2)
        member = self.newcomer(*ports)
        self.configure(member)
        member.start()
        member.wait_ready(TIMEOUT)
        return member

    def expect_no_crash(self) -> None:
        for member in self.members:
            code = member.process and member.process.poll()
            expect(code in (None, 0, -signal.SIGKILL), f"node {member.id} exited with {code}")

    def print_logs(self, lines: int = 25) -> None:
        """Shows the backtrace of a crash, because the end of its report has only registers."""
        for member in (member for member in self.members if member.starts):
            log = member.log.read_text(errors="replace").splitlines()
            crash = next((n for n, line in enumerate(log) if CRASH.search(line)), None)
            shown = log[-lines:] if crash is None else log[crash : crash + lines]
            say("\n".join([f"---- node {member.id}, start {member.starts}", *shown]))

    def node(self, identifier: int | None) -> Member:
        return next(member for member in self.members if member.id == identifier)

    def proxy_port(self, member: Member) -> int:
        return self._proxy_ports[member]

    def proxy(self, member: Member | None = None, timeout: float = 15) -> wire.Wire:
        member = member or self.alive[0]
        return wire.Wire(self._proxy_ports[member], timeout, member.host)

    def cluster_client(self, **options: Any) -> redis.RedisCluster:
        nodes = [redis.cluster.ClusterNode(m.host, m.client_port) for m in self.alive]
        return redis.RedisCluster(startup_nodes=nodes, **({"socket_timeout": 15} | options))

    def admin(self, *words: object, on: Member | None = None) -> Any:
        """Calls KV.GROUP, and repeats it while it is refused for a passing reason."""
        deadline = time.monotonic() + TIMEOUT
        while True:
            try:
                with (on or self.alive[0]).connect(15) as connection:
                    return connection.call("KV.GROUP", *words)
            except (wire.ReplyError, wire.Disconnected) as error:
                may_repeat = is_retryable(error) or words[0] in ("LIST", "STATUS")
                if not may_repeat or time.monotonic() > deadline:
                    raise
            time.sleep(0.05)

    def kvcli(self, *arguments: object, code: int = 0) -> str:
        """Runs kvcli against the running nodes, and returns all of its output in one line."""
        endpoints = ",".join(f"{m.host}:{m.client_port}" for m in self.alive)
        done = subprocess.run(
            [binary("kvcli"), "--endpoints", endpoints, *map(str, arguments)],
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            env=clean_environment(),
            timeout=2 * TIMEOUT,
            check=False,
        )
        text = " ".join((done.stdout + done.stderr).split())
        expect(done.returncode == code, f"kvcli {arguments} ended with {done.returncode}: {text}")
        return text

    def wait_warning(self, text: str) -> None:
        """Waits until the status of every running node has a warning."""

        def is_shown() -> bool:
            return all(text in str(self.progress(m)["warnings"]) for m in self.alive)

        wait_until(f"the warning '{text}'", is_shown, TIMEOUT, interval=0.1)

    def kill(self, *nodes: int) -> None:
        """Kills nodes, and waits until the others have noticed."""
        for node in nodes:
            self.node(node).kill()
        for node in nodes:
            self.wait_warning(f"node {node} is unreachable")

    def restart(self, *members: Member) -> None:
        for member in members:
            member.start()
        for member in members:
            member.wait_ready(TIMEOUT)

    def progress(self, on: Member | None = None) -> dict[str, Any]:
        return fields(self.admin("STATUS", on=on))

    def groups(self, on: Member | None = None) -> list[Group]:
        return [Group(**fields(row)) for row in self.admin("LIST", on=on)]

    def owner(self, key: str) -> Group:
        return next(group for group in self.groups() if group.owns(key))

    def settle(self) -> None:
        """Waits until the plan is complete, and all running nodes name the same leaders."""

        def is_settled() -> bool:
            self.expect_no_crash()
            progress = self.progress()
            if not progress["sharded"] or not progress["settled"] or progress["steps"]:
                return False
            if "is starting" in str(progress["warnings"]):
                return False
            views = [self.groups(member) for member in self.alive]
            leaders = {tuple(group.leader for group in view) for view in views}
            is_served = all(g.leader and g.keys is not None for view in views for g in view)
            return len(leaders) == 1 and is_served

        try:
            wait_until("the plan is complete", is_settled, TIMEOUT, interval=0.05)
        except Failure as failure:
            raise Failure(f"{failure}: {self.progress()} {self.groups()}") from None

    def move(self, key: str, target: Group | None = None) -> Group:
        """Moves a key's slot, by default to a group that another node leads, and returns that."""
        source, slot = self.owner(key), slot_of(key)
        others = [group for group in self.groups() if group.id > source.id] + self.groups()
        target = target or next(group for group in others if group.leader != source.leader)
        self.admin("MOVE", slot, slot, target.id)
        self.settle()
        expect_equal(self.owner(key).id, target.id, f"the owner of slot {slot}")
        return target

    def database_owner(self, database: int) -> Group:
        return next(group for group in self.groups() if database in group.databases)

    def move_database(self, database: int) -> None:
        """Moves a database to the next group."""
        source, ids = self.database_owner(database).id, [group.id for group in self.groups()]
        target = ids[(ids.index(source) + 1) % len(ids)]
        self.admin("MOVEDB", database, target)
        self.settle()
        expect_equal(self.database_owner(database).id, target, f"the owner of database {database}")

    def wait_replicas_equal(self, among: list[Member] | None = None) -> None:
        """Compares the state of each group, and of the directory, by default on all replicas."""

        def is_equal(group: Group) -> bool:
            states = set()
            for member in map(self.node, group.members):
                if among is not None and member not in among:
                    continue
                with member.connect(15) as connection:
                    connection.call("KV.GROUP", "SELECT", group.id)
                    states.add(tuple(connection.call("KV.HASH")))
            is_level = len({index for index, _ in states}) == 1
            expect(not is_level or len(states) == 1, f"group {group.id} differs: {states}")
            return is_level

        for group in self.groups():
            what = f"one applied index in group {group.id}"
            wait_until(what, lambda group=group: is_equal(group), TIMEOUT, interval=0.05)
        super().wait_equal(TIMEOUT)


Check = Callable[..., None]


def select_checks(checks: list[Check], names: list[str]) -> list[Check]:
    known = {check.__name__: check for check in checks}
    for name in names:
        expect(name in known, f"there is no check '{name}': choose from {', '.join(known)}")
    return [known[name] for name in names] or checks


def run_checks(checks: list[Check], *arguments: object) -> None:
    """Runs all checks, also after one has failed, and prints the first line of each docstring."""
    failed = []
    for check in checks:
        start = time.monotonic()
        try:
            check(*arguments)
            outcome = check.__doc__.splitlines()[0]
        except (Failure, wire.ReplyError, wire.Disconnected, redis.RedisError) as error:
            failed.append(check.__name__)
            outcome = f"FAILED: {type(error).__name__}: {error}"
        say(f"{check.__name__} ({time.monotonic() - start:.1f} s): {outcome}")
    expect(not failed, f"{len(failed)} of {len(checks)} checks failed: {', '.join(failed)}")


def add_check_names(parser: Any) -> None:
    parser.add_argument("names", nargs="*", help="the checks to run (default: all)")


def download_backup(member: Member, on_start: Callable[[], object] = lambda: None) -> bytes:
    with closing(http.client.HTTPConnection(member.host, member.http_port, TIMEOUT)) as connection:
        connection.request("GET", "/v1/snapshot")
        response = connection.getresponse()
        on_start()
        body = response.read()
    expect(response.status == 200, f"/v1/snapshot answered {response.status}: {body[:200]!r}")
    return body


def with_http(cluster):
    """Gives the members HTTP ports that stay the same after a restart."""
    for member, port in zip(cluster.members, free_ports(len(cluster.members)), strict=True):
        member.http_port = port
    return cluster


def why_not_ready(member: Member) -> str | None:
    try:
        with closing(http.client.HTTPConnection(member.host, member.http_port, 5)) as connection:
            connection.request("GET", "/readyz")
            response = connection.getresponse()
            return None if response.status == 200 else f"{member.host}: {response.read()!r}"
    except (OSError, http.client.HTTPException) as error:
        return f"/readyz of {member.host}: {error}"
