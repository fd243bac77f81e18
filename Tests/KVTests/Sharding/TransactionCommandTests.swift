// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import SwiftRaftNumerics
import Testing

@testable import KVStateMachine

@Suite struct `Commands across groups` {
    /// Their results depend on the log index, or on how a value was built.
    private static let unpredictable = [
        "spop", "srandmember", "hrandfield", "zrandmember", "memory", "object", "spublish",
    ]

    /// They lock whole databases. The bench has only the hash slots of database 0.
    private static let flushes = ["flushall", "flushdb"]

    private static func randomCommand(_ fuzzer: inout CommandFuzzer) -> KVCommand {
        while true {
            let hasSeveralKeys = fuzzer.chance(2)
            let words = fuzzer.words {
                ($0.kind == .read || $0.kind == .write) && !$0.isScripting
                    && !(hasSeveralKeys && $0.hasOnlyFirstKey)
                    && !(unpredictable + flushes).contains("\($0.name)")
            }
            guard let command = try? KVCommand(words) else { continue }
            let keys = CommandKeys(of: command)
            guard !keys.names.isEmpty, !keys.hasPatterns, keys.refusal == nil,
                keys.names.allSatisfy({ $0.database == 0 }), !command.id.name.hasPrefix("georadius")
            else { continue }
            guard fuzzer.chance(4) else { return command }
            let head = [
                "EVAL", "return redis.pcall(unpack(ARGV))", "\(keys.names.count + 1)",
                fuzzer.pick(["a", "b", "c"]),
            ]
            if let script = try? KVCommand(head.map(\.bytes) + keys.names.map(\.name) + words) {
                return script
            }
        }
    }

    @Test(.slow, arguments: 0..<UInt64(testSize(quick: 3, full: 60)))
    func `random commands have the replies and the results of one store`(seed: UInt64) throws {
        let bench = try TransactionBench(seed % 3 == 1 ? .capture : .none, isCold: seed % 3 == 2)
        let (single, types) = (
            StoreBench(), ["string", "list", "set", "hash", "sorted-set", "stream", "json"]
        )
        var fuzzer = CommandFuzzer(seed: seed)
        bench.hasRemoteCalls = seed % 4 != 0
        let large = [UInt8](repeating: 120, count: 40_000)
        let furnishing =
            CommandFuzzer.furnishing.dropLast()
            + ["RPUSH list2", "SADD set2", "XADD stream2 5-5 f"].map { $0.words + [large] }
        var commands = [KVCommand(atomically: try furnishing.map { try KVCommand($0) })]
        for _ in 0..<150 {
            commands.append(
                fuzzer.chance(2)
                    ? Self.randomCommand(&fuzzer)
                    : KVCommand(atomically: (0..<4).map { _ in Self.randomCommand(&fuzzer) }))
        }
        commands += try types.flatMap { type in
            try (0..<3).map { try .multi("DUMP \(type)\($0)", "PEXPIRETIME \(type)\($0)") }
        }
        for command in commands {
            bench.now += 7
            single.now = bench.now
            let (found, expected) = (try bench.run(command), single.apply(command))
            let isSame = [UInt8].wire(found) == .wire(expected)
            try #require(
                isSame,
                "\(command): \("\(found)".prefix(300)), expected \("\(expected)".prefix(300))")
        }
        #expect(!bench.hasOpenTransactions)
        bench.check()
    }

    @Test func `appending to a large list or stream does not ship it`() throws {
        let bench = try TransactionBench(.none)
        for line in ["RPUSH b x", "XADD c 9999999-5 f"] {
            try bench.one(line, [UInt8](repeating: 1, count: 100_000))
        }
        try bench.one("RPUSH a job")
        let before = bench.loggedBytes
        #expect(try bench.run(.line("LMOVE a b LEFT RIGHT")) == .text("job"))
        let script =
            "return {redis.call('RPUSH', 'b', 'z'), redis.call('XADD', 'c', '*', 'f', 'v')}"
        #expect(
            try bench.run(.script(script, keys: "a b c"))
                == .array([.integer(4), .text("9999999-6")]))
        #expect(bench.loggedBytes - before < 5000)
        #expect(try bench.one("LRANGE b 2 -1") == .array([.text("job"), .text("z")]))
        #expect(try bench.one("XLEN c") == .integer(2))
    }

    @Test(.slow, arguments: ["a", "b"])
    func `a transaction that would ship too much changes nothing`(source: String) throws {
        let bench = try TransactionBench(.none)
        try bench.one("SETRANGE \(source) \(4 << 20) x")
        let command = try KVCommand.multi(
            "INCR {a}n", "INCR {b}n", "PUBLISH news x", "RENAME \(source) c")
        var hints = TransactionPlan.Hints()
        hints.wholeKeys = [DatabaseKey(source.bytes, in: 0)]
        var attempt = try bench.attempt(command, hints)
        #expect(
            try (attempt.prepare() ?? attempt.decide())
                == StepOutcome.ended(.error(.shipsTooMuch)).reply)
        #expect(bench["a"].leader.store.news.takeMessages().isEmpty)
        for index in 1...2 { try attempt.abort(index) }
        #expect(
            try bench.run(.multi("EXISTS {a}n {b}n c", "EXISTS \(source)"))
                == .array([.integer(0), .integer(1)]))
    }

    @Test func `a script may use undeclared keys only in the slots of its declared keys`() throws {
        let bench = try TransactionBench()
        let script =
            "for _, key in ipairs({'a', '{a}x', 'b', '{b}x', 'c'}) do redis.call('INCR', key) end"
        #expect(
            try bench.run(.script(script, keys: "a b")).text?.contains(
                "outside the slots of its declared keys") == true)
        #expect(try bench.run(.line("EXISTS a {a}x b {b}x c")) == .integer(0))
        try bench.run(.script(script.replacing("redis.call", with: "redis.pcall"), keys: "a b"))
        #expect(
            try bench.run(.line("MGET a {a}x b {b}x c"))
                == .array(Array(repeating: .text("1"), count: 4) + [.null]))
    }

    @Test func `a shipped key gets a new revision only if it is written`() throws {
        let bench = try TransactionBench()
        try bench.run(.line("MSET b 1 c 1"))
        let before = ["b", "c"].map { bench[$0].revision(of: $0) }
        try bench.run(.script("redis.call('SET', 'c', redis.call('GET', 'b'))", keys: "a b c"))
        #expect(bench["b"].revision(of: "b") == before[0])
        #expect(bench["c"].revision(of: "c") > before[1])
    }

    @Test(.slow) func `only the values that a script reads count against the limit`() throws {
        let bench = try TransactionBench(.none)
        let (read, deleted) = ((0..<9).map { "{b}r\($0)" }, (0..<150).map { "{b}d\($0)" })
        for key in read { try bench.one("SETRANGE \(key) 40000 x") }
        for key in deleted { try bench.one("SETRANGE \(key) 30000 x") }
        try bench.one("RPUSH b", [UInt8](repeating: 1, count: 5 << 20))
        let append =
            "for i = 3, #KEYS do redis.call('STRLEN', KEYS[i]) end return redis.call('RPUSH', 'b', 'x')"
        #expect(
            try bench.run(.script(append, keys: "a b " + read.joined(separator: " ")))
                == .integer(2))
        #expect(
            try bench.run(
                .script(
                    "return redis.call('DEL', unpack(KEYS))",
                    keys: "a " + deleted.joined(separator: " "))) == .integer(150))
    }

    @Test func `watchers get each value that a script gives a shipped key`() throws {
        let bench = try TransactionBench(.none)
        bench["b"].leader.store.news.isWatched = true
        try bench.run(
            .script(
                "redis.call('INCR', 'b') redis.call('INCR', 'b') redis.call('DEL', 'b')",
                keys: "a b"))
        var changes: [Change] = []
        Change.visit(bench["b"].leader.store.news.takeChanges()?.bytes ?? []) { changes.append($0) }
        #expect(
            changes.map(\.kind) == [.transactionBegan, .set, .set, .deleted, .transactionEnded])
        #expect(changes.compactMap(\.value) == ["1".bytes, "2".bytes])
    }

    @Test func `a write that leaves the same value has its notification`() throws {
        let bench = try TransactionBench(.none)
        let news = bench["b"].leader.store.news
        (news.isWatched, news.hasEventListeners) = (true, { true })
        try bench.run(.script("redis.call('SET', 'b', 1) redis.call('SET', 'b', 1)", keys: "a b"))
        var kinds: [Change.Kind] = []
        Change.visit(news.takeChanges()?.bytes ?? []) { kinds.append($0.kind) }
        #expect(kinds == [.transactionBegan, .set, .unchanged, .transactionEnded])
    }

    @Test func `a prepare needs the values that its commit will use`() throws {
        let bench = try TransactionBench(.none)
        try bench.run(.line("MSET b 1 {b}shipped 1 {b}replaced 1"))
        let attempt = try bench.attempt(
            .multi("COPY a {b}shipped", "APPEND b x", "SET {b}replaced 2"))
        var used: [String] = []
        KVCommand(attempt.plan.prepare(1, attempt.id, waits: false)).withCall(at: 0) {
            LoadPlan.visitUsedKeys(of: $0, in: bench["b"].leader.store) { used.append($0.key.text) }
        }
        #expect(used == ["{b}shipped", "b"])
    }

    @Test func `a read of several documents runs in their groups`() throws {
        let (bench, read) = (
            try TransactionBench(.none), try KVCommand.line("JSON.MGET b a f $[0]")
        )
        try bench.run(.line("JSON.MSET a $ [1] b $ [2]"))
        #expect(try bench.attempt(read).plan.isPlainRead)
        #expect(try bench.run(read) == .array([.text("[2]"), .text("[1]"), .null]))
    }

    @Test func `a decision does not depend on the slices of its commands`() throws {
        let bench = try TransactionBench(.none)
        var attempt = try bench.attempt(
            .multi("SMOVE a b x", "SADD b " + (0..<50).map { "m\($0)" }.joined(separator: " ")))
        try attempt.prepare()
        try attempt.decide()
        #expect(attempt.commits[0].results.map(\.events.count) == [1])
        bench.check()
    }
}
