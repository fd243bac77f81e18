# SPDX-License-Identifier: Apache-2.0
"""Compares the CPU time of every command on one member with Valkey, or with Redis.

The calls are derived from kvd's command table, with small and with large operands. The script
fails if a command is neither measured nor excluded, if a call fails or does no work, or if the
replies of the two servers differ in shape. The ratios are targets.
"""

# [test]
# topic = "benchmarks"
# tier = "release"
# needs = ["binaries", "micromamba"]
# seconds = 1100
# timeout = 2700
# timed = true

import argparse
import fnmatch
import itertools
import json
import statistics
from collections.abc import Iterator
from contextlib import ExitStack
from dataclasses import asdict, dataclass, field, replace
from pathlib import Path

import _harness  # noqa: F401
import environment
import systems
from cluster import binary, expect, free_ports, wait_until
from command_operands import LARGE, SMALL, Size, expand
from command_overrides import EXCLUDED, MUST_WAIT, OVERRIDES, VARIANTS, Case
from command_report import LIMIT, Row, report, summary
from command_table import Command, derive
from command_turns import Batch, Server, Turn, Unsuitable, count_elements, is_empty, shape
from generated_figures import rewrite
from script import plural, run, say

PAGE = environment.REPOSITORY / "docs/benchmarks/every-command.md"
#: A pipeline ends at the first of these limits. The bytes include the operands and the replies.
MOST_CALLS, MOST_BYTES, MOST_REPLY_ELEMENTS, MOST_SECONDS = 400, 1 << 20, 10_000, 0.02
UNPIPELINED_CALLS = 10
PASSES = 3
#: A call whose first series of turns gives a ratio in this range gets more series, and all count.
NEAR_LIMIT, EXTRA_SERIES = (2, 5), 3
#: The replies of these groups describe the server, so only their types must agree.
FREE_FORM_GROUPS = ("server", "connection", "cluster")


def is_write(case: Case, kvd: Server) -> bool:
    """True if the call must change its keys."""
    call = expand(case.call, SMALL)
    commands = [
        kvd.table.get(w[0].lower()) or kvd.table["|".join(w[:2]).lower()] for w in call.commands
    ]
    has_write = any("write" in command.flags for command in commands)
    return has_write and bool(call.keys) and not case.may_be_empty


def plan(case: Case, size: Size, kvd: Server) -> Batch:
    """Tries a call on kvd, and returns a batch in which every call does real work."""
    kvd.reconnect()
    single = Batch(case, size, 1, 1)
    trial = kvd.take_turn(single)
    check_work(single, trial, kvd)
    sharing = MOST_CALLS
    if is_write(case, kvd):
        if not kvd.changes_keys(single):
            raise Unsuitable("it changes nothing")
        sharing = size.shares if can_share(case, size, kvd) else 1
    call_bytes = len(single.requests[0].data) + len(repr(trial.replies))
    call_bytes += kvd.operand_bytes(single) // sharing
    limits = MOST_BYTES // call_bytes, MOST_REPLY_ELEMENTS // count_elements(trial.replies)
    calls = max(1, min(case.most_calls or MOST_CALLS, *limits))
    if calls * trial.seconds_per_call > MOST_SECONDS:
        # The time of a single call is mostly that of its round trip and its sync.
        seconds = kvd.take_turn(Batch(case, size, min(calls, 16), sharing)).seconds_per_call
        calls = min(calls, max(1, int(MOST_SECONDS / seconds)))
    return Batch(case, size, calls, sharing)


def can_share(case: Case, size: Size, kvd: Server) -> bool:
    """True if several calls can each change the same keys, as pops of a long list do."""
    try:
        return size.shares > 1 and kvd.changes_keys(Batch(case, size, size.shares, size.shares))
    except Unsuitable:
        return False


def check_work(batch: Batch, turn: Turn, kvd: Server) -> None:
    """A read of keys, or of what the setup has made, must find something."""
    case = batch.case
    must_find = batch.has_operands and not case.may_be_empty and not is_write(case, kvd)
    if must_find and any(map(is_empty, turn.replies)):
        raise Unsuitable("it finds nothing")


def batches(command: Command, kvd: Server) -> Iterator[Batch]:
    """The batches of a command. Large ones are left out if they equal the small ones."""
    seen = []
    for size in (SMALL, LARGE):
        override = OVERRIDES.get(command.name)
        derived = [override] if override else list(map(Case, derive(command, size, kvd.control)))
        for candidates in (derived, *([Case(call)] for call in VARIANTS.get(command.name, []))):
            batch = first_suitable(candidates, size, kvd)
            single = Batch(batch.case, size, 1, 1)
            sizes = (
                len(single.requests[0].data),
                len(single.preparation.data),
                str(single.bystander),
            )
            identity = batch.case.call, sizes, kvd.operand_bytes(single)
            if identity not in seen:
                seen.append(identity)
                yield batch


def first_suitable(candidates: list[Case], size: Size, kvd: Server) -> Batch:
    reasons = []
    for case in dict.fromkeys(candidates):
        try:
            return plan(case, size, kvd)
        except Unsuitable as reason:
            reasons.append(f"`{case.call}` ({size.name}): {reason}")
    raise Unsuitable("; ".join(reasons))


def take_turns(
    batch: Batch, servers: list[Server], numbers: range, is_pipelined: bool = True
) -> list[list[Turn]]:
    """The turns of each server. kvd is the first server, and goes first in the even turns."""
    turns = {server: [] for server in servers}
    for server in servers:
        server.reconnect()
    for number in numbers:
        for server in servers[:: -1 if number % 2 else 1]:
            try:
                turns[server].append(server.take_turn(batch, is_pipelined))
                check_work(batch, turns[server][-1], servers[0])
            except Unsuitable as reason:
                raise Unsuitable(f"`{batch.case.call}` on {server.name}: {reason}") from None
    return list(turns.values())


def check_shapes(command: Command, case: Case, ours: Turn, theirs: Turn) -> None:
    is_free_form = case.is_free_form or command.group in FREE_FORM_GROUPS
    # The size of a scan's page is up to the server.
    depth = 0 if is_free_form or command.name.endswith(("|help", "scan")) else 9
    for mine, other in zip(ours.replies, theirs.replies, strict=True):
        if shape(mine, depth) != shape(other, depth):
            raise Unsuitable(f"`{case.call}` replies {mine!s:.300}, not {other!s:.300}")


def microseconds(turns: list[Turn]) -> float:
    return statistics.median(turn.seconds_per_call for turn in turns) * 1e6


def median_ratio(ours: list[Turn], theirs: list[Turn]) -> float:
    pairs = zip(ours, theirs, strict=True)
    return statistics.median(a.seconds_per_call / b.seconds_per_call for a, b in pairs)


@dataclass
class Measurement:
    """The turns that the servers have taken with one batch. kvd is the first server."""

    command: Command
    batch: Batch
    servers: list[Server]
    rounds: list[tuple[Turn, ...]] = field(default_factory=list)

    def add_turns(self, numbers: range) -> None:
        ours, *others = turns = take_turns(self.batch, self.servers, numbers)
        for theirs in others:
            check_shapes(self.command, self.batch.case, ours[0], theirs[0])
        # The replies of all calls would take gigabytes.
        self.rounds += (
            tuple(replace(turn, replies=[]) for turn in taken) for taken in zip(*turns, strict=True)
        )

    def is_near_limit(self, first_turns: int) -> bool:
        ours, *others = map(list, zip(*self.rounds[:first_turns], strict=True))
        return any(NEAR_LIMIT[0] < median_ratio(ours, theirs) < NEAR_LIMIT[1] for theirs in others)

    def row(self) -> Row:
        batch, calls = self.batch, len(self.batch.calls)
        ours, *others = map(list, zip(*self.rounds, strict=True))
        row = Row(self.command.name, batch.size.name, batch.case.call, calls, microseconds(ours))
        for theirs in others:
            row.reference, row.reference_microseconds = self.servers[1].name, microseconds(theirs)
            row.ratio = median_ratio(ours, theirs)
            if row.ratio > LIMIT:
                few = Batch(batch.case, batch.size, min(calls, UNPIPELINED_CALLS), batch.sharing)
                single_calls = take_turns(few, self.servers, range(len(ours)), False)
                row.unpipelined_ratio = median_ratio(*single_calls)
        return row


def measure(servers_of: dict[str, list[Server]], turns: int) -> tuple[list[Row], list[str]]:
    """Returns the rows, and the names of the commands that could not be measured.

    The turns of a call are spread over several passes through all commands. Consecutive turns take
    only milliseconds, so a single disturbance of the machine could distort all of them.
    """
    measurements: dict[str, list[Measurement]] = {}
    problems: list[str] = []
    passes = min(PASSES, turns)
    for number, name in itertools.product(range(passes * (1 + EXTRA_SERIES)), servers_of):
        if name in problems:
            continue
        servers = servers_of[name]
        command = servers[0].table[name]
        series, first = divmod(number, passes)
        try:
            if name not in measurements:
                planned = batches(command, servers[0])
                measurements[name] = [Measurement(command, batch, servers) for batch in planned]
            for measurement in measurements[name]:
                if series == 0 or measurement.is_near_limit(turns):
                    measurement.add_turns(range(first, turns, passes))
        except Unsuitable as reason:
            problems.append(name)
            measurements.pop(name, None)
            say(f"cannot measure {name}: {reason}")
    return [one.row() for some in measurements.values() for one in some], problems


def start_servers(stack: ExitStack, modules: list[Path]) -> list[Server]:
    """kvd, Valkey, Redis, and Valkey in cluster mode. None takes snapshots by itself."""
    cluster_mode = "--cluster-enabled", "yes", "--cluster-port", str(*free_ports(1))
    loading = [word for path in modules for word in ("--loadmodule", str(path.resolve()))]
    started = {
        "kvd": systems.kvd(binary("kvd"), 1, KVD_SNAPSHOT_LOG="64gb"),
        "Valkey": systems.redis("valkey-server", *systems.DURABLE),
        "Redis": systems.redis("redis-server", *systems.DURABLE, *loading),
        "Valkey Cluster": systems.redis("valkey-server", *systems.DURABLE, *cluster_mode),
    }
    servers = [Server(name, stack.enter_context(system)) for name, system in started.items()]
    node = servers[-1].control
    node.call("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
    wait_until("Valkey has its slots", lambda: b"state:ok" in node.call("CLUSTER", "INFO"), 30)
    return servers


def select(table: dict[str, Command], patterns: list[str]) -> list[Command]:
    listed = [*" ".join([*EXCLUDED.values(), *MUST_WAIT.values()]).split(), *OVERRIDES, *VARIANTS]
    unknown = [name for name in listed if name not in table]
    expect(not unknown, f"command_overrides.py names commands that kvd does not have: {unknown}")
    selected = {}
    for pattern in map(str.lower, patterns or ["*"]):
        found = fnmatch.filter(table, pattern) + fnmatch.filter(table, f"{pattern}|*")
        expect(found, f"kvd has no command that matches '{pattern}'")
        selected |= {name: table[name] for name in found}
    for reason, excluded in EXCLUDED.items():
        if left_out := [name for name in excluded.split() if selected.pop(name, None)]:
            say(f"not measured, because {reason}: {', '.join(left_out)}")
    return list(selected.values())


def body(options: argparse.Namespace) -> None:
    expect(not (options.update_docs and options.commands), "--update-docs needs all commands")
    with ExitStack() as stack:
        kvd, valkey, redis, valkey_cluster = start_servers(stack, options.module)
        commands = select(kvd.table, options.commands)
        servers_of = {}
        for command in commands:
            others = [valkey_cluster] if command.group == "cluster" else [valkey, redis]
            having = [server for server in others if command.name in server.table]
            servers_of[command.name] = [kvd, *having[:1]]
        rows, problems = measure(servers_of, options.turns)
    say(
        f"measured {plural(len(commands) - len(problems), 'command')} in {plural(len(rows), 'call')}"
    )
    report(rows)
    if options.json:
        options.json.write_text(json.dumps(list(map(asdict, rows)), indent=1) + "\n")
    expect(
        not problems,
        f"cannot measure {', '.join(problems)}: see above, and add a call to OVERRIDES "
        "or a reason to EXCLUDED in Benchmarks/support/command_overrides.py",
    )
    if options.update_docs:
        rewrite(PAGE, "command_costs.py", summary(rows))


def options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("commands", nargs="*", help="such as get, 'pf*', xinfo or 'xinfo|groups'")
    parser.add_argument("--turns", type=int, default=15, help="for each call and server")
    parser.add_argument(
        "--module",
        type=Path,
        action="append",
        default=[],
        help="a Redis module, such as redisbloom.so",
    )
    parser.add_argument("--json", type=Path, metavar="FILE", help="also write the rows to FILE")
    parser.add_argument("--update-docs", action="store_true", help=f"rewrite {PAGE.name}")


if __name__ == "__main__":
    run(__doc__, body, options, limit=2700)
