# SPDX-License-Identifier: Apache-2.0
"""Scripts at the limits of Lua's compiler give the results that they give in Redis.

For each shape of script, the test finds the largest size that Redis compiles. With --old, it also
checks that a data directory opens after a script has made that older kvd crash at every start.
"""

# [test]
# topic = "overload"
# tier = "nightly"
# needs = ["binaries", "micromamba"]
# seconds = 5
# arguments.release = "--build-old"
# settings = ["sharded"]

from contextlib import suppress

import _harness  # noqa: F401
import wire
from cluster import Cluster, binary, expect
from conda_tools import tool
from proxied import IS_SHARDED, any_cluster, save_snapshots
from redis_server import Redis
from releases import older_program
from script import run, say

#: `t` is its own field, method and result. `c` is a variable that a closure changes.
PRELUDE = (
    "local c, t = 1, {n = 7} t.t = t setmetatable(t, {__call = function() c = 1 return t end}) "
)
LARGEST = 3000


def each(pattern, count, separator=","):
    return separator.join(pattern.replace("@", str(number)) for number in range(count))


SHAPES = {
    "and": lambda n: "return c" + " and c" * n,
    "or": lambda n: "return t.x" + " or t.x" * n + " or 7",
    "condition": lambda n: "if t.x" + " or c and t.x" * n + " then return 1 end return 2",
    "sum": lambda n: "return c" + "+c*2" * n,
    "comparison": lambda n: "return c<2" + "==true" * n,
    "concatenation": lambda n: "return c" + "..c" * n,
    "power": lambda n: "return c" + "^c" * n,
    "negation": lambda n: "return " + "- " * n + "c",
    "not": lambda n: "return " + "not " * n + "c",
    "calls": lambda n: "return t" + "()" * n + ".n",
    "suffixes": lambda n: "return t" + ":t(c).t['t']{}" * n + ".n",
    "function name": lambda n: "function t" + ".t" * n + ":f() return self.n end return t:f()",
    "elseif": lambda n: "if t.x then " + each("elseif t.n==@ then return @", n, " ") + " end",
    "parentheses": lambda n: "return " + "(" * n + "c" + ")" * n,
    "nested sums": lambda n: "return " + "c+(" * n + "c" + ")" * n,
    "nested calls": lambda n: "return " + "t(" * n + ").n" * n,
    "nested methods": lambda n: "return " + "t:t(c," * n + "c" + ").n" * n,
    "nested indexes": lambda n: "t[1]=1 return " + "t[" * n + "1" + "]" * n,
    "nested tables": lambda n: "return #" + "{" * n + "}" * n,
    "nested records": lambda n: "return #" + "{[c]=" * n + "c" + "}" * n,
    "nested lists": lambda n: "return #" + ("{" + "c," * 20) * n + "}" * n,
    "nested blocks": lambda n: "if c then " * n + "return c " + "end " * n,
    "nested loops": lambda n: "for i=1,1 do " * n + "c=c+i " + "end " * n + "return c",
    "nested functions": lambda n: "local function f() " * n + "return c" + " end return f()" * n,
    "nested closures": lambda n: "return (function() " * n + "return c" + " end)()" * n,
    "nested operators": lambda n: "return " + "t(" * n + "):t().n*1+1<9 and 1 or 2" * n,
    "locals": lambda n: each("local v@=@", n, " ") + " return v0",
    "locals and sums": lambda n: f"local {each('v@', 198)} return " + "c+(" * n + "c" + ")" * n,
    "locals and arguments": lambda n: f"local {each('v@', 198)} return t({each('c+@', n)}).n",
    "parameters": lambda n: f"return (function({each('v@', n)}) return v0 end)(3)",
    "loop variables": lambda n: f"for {each('v@', n)} in ipairs{{1}} do return v0 end",
    "upvalues": lambda n: (
        each("local v@=@", n, " ") + f" return (function() return {each('v@', n, '+')} end)()"
    ),
    "arguments": lambda n: f"return select('#',{each('t.t.n+@', n)})",
    "results": lambda n: f"return {each('t.t.n+@', n)}",
    "targets": lambda n: f"{each('t[@]', n)}={each('@', n)} return #t",
    "functions": lambda n: f"return #{{{each('function() return c end', n)}}}",
    "digits": lambda n: "return 1." + "0000000000" * n,
}
# These exceed the limit on a script's length, so they go through `loadstring`.
LONG_TEXTS = {
    "constants": f"local t={{{each('@', 262_000)}}} t.last=5 return #t+t.last+('ab'):len()",
    "long jumps": "local a=0 for i=1,2 do " + "a=a+1 " * 131_000 + "end return a",
    "globals in nested functions": (
        "local function f() " * 95 + f"return {{{each('g@', 125_000)}}}" + " end" * 95 + " return 1"
    ),
}
TARGETS = "a," * 65_536 + "a=1"
CRASHES = [
    ("EVAL", "return loadstring(string.rep('a,',65536)..'a=1')", 0),
    ("SCRIPT", "LOAD", TARGETS),
    ("FUNCTION", "LOAD", "#!lua name=a\n" + TARGETS),
    *(
        ("SCRIPT", "LOAD", "return " + "(" * 40 + "a" + (link * 700 + ")") * 40)
        for link in ("()", " and a", " or a")
    ),
]


def reply(connection, *command):
    connection.send(*command)
    return connection.receive()


def largest_size(redis, shape):
    low, high = 1, LARGEST
    while low < high:
        size = (low + high + 1) // 2
        if isinstance(reply(redis, "SCRIPT", "LOAD", PRELUDE + shape(size)), wire.ReplyError):
            high = size - 1
        else:
            low = size
    return low


def compare(kvd, redis):
    def expect_same(name, *command):
        ours, theirs = reply(kvd, *command), redis.call(*command)
        expect(ours == theirs, f"{name}: kvd replies {ours!r}, and Redis {theirs!r}")

    for name, shape in SHAPES.items():
        largest = largest_size(redis, shape)
        for size in (largest // 2, largest - 1, largest):
            expect_same(f"{name} of size {size}", "EVAL", PRELUDE + shape(size), 0)
        # kvd may accept more than Redis, but it must reply.
        for size in (largest + 1, LARGEST):
            reply(kvd, "EVAL", PRELUDE + shape(size), 0)
        say(f"{name}: up to {largest}")
    for name, text in LONG_TEXTS.items():
        expect_same(name, "EVAL", "return assert(loadstring(ARGV[1]))()", 0, text)


def check_recovery(old, command):
    with Cluster(1) as cluster:
        member = cluster.members[0]
        member.command = [old]
        cluster.start(60)
        with member.connect(120) as connection, suppress(wire.Disconnected):
            connection.call("SET", "before", 1)
            reply(connection, *command)
        expect(member.wait(120) != 0, "the old kvd did not crash")
        member.start()
        expect(member.wait(120) != 0, "the old kvd did not crash at its restart")
        member.command = [binary("kvd")]
        cluster.start(120)
        with member.connect(120) as connection:
            expect(connection.call("INCR", "before") == 2, "a write was lost")
    say(f"opened the directory after {str(command)[:90]}")


def body(options):
    with any_cluster(1) as cluster, Redis(cluster.folder, program=tool("redis-server")) as server:
        cluster.start(60)
        member = cluster.members[0]
        with member.connect(300) as kvd, wire.Wire(server.client_port, 60) as redis:
            compare(kvd, redis)
            for command in CRASHES:
                ours, theirs = reply(kvd, *command), reply(redis, *command)
                expect(type(ours) is type(theirs), f"kvd replies {ours!r}, and Redis {theirs!r}")
            kvd.call("KV.SNAPSHOT")
        if IS_SHARDED:
            save_snapshots(cluster)
        member.kill()
        cluster.start(120)
    if options.build_old:
        options.old = str(older_program("762ec3ee"))
    for command in CRASHES if options.old else []:
        check_recovery(options.old, command)


def options(parser):
    parser.add_argument("--old", help="the path of kvd 0.2.0")
    parser.add_argument("--build-old", action="store_true", help="build it from the history")


if __name__ == "__main__":
    run(__doc__, body, options, limit=1200)
