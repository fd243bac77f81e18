// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import Testing

@Suite struct `Sorted sets` {
    let kv = StoreBench()

    private static func scores(_ members: (String, Double)...) -> KVReply {
        .grouped(members.flatMap { [.text($0.0), .double($0.1)] }, .pairs)
    }

    @Test func `members stand in the order of scores, and then of names`() throws {
        #expect(try kv.run("ZADD z 2 b 1 c 2 a -1.5 d 1e3 e -inf f") == .integer(6))
        #expect(try kv.ask("ZRANGE z 0 -1") == .list("f", "d", "c", "a", "b", "e"))
        #expect(
            try kv.ask("ZRANGE z 0 1 WITHSCORES") == Self.scores(("f", -.infinity), ("d", -1.5)))
        #expect(try kv.ask("ZREVRANGE z 0 1") == .list("e", "b"))
        #expect(try kv.ask("ZRANGE z 1 2 REV") == .list("b", "a"))
        #expect(try kv.ask("ZSCORE z e") == .double(1000))
        #expect(try kv.ask("ZMSCORE z x a") == .array([.null, .double(2)]))
        #expect(try kv.ask("ZRANK z c") == .integer(2))
        #expect(try kv.ask("ZREVRANK z c") == .integer(3))
        #expect(try kv.ask("ZRANK z x") == .null)
        #expect(try kv.ask("ZCARD z") == .integer(6))
        #expect(try kv.ask("TYPE z") == .type(.sortedSet))
    }

    @Test func `ZADD's options say what may change`() throws {
        try kv.run("ZADD z 5 a")
        #expect(try kv.run("ZADD z NX 9 a 1 b") == .integer(1))
        #expect(try kv.run("ZADD z XX 6 a 1 c") == .integer(0))
        #expect(try kv.run("ZADD z XX CH 7 a 1 c") == .integer(1))
        #expect(try kv.run("ZADD z GT CH 6 a 2 b 3 c") == .integer(2))
        #expect(try kv.run("ZADD z LT CH 6 a 9 b") == .integer(1))
        #expect(
            try kv.ask("ZRANGE z 0 -1 WITHSCORES") == Self.scores(("b", 2), ("c", 3), ("a", 6)))
        #expect(try kv.run("ZADD z INCR 1.5 a") == .double(7.5))
        #expect(try kv.run("ZADD z NX INCR 1 a") == .null)
        #expect(try kv.run("ZADD z GT INCR -1 a") == .null)
        #expect(try kv.run("ZADD none XX INCR 1 a") == .null)
        #expect(try kv.exists("none") == .integer(0))
        #expect(try kv.run("ZINCRBY z -0.5 a") == .double(7))
        #expect(try kv.run("ZINCRBY z 4 new") == .double(4))
        try kv.run("ZADD z inf i")
        #expect(
            try kv.run("ZINCRBY z -inf i").text == "ERR resulting score is not a number (NaN)")
    }

    @Test(arguments: [
        ("ZADD z 1", "ERR wrong number of arguments for 'zadd' command"),
        ("ZADD z 1 a 2", "ERR syntax error"), ("ZADD z x a", "ERR value is not a valid float"),
        ("ZADD z nan a", "ERR value is not a valid float"),
        ("ZADD z NX XX 1 a", "ERR XX and NX options at the same time are not compatible"),
        ("ZADD z GT LT 1 a", "ERR GT, LT, and/or NX options at the same time are not compatible"),
        ("ZADD z INCR 1 a 2 b", "ERR INCR option supports a single increment-element pair"),
        ("ZRANGEBYSCORE z x 1", "ERR min or max is not a float"),
        ("ZRANGEBYLEX z a [b", "ERR min or max not valid string range item"),
        (
            "ZRANGE z 0 1 LIMIT 0 1",
            "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX"
        ),
        ("ZUNIONSTORE t 0 a", "ERR at least 1 input key is needed for 'zunionstore' command"),
        ("ZUNIONSTORE t 2 a", "ERR syntax error"),
    ])
    func `what makes no sense is refused`(line: String, text: String) {
        #expect(throws: KVError(text)) { try KVCommand(line.words) }
    }

    @Test func `ranges have bounds that belong to them or not, and limits`() throws {
        try kv.run("ZADD z 1 a 2 b 3 c 4 d")
        #expect(try kv.ask("ZRANGEBYSCORE z 2 3") == .list("b", "c"))
        #expect(try kv.ask("ZRANGEBYSCORE z (2 +inf") == .list("c", "d"))
        #expect(try kv.ask("ZRANGEBYSCORE z -inf (3") == .list("a", "b"))
        #expect(try kv.ask("ZRANGEBYSCORE z 3 2") == .array([]))
        #expect(try kv.ask("ZRANGEBYSCORE z 0 9 LIMIT 1 2") == .list("b", "c"))
        #expect(try kv.ask("ZRANGEBYSCORE z 0 9 LIMIT 2 -1") == .list("c", "d"))
        #expect(
            try kv.ask("ZREVRANGEBYSCORE z 3 0 WITHSCORES LIMIT 0 2")
                == Self.scores(("c", 3), ("b", 2)))
        #expect(try kv.ask("ZRANGE z (3 0 BYSCORE REV") == .list("b", "a"))
        #expect(try kv.ask("ZCOUNT z 2 (4") == .integer(2))
        #expect(try kv.run("ZREMRANGEBYSCORE z (1 2") == .integer(1))
        #expect(try kv.run("ZREMRANGEBYRANK z -1 -1") == .integer(1))
        #expect(try kv.ask("ZRANGE z 0 -1") == .list("a", "c"))
        #expect(try kv.run("ZREMRANGEBYRANK z 0 -1") == .integer(2))
        #expect(try kv.exists("z") == .integer(0))
        #expect(try kv.run("ZREMRANGEBYSCORE z 0 1") == .integer(0))
    }

    @Test func `members with equal scores are in the order of their names`() throws {
        try kv.run("ZADD z 0 a 0 b 0 c 0 d")
        #expect(try kv.ask("ZRANGEBYLEX z [b (d") == .list("b", "c"))
        #expect(try kv.ask("ZRANGEBYLEX z - + LIMIT 1 2") == .list("b", "c"))
        #expect(try kv.ask("ZREVRANGEBYLEX z [c -") == .list("c", "b", "a"))
        #expect(try kv.ask("ZRANGE z (a [c BYLEX") == .list("b", "c"))
        #expect(try kv.ask("ZLEXCOUNT z (a +") == .integer(3))
        #expect(try kv.run("ZREMRANGEBYLEX z [b [c") == .integer(2))
        #expect(try kv.ask("ZRANGE z 0 -1") == .list("a", "d"))
    }

    @Test func `the least and the greatest can be popped`() throws {
        try kv.run("ZADD z 1 a 2 b 3 c 4 d")
        #expect(try kv.run("ZPOPMIN z") == .array([.text("a"), .double(1)]))
        #expect(try kv.run("ZPOPMAX z 2") == Self.scores(("d", 4), ("c", 3)))
        #expect(try kv.run("ZPOPMIN z 5") == Self.scores(("b", 2)))
        #expect(try kv.run("ZPOPMIN z") == .array([]))
    }

    @Test func `names are also found in order where scores differ and rise with them`() throws {
        try kv.run("ZADD z 1 a 2 b 3 c 4 d")
        #expect(try kv.ask("ZRANGE z [b [c BYLEX") == .list("b", "c"))
        #expect(try kv.ask("ZRANGE z (a (c BYLEX") == .list("b"))
        #expect(try kv.ask("ZLEXCOUNT z (b +") == .integer(2))
    }

    @Test func `sorted sets are combined, sets too`() throws {
        try kv.run("ZADD a 1 x 2 y")
        try kv.run("ZADD b 10 y 20 z")
        try kv.run("SADD s x z")
        #expect(try kv.run("ZUNIONSTORE t 2 a b") == .integer(3))
        #expect(
            try kv.ask("ZRANGE t 0 -1 WITHSCORES") == Self.scores(("x", 1), ("y", 12), ("z", 20)))
        #expect(try kv.run("ZINTERSTORE t 2 a b WEIGHTS 2 1 AGGREGATE MAX") == .integer(1))
        #expect(try kv.ask("ZRANGE t 0 -1 WITHSCORES") == Self.scores(("y", 10)))
        #expect(try kv.ask("ZUNION 2 a s WITHSCORES") == Self.scores(("z", 1), ("x", 2), ("y", 2)))
        #expect(try kv.ask("ZINTER 2 a s") == .list("x"))
        #expect(try kv.ask("ZDIFF 2 a b") == .list("x"))
        #expect(try kv.ask("ZINTERCARD 2 s b") == .integer(1))
        #expect(try kv.ask("ZINTERCARD 2 a a LIMIT 1") == .integer(1))
        #expect(try kv.run("ZRANGESTORE t b (10 +inf BYSCORE") == .integer(1))
        #expect(try kv.ask("ZRANGE t 0 -1 WITHSCORES") == Self.scores(("z", 20)))
        #expect(try kv.run("ZDIFFSTORE t 2 a a") == .integer(0))
        #expect(try kv.exists("t") == .integer(0))
    }

    @Test func `a large one finds members by name, place and score`() throws {
        for number in 0..<5000 { try kv.run("ZADD z \(number / 7) member\(number)") }
        #expect(try kv.ask("ZSCORE z member3500") == .double(500))
        #expect(try kv.ask("ZCOUNT z 500 500") == .integer(7))
        #expect(try kv.ask("ZRANGEBYSCORE z 500 500 LIMIT 0 1") == .list("member3500"))
        #expect(try kv.ask("ZRANK z member3500") == .integer(3500))
        #expect(try kv.run("ZREMRANGEBYSCORE z 100 600") == .integer(3507))
        #expect(try kv.ask("ZSCORE z member3500") == .null)
        #expect(try kv.ask("ZCARD z") == .integer(1493))
        kv.store._checkInvariants()
        let restored = try StoreBench(restoring: kv.captured)
        restored.store._checkInvariants()
        #expect(try restored.ask("ZRANGE z 0 -1") == kv.ask("ZRANGE z 0 -1"))
    }
}
