// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import Testing

@testable import KVStateMachine
@testable import SwiftRaftSearch

struct SearchStreamingTests {
    private func filled(_ count: Int) throws -> StoreBench {
        let kv = StoreBench()
        try kv.run("FT.CREATE i SCHEMA t TEXT n NUMERIC g TAG")
        for number in 0..<count { try kv.run("HSET d:\(number) t fox n \(number) g \(number % 3)") }
        kv.finishBackgroundWork()
        return kv
    }

    /// Runs a query, and counts the documents that it reads, its steps and its peak memory.
    private func cost(of words: [[UInt8]], on kv: StoreBench) throws -> (
        documents: Int, steps: Int, bytes: Int
    ) {
        let index = try #require(kv.store.search.index(of: kv.store.search.catalog.definitions[0]))
        let request = try SearchRequest(
            Array(words[1...]), isAggregation: words[0] == "FT.AGGREGATE".bytes, rules: .current)
        let version = IndexVersion(of: index.contents, for: request)
        let run = try SearchRun(request, in: version, .local)
        var (documents, bytes, isDone, garbage) = (0, 0, false, Garbage())
        while !isDone {
            var steps = 100
            isDone = try run.proceed(&steps) { _ in
                documents += 1
                return .found(nil)
            }
            bytes = max(bytes, run.heldBytes)
        }
        version.close(into: &garbage)
        return (documents, run.meter.total, bytes)
    }

    @Test func `a query loads and keeps only its result, and stops early if it can`() throws {
        let kv = try filled(600)
        for (query, documents, stopsEarly) in [
            ("SEARCH i fox LIMIT 0 3", 3, true), ("SEARCH i * SORTBY n DESC LIMIT 0 3", 3, true),
            ("AGGREGATE i * LOAD * LIMIT 0 3", 3, true),
            ("AGGREGATE i * LOAD * SORTBY 2 @n DESC LIMIT 0 3", 3, false),
            ("AGGREGATE i * GROUPBY 1 @g REDUCE AVG 1 @n", 0, false),
        ] {
            let cost = try cost(of: "FT.\(query)".words, on: kv)
            #expect(cost.documents == documents && cost.bytes < 3000, "\(query): \(cost)")
            #expect(!stopsEarly || cost.steps < 1200, "\(query): \(cost)")
        }
    }

    @Test(.slow) func `a script frees the hits of a query before it starts the next`() throws {
        let kv = try filled(1500)
        try kv.run(
            "EVAL", "for i=1,5 do redis.call('FT.AGGREGATE','i','*','LIMIT',0,1) end".bytes,
            "0".bytes)
        var steps = 1500 / 4
        kv.store.search.queries.garbage.collect(&steps)
        let isFreed = kv.store.search.queries.garbage.isEmpty
        #expect(isFreed)
    }

    @Test func `long texts that start alike are sorted by their documents`() throws {
        let kv = try filled(0)
        for end in ["b", "c", "a"] {
            try kv.run("HSET \(end) t \(String(repeating: "x", count: 99))\(end)")
        }
        #expect(try kv.show("FT.SEARCH i * NOCONTENT SORTBY t LIMIT 0 1") == "(3 a)")
        #expect(try kv.show("FT.SEARCH i * NOCONTENT SORTBY t DESC LIMIT 0 1") == "(3 c)")
    }

    @Test
    func
        `texts that share a long start are sorted without their documents, at the same estimated memory`()
        throws
    {
        let (alike, distinct) = (try filled(0), try filled(0))
        let start = String(repeating: "x", count: 99)
        for number in 100..<140 {
            try alike.run("HSET \(number) t \(start)\(number)")
            try distinct.run("HSET \(number) t \(number)\(start)")
        }
        let query = "FT.SEARCH i * NOCONTENT SORTBY t DESC LIMIT 0 2"
        #expect(try cost(of: query.words, on: alike).documents <= 4)
        #expect(try alike.ask(query) == distinct.ask(query))
        #expect(try alike.show(query) == "(40 139 138)")
        let recordBytes = try [alike, distinct].map { kv in
            try #require(kv.store.search.index(of: kv.store.search.catalog.definitions[0])).contents
                .recordBytes
        }
        #expect(recordBytes[0] == recordBytes[1])
    }

    @Test func `WITHCOUNT counts the rows before the limit`() throws {
        let kv = try filled(30)
        #expect(try kv.show("FT.AGGREGATE i * WITHCOUNT LIMIT 0 0") == "(30)")
        #expect(try kv.show("FT.AGGREGATE i * SORTBY 1 @n FILTER @n>28") == "(1 (n 29))")
        #expect(try kv.show("FT.AGGREGATE i * WITHCOUNT FILTER @n>9 LIMIT 0 1") == "(20 (n 10))")
        #expect(try kv.show("FT.AGGREGATE i * WITHCOUNT GROUPBY 1 @g LIMIT 0 1") == "(3 (g 0))")
    }

    @Test func `a number from the index is spelled as in its document`() throws {
        let kv = try filled(0)
        for text
            in "0 -0 007 1.50 1. .5 0.001 0.0001 -0.25 1e3 +4 123456789.123 1234567890.1234 999999999999999 inf"
            .split(separator: " ")
        {
            try kv.run("HSET d n \(text)")
            #expect(try kv.show("FT.SEARCH i * RETURN 1 n") == "(1 d (n \(text)))")
        }
    }

    @Test func `a sum does not depend on the order of its numbers`() {
        var random = SplitMix64(seed: 1)
        let large = (0..<30).map {
            Double.random(in: 1..<2, using: &random)
                * Double(sign: .plus, exponent: 1023 - 40 * $0, significand: 1)
        }
        for _ in 0..<20 {
            var sum = ExactSum()
            for number in (large + large + (large + large).map(-) + [1, 0x1p-53, 0x1p-200])
                .shuffled(using: &random)
            { sum.add(number) }
            #expect(sum.value == Double(1).nextUp)
        }
    }

    @Test(.slow, arguments: ["L2", "IP", "COSINE"], [1e-20, 1, 1e5, 1e18] as [Float])
    func `KNN is exact, although it reads few vectors in full`(metric: String, scale: Float) throws
    {
        var (kv, random) = (StoreBench(), SplitMix64(seed: 2))
        try kv.run(
            "FT.CREATE i SCHEMA v VECTOR FLAT 6 TYPE FLOAT32 DIM 37 DISTANCE_METRIC \(metric)")
        func draw() -> [Float] {
            (0..<37).map { _ in scale * Float.random(in: -1...1, using: &random) }
        }
        let centers = (0..<40).map { _ in draw() }
        for number in 0..<600 {
            // The vectors around a center differ by about as much as the compact copy rounds.
            let vector = zip(centers[number % 40], draw()).map { $0 + $1 / 200 }
            try kv.run("HSET d:\(number) v", vector.withUnsafeBytes(Array.init))
        }
        for center in centers.prefix(10) {
            let query =
                "FT.SEARCH i".words + ["*=>[KNN 3 @v $v]".bytes]
                + "RETURN 1 __v_score DIALECT 2 PARAMS 2 v".words + [
                    center.withUnsafeBytes(Array.init)
                ]
            #expect(try kv.store.answer(KVCommand(query)) == kv.replicated(query))
            if scale == 1 { #expect(try cost(of: query, on: kv).steps < 1000) }
        }
    }

    @Test(.slow, arguments: [false, true])
    func `groups reduce their own rows, and their merge in slices equals one store`(isJSON: Bool)
        throws
    {
        var (whole, corpus) = (StoreBench(), SearchCorpus(seed: 5, keyCount: 60, isJSON: isJSON))
        let groups = try (0..<3).map { _ in try GroupBench.directory() }
        for group in groups { try group.run(corpus.definition) }
        try whole.run(corpus.definition)
        for number in 0..<60 {
            let line = corpus.document("d:\(number)")
            (whole.index, groups[number % 3].leader.index) = (
                UInt64(10 + number), UInt64(10 + number)
            )
            try whole.run(line)
            try groups[number % 3].run(line)
        }
        var sliceCount = 0
        let sample = "FT.AGGREGATE i * GROUPBY 0 REDUCE RANDOM_SAMPLE 2 @n 5".words
        // Scores use the word counts of each group.
        let queries =
            (SearchCorpus.aggregations + SearchCorpus.additions).filter {
                !$0.contains("ADDSCORES".bytes)
            }
            + SearchCorpus.searches.filter { $0.contains("SORTBY".bytes) } + [sample]
        for query in queries {
            let command = try KVCommand(query)
            var arguments = command.withCall(at: 0) { $0.arguments.bytes }
            RoutedQuery.mark(&arguments, of: command.id)
            let parts = groups.map { group -> ArraySlice<UInt8> in
                let answer = arguments.withUnsafeBytes {
                    group.leader.store.answer(command.id, $0, at: 0)
                }
                guard case .bytes(let part) = KVReply(answer.found(in: group.leader.store)) else {
                    return []
                }
                return part[...]
            }
            if query == sample { #expect(parts.allSatisfy { $0.count < 300 }) }
            var (merge, reply) = (SearchMerge(command.id, arguments, parts: parts), KVReply?.none)
            while reply == nil {
                var steps = 1
                (reply, sliceCount) = (merge.proceed(&steps), sliceCount + 1)
            }
            #expect(reply == whole.store.answer(command), "\(command)")
        }
        #expect(sliceCount > 20 * queries.count)
    }
}
