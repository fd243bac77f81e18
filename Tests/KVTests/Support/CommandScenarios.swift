// SPDX-License-Identifier: Apache-2.0

/// Every command of the store, used on large data and with as many arguments as it takes. See ``ScenarioBench`` for the keys.
///
/// A word in braces stands for one argument, or for some arguments for each element of the data.
enum CommandScenarios {
    static let all: [String] = [
        strings, keys, hashes, lists, sets, sortedSets, places, streams, documents, filters, others,
    ].flatMap { $0.split { $0 == "|" || $0 == "\n" }.map(String.init) }

    private static let strings = """
        GET str|SET str {last} GET|SETNX new {last}|SETEX str 9 {last}|PSETEX str 9 {last}|GETSET str x|GETDEL str
        MGET {keys} str|MSET {pairs}|MSETNX {new-pairs}|MSETNX {new-pairs} str x|APPEND str {last}|STRLEN str
        INCR num|DECR num|INCRBY num 2|DECRBY num 2|INCRBYFLOAT num 0.5|GETRANGE str 1 -2|SUBSTR str 1 -2
        SETRANGE str 5 {last}|SETRANGE new 60000 x|GETEX str EX 9|SETBIT str 9 1|GETBIT str 9|BITCOUNT str|BITPOS str 1
        BITOP AND new str {missing}|BITOP OR str str str {missing}|BITOP XOR new {keys}|BITOP NOT new str
        BITFIELD str INCRBY u8 0 1 GET i5 9|BITFIELD_RO str GET u8 0
        DIGEST str|DELEX str IFDNE 0000000000000000|DELIFEQ num 1|SET str {last} IFNE {last} GET|INCREX num UBOUND 9 EX 9 ENX
        MSETEX {n} {pairs} EX 9|MSETEX {n} {new-pairs} NX|MSETEX {n} {new-pairs} XX|LCS k1 str IDX +keys|LCS k1 k2 +keys
        BITOP ONE new {keys}|BITOP DIFF new str {keys}|BITOP DIFF1 new str {missing}|BITOP ANDOR new k1 {keys}
        PFADD hll {names}|PFCOUNT hll hll {missing}|PFMERGE hll hll {missing}
        """

    private static let keys = """
        DEL {keys} {keys} list|UNLINK {keys} zset zset|EXISTS {keys} {missing}|TOUCH {keys}|TYPE set|DBSIZE|RANDOMKEY
        KEYS * +keys|KEYS *k*1* +keys|SCAN 0 COUNT 20 MATCH k* +keys|OBJECT ENCODING set|MEMORY USAGE zset
        RENAME zset list|RENAME str new|RENAMENX set new|COPY list list DB 2|COPY list set DB 2 REPLACE|COPY str list REPLACE
        MOVE list 2|SWAPDB 0 1|FLUSHDB +keys|FLUSHALL|PERSIST num|TTL num|PTTL num|EXPIRETIME num|PEXPIRETIME num
        EXPIRE list 9|PEXPIRE list 0|EXPIREAT set 9999999999|PEXPIREAT str 1
        DUMP str|DUMP list|DUMP zset|DUMP hash|DUMP stream|RESTORE str 9 {dump} REPLACE|RESTORE list 0 {dump} REPLACE
        RESTORE set 0 {dump} REPLACE|RESTORE zset 0 {dump} REPLACE|RESTORE hash 0 {dump} REPLACE|RESTORE stream 0 {dump} REPLACE
        SORT list ALPHA|SORT list ALPHA DESC STORE list|SORT set BY k* ALPHA GET # GET hash->* STORE new
        SORT zset BY nothing DESC LIMIT 1 {n}|SORT_RO set ALPHA GET # GET *|SORT_RO list ALPHA {limits}
        """

    private static let hashes = """
        HSET hash {doubles}|HSET new {doubles}|HMSET hash {doubles}|HGET hash {last}|HDEL hash {names}|HMGET hash {names}
        HGETALL hash|HEXISTS hash {last}|HLEN hash|HKEYS hash|HVALS hash|HINCRBY hash count 1|HINCRBYFLOAT hash count 0.5
        HSETNX hash new {last}|HSTRLEN hash {last}|HSCAN wide 0 COUNT 20|HRANDFIELD hash -{n} WITHVALUES
        HEXPIRE hash 9 FIELDS {n} {names}|HPEXPIRE timed 0 XX FIELDS {n} {names}|HEXPIREAT timed 9999 GT FIELDS {n} {names}
        HPEXPIREAT hash 1 FIELDS {n} {names}|HPERSIST timed FIELDS {n} {names}|HTTL timed FIELDS {n} {names}
        HPTTL hash FIELDS 1 {last}|HEXPIRETIME timed FIELDS 1 {last}|HPEXPIRETIME timed FIELDS 1 {last}
        HGETEX hash EX 9 FIELDS {n} {names}|HGETDEL timed FIELDS {n} {names}|HSETEX new FNX EX 9 FIELDS {n} {doubles}
        HSETEX timed FXX KEEPTTL FIELDS {n} {doubles}|HSET timed {doubles}|HDEL timed {names}|HGETALL timed
        HSCAN timed 0 COUNT 20 NOVALUES|HRANDFIELD timed -{n} WITHVALUES
        """

    private static let lists = """
        LPUSH list {names}|RPUSH new {names}|LPUSHX list {names}|RPUSHX new {names}|LPUSH list x|LPOP list {n}|LPOP list
        RPOP list {n-1}|LLEN list|LRANGE list 0 -1|LINDEX list -1|LSET list 1 {last}|LTRIM list 1 2
        LREM list 0 {last}|LREM list -1 CH|LINSERT list BEFORE {last} x|LINSERT list AFTER none x
        LPOS list {last}|LPOS list CH RANK -1 COUNT 0|LMOVE list list LEFT RIGHT|LMOVE list new RIGHT LEFT|RPOPLPUSH list new
        BLPOP {missing} list list 0|BRPOP list 0|BLMOVE list new LEFT LEFT 0|BRPOPLPUSH list list 0
        LMPOP 2 LEFT list LEFT COUNT {n}|BLMPOP 0 2 list list RIGHT COUNT {n-1}
        """

    private static let sets = """
        SADD set {names}|SADD new {names} {names}|SREM set {names}|SMEMBERS set|SISMEMBER set {last}|SMISMEMBER set {names}
        SCARD set|SPOP set {n-1}|SPOP set|SRANDMEMBER set -{n}|SRANDMEMBER set {n-1}|SMOVE set new {last}|SSCAN set 0 COUNT 20
        SINTER set half|SUNION set half {missing}|SDIFF set half {missing}|SINTERCARD 2 set half LIMIT {n}
        SINTERSTORE set set half|SUNIONSTORE new set half|SDIFFSTORE new set {missing}|SDIFFSTORE set set {singles}
        """

    private static let sortedSets = """
        ZADD zset {scored}|ZADD new NX CH {scored}|ZADD zset {options} {scored}|ZREM zset {names}|ZSCORE zset {last}
        ZMSCORE zset {names}|ZCARD zset|ZINCRBY zset 1 {last}|ZRANK zset {last}|ZREVRANK zset {last}|ZPOPMIN zset {n-1}
        ZPOPMAX zset {n}|ZSCAN zset 0 COUNT 20|ZRANDMEMBER zset -{n} WITHSCORES|BZPOPMIN {missing} zset 0|BZPOPMAX zset zset 0
        ZMPOP 1 zset MIN COUNT {n-1}|BZMPOP 0 2 MAX zset MAX COUNT {n-1}
        ZRANGE zset 0 -1 WITHSCORES|ZRANGE zset -inf +inf BYSCORE {limits}|ZREVRANGE zset 0 -1|ZRANGEBYSCORE zset -inf +inf
        ZREVRANGEBYSCORE zset +inf -inf|ZRANGEBYLEX zset - +|ZREVRANGEBYLEX zset + -|ZCOUNT zset 1 +inf|ZLEXCOUNT zset - +
        ZREMRANGEBYRANK zset 1 -1|ZREMRANGEBYSCORE zset 1 +inf|ZREMRANGEBYLEX zset - +|ZRANGESTORE zset zset 1 -1
        ZUNIONSTORE zset 2 zset half WEIGHTS 2 3|ZINTERSTORE new 3 zset set zset AGGREGATE MAX|ZDIFFSTORE new {n+1} zset {missing}
        ZDIFFSTORE new {n+1} zset {singles}|ZUNION {n+1} zset {missing} WITHSCORES|ZINTER 2 zset half|ZDIFF 2 zset half
        ZINTERCARD 2 zset half|ZRANK zset {last} WITHSCORE|ZUNION 2 zset half AGGREGATE COUNT|ZSCAN zset 0 NOSCORES
        """

    private static let places = """
        GEOADD geo CH {places}|GEOPOS geo {names}|GEOHASH geo {names}|GEODIST geo CH {last}
        GEOSEARCH geo FROMMEMBER CH BYRADIUS 900 KM DESC|GEORADIUS geo 1 1 900 KM ASC COUNT 3|GEORADIUS_RO geo 1 1 1 M
        GEOSEARCH geo BYPOLYGON 3 0 0 4 0 0 4 ASC
        GEORADIUSBYMEMBER geo CH 1 M|GEORADIUSBYMEMBER_RO geo CH 1 M|GEOSEARCHSTORE geo geo FROMMEMBER CH BYRADIUS 900 KM
        """

    private static let streams = """
        XADD stream MAXLEN 1 * {doubles}|XLEN stream|XRANGE stream - +|XREVRANGE stream + -|XDEL stream {ids}|XTRIM stream MAXLEN 1
        XSETID stream 99999999|XREAD STREAMS stream stream 0 0|XREADGROUP GROUP fresh STREAMS STREAMS stream stream > >
        XREADGROUP GROUP g a STREAMS stream 0|XGROUP DELCONSUMER stream g a|XGROUP DELCONSUMER stream g b|XGROUP DESTROY stream g
        XGROUP CREATE stream new 0|XGROUP SETID stream g 0|XACK stream g {ids}|XPENDING stream g|XPENDING stream g - + {n}
        XPENDING stream g IDLE 99999 - + {n} a|XINFO STREAM stream|XINFO STREAM stream FULL COUNT 0|XINFO GROUPS stream
        XINFO CONSUMERS stream g|XCLAIM stream g c 0 {ids} LASTID 99999999|XAUTOCLAIM stream g c 0 0 COUNT {n}
        XDELEX stream DELREF IDS {n} {ids}|XDELEX stream ACKED IDS {n} {ids}|XACKDEL stream g IDS {n} {ids}
        XACKDEL stream g ACKED IDS {n} {ids}|XNACK stream g FAIL IDS {n} {ids}|XNACK stream fresh FATAL IDS {n} {ids} FORCE
        XTRIM stream MAXLEN 1 DELREF|XADD stream DELREF IDMP p i MAXLEN 1 * f v|XADD stream IDMPAUTO p * {doubles}
        XREADGROUP GROUP g c CLAIM 0 STREAMS stream >|XCFGSET stream IDMP-MAXSIZE 5|XIDMPRECORD stream p {last} 1
        XREAD STREAMS stream +|SPUBLISH channel {last}
        """

    private static let documents = """
        JSON.SET doc $ {document}|JSON.SET new . {document} NX|JSON.SET doc $.map.* 1|JSON.SET doc $.added {document}
        JSON.MSET doc $.list {document} new $ {document} doc $.map.CH 1|JSON.MSET {triples}|JSON.MERGE doc $ {document}
        JSON.MERGE doc $.map {deletions}|JSON.DEL doc $..on|JSON.DEL doc|JSON.FORGET doc $.list[1:]|JSON.CLEAR doc $.*
        JSON.NUMINCRBY doc $..n 1|JSON.NUMMULTBY doc .list[-1].n 1.5|JSON.NUMPOWBY doc $..n 2|JSON.TOGGLE doc $..on|JSON.STRAPPEND doc $.map.* "x"
        JSON.STRLEN doc $..*|JSON.ARRAPPEND doc .list {numbers}|JSON.ARRINSERT doc $.list -1 {document}|JSON.ARRPOP doc .list
        JSON.ARRTRIM doc $.list 1 -2|JSON.ARRLEN doc $.list|JSON.ARRINDEX doc $.list {document}|JSON.GET doc
        JSON.GET doc INDENT x $.list[?(@.n>1&&@.name=~'x*9$')].n $.map|JSON.MGET doc doc {missing} $..n|JSON.TYPE doc $..*
        JSON.OBJLEN doc .map|JSON.OBJKEYS doc $.map|JSON.RESP doc|JSON.DEBUG MEMORY doc $.list[*]
        DUMP doc|RESTORE doc 0 {dump} REPLACE
        """

    private static let filters = """
        BF.RESERVE new 0.01 1000000000|BF.ADD filter new|BF.ADD new {last}|BF.MADD filter {numbers}|BF.MADD new {names}
        BF.INSERT new CAPACITY 2 NONSCALING ITEMS {names}|BF.EXISTS filter {last}|BF.MEXISTS filter {names}|BF.CARD filter
        BF.INFO filter|BF.DEBUG filter|BF.SCANDUMP filter 1|BF.LOADCHUNK filter 20001 {last}|DUMP filter
        RESTORE filter 0 {dump} REPLACE
        """

    private static let others = """
        PUBLISH channel {last}|EVAL {script} 0 SADD new x|EVALSHA {sha} 0 ZUNIONSTORE new 1 zset|EVAL_RO {script} 0 SINTERCARD 1 set
        EVALSHA_RO {sha} 0 LPOS list none|FCALL call 0 SORT list ALPHA STORE new|FCALL_RO read 0 GET str|SCRIPT EXISTS {sha}
        FUNCTION LIST|KV.SCRIPTLIMITS 0 -1|KV.NOGROWTH 1|KV.DATALIMIT 0|KV.KEYLIMIT 5 1|KV.DURABLE 1 5|KV.EVICT ANY 0 zset 1|KV.SETUSER app on|KV.DELUSER app
        KV.SUBSCRIBERS 2
        KV.CLOCKLEAD 0|KV.TIMEFLOOR 1
        """
}
