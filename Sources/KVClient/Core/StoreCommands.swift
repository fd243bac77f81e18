// SPDX-License-Identifier: Apache-2.0

/// What the client has to know about the store's commands, so that it does not depend on the store.
enum StoreCommands {
    /// By name in upper case. `firstKey` is the index of the first key, if that is fixed.
    static let byName: [String: (kind: CommandKind, firstKey: Int?)] = Dictionary(
        uniqueKeysWithValues: rows.flatMap { row in
            row.names.split(whereSeparator: \.isWhitespace).map {
                (String($0), (row.kind, row.firstKey))
            }
        })

    // Everything below is generated from the command table: see CONTRIBUTING.md.

    private static let rows: [(kind: CommandKind, firstKey: Int?, names: String)] = [
        (
            .read, nil,
            """
            DBSIZE FT.AGGREGATE FT.HYBRID FT.INFO FT.SEARCH FT._LIST KEYS RANDOMKEY SCAN XREAD
            """
        ),
        (
            .read, 1,
            """
            BITCOUNT BITFIELD_RO BITPOS DIGEST DUMP EXISTS EXPIRETIME GEODIST GEOHASH GEOPOS
            GEORADIUS GEORADIUSBYMEMBER GEORADIUSBYMEMBER_RO GEORADIUS_RO GEOSEARCH GET GETBIT
            GETRANGE HEXISTS HEXPIRETIME HGET HGETALL HKEYS HLEN HMGET HPEXPIRETIME HPTTL HRANDFIELD
            HSCAN HSTRLEN HTTL HVALS JSON.ARRINDEX JSON.ARRLEN JSON.GET JSON.MGET JSON.OBJKEYS
            JSON.OBJLEN JSON.RESP JSON.STRLEN JSON.TYPE LCS LINDEX LLEN LPOS LRANGE MGET PEXPIRETIME
            PFCOUNT PTTL SCARD SDIFF SINTER SISMEMBER SMEMBERS SMISMEMBER SORT_RO SRANDMEMBER SSCAN
            STRLEN SUBSTR SUNION TOUCH TTL TYPE XLEN XPENDING XRANGE XREVRANGE ZCARD ZCOUNT
            ZLEXCOUNT ZMSCORE ZRANDMEMBER ZRANGE ZRANGEBYLEX ZRANGEBYSCORE ZRANK ZREVRANGE
            ZREVRANGEBYLEX ZREVRANGEBYSCORE ZREVRANK ZSCAN ZSCORE
            """
        ),
        (
            .read, 2,
            """
            JSON.DEBUG MEMORY OBJECT SINTERCARD XINFO ZDIFF ZINTER ZINTERCARD ZUNION
            """
        ),
        (
            .script, 3,
            """
            EVAL EVALSHA EVALSHA_RO EVAL_RO FCALL FCALL_RO
            """
        ),
        (
            .write, nil,
            """
            FLUSHALL FLUSHDB FT.ALIASADD FT.ALIASDEL FT.ALIASUPDATE FT.ALTER FT.CREATE FT.DROPINDEX
            FUNCTION PUBLISH SCRIPT SWAPDB XREADGROUP
            """
        ),
        (
            .write, 1,
            """
            APPEND BITFIELD BLMOVE BLPOP BRPOP BRPOPLPUSH BZPOPMAX BZPOPMIN COPY DECR DECRBY DEL
            DELEX DELIFEQ EXPIRE EXPIREAT GEOADD GEOSEARCHSTORE GETDEL GETEX GETSET HDEL HEXPIRE
            HEXPIREAT HGETDEL HGETEX HINCRBY HINCRBYFLOAT HMSET HPERSIST HPEXPIRE HPEXPIREAT HSET
            HSETEX HSETNX INCR INCRBY INCRBYFLOAT INCREX JSON.ARRAPPEND JSON.ARRINSERT JSON.ARRPOP
            JSON.ARRTRIM JSON.CLEAR JSON.DEL JSON.FORGET JSON.MERGE JSON.MSET JSON.NUMINCRBY
            JSON.NUMMULTBY JSON.NUMPOWBY JSON.SET JSON.STRAPPEND JSON.TOGGLE LINSERT LMOVE LPOP
            LPUSH LPUSHX LREM LSET LTRIM MOVE MSET MSETNX PERSIST PEXPIRE PEXPIREAT PFADD PFMERGE
            PSETEX RENAME RENAMENX RESTORE RPOP RPOPLPUSH RPUSH RPUSHX SADD SDIFFSTORE SET SETBIT
            SETEX SETNX SETRANGE SINTERSTORE SMOVE SORT SPOP SPUBLISH SREM SUNIONSTORE UNLINK XACK
            XACKDEL XADD XAUTOCLAIM XCFGSET XCLAIM XDEL XDELEX XIDMPRECORD XNACK XSETID XTRIM ZADD
            ZDIFFSTORE ZINCRBY ZINTERSTORE ZPOPMAX ZPOPMIN ZRANGESTORE ZREM ZREMRANGEBYLEX
            ZREMRANGEBYRANK ZREMRANGEBYSCORE ZUNIONSTORE
            """
        ),
        (
            .write, 2,
            """
            BITOP LMPOP MSETEX XGROUP ZMPOP
            """
        ),
        (
            .write, 3,
            """
            BLMPOP BZMPOP
            """
        ),
    ]
}
