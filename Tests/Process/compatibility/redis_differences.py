# SPDX-License-Identifier: Apache-2.0
"""Sends the same commands to Redis 8.8, Valkey 9.1 and a kvd follower, and compares the replies.

A reply must equal that of Redis, in RESP2 and RESP3. If only Valkey has the command, the reply must
equal that of Valkey. The commands are the lines of redis_edge_cases.txt, and random ones from
command_templates.py. Replies whose order Redis does not define are sorted first.

In half of the rounds, the keyspace events of each command must also equal those of Redis. In a
quarter, commands also run inside MULTI blocks and scripts.

With KVD_RESIDENT_MEMORY=256mi KVD_VALUE_CACHE=0, nearly every value is read from disk.

With --groups, the random commands go to the proxy port of a sharded cluster, also inside MULTI
blocks and scripts. The keys have no hash tags, and slots move during the second half of the rounds.
"""

# [test]
# topic = "compatibility"
# tier = "nightly"
# needs = ["binaries", "micromamba"]
# seconds = 35
# release_seconds = 240
# settings = ["io-threads", "cold", "sharded"]
# arguments.nightly = "--seed {seed} --rounds 8"
# arguments.release = "--seed {seed}"

import contextlib
import os
import shlex
from pathlib import Path

import _harness  # noqa: F401
import wire
from across_groups import slot_mover
from cluster import VALUE_CACHE, Cluster, Member, expect
from command_templates import COMBINATIONS, COMMON, REDIS_ONLY, VALKEY_ONLY, Generator
from differential import Batch, differences, reference, with_batches
from event_comparison import MARKER, EventListener
from proxied import group_count
from reply_comparison import Wire3
from script import run, say
from sharded import Sharded


class Comparison:
    """Connections to the three servers, and the differences that were found."""

    def __init__(self, ports, left_out):
        self.redis, self.valkey, self.tested = (Wire3(port, timeout=30) for port in ports)
        self.count = 0
        self.event_count = 0
        #: Those of Redis and of the tested server, while events are compared.
        self.listeners = []
        self.differing = set()
        self._left_out = left_out

    def is_wanted(self, words):
        return self._left_out.isdisjoint(words)

    def reset(self, protocol):
        for connection in (self.redis, self.valkey, self.tested):
            connection.call("HELLO", protocol)
            connection.call("FLUSHALL")

    def first_difference(self, cases, uses_valkey):
        """Sends (template, command) pairs in one pipeline. Returns whether a reply differs."""
        servers = [self.redis, self.tested] + ([self.valkey] if uses_valkey else [])
        if self.listeners:
            cases = list(with_markers(cases))
        for server in servers:
            commands = [for_redis(it) if server is self.redis else it for _, it in cases]
            server.send_bytes(b"".join(wire.encode(*command) for command in commands))
        replies = [[it.receive() for it in servers] for _ in cases]
        markers = [index for index, (_, command) in enumerate(cases) if command is MARKER]
        events = {index - 1: [it.until_marker() for it in self.listeners] for index in markers}
        for index, (template, command) in enumerate(cases):
            if command is MARKER:
                continue
            redis, tested, *valkey = replies[index]
            name, expected = ("Valkey", *valkey) if template in VALKEY_ONLY else ("Redis", redis)
            self.count += 1
            unequal = list(differences(command, expected, tested))
            if index in events:
                self.event_count += len(events[index][0])
                if events[index][0] != events[index][1]:
                    unequal.append((command, *events[index]))
            for part, wanted, found in unequal:
                self.differing.add(template)
                say(f"  {shlex.join(part)}"[:300])
                if part is not command or isinstance(command, Batch):
                    say(f"    in {command[0]} of {command.commands}"[:1500])
                start = max(0, len(os.path.commonprefix([repr(wanted), repr(found)])) - 200)
                say(f"    {name}: {repr(wanted)[start : start + 400]}")
                say(f"    got: {repr(found)[start : start + 400]}")
                return True
        return False


def for_redis(command):
    """A command that changes the data of Redis as this one changes the data of Valkey."""
    return ["DELEX", command[1], "IFEQ", command[2]] if command[0] == "DELIFEQ" else command


def with_markers(cases):
    """Adds a marker after each command, or after the EXEC of a queued one."""
    is_queuing = False
    for template, command in cases:
        yield template, command
        is_queuing = command[0] == "MULTI" or (is_queuing and command[0] != "EXEC")
        if not is_queuing:
            yield template, MARKER


def run_edge_cases(comparison):
    lines = Path(__file__).with_name("redis_edge_cases.txt").read_text().splitlines()
    for protocol in (2, 3):
        comparison.reset(protocol)
        for line in lines:
            command = [] if line.startswith("#") else shlex.split(line)
            if command and comparison.is_wanted(command):
                comparison.first_difference([(line, command)], uses_valkey=False)


def run_round(comparison, seed, count, has_batches=False):
    """Starts without keys, and starts again without a template whose reply differs."""
    protocol, uses_valkey = 2 + seed % 2, seed % 4 >= 2
    generator = Generator(seed)
    templates = COMMON + (VALKEY_ONLY * 3 if uses_valkey else REDIS_ONLY + COMBINATIONS * 3)
    templates = [it for it in templates if comparison.is_wanted(it.split(" "))]
    comparison.reset(protocol)
    while count > 0:
        drawn = generator.random.choices(templates, k=generator.random.randrange(1, 60))
        cases = [(it, generator.command(it)) for it in drawn if it not in comparison.differing]
        count -= len(drawn)
        if has_batches:
            cases = list(with_batches(cases, generator.random))
        if comparison.first_difference(cases, uses_valkey):
            say(f"    in the round with seed {seed}")
            comparison.reset(protocol)


def expect_cold_values(member: Member, replies: int) -> None:
    """Many commands find no key or need no value, but a tenth of them must have loaded one."""
    fields = member.info("memory")
    loads, blocking = int(fields["value_loads"]), int(fields["value_blocking_loads"])
    say(f"{loads:,} values were loaded in the background, and {blocking:,} by blocking reads")
    expect(loads >= replies / 10, f"only {loads:,} values were loaded for {replies:,} commands")


def compare_sharded(ports, options):
    with Sharded(4, options.groups) as cluster:
        port = cluster.start().proxy_port(cluster.members[0])
        comparison = Comparison([*ports, port], {word.upper() for word in options.without})
        seeds = range(options.seed, options.seed + options.rounds)
        for seed in seeds[: len(seeds) // 2]:
            run_round(comparison, seed, options.commands, has_batches=True)
        with slot_mover(cluster) as moves:
            for seed in seeds[len(seeds) // 2 :]:
                run_round(comparison, seed, options.commands, has_batches=True)
        expect(not comparison.differing, f"{len(comparison.differing)} kinds of commands differ")
        expect(moves.count, "no slot has moved")
        cluster.wait_replicas_equal()
    say(f"{comparison.count:,} replies equal those of Redis and Valkey, with {moves.count} moves")


def body(options):
    with contextlib.ExitStack() as stack:
        ports = [stack.enter_context(reference(it)) for it in ("redis-server", "valkey-server")]
        if options.groups > 1:
            expect(options.test == "kvd", "--groups needs --test kvd")
            compare_sharded(ports, options)
            return
        if options.test == "kvd":
            cluster = stack.enter_context(Cluster())
            cluster.start()
            follower = cluster.followers()[0]
            ports.append(follower.client_port)
        else:
            ports.append(stack.enter_context(reference(f"{options.test}-server")))
        comparison = Comparison(ports, {word.upper() for word in options.without})
        run_edge_cases(comparison)
        for number in range(options.rounds):
            if number == options.rounds // 2:
                comparison.listeners = [EventListener(port) for port in (ports[0], ports[2])]
            run_round(comparison, options.seed + number, options.commands, number % 4 == 3)
        expect(not comparison.differing, f"{len(comparison.differing)} kinds of commands differ")
        if options.test == "kvd" and os.environ.get(VALUE_CACHE) == "0":
            expect_cold_values(follower, comparison.count)
            cluster.wait_equal()
        expect(comparison.event_count or not options.rounds, "no keyspace event was compared")
        say(f"{comparison.count:,} replies equal those of Redis and Valkey")
        say(f"{comparison.event_count:,} keyspace events equal those of Redis")


def add_options(parser):
    parser.add_argument("--rounds", type=int, default=20, help="each round starts without keys")
    parser.add_argument("--commands", type=int, default=3000, help="in each round")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument(
        "--groups", type=int, default=group_count(4), help="shard kvd over this many groups"
    )
    parser.add_argument(
        "--without",
        nargs="+",
        default=[],
        metavar="WORD",
        help="leave out the commands that have one of these names or options",
    )
    parser.add_argument(
        "--test",
        choices=["kvd", "redis", "valkey"],
        default="kvd",
        help="the server to test; redis or valkey checks the templates themselves",
    )


if __name__ == "__main__":
    run(__doc__, body, add_options, limit=1200)
