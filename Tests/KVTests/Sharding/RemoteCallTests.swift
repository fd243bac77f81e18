// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import Testing

@testable import KVStateMachine

/// Runs each command across groups and in one store, and compares the replies.
private final class Twins {
    let bench: TransactionBench
    let single = StoreBench()

    init(_ disturbance: GroupBench.Disturbance = .none, isCold: Bool = false) throws {
        bench = try TransactionBench(disturbance, isCold: isCold)
    }

    /// - Returns: The logged bytes, and the number of rounds.
    @discardableResult
    func run(_ command: KVCommand, _ label: String = "") throws -> (bytes: Int, rounds: Int) {
        let (bytes, rounds) = (bench.loggedBytes, bench.decisionCount)
        bench.now += 7
        single.now = bench.now
        let (found, expected) = (try bench.run(command), single.apply(command))
        let isSame = [UInt8].wire(found) == .wire(expected)
        try #require(
            isSame,
            "\(command) \(label): \("\(found)".prefix(400)), expected \("\(expected)".prefix(400))")
        return (bench.loggedBytes - bytes, bench.decisionCount - rounds)
    }

    /// Gives the keys `{tag}l`, `s`, `z`, `h` and `x` the elements `m0`, `m1` and so on, and a long one in the middle.
    func fill(_ tag: String, count: Int, padding: Int) throws {
        var names = (0..<count).map { "m\($0)" }
        names.insert(String(repeating: "p", count: padding), at: count / 2)
        let pairs = names.enumerated().flatMap { ["\($0)", $1] }
        let lines: [[String]] = [
            ["DEL"] + Self.keys(tag), ["RPUSH", "{\(tag)}l"] + names,
            ["SADD", "{\(tag)}s"] + names, ["ZADD", "{\(tag)}z"] + pairs,
            ["HSET", "{\(tag)}h"] + pairs.reversed(), ["XADD", "{\(tag)}x", "1-1", "f", "v"],
            ["XADD", "{\(tag)}x", "2-1"] + pairs,
            ["XGROUP", "CREATE", "{\(tag)}x", "g", "0"],
        ]
        try run(KVCommand(atomically: lines.map { try KVCommand($0.map(\.bytes)) }))
    }

    func compare(_ tags: String..., label: String = "") throws {
        let lines = tags.flatMap(Self.keys).flatMap { ["DUMP \($0)", "PEXPIRETIME \($0)"] }
        try run(KVCommand(atomically: lines.map(KVCommand.line)), label)
        #expect(!bench.hasOpenTransactions)
    }

    static func keys(_ tag: String) -> [String] { "lszhx".map { "{\(tag)}\($0)" } }
}

@Suite struct `Large values across groups` {
    private static func call(_ line: String, by function: String = "call") -> String {
        "redis.\(function)(" + line.split(separator: " ").map { "'\($0)'" }.joined(separator: ",")
            + ")"
    }

    @Test(arguments: [
        ("LLEN {b}l", 1), ("SCARD {b}s", 1), ("ZCARD {b}z", 1), ("HLEN {b}h", 1), ("XLEN {b}x", 1),
        ("RPUSH {b}l n", 1),
        ("XADD {b}x * f v", 1), ("DEL {b}l {b}z", 1), ("LPOP {b}l", 2), ("SADD {b}s m1 n", 2),
        ("ZPOPMIN {b}z", 2), ("ZCOUNT {b}z 1 3", 2),
        ("HINCRBY {b}h m1 5", 2), ("XREADGROUP GROUP g c COUNT 1 STREAMS {b}x >", 2),
        ("LMOVE {b}l a RIGHT LEFT", 2),
        ("SMOVE {b}s a m1", 2), ("ZMPOP 2 a {b}z MAX", 2),
    ])
    func `popping, adding or counting an element does not ship its collection`(
        line: String, rounds: Int
    ) throws {
        let twins = try Twins()
        try twins.fill("b", count: 6, padding: 5000)
        let cost = try twins.run(
            .script(
                "return " + Self.call(line), keys: "a " + Twins.keys("b").joined(separator: " ")))
        #expect(cost.bytes < 3000 && cost.rounds == rounds)
        try twins.compare("b")
    }

    @Test(
        .slow,
        arguments: [
            (
                "local job = redis.call('LPOP', KEYS[1]) redis.call('ZADD', KEYS[2], 7, job .. '!') redis.call('LPOP', KEYS[3]) return job",
                1
            ),
            ("return redis.call('ZADD', KEYS[2], 7, redis.call('LPOP', KEYS[3]))", 3),
            (
                "local job = redis.call('ZRANGE', KEYS[2], 0, 0)[1] redis.call('ZREM', KEYS[2], job) return job",
                5
            ),
        ])
    func `a batch of scripts takes few rounds`(script: String, rounds: Int) throws {
        let twins = try Twins()
        // The fifth round samples 256 elements from each end. The long element lies between them.
        for tag in ["a", "b", "c"] { try twins.fill(tag, count: 520, padding: 100_000) }
        let cost = try twins.run(
            KVCommand(
                atomically: Array(repeating: .script(script, keys: "{a}l {b}z {c}l"), count: 40)))
        #expect(cost.bytes < 80_000)
        #expect(cost.rounds <= rounds)
        try twins.compare("a", "b", "c")
    }

    @Test func `a script whose calls cannot be guessed gets the value in the end`() throws {
        let twins = try Twins()
        try twins.fill("b", count: 30, padding: 40_000)
        let chain =
            "local n = 0 for i = 1, 25 do n = redis.call('HINCRBY', KEYS[2], 'm' .. i, n) end return n"
        #expect(try twins.run(.script(chain, keys: "a {b}h")).rounds == Int(CallRound.limit) + 1)
        try twins.compare("b")
    }

    private static let templates = """
        LPOP @l,RPOP @l 2,RPUSH @l #,LPUSHX @l #,LLEN @l,LTRIM @l 1 -2,LREM @l 0 #,LSET @l 2 #,LRANGE @l 0 1,LMOVE @l @l LEFT RIGHT,\
        RPOPLPUSH @l @l,LMPOP 2 @l @l LEFT COUNT 2,BRPOP @l @l 0,SADD @s #,SREM @s # #,SCARD @s,SMOVE @s @s #,SINTERCARD 2 @s @s,\
        SDIFFSTORE @s @s @s,ZADD @z 2 #,ZADD @z XX CH 9 #,ZREM @z #,ZCARD @z,ZPOPMIN @z 2,ZREMRANGEBYRANK @z 0 1,BZPOPMAX @z @z 0,\
        ZUNION 2 @z @s WITHSCORES,HSET @h # x,HDEL @h #,HLEN @h,HINCRBY @h # 1,HPEXPIRE @h 10 FIELDS 1 #,XADD @x * f #,XADD @x 1-5 f #,\
        XLEN @x,XTRIM @x MAXLEN 1,XREADGROUP GROUP g c COUNT 1 STREAMS @x >,XACK @x g 1-1,DEL @? @?,EXISTS @? @?,TYPE @?,PTTL @?,\
        PEXPIRE @? 10,PEXPIRE @? 0,PERSIST @?,SET @? #,SET @? # XX,RENAME @? @?,RENAMENX @? @?,COPY @? @?
        """.split(separator: ",")

    @Test(.slow, arguments: 0..<UInt64(testSize(quick: 6, full: 90)))
    func `random scripts and blocks have the results of one store`(seed: UInt64) throws {
        let twins = try Twins(seed % 3 == 1 ? .capture : .none, isCold: seed % 3 == 2)
        var fuzzer = CommandFuzzer(seed: seed)
        for turn in 0..<40 {
            for tag in ["a", "b", "c"] where turn % 4 == 0 {
                try twins.fill(
                    tag, count: fuzzer.pick([0, 2, 5]), padding: fuzzer.pick([10, 600, 600, 5000]))
            }
            let type = fuzzer.pick(["l", "l", "s", "z", "h", "x"])
            let lines = (0..<fuzzer.pick([1, 4, 10])).map { _ in
                let mark = fuzzer.pick(["@", "@?"] + Array(repeating: "@" + type, count: 5))
                return fuzzer.pick(Self.templates.filter { $0.contains(mark) }).split(
                    separator: " "
                ).map { word in
                    word == "#"
                        ? fuzzer.pick(["m0", "m1", "n"])
                        : word.first == "@"
                            ? "{\(fuzzer.pick(["a", "b", "b", "c"]))}\(type)" : String(word)
                }.joined(separator: " ")
            }
            let keys = "{a}\(type) {b}\(type) {c}\(type)"
            let body = lines.map {
                fuzzer.chance(2)
                    ? Self.call($0, by: "pcall") : "r[#r + 1] = " + Self.call($0, by: "pcall")
            }.joined(separator: " ")
            // A copy of a key to itself is refused before it can join a transaction.
            let block =
                try (fuzzer.chance(2) ? [KVCommand.script("return 1", keys: keys)] : [])
                + lines.filter { $0.words != ["COPY".bytes, $0.words[1], $0.words[1]] }
                .map(KVCommand.line)
            try twins.run(
                fuzzer.chance(3)
                    ? KVCommand(atomically: block)
                    : .script("local r = {} \(body) return r", keys: keys), body)
            try twins.compare("a", "b", "c", label: body)
        }
        twins.bench.check()
    }

    @Test func `the rounds keep their locks, their time and their random numbers`() throws {
        let twins = try Twins(.restore)
        try twins.fill("b", count: 200, padding: 1)
        let script = """
            redis.call('SRANDMEMBER', KEYS[2])
            return {redis.call('SADD', KEYS[2], redis.call('TIME')[2] .. math.random()), redis.call('SPOP', KEYS[2])}
            """
        var attempt = try twins.bench.attempt(.script(script, keys: "a {b}s"))
        let first = try attempt.prepare() ?? attempt.decide()
        var late = attempt
        let hasRound = attempt.beginRound(after: first)
        #expect(
            try hasRound && twins.bench.one("SET a 1").isLocked
                && twins.bench.one("DEL {b}s").isLocked)
        twins.bench.now += 5
        try attempt.prepare()
        try late.decide()
        for index in 0...1 { try late.abort(index) }
        #expect(try late.commits.isEmpty && twins.bench.one("DEL {b}s").isLocked)
        try attempt.decide()
        let popped = try #require(attempt.complete().elements.last)
        #expect(try !twins.bench.one("SMEMBERS {b}s").elements.contains(popped))
        #expect(try twins.bench.one("SCARD {b}s") == .integer(201))
        twins.bench.check()
    }

    @Test(.slow, arguments: [false, true])
    func `a command with very many keys is divided alike in slices and at once`(isBlock: Bool)
        throws
    {
        let keys: String = (0..<70_000).map { "k\($0)" }.joined(separator: " ")
        let command: KVCommand =
            try isBlock
            ? .multi("INCR a", "MGET " + keys, "MSET b 1 c 2", watching: [("d", 0)])
            : .line("DEL " + keys)
        var whole = try #require(BulkCommand(command, try TransactionBench().owners))
        var (sliced, slices) = (whole, 0)
        whole.advance(keyCount: .max)
        while !sliced.isComplete {
            sliced.advance(keyCount: 1000)
            slices += 1
        }
        #expect(slices >= 70 && whole.parts.count > 1)
        #expect(
            sliced.parts.map { $0.pieces.map(\.arguments) }
                == whole.parts.map { $0.pieces.map(\.arguments) })
        #expect(sliced.items.map(\.pieces) == whole.items.map(\.pieces))
        #expect(sliced.items.map(\.order) == whole.items.map(\.order))
        #expect(sliced.watches.map(\.part) == whole.watches.map(\.part))
    }

    @Test(.slow) func `a script can add more to an empty list than could be shipped`() throws {
        let twins = try Twins()
        try twins.run(
            .script(
                "for i = 1, 5 do redis.call('RPUSH', KEYS[2], string.rep(string.rep(i, 1000), 1000)) end",
                keys: "a b"))
        try twins.run(.multi("LLEN b", "LINDEX b 3"))
    }

    @Test(arguments: [
        "SINTER {a}s {b}s", "SDIFF {b}s c {a}s", "ZUNION 2 {a}s {b}z WITHSCORES",
        "SUNION {a}l {b}s",
    ])
    func `a read that combines keys logs no values, even with locks`(line: String) throws {
        let twins = try Twins()
        try twins.fill("a", count: 3, padding: 35_000)
        try twins.fill("b", count: 150, padding: 40_000)
        #expect(try twins.bench.attempt(.line(line)).plan.isPlainRead)
        #expect(try twins.run(.multi("SCARD {b}s", line, "LLEN {a}l")).bytes < 1500)
    }

    @Test(.slow) func `commands with too many keys to lock one by one lock their groups`() throws {
        let twins = try Twins()
        let keys = (0..<70).map { "{\($0)}".bytes + [UInt8](repeating: 120, count: 60_000) }
        try twins.run(KVCommand(["MSET".bytes] + keys.flatMap { [$0, Array($0.prefix(4))] }))
        try twins.run(
            KVCommand(atomically: [.line("INCR a"), KVCommand(["MGET".bytes, "a".bytes] + keys)]))
        var attempt = try twins.bench.attempt(KVCommand(["DEL".bytes, "a".bytes] + keys))
        try attempt.prepare()
        #expect(try twins.bench.one("SET b 1").isLocked)
        try attempt.decide()
        #expect(try attempt.complete() == .integer(71))
    }
}
