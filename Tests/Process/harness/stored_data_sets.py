# SPDX-License-Identifier: Apache-2.0
"""The data in the fixtures of stored_data.py: the commands that write it, and how it is read."""

import json

import wire

YEAR_2100 = 4_102_444_800
CENTURY = 100 * 365 * 86_400


def words(lines):
    return [line.split() for line in lines.strip().splitlines()]


#: Every write command of release 79f2fa9, in each of its forms; some fail when they are applied.
STRINGS = [
    *words(f"""
        SET flushed 1
        FLUSHALL
        SET plain value
        SET plain ignored NX
        SET absent ignored XX
        SET created 1 NX GET
        SET created 2 XX GET
        SET ex v EX {CENTURY}
        SET px v PX {CENTURY * 1000 + 123}
        SET exat v EXAT {YEAR_2100}
        SET pxat v PXAT {YEAR_2100 * 1000 + 456}
        SET kept old EX {CENTURY}
        SET kept new KEEPTTL
        SET cleared old EX {CENTURY}
        GETSET cleared new
        SET expired v PX 1
        SET plain overflows PX 9223372036854775807
        SETNX setnx first
        SETNX setnx second
        SETEX setex {CENTURY} v
        PSETEX psetex {CENTURY * 1000 + 789} v
        MSET a 1 b 2 c 3 d 4 e 5 f 6 g 7 h 8
        DEL a missing
        UNLINK b
        EXPIRE c {CENTURY}
        PEXPIRE d {CENTURY * 1000 + 5}
        EXPIREAT e {YEAR_2100}
        PEXPIREAT f {YEAR_2100 * 1000 + 7}
        EXPIRE g -1
        EXPIRE h {CENTURY}
        PERSIST h
        INCR counter
        INCRBY counter 100
        DECR counter
        DECRBY counter 30
        INCRBY counter -5
        INCRBY least -9223372036854775808
        DECR least
        INCR plain
        APPEND appended abc
        APPEND appended def
        GET appended
        MGET c d missing
        TTL ex
    """),
    ["SET", b"binary\x00\xff\r\n", bytes(range(256))],
    ["SET", "", ""],
    ["SET", "long", "0123456789" * 20_000],
    *(["SET", f"key:{number}", number] for number in range(200)),
]

LIBRARY = "#!lua name={0}\nredis.register_function('{0}', function(k, a) return '{0}' .. a[1] end)"
SCRIPT = "return 'script ' .. ARGV[1]"


def collections(tag):
    """Every type of release ff76d86, small and large, with a user and a function."""
    many = range(300)
    return [
        *words(f"""
            HSET {tag}:hash a 1 b 2
            EXPIRE {tag}:hash {CENTURY}
            RPUSH {tag}:list a b c b
            SADD {tag}:set a b 3
            ZADD {tag}:zset 1.5 a -inf b 1e100 c
            GEOADD {tag}:geo 13.361389 38.115556 palermo
            PFADD {tag}:hll a b c
            SETBIT {tag}:bits 1000 1
            XADD {tag}:stream 1-1 a 1
            XADD {tag}:stream 2-1 b 2
            XADD {tag}:stream 3-1 c 3
            XGROUP CREATE {tag}:stream group 0
            XREADGROUP GROUP group consumer COUNT 2 STREAMS {tag}:stream >
            XACK {tag}:stream group 1-1
            MULTI
            SET {tag}:moved 1 EX {CENTURY}
            RPUSH {tag}:transaction 1
            EXEC
            MOVE {tag}:moved 15
            SELECT 3
            HSET {tag}:elsewhere database 3
            SELECT 0
            ACL SETUSER {tag} on >password-{tag} ~{tag}:* +@read
        """),
        ["HSET", f"{tag}:large-hash", *(word for n in many for word in (f"field{n}", n))],
        ["RPUSH", f"{tag}:large-list", *many],
        ["SADD", f"{tag}:large-set", *(f"member{n}" for n in many)],
        ["ZADD", f"{tag}:large-zset", *(word for n in many for word in (n / 7, f"member{n}"))],
        ["FUNCTION", "LOAD", LIBRARY.format(tag)],
        ["EVAL", "return redis.call('SET', KEYS[1], ARGV[1])", 1, f"{tag}:scripted", "by Lua"],
    ]


def newer_data(tag):
    """What release 0.2.0 added, and values of every type that span several pages on disk."""
    long = [f"{number:04}" * 50 for number in range(120)]
    return [
        *words(f"""
            HSET {tag}:expiring z 1 a 2 m 3
            HEXPIREAT {tag}:expiring {YEAR_2100} FIELDS 2 z m
            HEXPIRE {tag}:large-hash {CENTURY} FIELDS 1 field7
            XGROUP CREATE {tag}:events group 0 MKSTREAM
            XCFGSET {tag}:events IDMP-DURATION 86400 IDMP-MAXSIZE 7
        """),
        *(["XADD", f"{tag}:events", f"{n + 1}-1", "text", item] for n, item in enumerate(long)),
        *words(f"""
            XADD {tag}:events IDMP producer message * a 1
            XREADGROUP GROUP group consumer COUNT 3 STREAMS {tag}:events >
            XNACK {tag}:events group FAIL IDS 1 2-1
            XDEL {tag}:events 3-1
        """),
        *(["SET", f"{tag}:cold:{item[:4]}", item] for item in long[:20]),
        ["RPUSH", f"{tag}:paged-list", *long],
        ["SADD", f"{tag}:paged-set", *long],
        [
            "HSET",
            f"{tag}:paged-hash",
            *(word for n in range(600) for word in (n, long[n % 9][:40])),
        ],
        ["ZADD", f"{tag}:paged-zset", *(word for pair in enumerate(long) for word in pair)],
    ]


def documents(tag):
    """What release 0.3.0 added: JSON, indexes, and a write whose keys are in several groups."""
    large = json.dumps({"name": "large", "price": 9, "items": [f"item {n}" for n in range(900)]})
    return [
        ["JSON.SET", f"{tag}:doc:large", "$", large],
        *words(f"""
            JSON.SET {tag}:doc:tea $ {{"name":"tea","price":2,"more":[null,true,{{"é":-0.5}}]}}
            FT.CREATE {tag}-docs ON JSON PREFIX 1 {tag}:doc: SCHEMA $.name AS name TEXT
            FT.ALTER {tag}-docs SCHEMA ADD $.price AS price NUMERIC
            FT.ALIASADD {tag}-alias {tag}-docs
            JSON.NUMINCRBY snapshotted:doc:tea $.price 1
            HSET {tag}:good:tea name tea price 4
            FT.CREATE {tag}-goods ON HASH PREFIX 1 {tag}:good: SCHEMA name TEXT price NUMERIC
        """),
        ["MSET", *(word for n in range(16) for word in (f"{tag}:spread:{n}", n))],
    ]


def filters(tag):
    """What release 0.4.0 added: a Bloom filter that has grown twice, and one that cannot grow."""
    return [
        ["BF.RESERVE", f"{tag}:filter", 0.01, 50],
        ["BF.MADD", f"{tag}:filter", *range(200)],
        ["BF.INSERT", f"{tag}:fixed-filter", "CAPACITY", 5000, "NONSCALING", "ITEMS", "tea"],
        ["BF.ADD", "snapshotted:fixed-filter", tag],
    ]


def other_databases(tag):
    """Since release 0.4.0, a sharded cluster has them too."""
    return words(f"""
        SELECT 1
        RPUSH {tag}:in-1 a b
        SELECT 15
        SET {tag}:in-15 c
        SELECT 0
    """)


#: `loadstring` is charged for its whole text, but fails at the first byte. That uses most of the
#: steps in little time. The length of the list then depends on what the release charges for a call.
STOPPED_SCRIPT = """
    redis.call('DEL', KEYS[1])
    loadstring(string.rep(string.rep(')', 1000), 4800))
    for n = 1, 20000 do redis.call('RPUSH', KEYS[2], n) end
"""


def write_stopped_script(connection):
    """Runs a script into the step limit of release 0.3.0, which keeps the script's writes."""
    deleted, pushed = "{stopped}:deleted", "{stopped}:pushed"
    connection.call("SET", deleted, 1)
    [reply] = pipeline(connection, [["EVAL", STOPPED_SCRIPT, 2, deleted, pushed]])
    if not isinstance(reply, wire.ReplyError) or "step limit" not in str(reply):
        raise AssertionError(f"the script has not reached the step limit: {reply}")
    if connection.call("EXISTS", deleted) or not connection.call("LLEN", pushed):
        raise AssertionError("the stopped script has left no writes")


def search(connection, tags):
    """The result of one query on each index of `documents`."""
    names = [f"{tag}-{kind}" for tag in tags for kind in ("alias", "goods")]
    return {name: text(connection.call("FT.SEARCH", name, "tea @price:[0 5]")) for name in names}


#: Changes, in the log, to values that are in the snapshot.
CHANGES = words("""
    APPEND snapshotted:cold:0001 more
    DEL snapshotted:cold:0002
    LSET snapshotted:paged-list 60 changed
    HDEL snapshotted:paged-hash 300
    ZPOPMIN snapshotted:paged-zset
""")


def for_shards(commands):
    """The commands without other databases, and without any that span slots."""
    for command in commands:
        if command[0] == "MSET":
            yield from (["SET", *command[n : n + 2]] for n in range(1, len(command), 2))
        elif command[0] not in ("SELECT", "MOVE", "MULTI", "EXEC"):
            yield command


def pipeline(connection, commands):
    """Sends commands together, so that reads among them go through the log; their replies."""
    connection.send_bytes(b"".join(wire.encode(*command) for command in commands))
    return [connection.receive() for _ in commands]


def text(reply):
    """A reply as JSON can hold it."""
    if isinstance(reply, list):
        return [text(element) for element in reply]
    return reply.decode("latin-1") if isinstance(reply, bytes) else reply


def value(call, key):
    match call("TYPE", key):
        case "string":
            return call("GET", key)
        case "hash":
            fields = call("HGETALL", key)
            return sorted(map(list, zip(fields[::2], fields[1::2], strict=True)))
        case "list":
            return call("LRANGE", key, 0, -1)
        case "set":
            return sorted(call("SMEMBERS", key))
        case "zset":
            return call("ZRANGE", key, 0, -1, "WITHSCORES")
        case "stream":
            return [call("XRANGE", key, "-", "+"), call("XPENDING", key, "group")]
        case "ReJSON-RL":
            return call("JSON.GET", key)
        case "MBbloom--":
            return [call("BF.INFO", key), call("BF.MEXISTS", key, "tea", "logged", *range(1000))]


def expiry(call, key):
    """The Unix time in milliseconds, for a release without PEXPIRETIME: TIME is cluster time."""
    while True:
        before, left, after = call("TIME"), call("PTTL", key), call("TIME")
        start, end = (
            int(seconds) * 1000 + int(micro) // 1000 for seconds, micro in (before, after)
        )
        if left < 0:
            return left
        if start == end:
            return start + left


def read_strings(connection):
    """What `read_all` gives for STRINGS, with the commands that 79f2fa9 has."""
    call = connection.call
    candidates = {
        word if isinstance(word, bytes) else str(word).encode()
        for command in [*STRINGS, ["SET", "session", "token", "late"]]
        for word in command[1:]
        if len(str(word)) < 100
    }
    keys = sorted(key for key in candidates if call("EXISTS", key))
    if len(keys) != call("DBSIZE"):
        raise AssertionError("the store has keys that no command names")
    return {f"0 {text(key)}": ["string", text(call("GET", key)), expiry(call, key)] for key in keys}


def read_all(connection, databases=16):
    """Type, value and expiry time of every key in every database."""
    call = connection.call
    keys = {}
    for database in reversed(range(databases)):
        call("SELECT", database)
        names = call("KEYS", "*")
        replies = (
            pipeline(connection, [[command, key] for key in names])
            for command in ("TYPE", "GET", "PEXPIRETIME")
        )
        for key, kind, string, time in zip(names, *replies, strict=True):
            content = string if kind == "string" else value(call, key)
            keys[f"{database} {text(key)}"] = text([kind, content, time])
    return keys


def read_details(connection):
    """What `read_all` omits in database 0: the order and TTLs of fields, and all stream state."""
    call = connection.call
    details = {}
    for key in call("KEYS", "*:*"):
        match call("TYPE", key):
            case "hash":
                names = call("HKEYS", key)
                details[text(key)] = [
                    names,
                    call("HPEXPIRETIME", key, "FIELDS", len(names), *names),
                ]
            case "stream":
                details[text(key)] = call("XINFO", "STREAM", key, "FULL")
    return {key: text(found) for key, found in details.items()}
