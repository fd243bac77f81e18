# SPDX-License-Identifier: Apache-2.0
"""The dimensions of dimension_costs.py: how to build each, and the operations that it may affect."""

import hashlib
from collections.abc import Callable
from contextlib import AbstractContextManager
from dataclasses import dataclass

from dimension_sites import (
    IDLE,
    Operation,
    Site,
    commands,
    delivery,
    from_all,
    one_by_one,
    one_member,
    received,
    three_nodes,
    visit,
)


@dataclass(frozen=True)
class Dimension:
    name: str
    usual_size: int
    build: Callable[[Site], None]
    operations: list[Operation]
    start: Callable[[int], AbstractContextManager[Site]] = one_member


# A template is split at spaces, so these scripts have none.
_SCRIPT = "return(redis.call('GET',KEYS[1]))"
_REGISTER = (
    "redis.register_function{{function_name='{}',flags={{'no-writes'}},"
    f"callback=function(KEYS){_SCRIPT}end}}}}"
)

#: These run in every dimension.
COMMON = [
    *commands("GET {key}", "SET {key} value", "EVALSHA {sha1} 1 {key}"),
    one_by_one("MULTI; SET {key} value; EXEC"),
    one_by_one("INFO", calls=5),
    visit("PING"),
]


def prepare(site: Site) -> None:
    """Creates what the common operations need."""
    site.values.setdefault("key", "key")
    site.values["sha1"] = site.client.call("SCRIPT", "LOAD", _SCRIPT).decode()
    site.run("SET {key} value")


def _listen(site: Site, channel: str) -> None:
    listener = site.connect()
    site.values |= {"listener": listener, "id": listener.call("CLIENT", "ID")}
    listener.call("SUBSCRIBE", channel)


def _connections(site: Site) -> None:
    site.gather("PING")
    site.values["message"] = "m" * 70_000
    _listen(site, "news")


def _subscribers(site: Site) -> None:
    site.gather("SUBSCRIBE channel:{n}; PSUBSCRIBE pattern:{n}:*")
    _listen(site, "news")


def _tracking_clients(site: Site) -> None:
    _listen(site, "__redis__:invalidate")
    site.gather("CLIENT TRACKING ON REDIRECT {id} BCAST PREFIX cached:{n}:")


def _groups(site: Site) -> None:
    site.run("XADD stream 1 field value")
    site.fill("XGROUP CREATE stream group:{n} $")


def _waiting_groups(site: Site) -> None:
    _groups(site)
    site.gather("XREADGROUP GROUP group:{n} consumer BLOCK 0 STREAMS stream >", blocks=True)


def _waiting_consumers(site: Site) -> None:
    site.run("XGROUP CREATE stream group $ MKSTREAM")
    site.gather("XREADGROUP GROUP group consumer:{n} COUNT 1 BLOCK 0 STREAMS stream >", blocks=True)


def _pending_entries(site: Site) -> None:
    """The consumer `few` has only the last ten entries."""
    site.run("XGROUP CREATE stream group $ MKSTREAM")
    site.fill("XADD stream 1-{n} field value")
    site.run(f"XREADGROUP GROUP group many COUNT {site.size - 10} STREAMS stream >")
    site.run("XREADGROUP GROUP group few STREAMS stream >")


def _users(site: Site) -> None:
    site.fill("ACL SETUSER user:{n} on >password ~* &* +@all")
    site.run("AUTH user:0 password")


def _scripts(site: Site) -> None:
    site.fill(f"SCRIPT LOAD {_SCRIPT}--{{n}}")


def _each_script(site: Site) -> list[object]:
    texts = (f"{_SCRIPT}--{next(site.numbers) * 7919 % site.size}" for _ in range(100))
    digests = (hashlib.sha1(text.encode()).hexdigest() for text in texts)
    return site.run(";".join(f"EVALSHA {digest} 1 key" for digest in digests))


def _library(name: str, functions: list[str]) -> str:
    return "\n".join([f"#!lua name={name}", *map(_REGISTER.format, functions)])


def _functions(site: Site) -> None:
    names = [f"function_{number}" for number in range(site.size)]
    site.client.call("FUNCTION", "LOAD", _library("library", names))
    site.values["code"] = _library("other", ["other"])


def _libraries(site: Site) -> None:
    for number in range(site.size):
        site.client.call("FUNCTION", "LOAD", _library(f"library{number}", [f"function_{number}"]))
    site.values["code"] = _library("other", ["other"])


_FUNCTION_CALLS = [
    *commands("FCALL function_0 1 key", "FCALL function_{i} 1 key", "FCALL_RO function_0 1 key"),
    *commands("FUNCTION LOAD {code}; FUNCTION DELETE other", "FUNCTION STATS"),
    one_by_one("FUNCTION LIST"),
    IDLE,
]


def _indexes(site: Site) -> None:
    site.fill("FT.CREATE index:{n} PREFIX 1 doc:{n}: SCHEMA text TEXT number NUMERIC")
    site.fill("HSET doc:{n}:0 text word number 0")


def _keys_with_ttls(site: Site) -> None:
    fill = (
        "for i = ARGV[1], ARGV[1] + 9999 do redis.call('SET', 'key:' .. i, i, 'EX', 9000 + i) end"
    )
    for start in range(0, site.size, 10_000):
        site.client.call("EVAL", fill, 0, start)
    site.run("CONFIG SET notify-keyspace-events Ex")
    _listen(site, "__keyevent@0__:expired")


def _fields_with_ttls(site: Site) -> None:
    site.fill("HSETEX hash EX 9{n}000 FIELDS 1 field:{n} value")
    site.run("CONFIG SET notify-keyspace-events Eh")
    _listen(site, "__keyevent@0__:hexpired")


_BLOCKING = [
    one_by_one("BLPOP empty 0.001", may_be_empty=True),
    *commands("RPUSH other job; BLPOP other 0"),
    IDLE,
]

DIMENSIONS = [
    Dimension(
        "connections",
        1000,
        _connections,
        [
            *commands("CLIENT TRACKING ON REDIRECT {id}; CLIENT TRACKING OFF"),
            *commands("CLIENT LIST ID {id}", "CLIENT INFO"),
            *commands("CLIENT KILL ID 999999999", "CLIENT UNBLOCK {id}", may_be_empty=True),
            one_by_one("CLIENT LIST", calls=1),
            one_by_one("ACL SETUSER other on; ACL DELUSER other"),
            received("PUBLISH of 5 bytes", "PUBLISH news short"),
            received("PUBLISH of 70 kB", "PUBLISH news {message}"),
            from_all("SET key value"),
            from_all("EVALSHA {sha1} 1 key"),
            IDLE,
        ],
    ),
    Dimension(
        "subscribers",
        200,
        _subscribers,
        [
            received("PUBLISH to one subscriber", "PUBLISH news short"),
            *commands("PUBSUB NUMSUB news", "PUBSUB NUMPAT"),
            visit("SUBSCRIBE other"),
            visit("PSUBSCRIBE other:*"),
            IDLE,
        ],
    ),
    Dimension(
        "tracking-clients",
        200,
        _tracking_clients,
        [
            received("an invalidation", "SET cached:{i}:key value"),
            visit("CLIENT TRACKING ON REDIRECT {id} BCAST PREFIX other:"),
            IDLE,
        ],
    ),
    Dimension(
        "waiting-clients",
        200,
        lambda site: site.gather("BLPOP queue:{n} 9000", blocks=True),
        [delivery("RPUSH queue:{i} job"), *_BLOCKING],
    ),
    Dimension(
        "waiting-clients-of-one-key",
        200,
        lambda site: site.gather("BLPOP queue 9000", blocks=True),
        [delivery("RPUSH queue job"), *_BLOCKING],
    ),
    Dimension(
        "waiting-consumers",
        200,
        _waiting_consumers,
        [delivery("XADD stream * field value"), *commands("XINFO GROUPS stream"), IDLE],
    ),
    Dimension(
        "waiting-consumer-groups",
        100,
        _waiting_groups,
        [delivery("XADD stream * field value", to_all=True), IDLE],
    ),
    Dimension(
        "consumer-groups",
        200,
        _groups,
        [
            *commands(
                "XADD stream MAXLEN 100 * field value",
                "XADD stream * field value; XREADGROUP GROUP group:0 me COUNT 1 STREAMS stream >",
                "XGROUP CREATE stream other $; XGROUP DESTROY stream other",
                "XPENDING stream group:0",
                "XINFO STREAM stream",
            ),
            one_by_one("XINFO GROUPS stream", calls=1),
        ],
    ),
    Dimension(
        "pending-entries",
        10_000,
        _pending_entries,
        [
            *commands(
                "XADD stream 2-{n} field value; XREADGROUP GROUP group me STREAMS stream >; "
                "XACK stream group 2-{n}",
                "XREADGROUP GROUP group few STREAMS stream 0",
                "XPENDING stream group",
                "XPENDING stream group - + 10",
                "XPENDING stream group - + 10 few",
                "XCLAIM stream group many 0 1-5000",
                "XAUTOCLAIM stream group many 0 1-5000 COUNT 10",
                "XINFO GROUPS stream",
                "XINFO CONSUMERS stream group",
            ),
            *commands(
                "XGROUP CREATECONSUMER stream group other; XGROUP DELCONSUMER stream group other",
                may_be_empty=True,
            ),
            IDLE,
        ],
    ),
    Dimension(
        "users",
        100,
        _users,
        [
            *commands(
                "AUTH user:{i} password",
                "ACL SETUSER other on >password ~* +@read; ACL DELUSER other",
                "ACL GETUSER user:0",
            ),
            one_by_one("ACL LIST", calls=1),
            IDLE,
        ],
    ),
    Dimension(
        "scripts",
        500,
        _scripts,
        [
            Operation("EVALSHA of each script in turn (P=100)", _each_script),
            *commands("SCRIPT EXISTS {sha1}"),
            # These add scripts, so they come last, and add few.
            one_by_one(f"SCRIPT LOAD {_SCRIPT}--new{{n}}"),
            *commands(f"EVAL {_SCRIPT}--new{{n}} 1 key"),
            IDLE,
        ],
    ),
    Dimension("functions", 20, _functions, _FUNCTION_CALLS),
    Dimension("libraries", 20, _libraries, _FUNCTION_CALLS),
    Dimension(
        "indexes",
        50,
        _indexes,
        [
            *commands(
                "HSET doc:0:1 text other number {n}; DEL doc:0:1",
                "HSET unindexed text other number {n}; DEL unindexed",
                "FT.SEARCH index:0 word",
                "FT.INFO index:0",
            ),
            one_by_one("FT.CREATE other PREFIX 1 other: SCHEMA text TEXT; FT.DROPINDEX other"),
            one_by_one("FT._LIST"),
            IDLE,
        ],
    ),
    Dimension(
        "keys-with-ttls",
        100_000,
        _keys_with_ttls,
        [
            *commands("SET key:{i} value EX 9000", "EXPIRE key:{i} 8000", "TTL key:{i}"),
            *commands("RANDOMKEY", "SCAN 0", "DBSIZE"),
            received("a key expires", "SET brief value PX 1"),
            IDLE,
        ],
    ),
    Dimension(
        "fields-with-ttls",
        5000,
        _fields_with_ttls,
        [
            *commands("HEXPIRE hash 8000 FIELDS 1 field:{i}", "HTTL hash FIELDS 1 field:{i}"),
            *commands("HGET hash field:{i}", "HLEN hash", "HRANDFIELD hash"),
            received("a field expires", "HSETEX hash PX 1 FIELDS 1 brief value"),
            IDLE,
        ],
    ),
    # Every group has its own heartbeats, so an idle cluster is not compared.
    Dimension(
        "raft-groups",
        4,
        lambda site: _listen(site, "news"),
        [
            *commands("SET {remote} value", "GET {remote}"),
            one_by_one("MSET {key} value {remote} value"),
            one_by_one("MGET {key} {remote}"),
            one_by_one("KV.GROUP LIST", calls=5),
            one_by_one("INFO server clients memory persistence stats replication raft", calls=5),
            received("PUBLISH to one subscriber", "PUBLISH news short"),
        ],
        three_nodes,
    ),
]
