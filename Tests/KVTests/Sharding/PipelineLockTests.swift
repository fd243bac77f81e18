// SPDX-License-Identifier: Apache-2.0

import Raft
import Testing

@testable import KVStateMachine

struct PipelineLockTests {
    private let bench: TransactionBench

    init() throws { bench = try TransactionBench() }

    private func id(_ number: UInt64) -> TransactionID { TransactionID(time: 100, nonce: number) }

    private func lock(_ number: UInt64, for command: KVCommand) throws -> KVReply {
        let lock = PipelineLock(
            id: id(number), waits: false, node: 1, footprint: KeyFootprint(CommandKeys(of: command))
        )
        return try bench["b"].apply(KVCommand(TransactionStep.lock(lock)))
    }

    private func run(_ line: String, under number: UInt64) throws -> KVReply {
        try bench["b"].apply(
            KVCommand.line(line).routed(
                bench["b"].route("b".slot), chain: PipelineLock.chain(of: id(number), attempt: 0)))
    }

    private func unlock(_ number: UInt64) throws {
        let reply = try bench["b"].apply(
            KVCommand(TransactionStep.abort(id(number), slot: "b".slot)))
        try #require(reply == StepOutcome.aborted.reply)
    }

    @Test func `a pipeline's commands run only while it has its lock, and others only afterwards`()
        throws
    {
        #expect(try lock(1, for: .line("INCR b")) == .ok)
        #expect(try run("INCR b", under: 1) == .integer(1))
        #expect(try bench.one("INCR b") == .locked)
        #expect(try bench.one("INCR {b}other") == .integer(1))
        try unlock(1)
        #expect(try run("INCR b", under: 1) == .locked)
        #expect(try bench.one("INCR b") == .integer(2))
        #expect(try lock(1, for: .line("INCR b")) != .ok)
        #expect(!bench.hasOpenTransactions)
        bench.check()
    }

    @Test func `pipelines and transactions exclude each other`() throws {
        #expect(try lock(1, for: .line("GET b")) == .ok)
        #expect(try lock(2, for: .line("GET b")) == .locked)
        var attempt = try bench.attempt(.line("MSET a 1 b 1"))
        #expect(try attempt.prepare() == .locked)
        try unlock(1)
        #expect(try attempt.prepare() == nil)
        #expect(try lock(3, for: .line("GET b")) == .locked)
        #expect(try lock(4, for: .script("return 1", keys: "{b}other")) == .locked)
        #expect(try lock(5, for: .line("GET {b}other")) == .ok)
    }

    @Test(arguments: [true, false]) func `a script, or many keys, lock their whole slot`(
        isScript: Bool
    ) throws {
        let many: String = (0..<100).map { "{b}\($0)" }.joined(separator: " ")
        #expect(
            try lock(1, for: isScript ? .script("return 1", keys: "b") : .line("DEL " + many))
                == .ok)
        #expect(try bench.one("INCR {b}other") == .locked)
        bench.check()
    }

    @Test func `a group locks only the slots that it serves`() throws {
        #expect(try lock(1, for: .line("DEL b c")) == .redirect)
    }

    @Test func `a key expires under the lock of a pipeline`() throws {
        try bench.one("SET b 7 PX 5000")
        #expect(try lock(1, for: .line("INCR b")) == .ok)
        bench.now += 10_000
        #expect(try run("INCR b", under: 1) == .integer(1))
    }
}
