# SPDX-License-Identifier: Apache-2.0
"""The random commands of redis_differences.py.

In a template, a word of one letter is a placeholder:

    k l s h z t   a key that usually holds a string, list, set, hash, sorted set or stream
    p w y x       a key for a HyperLogLog, a geospatial index, a set of integers, or any type
    m v u D       a member, a value, a random text, the digest of a value
    i j c I       an integer, an index, a small count, an integer at the edge of the range
    f F           a score that is exact in binary, a score at the edge of the range
    e n g o T     a stream ID, a new stream ID, a group, a consumer, a Unix time far in the future

A word in braces lists options, with "_" between the words of one option. A command gets up to four
of them in any order, so they may repeat or conflict.

OBJECT is missing because its replies depend on a value's history. INCRBYFLOAT gets only numbers
that are exact in binary, because kvd adds in decimal and Redis does not.
"""

import random


def _templates(text):
    return text.strip().replace("\n", "|").split("|")


COMMON = _templates("""
SET k v|SET k i|SET x v|GET k|GET x|GETSET k v|APPEND k v|STRLEN x|INCR k|INCRBY k i|DECRBY k i
SETNX x v
GETRANGE k j j|SETRANGE k c v|MSETNX k v k v|MSET k v k i|MGET x x x|GETDEL x|GETEX k
GETEX k PERSIST
SET k v GET|SET k v XX|SET k v NX GET|SET d0 f|INCRBYFLOAT d0 f|GET d0|SUBSTR k j j|SETEX k 100 v
EXPIRE x 100|PERSIST x|TTL x
BITCOUNT k|BITCOUNT k j j|BITCOUNT k j j BIT|BITPOS k 1|BITPOS k 0 j|BITPOS k 1 j j
BITPOS k 0 j j BIT|BITPOS x 0|BITOP AND k k k|BITOP OR k k k k|BITOP XOR k k x|BITOP NOT k k
SETBIT k c 1|GETBIT k c|BITFIELD k GET u5 c SET i7 #c i
BITFIELD k INCRBY u3 c i OVERFLOW SAT INCRBY i9 #1 i
BITFIELD k OVERFLOW FAIL INCRBY u2 #c 1 GET i64 c|BITFIELD x SET u63 0 i
BITFIELD_RO k GET u8 #c GET i3 c|BITFIELD k GET u64 0|BITFIELD k OVERFLOW NOT
BITFIELD_RO k SET u8 0 1|BITCOUNT k 1|BITPOS k 2|BITOP NOT k k k
GEOADD w f f m|GEOADD w f f m f f m f f m|GEOADD w NX CH f f m|GEOADD w XX f f m|GEOADD x f f m
GEODIST w m m|GEODIST w m m KM|GEOHASH w m m m|GEOPOS x none|GEOADD w f 99 m
GEOSEARCH w FROMLONLAT f f BYRADIUS 200 KM ASC
GEOSEARCH w FROMMEMBER m BYRADIUS 300 MI DESC WITHDIST WITHHASH
GEOSEARCH w FROMLONLAT f f BYBOX 900 400 KM ASC WITHDIST|GEORADIUS w f f 150000 M ASC
GEOSEARCHSTORE w w FROMLONLAT f f BYRADIUS 9000 KM|GEORADIUSBYMEMBER w m 900 KM ASC WITHHASH
GEOSEARCH x FROMLONLAT 1 1 BYBOX 1 1 M|GEOSEARCH w BYRADIUS 1 M ASC WITHDIST|GEORADIUS w 1 1 -1 M
PFADD p m|PFADD p m m m|PFADD p i v i|PFADD p|PFADD x m|PFCOUNT p|PFCOUNT p p p|PFCOUNT x
PFMERGE p p|PFMERGE p p p|PFMERGE p x
HSET h m v|HSET h m v m v m v|HSET h m i|HGET h m|HGET x m|HDEL h m|HDEL h m m m|HMGET h m m m
HMSET h m v m v|HGETALL h|HGETALL x
HEXISTS h m|HLEN h|HLEN x|HKEYS h|HVALS h|HINCRBY h m i|HINCRBYFLOAT h m f|HSETNX h m v|HSTRLEN h m
HSCAN h 0 COUNT 1000
LPUSH l m|RPUSH l m m m|RPUSH l m m|LPUSH l m m m|LPUSHX l m|RPUSHX x m|LPOP l|RPOP l|LPOP l c
RPOP l c|LPOP x|LLEN l|LLEN x
LRANGE l j j|LRANGE l 0 -1|LRANGE x 0 -1|LINDEX l j|LSET l j m|LREM l j m|LTRIM l j j
LINSERT l BEFORE m m|LINSERT l AFTER m m
LPOS l m|LPOS l m RANK j|LPOS l m COUNT c|LPOS l m RANK -1 COUNT c MAXLEN c|LMOVE l l LEFT RIGHT
LMOVE l l RIGHT LEFT|RPOPLPUSH l l|RPOPLPUSH x l
SADD s m|SADD s m m m|SADD s i i|SADD x m|SREM s m|SREM s m m|SMEMBERS s|SMEMBERS x|SISMEMBER s m
SMISMEMBER s m m|SCARD s|SCARD x
SMOVE s s m|SMOVE s x m|SINTER s s|SUNION s s s|SDIFF s s|SINTERSTORE s s s|SUNIONSTORE s s s
SDIFFSTORE s s s|SINTERCARD 2 s s LIMIT c|SSCAN s 0 COUNT 1000
ZADD z f m|ZADD z f m f m f m|ZADD z i m i m|ZADD x f m|ZADD z NX f m|ZADD z XX f m
ZADD z GT CH f m f m|ZADD z LT CH f m|ZADD z INCR f m|ZADD z XX INCR f m
ZADD z GT INCR f m|ZADD z NX GT f m|ZREM z m|ZREM z m m|ZSCORE z m|ZMSCORE z m m|ZCARD z|ZCARD x
ZCOUNT z f f|ZCOUNT z (f +inf|ZINCRBY z f m
ZRANGE z j j|ZRANGE z 0 -1 WITHSCORES|ZRANGE z f f BYSCORE|ZRANGE z f (f BYSCORE REV LIMIT c c
ZRANGE z j j REV WITHSCORES|ZRANGE x 0 -1
ZRANGEBYSCORE z f f|ZRANGEBYSCORE z -inf (f WITHSCORES LIMIT c c|ZREVRANGE z j j WITHSCORES
ZREVRANGEBYSCORE z f f|ZREVRANGEBYSCORE z +inf -inf LIMIT c -1
ZRANK z m|ZREVRANK z m|ZREMRANGEBYSCORE z f f|ZREMRANGEBYRANK z j j|ZPOPMIN z|ZPOPMAX z|ZPOPMIN z c
ZPOPMAX z c|ZSCAN z 0 COUNT 1000
ZRANGESTORE z z j j|ZRANGESTORE z z f f BYSCORE|ZUNIONSTORE z 2 z z|ZUNIONSTORE z 2 z s WEIGHTS 2 c
ZINTERSTORE z 2 z z AGGREGATE MAX|ZDIFFSTORE z 2 z z
ZUNION 2 z z WITHSCORES|ZINTER 2 z z|ZDIFF 2 z z WITHSCORES
DEL x|UNLINK x x|EXISTS x x|TYPE x|RENAME x x|RENAMENX x x|COPY x x|COPY x x REPLACE|KEYS *|DBSIZE
TOUCH x x
BLPOP l l 0.001|BLPOP x x 0.001|BRPOP l 0.001|BLMOVE l l LEFT RIGHT 0.001|BRPOPLPUSH l x 0.001
BZPOPMIN z z 0.001|BZPOPMAX x 0.001|BLPOP l m|BLPOP l -1
HSET h m|ZADD z m m|LPOP l -1|LSET l m m|ZRANGE z m m|ZRANGEBYSCORE z m m|HINCRBY h m m
LINSERT l OVER m m|LPOS l m RANK 0|ZADD z f|SADD s|ZRANGE z 0 1 LIMIT 0 1
XADD t n m v|XADD t n m v m v|XADD t n m i|XADD t n m m|XADD t e m m|XADD t NOMKSTREAM n m m
XADD t MAXLEN 9 n m m|XADD t MINID = e n m m|XADD t MAXLEN ~ 1000 n m m
XADD x n m m|XLEN t|XLEN x|XRANGE t - +|XRANGE t e e|XRANGE t (e + COUNT c|XREVRANGE t + -
XREVRANGE t e (e COUNT c|XRANGE x - +|XDEL t e|XDEL t e e e|XTRIM t MAXLEN c|XTRIM t MINID e
XSETID t n|XSETID t n ENTRIESADDED 90 MAXDELETEDID e|XREAD STREAMS t e|XREAD COUNT c STREAMS t t e e
XREAD STREAMS t x $ e|XREAD BLOCK 1 STREAMS t t e $|XREAD BLOCK 1 STREAMS t 99999
XGROUP CREATE t g e|XGROUP CREATE t g 0 MKSTREAM|XGROUP CREATE t g $ MKSTREAM
XGROUP CREATE t g e MKSTREAM ENTRIESREAD c|XGROUP SETID t g e|XGROUP SETID t g $ ENTRIESREAD c
XGROUP DESTROY t g|XGROUP CREATECONSUMER t g o|XGROUP DELCONSUMER t g o|XGROUP CREATE x g 0 MKSTREAM
XGROUP CREATE t g 0 MKSTREAM
XREADGROUP GROUP g o STREAMS t >|XREADGROUP GROUP g o COUNT c STREAMS t >
XREADGROUP GROUP g o COUNT 2 STREAMS t t > >|XREADGROUP GROUP g o STREAMS t 0
XREADGROUP GROUP g o COUNT 2 STREAMS t >
XREADGROUP GROUP g o COUNT c STREAMS t e|XREADGROUP GROUP g o NOACK COUNT 1 STREAMS t >
XREADGROUP GROUP g o COUNT c BLOCK 1 STREAMS t t > >|XREADGROUP GROUP g o COUNT 2 STREAMS x >
XACK t g e|XACK t g e e e|XPENDING t g|XPENDING t g - + 9|XPENDING t g IDLE 0 e (e c o
XPENDING t g - + 9 o|XPENDING x g|XPENDING t g IDLE 999999 - + 9
XCLAIM t g o 0 e e e|XCLAIM t g o 0 e e JUSTID|XCLAIM t g o 0 e FORCE|XCLAIM t g o 999999 e
XCLAIM t g o 0 e FORCE RETRYCOUNT c LASTID e|XAUTOCLAIM t g o 0 0
XAUTOCLAIM t g o 0 (e COUNT 2 JUSTID
XINFO STREAM t|XINFO GROUPS t|XINFO CONSUMERS t g|XINFO STREAM x|XINFO STREAM t FULL|XADD t n m
XADD t m v|XREAD STREAMS t t e|XRANGE t m +
SINTERCARD 0 s|ZUNIONSTORE z 0 z|LMOVE l l UP DOWN|HRANDFIELD h m|SETRANGE k -1 v|INCRBYFLOAT k m
SPOP s -1|ZPOPMIN z -1|OBJECT FOO x|COPY x x FOO
SET k v IFEQ v|SET x v IFEQ v GET|SET k v IFEQ v EX 900|SET k v IFEQ v NX|SET k v IFEQ|SET k u
SET k u|GETEX k EX 900 EX 800
MSETEX 2 k v k v EX 900|MSETEX 1 x v NX|MSETEX 2 k v x v XX KEEPTTL|MSETEX 1 k v|MSETEX 2 k v
MSETEX 1 k v PX 0|MSETEX 1 k v NX XX
LCS k k|LCS k k LEN|LCS k k IDX|LCS k k IDX MINMATCHLEN c WITHMATCHLEN|LCS k x|LCS k k IDX LEN
INCRBY k I|DECRBY k I|SET k I|GETRANGE k I I|BITCOUNT k I I|BITPOS k 1 I I BIT|LRANGE l I I
LINDEX l I|LTRIM l j I|LREM l I m|LPOS l m RANK I|LPOS l m COUNT I|LPOP l I|ZRANGE z I I
ZRANGE z F F BYSCORE LIMIT I I|ZPOPMIN z I|SINTERCARD 1 s LIMIT I
SADD y i i i|SADD y j j j j|SADD y j -9223372036854775808|SREM y j j|SMEMBERS y|SSCAN y 0|SSCAN y 0 MATCH *1* COUNT 2
SINTER y y|SUNION y y|SDIFF y y|SUNIONSTORE y y y|SINTERSTORE y y y|SDIFFSTORE y y y|SMOVE y y j
SORT y BY nothing|SORT y DESC
ZRANK z m WITHSCORE|ZREVRANK z m WITHSCORE|ZRANK x m WITHSCORE|ZRANK z m WITHSCORES
ZRANK z m WITHSCORE m
ZADD z F m|ZINCRBY z F m|ZADD z NX INCR F m|ZADD z GT INCR F m|ZCOUNT z F (F
ZRANGEBYSCORE z (F F WITHSCORES|ZUNIONSTORE z 2 z z WEIGHTS F F
ZINTER 2 z z WEIGHTS F f AGGREGATE MIN WITHSCORES|ZINTER 2 z z WEIGHTS F F WITHSCORES
ZMPOP 2 z z MIN COUNT c|LMPOP 2 l l RIGHT COUNT c|ZINTERCARD 2 z z LIMIT c
GEOPOS w m m|GEOSEARCH w FROMMEMBER m BYRADIUS 300 KM WITHCOORD|GEORADIUS w f f 300 KM STORE w
GEORADIUSBYMEMBER w m 300 KM STORE w|GEORADIUS w 1 1 300 KM STORE w WITHDIST
GEORADIUS_RO w f f 300 KM STORE w
HSCAN h 0 COUNT 1000 NOVALUES|HEXPIRE h 900 FIELDS 2 m m|HEXPIRE h 1800 NX FIELDS 1 m
HEXPIRE x 0 FIELDS 1 m|HPEXPIRE h 900000 XX FIELDS 1 m|HEXPIREAT h T GT FIELDS 2 m m
HEXPIREAT h T LT FIELDS 1 m|HPEXPIREAT h 1 FIELDS 1 m|HEXPIREAT h T FIELDS 3 m m m
HTTL h FIELDS 2 m m|HPTTL h FIELDS 1 m|HEXPIRETIME h FIELDS 2 m m|HPEXPIRETIME x FIELDS 1 m
HPERSIST h FIELDS 2 m m|HGETDEL h FIELDS 2 m m
HGETEX h FIELDS 2 m m|HGETEX h EXAT T FIELDS 2 m m|HGETEX h PERSIST FIELDS 1 m
HSETEX h EXAT T FIELDS 2 m v m v|HSETEX h FNX FIELDS 1 m v|HSETEX h FXX KEEPTTL FIELDS 1 m v
HSET ordered j i j i|HDEL ordered j|HINCRBY ordered j i|HGETALL ordered|HSCAN ordered 0
XREAD STREAMS t +|XREAD COUNT c STREAMS t t + e
""")

REDIS_ONLY = _templates("""
XNACK t g SILENT IDS 2 e e|XNACK t g FAIL IDS 1 e FORCE|XNACK t g FAIL RETRYCOUNT c IDS 2 e e
SET k v IFNE v|SET x v IFNE v GET|SET k v IFDEQ D|SET k v IFDNE D KEEPTTL|SET k v IFDEQ m|DIGEST k
DIGEST x
DELEX x|DELEX k IFEQ v|DELEX x IFNE v|DELEX k IFDEQ D|DELEX k IFDNE D|DELEX k IFEQ|DELEX k IFDNE m
INCREX k|INCREX x BYINT I|INCREX k BYINT I SATURATE|INCREX k BYINT i LBOUND j UBOUND i
INCREX k BYINT i SATURATE LBOUND -5 UBOUND 5 EX 900|INCREX k EX 900 ENX|INCREX k UBOUND j PERSIST
INCREX d0 BYFLOAT f|INCREX d0 BYFLOAT f LBOUND f UBOUND f|INCREX d0 BYFLOAT f SATURATE UBOUND f
BITOP DIFF k k k k|BITOP DIFF1 k k k k|BITOP ANDOR k k k k|BITOP ONE k k k k|BITOP ONE k x
BITOP DIFF k k
ZUNION 2 z z AGGREGATE COUNT WITHSCORES|ZINTERSTORE z 2 z z WEIGHTS f F AGGREGATE COUNT
ZUNIONSTORE z 2 z s WEIGHTS f f AGGREGATE COUNT
XACKDEL t g IDS 2 e e|XACKDEL t g ACKED IDS 2 e e|XACKDEL t g DELREF IDS 1 e|XDELEX t IDS 2 e e
XDELEX t ACKED IDS 2 e e|XDELEX x DELREF IDS 1 e|XTRIM t MAXLEN c ACKED|XTRIM t MINID e DELREF
XADD t KEEPREF MAXLEN 9 n m m|XADD t ACKED MAXLEN 5 n m m
""")

#: They are compared only with Redis. The keys l9 and z9 are never sets, whose order is undefined.
COMBINATIONS = _templates("""
SET x v {NX,XX,GET,EX_900,PX_900000,EXAT_T,PXAT_1,KEEPTTL,IFEQ_v,IFNE_v,IFDEQ_D}
GETEX k {EX_900,PX_900000,EXAT_T,PXAT_1,PERSIST}|MSETEX 2 k v x v {NX,XX,EX_900,EXAT_T,KEEPTTL}
INCREX k {BYINT_i,SATURATE,LBOUND_j,UBOUND_i,EX_900,PXAT_1,PERSIST,ENX}
INCREX d0 BYFLOAT f {SATURATE,LBOUND_f,UBOUND_f,EXAT_T,PERSIST,ENX}
EXPIREAT x T {NX,XX,GT,LT}|EXPIRE x -1 {NX,XX,GT,LT}|COPY x x {REPLACE,DB_0}
LCS k k {LEN,IDX,MINMATCHLEN_j,WITHMATCHLEN}|BITCOUNT k j j {BIT,BYTE}|BITPOS k 0 j {j,BIT,BYTE}
BITFIELD k {GET_u4_c,SET_i5_c_j,INCRBY_u3_c_j,OVERFLOW_SAT,OVERFLOW_WRAP}
HEXPIREAT h T {NX,GT} FIELDS 2 m m|HGETEX h {EXAT_T,PXAT_1,PERSIST} FIELDS 2 m m
HSETEX h {FNX,FXX,EXAT_T,KEEPTTL} FIELDS 2 m v m v|HSCAN ordered 0 {MATCH_-*,COUNT_2,NOVALUES}
LPOS l m {RANK_j,COUNT_j,MAXLEN_j}|LMPOP 2 l x LEFT {COUNT_c}|BLMPOP 0.001 2 l l RIGHT {COUNT_c}
LMOVE l l LEFT LEFT|BLMOVE l l RIGHT RIGHT 0.001|SINTERCARD 2 s s {LIMIT_j}
SORT l9 ALPHA {ASC,DESC,LIMIT_j_j,BY_nothing,STORE_x}|SORT y {ASC,DESC,LIMIT_j_j,STORE_l}
SORT_RO z9 {ALPHA,DESC,LIMIT_j_j,BY_nothing}|RPUSH l9 m|ZADD z9 f m
ZADD z {NX,XX,GT,LT,CH,INCR} f m|ZADD z {NX,XX,GT,LT,CH} f m f m|ZMPOP 2 z x MAX {COUNT_c}
BZMPOP 0.001 2 z z MAX {COUNT_c}|ZRANGE z j j {BYSCORE,REV,LIMIT_j_j,WITHSCORES}
ZRANGESTORE x z j j {BYSCORE,REV,LIMIT_j_j,WITHSCORES}|ZRANGE z - + {BYLEX,BYSCORE,WITHSCORES}
ZRANGEBYSCORE z f f {WITHSCORES,LIMIT_j_j,REV}|ZREVRANGE z j j {WITHSCORES,LIMIT_j_j,BYSCORE}
ZUNION 2 z s {WEIGHTS_f_f,AGGREGATE_MIN,AGGREGATE_SUM,WITHSCORES}|ZDIFF 2 z s {WITHSCORES}
ZINTERSTORE x 2 z z {WEIGHTS_f_f,AGGREGATE_MAX,WITHSCORES}|ZINTERCARD 2 z s {LIMIT_j}
GEOADD w {NX,XX,CH} f f m|GEORADIUS w f f 300 KM {ASC,DESC,COUNT_999,ANY,WITHDIST,WITHHASH}
GEOSEARCH w FROMLONLAT f f BYRADIUS 300 KM {DESC,COUNT_999,ANY,WITHCOORD,WITHDIST,BYBOX_9_9_KM}
GEOSEARCH w FROMLONLAT f f BYBOX 900 900 KM {FROMLONLAT_f_f,BYBOX_400_400_KM}
XADD t {NOMKSTREAM,MAXLEN_c,MINID_e,LIMIT_c,DELREF,ACKED} n m m
XTRIM t {MAXLEN_c,MINID_=_e,LIMIT_c,KEEPREF,ACKED}|XRANGE t - + {COUNT_j}
XREAD {COUNT_j,NOACK} STREAMS t e|XREADGROUP GROUP g o {COUNT_j,NOACK} STREAMS t t > 0
XGROUP CREATE t g e ENTRIESREAD j MKSTREAM|XSETID t n {ENTRIESADDED_90,MAXDELETEDID_e}
XCLAIM t g o 0 e e {FORCE,JUSTID,RETRYCOUNT_j,IDLE_j,LASTID_e}|XAUTOCLAIM t g o 0 e {COUNT_j,JUSTID}
XDELEX t {KEEPREF,DELREF,ACKED} IDS 2 e e|XINFO STREAM t {FULL,COUNT_j}
""")

VALKEY_ONLY = _templates("""
ZSCAN z 0 COUNT 1000 NOSCORES|DELIFEQ k v|DELIFEQ x v
GEOSEARCH w BYPOLYGON 3 -2.1 -2.2 3.3 0.1 0.4 3.6
GEOSEARCH w BYPOLYGON 4 -4 -4.1 2.2 -4.2 2.3 2.7 -4.3 2.6 ASC WITHDIST
GEOSEARCH w BYPOLYGON 2 1 1 2 2
""")

_CHOICES = {
    "v": ["", "1", "-7", "text", "3.5", "v" * 50, "w" * 300],
    "i": ["0", "1", "-1", "7", "1000", "-99999", str(2**40)],
    "I": [
        *map(str, [2**63 - 1, 2**63 - 2, -(2**63), 1 - 2**63, 2**63, 2**62, 2**32, -(2**31), 0]),
        *["-0", "+1", "01", " 1", "1.0", ""],
    ],
    "f": ["0", "1", "2", "3", "-1", "2.5", "1e3", "0.25", "-3.75"],
    "F": [
        *["inf", "-inf", "+inf", "Infinity", "nan", "0", "-0", "0.1", "1e-7", "0.00001234"],
        *["1e15", "1e17", "1e19", "1e22", "1e308", "-1e308", "1e309", "5e-324", "1e-400"],
        *[str(2**62), str(2**53 + 1), ".5", "5.", "1e", "", " 1", "1 "],
    ],
    # The digests of "", "1" and "text".
    "D": ["2d06800538d394c2", "65CD25028F98F158", "4769fd1c60e8a611"],
    "T": ["4000000000", "4000000100", "4000000200"],
}


class Combination(list):
    """The words of a command with random options. It may have several mistakes."""


class Generator:
    """Fills in templates. The same seed gives the same commands."""

    def __init__(self, seed):
        self.random = random.Random(seed)
        self._last_id = 0

    def command(self, template):
        name, *words = template.split(" ")
        filled = [name, *(self._word(part) for word in words for part in self._options(word))]
        return Combination(filled) if "{" in template else filled

    def _options(self, word):
        if not word.startswith("{"):
            return [word]
        chosen = self.random.choices(word[1:-1].split(","), k=self.random.randrange(5))
        return [part for option in chosen for part in option.split("_")]

    def _word(self, word):
        if len(word) == 2 and word[0] == "(":
            return "(" + self._word(word[1])
        draw = self.random
        if word in _CHOICES:
            return draw.choice(_CHOICES[word])
        if len(word) != 1 or not word.islower():
            return word
        if word == "x" or (word in "klshztpw" and draw.random() < 0.02):
            word = draw.choice("klshzt")
        if word in "klshztpwy":
            return f"{word}{draw.randrange(3)}"
        if word == "m":
            return draw.choice("abcdefghijkl") * draw.choice([1, 1, 1, 2, 9, 70])
        if word == "u":
            return "".join(draw.choices("abc", k=draw.randrange(draw.choice([20, 260, 1200]))))
        if word == "j":
            return str(draw.randrange(-6, 7))
        if word == "n":
            self._last_id += draw.randrange(3)
            return f"{self._last_id}{draw.choice(['', '-*', '-1', '-2'])}"
        if word == "e":
            time = max(0, self._last_id - draw.randrange(40))
            return f"{time}{draw.choice(['', '-0', '-1', '-2'])}"
        return f"{word}{draw.randrange(2)}" if word in "go" else str(draw.randrange(5))
