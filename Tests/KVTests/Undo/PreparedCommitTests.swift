// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import Testing

@testable import KVStateMachine

/// The group of `a` is the home, and that of `b` a participant.
struct PreparedCommitTests {
    private let cluster: TransactionBench

    init() throws { cluster = try TransactionBench(.none) }

    private func limitData(to bytes: Int) throws {
        for bench in [cluster["b"].leader, cluster["b"].follower] { bench.store.limits.margin = 0 }
        try cluster["b"].require(.line("KV.DATALIMIT \(bytes)"))
    }

    /// Runs `INCR a` and another command. `disturb` runs between the decision and the commit.
    private func commit(_ line: String, disturb: () throws -> Void) throws -> [KVReply] {
        var attempt = try cluster.attempt(.multi("INCR a", line))
        let refusal = try attempt.prepare()
        try #require(refusal == nil)
        try attempt.decide()
        try disturb()
        defer { cluster.check() }
        return try attempt.complete().elements
    }

    @Test(arguments: [
        "JSON.SET b $ 1", "INCRBYFLOAT b 1", "SETBIT b 9 1", "PFADD b x", "BF.ADD b x",
    ])
    func `the data limit stops a transaction before its decision, but not after`(line: String)
        throws
    {
        try limitData(to: 10_000)
        let replies = try commit(line) { try cluster.one("SETRANGE {b}other 20000 x") }
        #expect(replies.count == 2 && !replies.contains(where: \.isError), "\(replies)")
        #expect(try cluster.one("EXISTS b") == .integer(1))
        #expect(try cluster.one(line) == .error(.outOfMemory))
        #expect(try cluster.run(.multi("INCR a", line)).isRollback)
        #expect(try cluster.one("GET a") == .bytes("1".bytes))
    }

    @Test(.slow) func `a lower limit on sorting does not stop a commit`() throws {
        for _ in 0..<17 { try cluster.one("RPUSH b", Array(repeating: 120, count: 1_000_000)) }
        let sort = "SORT b BY nosort LIMIT 0 1 STORE {b}result"
        let replies = try commit(sort) { try cluster["b"].require(.line("KV.KEYLIMIT 1000000 2")) }
        #expect(replies == [.integer(1), .integer(1)])
        #expect(try cluster.one(sort).isError)
    }

    @Test(.slow) func `the limit on messages does not stop a commit`() throws {
        let replies = try commit("SPUBLISH b text") {
            for bench in [cluster["b"].leader, cluster["b"].follower] {
                let next = CommandPosition(index: LogIndex(bench.index + 1), offset: 0)
                let text = [UInt8](repeating: 0, count: PublishedMessages.maximumBytes)
                _ = bench.store.news.messages.begin(next, keepsEarlierEntries: false)
                _ = try bench.store.news.messages.add(
                    News.Message(channel: [], text: text, isSharded: true, isNumbered: false),
                    isLimited: true)
            }
        }
        #expect(replies == [.integer(1), .integer(0)])
    }

    @Test func `what prepared transactions will add counts towards the limit on open ones`() throws
    {
        try limitData(to: 10_000)
        var attempt = try cluster.attempt(.multi("INCR a", "SETRANGE b 5000 x"))
        try attempt.prepare()
        for bench in [cluster["b"].leader, try StoreBench(restoring: cluster["b"].leader.captured)]
        {
            #expect(bench.store.transactions?.locks.byteCount ?? 0 > 5000)
        }
        try attempt.abort(1)
        #expect(cluster["b"].leader.store.transactions?.locks.byteCount == 0)
    }

    @Test func `a limit that a remote call meets undoes the script in the home`() throws {
        try cluster.one("SETRANGE b 40000 x")
        try limitData(to: 10_000)
        let text = "redis.call('INCR', KEYS[1]) return redis.call('SETBIT', KEYS[2], 1, 1)"
        let reply = try cluster.run(.script(text, keys: "a b"))
        #expect(reply.isRollback && reply.text?.hasPrefix("OOM") == true, "\(reply)")
        #expect(try cluster.one("GET a") == .null)
    }
}
