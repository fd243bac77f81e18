# SPDX-License-Identifier: Apache-2.0
"""What command_costs.py cannot derive from the command table. command_operands.py has the syntax."""

from dataclasses import dataclass


@dataclass(frozen=True)
class Case:
    #: The commands that are measured.
    call: str
    #: Commands that run before each turn, and are not measured.
    setup: str = ""
    #: The same, once for each call of the turn.
    before_each: str = ""
    #: The same, on another connection that stays open during the turn.
    bystander: str = ""
    #: The longest pipeline, for calls that use up what the setup has made.
    most_calls: int | None = None
    #: True if the calls leave their connection unusable for another turn.
    reconnects: bool = False
    #: True if a reply such as 0 does not mean that the call has found nothing.
    may_be_empty: bool = False
    #: True if the length of the reply depends on the server. Then only its type must agree.
    is_free_form: bool = False


#: The commands that are not measured.
EXCLUDED = {
    "they always give an error here": "acl|load acl|save object|freq",
    "they work only while a script is stuck": "function|kill script|kill",
    "Valkey does their work in a child process": "bgrewriteaof bgsave psync sync",
    "they need another member or cluster": "kv.moveleader kv.ship",
}

#: The commands that may exceed the target, because only kvd must wait for a sync or a round trip.
MUST_WAIT = {
    "the next command must wait until the log shows that the pop does not block": (
        "blmove blmpop blpop brpop brpoplpush bzmpop bzpopmax bzpopmin"
    ),
    "each is a synced log entry, which Valkey keeps only in memory": (
        "acl|deluser acl|setuser publish script|load spublish"
    ),
    "every script is a synced log entry, but Valkey syncs only those that write": (
        "eval_ro evalsha_ro fcall_ro"
    ),
    "the reply waits until a snapshot or the log is on the disk": "save waitaof",
    "the reply normally waits until the log has the subscription": (
        "psubscribe punsubscribe ssubscribe subscribe sunsubscribe unsubscribe"
    ),
}

_KEYS = "MSET [[ key:{item} {short} ]]"
_USER = "ACL SETUSER user{call} on >password ~key:* +@read"
_LOAD = "FUNCTION LOAD {library}"
_SCHEMA = "SCHEMA text TEXT tag TAG number NUMERIC"
_VECTOR = "vector VECTOR FLAT 6 TYPE FLOAT32 DIM 4 DISTANCE_METRIC L2"
_DOCUMENTS = "[[ HSET doc:{item} text common tag {element} number {item} vector {short} ; ]]"
_INDEX = f"FT.CREATE index PREFIX 1 doc: {_SCHEMA} {_VECTOR} ; {_DOCUMENTS}"
_SLOW_CALLS = (
    "CONFIG SET slowlog-log-slower-than 0 ; [[ GET key:{item} ; ]] "
    "CONFIG SET slowlog-log-slower-than 10000"
)
_SPIKE = {
    "setup": "CONFIG SET latency-monitor-threshold 1 ; EVAL return(#('x'):rep(3e5):gsub('.','y')) 0",
    "bystander": "CONFIG SET latency-monitor-threshold 0",
}
_CHANNELS = "SUBSCRIBE [[ channel:{item} ]]"
_SHARD_CHANNELS = "S" + _CHANNELS
_ALIAS = "FT.ALIASADD alias{call} index"


def _subscribing(prefix: str) -> dict[str, Case]:
    subscribe, unsubscribe = (
        f"{prefix}{verb} [ channel:{{call}}:{{item}} ]" for verb in ("SUBSCRIBE", "UNSUBSCRIBE")
    )
    return {
        subscribe.split()[0].lower(): Case(subscribe, reconnects=True),
        unsubscribe.split()[0].lower(): Case(
            unsubscribe, before_each=subscribe, reconnects=True, may_be_empty=True
        ),
    }


def _named(*cases: Case | str) -> dict[str, Case]:
    """Cases by the command with which they begin. "XINFO|STREAM" names a subcommand."""
    named = {}
    for case in cases:
        case = Case(case) if isinstance(case, str) else case
        name = case.call.split()[0]
        named[name.lower()] = Case(**vars(case) | {"call": case.call.replace("|", " ", 1)})
    return named


#: Calls instead of the derived ones.
OVERRIDES: dict[str, Case] = {
    # The syntax does not tell which arguments make these do something.
    **_named(
        "GETEX @string EX {ttl}",
        "LCS @prose @prose2",
        "SETBIT @last-bit {first} 1",
        "BITPOS @last-bit 1",
        "BITFIELD @string [ INCRBY u8 #{item} 1 ]",
        "BITFIELD_RO @string [ GET u8 #{item} ]",
        "HGETEX @hash EX {ttl} FIELDS {width} [ {element} ]",
        "XREAD COUNT {count} STREAMS @stream {first}",
        "XREADGROUP GROUP behind consumer COUNT {count} STREAMS @stream >",
        "XCFGSET @stream IDMP-MAXSIZE {first}",
        "GEODIST @geo {element} {last_element}",
        "GEORADIUS @geo {longitude} {latitude} 15 KM STORE @none",
        "GEORADIUSBYMEMBER @geo {element} 15 KM STORE @none",
        "SORT @numbers STORE @none",
        "BF.LOADCHUNK @bloom 17 {short}",
        "COMMAND|GETKEYS MGET [ key:{item} ]",
        "COMMAND|GETKEYSANDFLAGS MGET [ key:{item} ]",
        "BF.SCANDUMP @bloom 1",
        "CONFIG|GET maxmemory",
        "CONFIG|SET slowlog-max-len 128",
        "CLIENT|PAUSE 0",
        "SELECT 0",
        "WAIT 0 0",
        "WAITAOF 1 0 0",
        "SENTINEL MASTERS",
        "KV.GROUP LIST",
        "KV.MEMBER LIST",
        "KV.REGION STATUS",
        "KV.SCRUB STATUS",
        "KV.SESSION NEW",
        "KV.IDEM token:{turn}:{call} SET @string {value}",
        Case("GETBIT @string {first}", may_be_empty=True),
        Case("OBJECT|IDLETIME @hash", may_be_empty=True),
        # DUMP does not show this change.
        Case("XIDMPRECORD @stream producer {short} {item}", may_be_empty=True),
        Case("XINFO|STREAM @stream", is_free_form=True),
    ),
    # These need more than their keys.
    **_named(
        Case("KEYS *", _KEYS),
        Case("SCAN 0 COUNT {count}", _KEYS),
        Case("RANDOMKEY", _KEYS),
        Case("DBSIZE", _KEYS),
        Case("FLUSHALL SYNC", _KEYS, most_calls=1),
        Case("FLUSHDB SYNC", _KEYS, most_calls=1),
        Case("SWAPDB 0 1", _KEYS),
        Case("SAVE", _KEYS, most_calls=1),
        Case("KV.SNAPSHOT SAVE", _KEYS, most_calls=1),
        Case("RESTORE @none 0 {reply}", "DUMP @hash"),
        Case("KV.ONCE {reply} {ordinal} SET @string {value}", "KV.SESSION NEW"),
        Case("SLOWLOG|GET {count}", _SLOW_CALLS),
        Case("COMMANDLOG|GET {count} SLOW", _SLOW_CALLS),
        Case("LATENCY|GRAPH command", **_SPIKE),
        Case("LATENCY|HISTORY command", **_SPIKE),
        Case("LATENCY|LATEST", **_SPIKE),
        Case("CLIENT|KILL ID {reply}", bystander="CLIENT ID", most_calls=1),
        Case("CLIENT|UNBLOCK {reply}", bystander="CLIENT ID ; BLPOP empty 0", most_calls=1),
        Case("PUBLISH channel:{item} {value}", bystander=_CHANNELS),
        Case("SPUBLISH channel:{item} {value}", bystander=_SHARD_CHANNELS),
        Case("PUBSUB|CHANNELS", bystander=_CHANNELS),
        Case("PUBSUB|SHARDCHANNELS", bystander=_SHARD_CHANNELS),
        Case("PUBSUB|NUMSUB [ channel:{item} ]", bystander=_CHANNELS),
        Case("PUBSUB|SHARDNUMSUB [ channel:{item} ]", bystander=_SHARD_CHANNELS),
        Case("PUBSUB|NUMPAT", bystander="P" + _CHANNELS),
        "EVAL {script} 1 @short [ {element} ]",
        "EVAL_RO {script} 1 @short [ {element} ]",
        Case("EVALSHA {sha1} 1 @short [ {element} ]", "SCRIPT LOAD {script}"),
        Case("EVALSHA_RO {sha1} 1 @short [ {element} ]", "SCRIPT LOAD {script}"),
        "SCRIPT|LOAD {new_script}",
        Case("SCRIPT|EXISTS [ {sha1} ]", "SCRIPT LOAD {script}"),
        Case("SCRIPT|FLUSH SYNC", "SCRIPT LOAD {script}", most_calls=1),
        Case("FCALL library0_0 1 @short [ {element} ]", _LOAD),
        Case("FCALL_RO library0_0 1 @short [ {element} ]", _LOAD),
        Case("FUNCTION|LOAD {library}", most_calls=20),
        Case("FUNCTION|DELETE library{call}", before_each=_LOAD, most_calls=20),
        Case("FUNCTION|FLUSH SYNC", _LOAD, most_calls=1),
        Case("FUNCTION|LIST", _LOAD),
        Case("FUNCTION|DUMP", _LOAD),
        Case("FUNCTION|RESTORE {reply} REPLACE", _LOAD + " ; FUNCTION DUMP"),
        Case(_USER.replace(" ", "|", 1), most_calls=100),
        Case("ACL|DELUSER user{call}", before_each=_USER, most_calls=100),
        Case("ACL|GETUSER user0", _USER),
        Case("ACL|DRYRUN user0 GET key:1", _USER),
        Case("AUTH user0 password", _USER, reconnects=True),
        Case("CLIENT|CACHING YES", "CLIENT TRACKING ON OPTIN"),
        Case(f"FT.CREATE index PREFIX 1 doc: {_SCHEMA}", _DOCUMENTS, most_calls=1),
        Case("FT.ALTER index SCHEMA ADD other TAG", _INDEX, most_calls=1),
        Case("FT.DROPINDEX index", _INDEX, most_calls=1),
        Case("FT.INFO index", _INDEX),
        Case("FT.SEARCH index common LIMIT 0 {count}", _INDEX),
        Case("FT.AGGREGATE index * GROUPBY 1 @tag REDUCE COUNT 0", _INDEX),
        Case("FT.HYBRID index SEARCH common VSIM @vector $v PARAMS 2 v {short}", _INDEX),
        Case(_ALIAS, _INDEX, most_calls=100),
        Case("FT.ALIASUPDATE alias{call} index", _INDEX, most_calls=100),
        Case("FT.ALIASDEL alias{call}", _INDEX, _ALIAS, most_calls=100),
    ),
    # These change the state of their connection.
    **_named(
        Case("QUIT", most_calls=1, reconnects=True),
        Case("MONITOR", most_calls=1, reconnects=True),
        Case("KV.WATCH SINCE NOW", most_calls=1, reconnects=True),
    ),
    **_subscribing(""),
    **_subscribing("P"),
    **_subscribing("S"),
    "multi": Case("MULTI ; EXEC"),
    "exec": Case("MULTI ; [ INCR @number ; ] EXEC"),
    "discard": Case("MULTI ; [ INCR @number ; ] DISCARD", may_be_empty=True),
    # Valkey skips a WATCH of a watched key, and every WATCH once such a key has changed.
    "watch": Case("WATCH @hash @hash2 ; UNWATCH"),
    "unwatch": Case("WATCH @short ; UNWATCH"),
}

#: Calls in addition to the derived ones, for options and operands that take another path.
VARIANTS: dict[str, list[str]] = {
    "set": ["SET @none {value} NX EX {ttl}"],
    "mget": ["MGET [ @short{item} ]"],
    "mset": ["MSET [ @short{item} {short} ]"],
    "del": ["DEL [ @short{item} ]"],
    "bitop": ["BITOP XOR @none @string @string2"],
    "pfcount": ["PFCOUNT @hyperloglog", "PFADD @hyperloglog [ {new} ] ; PFCOUNT @hyperloglog"],
    "sinter": ["SINTER @small-set @set", "SINTER @integers @integers2"],
    "sadd": ["SADD @integers [ -{item} ]"],
    "sort_ro": ["SORT_RO @set ALPHA", "SORT_RO @numbers LIMIT 0 10"],
    "zadd": ["ZADD @zset [ -{item} {element} ]"],
    "zrange": ["ZRANGE @zset {first} {last} BYSCORE WITHSCORES"],
    "geosearch": ["GEOSEARCH @geo FROMLONLAT 13 52 BYBOX 30 30 KM ASC COUNT 10 WITHDIST"],
    "xadd": ["XADD @stream MAXLEN {size} * field {short}"],
    "xpending": ["XPENDING @stream group - + {count}"],
    "copy": [f"COPY @{kind} @none" for kind in ("string", "list", "zset", "stream")],
    "dump": [f"DUMP @{kind}" for kind in ("string", "list", "zset", "stream")],
    "json.set": ["JSON.SET @none $ {document}"],
    "json.get": ["JSON.GET @json"],
}
