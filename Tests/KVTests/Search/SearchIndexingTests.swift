// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import Testing

@testable import KVStateMachine
@testable import SwiftRaftSearch

struct SearchIndexingTests {
    private let kv = StoreBench()
    private let words = (0..<600).map { "w\($0)" }.joined(separator: ",")

    private func sliceCount(of line: String) throws -> Int {
        kv.index += 1
        let context = ApplyContext(
            index: LogIndex(kv.index), term: Term(1), now: kv.store.clusterTime,
            version: kv.version, steps: 16)
        var (reply, count) = (kv.store.begin(try KVCommand(line.words), context), 1)
        while reply == nil { (reply, count) = (kv.store.proceed(16), count + 1) }
        return count
    }

    private func contents(on bench: StoreBench) throws -> SearchIndex {
        try #require(bench.store.search.index(of: bench.store.search.catalog.definitions[0]))
            .contents
    }

    @Test func `a long text is indexed in slices, and only when it changes`() throws {
        try kv.run("FT.CREATE i SCHEMA t TEXT n NUMERIC")
        #expect(try sliceCount(of: "HSET d t \(words)") > 40)
        for line in ["EXPIRE d 100", "HINCRBY d other 1", "HINCRBY d n 7"] {
            #expect(try sliceCount(of: line) <= 2, "\(line)")
        }
        try kv.run("HSET d t \(words.dropLast())x")
        #expect(try kv.show("FT.SEARCH i", "w59x -w599 @n:[7 7]", "NOCONTENT") == "(1 d)")
    }

    @Test func `terms are freed when neither a document nor a query has them`() throws {
        for line in ["FT.CREATE i SCHEMA t TEXT", "HSET d t \(words)", "FT.INFO i"] {
            try kv.run(line)
        }
        var read = try kv.detach("FT.SEARCH i w*".words)
        try kv.run("DEL d")
        kv.finishBackgroundWork()
        #expect(try contents(on: kv).fields[0].vocabulary.order.count == 600)
        #expect(read != nil)
        read = nil
        kv.finishBackgroundWork()
        #expect(try contents(on: kv).fields[0].vocabulary.order.count == 0)
    }

    @Test func `an index keeps answering while it is built again for a new machine version`() throws
    {
        kv.version = StoreFeature.search.version
        try kv.run("FT.CREATE i SCHEMA t TEXT")
        for number in 0..<100 { try kv.run("HSET d:\(number) t VIỆT,tea") }
        kv.finishBackgroundWork()
        kv.version = StoreFeature.release4Search.version
        #expect(try kv.show("FT.SEARCH i việt LIMIT 0 0") == "(0)")
        var count = 100
        repeat {
            count += 1
            try kv.run("HSET d:\(count) t VIỆT,tea")
            #expect(try kv.show("FT.SEARCH i tea LIMIT 0 0") == "(\(count))")
            _ = kv.store.proceed(20)
        } while kv.store.hasLeftovers
        #expect(count > 103)
        #expect(try kv.show("FT.SEARCH i việt LIMIT 0 0") == "(\(count))")
    }

    @Test func `an idle member takes the new rules, but a script keeps those of its entry`() throws
    {
        kv.version = StoreFeature.search.version
        for line in ["FT.CREATE i SCHEMA t TEXT", "HSET d t VIỆT"] { try kv.run(line) }
        kv.store.report(activeVersion: StoreFeature.release4Search.version)
        kv.finishBackgroundWork()
        let query = "FT.SEARCH i việt NOCONTENT".words
        #expect(StoreBench.show(kv.store.answer(try KVCommand(query))) == "(1 d)")
        #expect(StoreBench.show(kv.apply(try SearchCorpus.script(query))) == "(0)")
    }

    @Test func `a script uses the rules of a new machine version at once`() throws {
        kv.version = StoreFeature.search.version
        for line in ["FT.CREATE i SCHEMA t TEXT", "HSET d t VIỆT"] { try kv.run(line) }
        let script = try SearchCorpus.script("FT.SEARCH i việt NOCONTENT".words)
        #expect(StoreBench.show(kv.apply(script)) == "(0)")
        kv.version = StoreFeature.release4Search.version
        #expect(StoreBench.show(kv.apply(script)) == "(1 d)")
    }

    @Test(arguments: [true, false])
    func `moved keys are indexed before the handover, and hidden until then`(isCompleted: Bool)
        throws
    {
        let (source, target) = (try GroupBench.owningAll(), try GroupBench.dataGroup(2))
        for bench in [target.leader, target.follower] {
            var catalog = IndexCatalog()
            try catalog.add(IndexDefinition("i SCHEMA t TEXT".words))
            bench.store.search.replaceCatalog(by: catalog, in: bench.store.databases.first)
        }
        for number in 0..<20 { try source.run("HSET {d}\(number) t tea,w\(number)") }
        let move = try MoveBench("d".slots, from: source, to: target)
        try move.finishPass()
        try source.run("DEL {d}0")
        try move.freeze()
        func count() throws -> String {
            let query = try KVCommand("FT.SEARCH i tea|-tea|w1 LIMIT 0 0".words)
            guard case .bytes(let part) = target.leader.store.answer(query) else { return "" }
            let arguments = query.withCall(at: 0) { $0.arguments.bytes }
            return StoreBench.show(SearchMerge.reply(to: query.id, arguments, from: [part[...]]))
        }
        let index = try contents(on: target.leader)
        #expect(index.documents.hidden.count >= 19)
        #expect(try count() == "(0)")
        try target.require(
            KVCommand(isCompleted ? MoveStep.own(id: 3, move.release()) : .discard(id: 3)))
        #expect(index.documentCount == 0, "the handover does not wait for the index")
        #expect(try count() == (isCompleted ? "(19)" : "(0)"))
        target.leader.finishBackgroundWork()
        #expect(
            index.documents.hidden.count == 0 && index.fields[0].termCount == (isCompleted ? 20 : 0)
        )
    }

    @Test(.slow) func `postings equal a dictionary while their blocks split and merge`() {
        var (list, model, random) = (PostingList(), [Int: Int](), SplitMix64(seed: 1))
        for round in 0..<24_000 {
            let number = Int.random(in: 0..<1200, using: &random)
            let frequency = round < 6000 ? [0, 1, 1, 2, 70_000][round % 5] : 0
            list.set(number * number / 9, frequency: frequency)
            model[number * number / 9] = frequency > 0 ? frequency : nil
            guard round % 200 == 0 else { continue }
            var (found, start) = ([Int: Int](), 0)
            while let block = list.block(reaching: start) {
                block.visit { found[$0] = $1 }
                start = Int(block.last) + 1
            }
            #expect(found == model)
        }
        #expect(list.isEmpty && list.blockCount == 1)
    }
}
