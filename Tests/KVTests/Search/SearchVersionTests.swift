// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import SwiftRaftSearch
import Testing

@testable import KVStateMachine

extension StoreBench {
    /// Begins a query outside the log, as a back end does; nil if it has ended at once.
    func detach(_ query: [[UInt8]]) throws -> (any DetachedRead)? {
        store.lookups.stepsAtOnce = 1
        defer { store.lookups.stepsAtOnce = 1024 }
        let answer = try KVCommand(query).withCall(at: now) {
            store.answer($0.command, $0.arguments.buffer, at: now)
        }
        guard case .later(let rest) = answer else { return nil }
        return rest.detach(store)
    }

    /// - Returns: nil if the read has to start again.
    func finish(_ read: any DetachedRead, steps length: Int = 8, between: () throws -> Void = {})
        throws -> KVReply?
    {
        while true {
            try between()
            var steps = length
            switch read.proceed(&steps, in: store) {
            case .paused: break
            case .loading: disk?.runJobs()
            case .done(let reply): return reply
            case .prepared, .outdated: return nil
            }
        }
    }

    func finishBackgroundWork() { while store.hasLeftovers { _ = store.proceed(1000) } }
}

struct SearchVersionTests {
    private func furnished() throws -> (StoreBench, SearchCorpus) {
        var (kv, corpus) = (StoreBench(), SearchCorpus(seed: 1))
        for line in corpus.furnishing() { try kv.run(line) }
        kv.finishBackgroundWork()
        return (kv, corpus)
    }

    /// A transaction's query takes no shortcuts, and nothing changes while it runs.
    @Test(.slow, arguments: 0..<UInt64(testSize(quick: 4, full: 60)))
    func `a query gives the result of the state at its start, whatever is written meanwhile`(
        seed: UInt64
    ) throws {
        let kv = seed & 2 == 0 ? StoreBench() : StoreBench(on: ValueDisk())
        var corpus = SearchCorpus(seed: seed, isJSON: seed & 1 == 1)
        for line in corpus.furnishing() { try kv.run(line) }
        var writeCount = 0
        for query in repeatElement(
            SearchCorpus.queries + SearchCorpus.conjunctions + SearchCorpus.additions, count: 2
        )
        .joined() {
            let text = query.map { String(decoding: $0, as: UTF8.self) }
            let expected = try kv.replicated(query)
            let direct = kv.store.answer(try KVCommand(query))
            try #require(
                expected.text == nil && direct == expected, "\(text)"
            )
            guard let read = try kv.detach(query) else { continue }
            var left = 30
            let reply = try kv.finish(read, steps: corpus.number(1..<9)) {
                for _ in 0..<min(left, corpus.number(0..<4)) {
                    _ = kv.apply(try KVCommand(corpus.write().words), steps: 50)
                    kv.pass(1)
                    (left, writeCount) = (left - 1, writeCount + 1)
                }
                if left > 0 { _ = kv.store.proceed(1) }
                if kv.disk != nil { kv.settle() }
            }
            try #require(reply == expected, "\(text)")
        }
        #expect(writeCount > 500)
        let restored = try StoreBench(restoring: kv.captured)
        #expect(try restored.show("FT.INFO i") == kv.show("FT.INFO i"))
    }

    @Test func `a query returns documents that are deleted while it runs`() throws {
        let (kv, _) = try furnished()
        let query = "FT.SEARCH i fox|w1* WITHSCORES".words
        let expected = kv.store.answer(try KVCommand(query))
        var read = try kv.detach(query)
        for number in 0..<40 {
            try kv.run("DEL d:\(number)")
            try kv.run("HSET d:new\(number) t w1new\(number),fox")
        }
        let reply = try read.flatMap { try kv.finish($0) }
        #expect(reply == expected)
        read = nil
        #expect(kv.store.search.queries.versionBytes == 0)
    }

    @Test func `the memory of old versions is bounded`() throws {
        var (kv, corpus) = try furnished()
        kv.store.search.queries.versionLimit = 5000
        let read = try #require(try kv.detach("FT.SEARCH i fox".words))
        for number in 0..<40 {
            try kv.run(corpus.document("d:\(number)"))
            #expect(kv.store.search.queries.versionBytes <= 5000)
        }
        #expect(try kv.finish(read) == nil)
    }

    @Test func `a long query is parsed only after it has been detached`() throws {
        let (kv, _) = try furnished()
        let read = try #require(
            try kv.detach("FT.SEARCH i \(String(repeating: "fox|", count: 100))(".words))
        #expect(try kv.finish(read)?.text?.hasPrefix("ERR Syntax error") == true)
    }

    @Test func `what ended queries have kept does not count against a long one`() throws {
        let (kv, _) = try furnished()
        kv.store.search.queries.versionLimit = 50_000
        try kv.run("HSET d:1 t fox large", [UInt8](repeating: 0, count: 10_000))
        let long = try #require(try kv.detach("FT.SEARCH i fox".words))
        for _ in 0..<10 {
            let short = try #require(try kv.detach("FT.SEARCH i fox INKEYS 1 d:1".words))
            try kv.run("HINCRBY d:1 count 1")
            #expect(try kv.finish(short) != nil)
        }
        #expect(try kv.finish(long) != nil)
    }

    @Test func `parameters that expand to very much text are refused`() throws {
        let query = "@g:{" + repeatElement("$p", count: 1000).joined(separator: "|") + "}"
        let reply = try furnished().0.run(
            "FT.SEARCH i \(query) DIALECT 2 PARAMS 2 p " + String(repeating: "Ệ", count: 1300))
        #expect(reply.text?.hasPrefix("TOOLARGE the query's parameters") == true)
    }

    @Test func `a query that began before sharding was enabled gives a whole reply`() throws {
        let (kv, _) = try furnished()
        let query = "FT.SEARCH i fox".words
        let expected = kv.store.answer(try KVCommand(query))
        let read = try #require(try kv.detach(query))
        #expect(kv.apply(KVCommand(DirectoryChange.enable(groups: 2, replicas: 1))) == .ok)
        #expect(try kv.finish(read) == expected)
    }

    @Test func `queries share the documents that they keep`() throws {
        let (kv, _) = try furnished()
        try kv.run("HSET d:1 t fox large", [UInt8](repeating: 0, count: 10_000))
        let reads = try (0..<8).compactMap { _ in try kv.detach("FT.SEARCH i fox".words) }
        try kv.run("DEL d:1")
        #expect((10_000..<15_000).contains(kv.store.search.queries.versionBytes))
        #expect(reads.count == 8)
    }

    @Test func `a query pauses between the conditions of one long document`() throws {
        let kv = StoreBench()
        try kv.run("FT.CREATE i SCHEMA t TEXT")
        try kv.run("HSET d t dog," + String(repeating: "fox,", count: 1000))
        let query = repeatElement(#""fox,dog""#, count: 30).joined(separator: "|")
        let read = try #require(try kv.detach("FT.SEARCH i \(query)".words))
        var steps = 1
        while case .paused = read.proceed(&steps, in: kv.store), steps > -200 { steps = 1 }
        #expect(steps > -200)
    }

    @Test(arguments: ["FLUSHALL", "SWAPDB 0 1", "FT.DROPINDEX i", "FT.ALTER i SCHEMA ADD x TAG"])
    func `a query starts again if its index is replaced`(line: String) throws {
        let (kv, _) = try furnished()
        let read = try #require(try kv.detach("FT.SEARCH i fox".words))
        try kv.run(line)
        kv.finishBackgroundWork()
        #expect(try kv.finish(read) == nil)
    }

    @Test func `a query starts again if the store is replaced`() throws {
        let (kv, _) = try furnished()
        let read = try #require(try kv.detach("FT.SEARCH i fox".words))
        try kv.run("DEL d:1 d:2 d:3")
        kv.store = KVStore()
        #expect(try kv.finish(read) == nil)
    }
}

extension StoreBench {
    /// The reply to a query in a transaction that all members run.
    func replicated(_ query: [[UInt8]]) throws -> KVReply {
        try KVCommand(query).withCall(at: now) { call in
            call.isInTransaction = true
            return KVReply(store.answer(&call).found(in: store))
        }
    }
}
