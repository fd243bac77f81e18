# SPDX-License-Identifier: Apache-2.0
"""No script holds a cluster up for long, whatever it does, and however many somebody sends.

Each of the scripts goes on until it is ended; that has to come about as soon as for an empty loop, or nearly so. Then a
client sends hundreds of them and goes away. What others write gets through within seconds, and so do members that are
killed with all of this in their logs. The step limit is set to 100 million; `long_scripts.py` uses the default.
"""

# [test]
# topic = "overload"
# tier = "release"
# needs = ["binaries"]
# seconds = 40
# timed = true
# settings = ["io-threads"]
# no_sharded_setting = "its scripts use undeclared keys, which a sharded cluster refuses"

import time

import _harness  # noqa: F401
import wire
from cluster import Cluster, expect
from script import run, say
from usage import cpu_seconds

EMPTY_LOOP = "while true do end"
# How much longer than that one another may take.
MOST = 5
ENDED = ("exceeded its step limit", "not enough memory")
SCRIPTS = [
    "local t = {} while true do t[#t + 1] = ('x'):rep(100000) end",
    "local n = 0 while true do n = n + 1 local s = ('x'):rep(1000) .. n end",
    "local s = '' while true do s = s .. 'x' end",
    "local s = ('x'):rep(1e6) while true do s = s:sub(2) .. 'y' end",
    "local s = ('x'):rep(1e6) while true do s:upper() end",
    "local s = ('x'):rep(1e6) while true do s:reverse() end",
    "local s = ('x'):rep(1e6) while true do s:byte(1, 5000) end",
    "local s = ('x'):rep(1e6) while true do s:find('y', 1, true) end",
    "local s = ('x'):rep(1e6) while true do s:find(('x'):rep(60) .. 'y', 1, true) end",
    "local s = ('x'):rep(1e6) while true do s:find('x*y') end",
    "local s = ('x'):rep(1e5) while true do s:gsub('x', 'yz') end",
    "local s = ('x'):rep(1e5) while true do s:gsub('x', {x = 'y'}) end",
    "local s = ('x y '):rep(1e5) while true do for w in s:gmatch('%a') do end end",
    "local s = ('x'):rep(1e6) while true do string.format('%s%s', s, s) end",
    "while true do string.format('%.14g %q %5d', 1 / 3, 'a', 7) end",
    "local s = ('x'):rep(1e6) while true do redis.sha1hex(s) end",
    "local n = 0 while true do n = n + 1 tostring(n + 0.1) end",
    "while true do tonumber('1234567.891e-300') end",
    "while true do tonumber('zzzzzz', 36) end",
    "local t = {} for i = 1, 1e5 do t[i] = i end while true do table.insert(t, 1, 0) table.remove(t, 1) end",
    "local t = {} for i = 1, 1e5 do t[i] = 'x' end while true do table.concat(t, ',') end",
    "local t = {} for i = 1, 1e5 do t[i] = (i * 7919) % 1e5 end while true do table.sort(t) t[1], t[9e4] = t[9e4], t[1] end",
    "local t = {} for i = 1, 7000 do t[i] = i end while true do select('#', unpack(t)) end",
    "local t = {} for i = 1, 1e5 do t[i] = {} end while true do collectgarbage() end",
    "local t = {} for i = 1, 1e5 do t['k' .. i] = i end while true do for k, v in pairs(t) do end end",
    "local t = {} for i = 1, 1e5 do t['k' .. i] = i end while true do next(t) end",
    "while true do local t = {1, 2, 3, a = 4} end",
    "while true do local f = function() return f end end",
    "while true do coroutine.wrap(function() coroutine.yield() end)() end",
    "while true do pcall(error, {}) end",
    "while true do pcall(function() local x = nil + 1 end) end",
    "local t = {} for i = 1, 1e4 do t[i] = {i, tostring(i)} end while true do cjson.encode(t) end",
    "local s = '[' .. ('{\"a\":[1,2.5,\"x\"]},'):rep(1e4) .. '1]' while true do cjson.decode(s) end",
    "local t = {} for i = 1, 1e4 do t[i] = {i, tostring(i)} end while true do cmsgpack.pack(t) end",
    "local t = {} for i = 1, 1e4 do t[i] = {i, tostring(i)} end local s = cmsgpack.pack(t) while true do cmsgpack.unpack(s) end",
    "while true do struct.unpack('<i8', struct.pack('<i8', 7)) end",
    "while true do bit.bxor(1, 2, 3, 4, 5, 6, 7, 8) math.sqrt(2) math.random() end",
    "local s = ('x'):rep(16e6) while true do pcall(assert, false, s) end",
    "local s = ('x'):rep(16e6) while true do pcall(error, s) end",
    "local s = ('z'):rep(1e6) while true do tonumber(s, 36) end",
    "local s = ('x'):rep(1e6) while true do ('y'):find(s) end",
    "local s = ('x'):rep(1e6) while true do pcall(function() return s .. {} end) end",
    "local s = ('x'):rep(1e6) while true do redis.pcall('SET', s, {}) end",
    "local s = ('b'):rep(1e6) while true do struct.size(s) end",
    "local s = ('\\1'):rep(1e6) while true do cjson.encode(s) end",
    "local t = {} for i = 1, 1e5 do t[i] = 1e300 end while true do table.concat(t) end",
    "local t = {} for i = 1, 1e5 do t[-i] = 1 end for i = 1, 1e5 do t[-i] = nil end while true do cmsgpack.pack(t) end",
    "local s = ('do local a end '):rep(1e5) while true do loadstring(s) end",
    "local t = {} for i = 1, 1e5 do t[i] = i end local function f(d) if d == 0 then return unpack(t) end return 1, f(d - 1) end while true do f(1000) end",
    "while true do math.fmod(1e308, 3e-308) local x = 1.0001 ^ 1e6 end",
    "while true do redis.call('INCR', 'n') end",
    "while true do redis.call('SET', 'k', 'v') redis.call('GET', 'k') end",
    "local s = ('x'):rep(1e6) while true do redis.call('SET', 'k', s) end",
    "local s = ('x'):rep(1e6) redis.call('SET', 'k', s) while true do redis.call('GET', 'k') end",
    "redis.call('SET', 'k', ('x'):rep(1e6)) while true do redis.call('SETRANGE', 'k', 5e5, 'y') end",
    "redis.call('SET', 'k', ('x'):rep(1e6)) while true do redis.call('APPEND', 'k', 'y') end",
    "redis.call('SET', 'k', ('x'):rep(1e7)) while true do redis.call('BITCOUNT', 'k') end",
    "redis.call('SET', 'k', ('x'):rep(1e7)) while true do redis.call('BITPOS', 'k', 0) end",
    "redis.call('SET', 'k', ('x'):rep(1e6)) while true do redis.call('COPY', 'k', 'l', 'REPLACE') end",
    "redis.call('SET', 'k', ('x'):rep(1e6)) while true do redis.call('BITOP', 'NOT', 'l', 'k') end",
    "local n = 0 while true do n = n + 1 redis.call('SET', 'k' .. n, 'v') end",
    "local n = 0 while true do n = n + 1 redis.call('RPUSH', 'l', n) end",
    "for i = 1, 1e4 do redis.call('RPUSH', 'l', i) end while true do redis.call('LRANGE', 'l', 0, -1) end",
    "for i = 1, 1e4 do redis.call('RPUSH', 'l', i) end while true do redis.call('SORT', 'l', 'STORE', 'm') end",
    "for i = 1, 1e4 do redis.call('RPUSH', 'l', i) end while true do redis.call('LINDEX', 'l', 5000) end",
    "for i = 1, 1e4 do redis.call('RPUSH', 'l', i) end while true do redis.call('LINSERT', 'l', 'BEFORE', 5000, 5000) end",
    "for i = 1, 1e4 do redis.call('RPUSH', 'l', i) end while true do redis.call('LREM', 'l', 0, 'x') end",
    "for i = 1, 1e4 do redis.call('HSET', 'h', i, i) end while true do redis.call('HGETALL', 'h') end",
    "for i = 1, 1e4 do redis.call('SADD', 's', i) redis.call('SADD', 't', i * 2) end while true do redis.call('SINTERSTORE', 'u', 's', 't') end",
    "for i = 1, 1e4 do redis.call('SADD', 's', i) end while true do redis.call('SRANDMEMBER', 's', -1000) end",
    "local n = 0 while true do n = n + 1 redis.call('ZADD', 'z', n, n) end",
    "for i = 1, 1e4 do redis.call('ZADD', 'z', i, i) end while true do redis.call('ZUNIONSTORE', 'y', 2, 'z', 'z') end",
    "for i = 1, 1e4 do redis.call('ZADD', 'z', i, i) end while true do redis.call('ZRANGEBYSCORE', 'z', 5000, 5100) end",
    "for i = 1, 1e4 do redis.call('ZADD', 'z', 0, i) end while true do redis.call('ZLEXCOUNT', 'z', '-', '+') end",
    "for i = 1, 1e4 do redis.call('ZADD', 'z', i, i) redis.call('ZADD', 'y', i, i) end while true do redis.call('ZDIFF', 2, 'z', 'y') end",
    "for i = 1, 1e4 do redis.call('SADD', 's', i) redis.call('SADD', 't', i) end while true do redis.call('SDIFF', 's', 't') end",
    "local n = 0 while true do n = n + 1 redis.call('PFADD', 'p', n) redis.call('PFCOUNT', 'p') end",
    "for i = 1, 1e3 do redis.call('GEOADD', 'g', i / 100, i / 100, i) end while true do redis.call('GEOSEARCH', 'g', 'FROMLONLAT', 5, 5, 'BYRADIUS', 9000, 'km') end",
    "while true do redis.call('XADD', 'x', '*', 'f', 'v') end",
    "for i = 1, 1e4 do redis.call('XADD', 'x', '*', 'f', i) end while true do redis.call('XRANGE', 'x', '-', '+') end",
    "for i = 1, 1e4 do redis.call('SET', 'k' .. i, i) end while true do redis.call('KEYS', 'x*') end",
    "for i = 1, 1e4 do redis.call('SET', 'k' .. i, i) end while true do redis.call('SCAN', 0, 'COUNT', 1000) end",
    "while true do redis.call('PUBLISH', 'c', 'x') end",
    "while true do redis.pcall('NONE') redis.pcall('GET') end",
    "while true do redis.log(redis.LOG_DEBUG, 'x') end",
]


def duration(connection, pid, text):
    """The member's CPU time for a script until it is ended, in seconds."""
    start = cpu_seconds(pid)
    connection.send("EVAL", text, 0)
    reply = connection.receive()
    taken = cpu_seconds(pid) - start
    expect(any(reason in str(reply) for reason in ENDED), f"{text!r} was answered {str(reply)[:200]}")
    connection.call("FLUSHALL")
    return taken


def measure(connection, pid, rounds):
    usual = sorted(duration(connection, pid, EMPTY_LOOP) for _ in range(5))[2]
    say(f"{usual * 1000:.0f} ms  {EMPTY_LOOP}")
    costly = []
    for text in SCRIPTS:
        taken = min(duration(connection, pid, text) for _ in range(rounds))
        if taken > MOST * usual:
            costly.append((taken, text))
            say(f"{taken * 1000:.0f} ms  {text}")
    expect(not costly, f"{len(costly)} scripts of {len(SCRIPTS)} take more than {MOST} times as long")
    say(f"{len(SCRIPTS)} others take at most {MOST} times as long")


def flood(cluster, clients, each, longest):
    """Clients that send scripts and are gone before these are carried out."""
    request = wire.encode("EVAL", SCRIPTS[0], 0) * each
    for number in range(clients):
        with wire.Wire(cluster.members[number % 3].client_port) as connection:
            connection.send_bytes(request)
    await_set(cluster, "after so many scripts", longest)
    for member in cluster.members:
        member.kill()
    await_set(cluster, "after a restart", longest)


def await_set(cluster, occasion, longest):
    """Says how long it takes until a client can write, the start of members that do not run included."""
    start = time.monotonic()
    if not cluster.alive:
        cluster.start(timeout=longest)
    with wire.Wire(cluster.members[0].client_port, timeout=longest) as connection:
        expect(connection.call("SET", "k", "v") == "OK", "a SET was refused")
    taken = time.monotonic() - start
    say(f"{taken:.1f} s until a SET was answered {occasion}")
    expect(taken <= longest, f"that is more than {longest} s")


def body(options):
    with Cluster(1) as cluster:
        cluster.start()
        with wire.Wire(cluster.leader().client_port, timeout=60) as connection:
            connection.call("CONFIG", "SET", "script-max-steps", 10**8, "script-max-memory", "64mb")
            measure(connection, cluster.leader().process.pid, options.rounds)
    with Cluster() as cluster:
        cluster.start()
        with cluster.leader().connect() as connection:
            connection.call("CONFIG", "SET", "script-max-steps", 10**8)
        flood(cluster, options.clients, each=10, longest=30)
        cluster.wait_equal()


def options(parser):
    parser.add_argument("--rounds", type=int, default=2, help="how often each script runs; the best counts")
    parser.add_argument("--clients", type=int, default=30, help="how many send ten scripts each")


if __name__ == "__main__":
    run(__doc__, body, options, limit=600)
