# SPDX-License-Identifier: Apache-2.0
"""Sends the same commands to Redis 8.8, Valkey 9.1 and a kvd follower, and compares the replies.

A reply must equal that of Redis, in RESP2 and RESP3. If only Valkey has the command, the reply must
equal that of Valkey. The commands are the lines of redis_edge_cases.txt, and random ones from
command_templates.py. Replies whose order Redis does not define are sorted first.

With KVD_RESIDENT_MEMORY=256mi KVD_VALUE_CACHE=0, nearly every value is read from disk.
"""

import contextlib
import os
import re
import shlex
import subprocess
import tempfile
from pathlib import Path

import conda_tools
import wire
from cluster import VALUE_CACHE, Cluster, Member, clean_environment, expect, free_ports, wait_until
from command_templates import COMMON, REDIS_ONLY, VALKEY_ONLY, Generator
from script import run, say

UNORDERED = {"KEYS", "GEOSEARCH", "GEORADIUS", "GEORADIUSBYMEMBER"}
SETS = {"SMEMBERS", "SINTER", "SUNION", "SDIFF"}
# The number of items per element, in replies that list a hash or scan a collection.
WIDTHS = {"HGETALL": 2, "HKEYS": 1, "HVALS": 1, "HSCAN": 2, "SSCAN": 1, "ZSCAN": 2}
TIMES = {"TTL", "HTTL", "HPTTL", "HEXPIRETIME", "HPEXPIRETIME"}
# The values of these fields of XINFO depend on the clock, or on how Redis stores a stream.
VARYING = (b"idle", b"inactive", b"radix-tree-keys", b"radix-tree-nodes")


class Wire3(wire.Wire):
    """Also reads RESP3. A reply of a type that RESP2 lacks is a tuple that starts with the type."""

    def receive(self):
        line = self._line()
        kind, rest = line[:1].decode(), line[1:]
        if kind in ",#(":
            return (kind, rest)
        if kind == "_":
            return None
        if kind in "%~":
            return (kind, *[self.receive() for _ in range(int(rest) * (2 if kind == "%" else 1))])
        if kind == "*" and int(rest) >= 0:
            return [self.receive() for _ in range(int(rest))]
        if kind in "+-":
            return line.decode(errors="replace")
        if kind == ":":
            return int(rest)
        if kind in "$=":
            return None if int(rest) < 0 else self._exactly(int(rest) + 2)[:-2]
        return ("null array",)


def in_order(reply, width):
    """An aggregate with its elements sorted."""
    items = reply[1:] if isinstance(reply, tuple) else reply
    elements = [items[i : i + width] for i in range(0, len(items), width)]
    return type(reply), sorted(elements, key=repr)


class LongScore(float):
    """Equals any text of the same number. Redis sometimes prints more digits than a score needs."""

    def __eq__(self, other):
        with contextlib.suppress(TypeError, ValueError):
            return float(self) == float(other)
        return False

    __hash__ = float.__hash__


def plain_scores(reply):
    """A reply without negative zeros, in which scores of 16 or more digits compare as numbers."""
    if isinstance(reply, (list, tuple)):
        return type(reply)(plain_scores(item) for item in reply)
    if reply == b"-0":
        return b"0"
    is_long = isinstance(reply, bytes) and re.fullmatch(rb"-?[\d.]{17,}(e[-+]\d+)?", reply)
    return LongScore(reply) if is_long else reply


def normal(command, reply):
    """A reply without what may differ between two correct servers."""
    name, reply = command[0], without_cached_count(reply)
    if name in TIMES:
        return rounded(reply)
    if name.startswith(("Z", "BZ")):
        reply = plain_scores(reply)
    if name == "ZSCAN" and isinstance(reply, list) and command[-1] != "NOSCORES":
        # For a large sorted set, Redis prints these scores in another format than elsewhere.
        reply[1][1::2] = map(float, reply[1][1::2])
    if name.startswith("X"):
        return timeless(reply, is_pending_list=name == "XPENDING" and len(command) > 3)
    if not isinstance(reply, (list, tuple)):
        return reply
    # Keys named y… hold small sets of integers, and keys named ordered… hold small hashes.
    if len(command) > 1 and command[1].startswith(("y", "ordered")):
        return reply
    if name.endswith("SCAN") and name in WIDTHS:
        width = 1 if command[-1] in ("NOVALUES", "NOSCORES") else WIDTHS[name]
        return [reply[0], in_order(reply[1], width)]
    if name in UNORDERED or name in SETS or name in WIDTHS:
        return in_order(reply, WIDTHS.get(name, 1))
    return reply


def rounded(reply):
    """A TTL or an expiry time, reduced to whether there is one. Fixed expiry times stay."""
    if isinstance(reply, list):
        return [rounded(item) for item in reply]
    is_fixed = not isinstance(reply, int) or reply < 0 or str(reply).startswith("4000000")
    return reply if is_fixed else 1


def without_cached_count(reply):
    """A reply without the last count that Redis caches in a HyperLogLog."""
    if isinstance(reply, list):
        return [without_cached_count(item) for item in reply]
    is_hyperloglog = isinstance(reply, bytes) and reply.startswith(b"HYLL")
    return reply[:8] + reply[16:] if is_hyperloglog else reply


def timeless(reply, is_pending_list=False):
    """The reply of a stream command without times."""
    if isinstance(reply, int):
        return 0 if reply > 10**12 else reply
    if not isinstance(reply, (list, tuple)):
        return reply
    if is_pending_list:
        return [[*item[:2], 0, item[3]] for item in reply]
    return [
        0 if index > 0 and reply[index - 1] in VARYING else timeless(item)
        for index, item in enumerate(reply)
    ]


def is_same(expected, actual):
    """kvd checks the arguments before it looks up the key, so it can report them first."""
    if expected != actual and str(actual).startswith("-ERR ") and "no such key" not in actual:
        is_about_key = str(expected).startswith(
            ("-WRONGTYPE", "-ERR no such key", "-ERR The specified keys must contain string")
        )
        return is_about_key or expected in (None, 0, -1, [])
    return expected == actual


class Comparison:
    """Connections to the three servers, and the differences that were found."""

    def __init__(self, ports, left_out):
        self.redis, self.valkey, self.tested = (Wire3(port, timeout=30) for port in ports)
        self.count = 0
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
        for server in servers:
            commands = [for_redis(it) if server is self.redis else it for _, it in cases]
            server.send_bytes(b"".join(wire.encode(*command) for command in commands))
        replies = [[normal(command, it.receive()) for it in servers] for _, command in cases]
        for (template, command), (redis, tested, *valkey) in zip(cases, replies, strict=True):
            name, expected = ("Valkey", *valkey) if template in VALKEY_ONLY else ("Redis", redis)
            self.count += 1
            if not is_same(expected, tested):
                self.differing.add(template)
                say(f"  {shlex.join(command)}"[:300])
                say(f"    {name}: {expected!r}"[:400] + f"\n    got: {tested!r}"[:400])
                return True
        return False


def for_redis(command):
    """A command that changes the data of Redis as this one changes the data of Valkey."""
    return ["DELEX", command[1], "IFEQ", command[2]] if command[0] == "DELIFEQ" else command


def with_consumers(cases):
    """Creates the consumer before a blocking XREADGROUP. kvd may not, if the command times out."""
    for template, command in cases:
        if command[0] == "XREADGROUP" and "BLOCK" in command:
            streams = command[command.index("STREAMS") + 1 :]
            for key in streams[: len(streams) // 2]:
                yield template, ["XGROUP", "CREATECONSUMER", key, *command[2:4]]
        yield template, command


def run_edge_cases(comparison):
    lines = Path(__file__).with_name("redis_edge_cases.txt").read_text().splitlines()
    for protocol in (2, 3):
        comparison.reset(protocol)
        for line in lines:
            command = [] if line.startswith("#") else shlex.split(line)
            if command and comparison.is_wanted(command):
                comparison.first_difference([(line, command)], uses_valkey=False)


def run_round(comparison, seed, count):
    """Starts without keys, and starts again without a template whose reply differs."""
    protocol, uses_valkey = 2 + seed % 2, seed % 4 >= 2
    generator = Generator(seed)
    templates = COMMON + (VALKEY_ONLY * 3 if uses_valkey else REDIS_ONLY)
    templates = [it for it in templates if comparison.is_wanted(it.split(" "))]
    comparison.reset(protocol)
    while count > 0:
        drawn = generator.random.choices(templates, k=generator.random.randrange(1, 60))
        cases = [(it, generator.command(it)) for it in drawn if it not in comparison.differing]
        count -= len(drawn)
        if comparison.first_difference(list(with_consumers(cases)), uses_valkey):
            say(f"    in the round with seed {seed}")
            comparison.reset(protocol)


@contextlib.contextmanager
def reference(program):
    """Runs Redis or Valkey, and yields its port."""
    port = free_ports(1)[0]

    def answers():
        with contextlib.suppress(wire.Disconnected), wire.Wire(port) as connection:
            return connection.call("PING")
        return None

    with tempfile.TemporaryDirectory() as folder:
        arguments = ["--port", str(port), "--bind", "127.0.0.1", "--save", "", "--dir", folder]
        server = subprocess.Popen(
            [conda_tools.tool(program), *arguments],
            stdout=subprocess.DEVNULL,
            env=clean_environment(),
        )
        try:
            wait_until(f"{program} answers", answers, 10)
            yield port
        finally:
            server.kill()
            server.wait()


def expect_cold_values(member: Member, replies: int) -> None:
    """Many commands find no key or need no value, but a tenth of them must have loaded one."""
    fields = member.info("memory")
    loads, blocking = int(fields["value_loads"]), int(fields["value_blocking_loads"])
    say(f"{loads:,} values were loaded in the background, and {blocking:,} by blocking reads")
    expect(loads >= replies / 10, f"only {loads:,} values were loaded for {replies:,} commands")


def body(options):
    with contextlib.ExitStack() as stack:
        ports = [stack.enter_context(reference(it)) for it in ("redis-server", "valkey-server")]
        if options.test == "kvd":
            cluster = stack.enter_context(Cluster())
            cluster.start()
            follower = cluster.followers()[0]
            ports.append(follower.client_port)
        else:
            ports.append(stack.enter_context(reference(f"{options.test}-server")))
        comparison = Comparison(ports, {word.upper() for word in options.without})
        run_edge_cases(comparison)
        for seed in range(options.seed, options.seed + options.rounds):
            run_round(comparison, seed, options.commands)
        expect(not comparison.differing, f"{len(comparison.differing)} kinds of commands differ")
        if options.test == "kvd" and os.environ.get(VALUE_CACHE) == "0":
            expect_cold_values(follower, comparison.count)
            cluster.wait_equal()
        say(f"{comparison.count:,} replies equal those of Redis and Valkey")


def add_options(parser):
    parser.add_argument("--rounds", type=int, default=20, help="each round starts without keys")
    parser.add_argument("--commands", type=int, default=3000, help="in each round")
    parser.add_argument("--seed", type=int, default=1)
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
    run(__doc__, body, add_options, limit=300)
