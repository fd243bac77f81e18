// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import SwiftRaftLua
import Testing

@testable import KVStateMachine

/// A random query, and what it means for a document. It shares no code with the index.
private struct ModelQuery {
    typealias Document = [String: String]

    let text: String
    let matches: (Document) -> Bool

    static let words = ["fox", "foxes", "dog", "run", "running", "runner", "the", "cat"]
    static let tags = ["a", "ab", "abc", "b", "c"]
    private static let stems = ["foxes": "fox", "running": "run"]

    static func draw(_ random: inout SplitMix64, depth: Int = 3) -> ModelQuery {
        func pick(_ items: [String]) -> String { items.randomElement(using: &random) ?? "" }
        func wordsOf(_ document: Document) -> [String] {
            (document["t"] ?? "").split(separator: ",").map(String.init).filter { $0 != "the" }
        }
        func tagsOf(_ document: Document) -> [Substring] {
            (document["g"] ?? "").split(separator: ",")
        }
        let searched = words.filter { $0 != "the" }
        let (word, next, tag, other) = (pick(searched), pick(searched), pick(tags), pick(tags))
        let low = Int.random(in: -3...12, using: &random)
        let high = low + Int.random(in: 0...6, using: &random)
        switch Int.random(in: 0..<(depth > 0 ? 14 : 9), using: &random) {
        case 0:
            return ModelQuery(text: word) {
                wordsOf($0).contains { stems[$0] ?? $0 == stems[word] ?? word }
            }
        case 1:
            return ModelQuery(text: "@t:\(word.prefix(3))*") {
                wordsOf($0).contains { $0.hasPrefix(word.prefix(3)) }
            }
        case 2:
            return ModelQuery(text: "\"\(word) \(next)\"") {
                zip(wordsOf($0), wordsOf($0).dropFirst()).contains { $0 == (word, next) }
            }
        case 3:
            return ModelQuery(text: "@g:{\(tag)|\(other)}") {
                tagsOf($0).contains { $0 == tag || $0 == other }
            }
        case 4:
            return ModelQuery(text: "@g:{*\(tag)}") { tagsOf($0).contains { $0.hasSuffix(tag) } }
        case 5, 6:
            return ModelQuery(text: "@n:[\(low) (\(high)]") {
                $0["n"].flatMap { Int($0) }.map((low..<high).contains) ?? false
            }
        case 7: return ModelQuery(text: "ismissing(@g)") { $0["g"] == nil }
        case 8: return ModelQuery(text: "*") { _ in true }
        case 9:
            let part = draw(&random, depth: depth - 1)
            return ModelQuery(text: "-(\(part.text))") { !part.matches($0) }
        case let kind:
            let (a, b) = (draw(&random, depth: depth - 1), draw(&random, depth: depth - 1))
            return kind < 12
                ? ModelQuery(text: "(\(a.text) \(b.text))") { a.matches($0) && b.matches($0) }
                : ModelQuery(text: "(\(a.text) | \(b.text))") { a.matches($0) || b.matches($0) }
        }
    }
}

/// Three stores apply one log: at once, in slices with restarts, and with cold values.
private final class Members {
    let whole = StoreBench()
    var sliced = StoreBench()
    let cold = StoreBench(on: ValueDisk())

    @discardableResult
    func apply(_ words: [String]) throws -> KVReply {
        let command = try KVCommand(words.map(\.bytes))
        let reply = whole.apply(command)
        cold.settle()
        let others = [sliced.apply(command, steps: 2), cold.apply(command, steps: 5)]
        try #require(others == [reply, reply], "\(words)")
        try #require([sliced.stateHash, cold.stateHash] == [whole.stateHash, whole.stateHash])
        return reply
    }

    func pass(_ milliseconds: Int64) {
        for bench in [whole, sliced, cold] { bench.pass(milliseconds) }
    }

    func restart() throws {
        sliced = try StoreBench(restoring: sliced.captured)
        sliced.index = whole.index
    }

    /// What `KEYS` and `HGETALL` find.
    func scan() throws -> [String: ModelQuery.Document] {
        var documents: [String: ModelQuery.Document] = [:]
        for key in Self.texts(whole.store.answer(try KVCommand("KEYS", "d:*"))) {
            let fields = Self.texts(whole.store.answer(try KVCommand("HGETALL", key)))
            let pairs = stride(from: 0, to: fields.count, by: 2).map {
                (fields[$0], fields[$0 + 1])
            }
            let document = Dictionary(uniqueKeysWithValues: pairs)
            if !fields.isEmpty, document["n"] != "x" { documents[key] = document }
        }
        return documents
    }

    static func texts(_ reply: KVReply) -> [String] {
        if case .error = reply { return [] }
        return StoreBench.show(reply).dropFirst().dropLast().split(separator: " ").map(String.init)
    }
}

@Suite struct `Every query` {
    private static func write(_ random: inout SplitMix64, _ members: Members) -> String {
        func pick(_ items: [String], _ count: Int = 1) -> String {
            (0..<count).map { _ in items.randomElement(using: &random) ?? "" }.joined(
                separator: ",")
        }
        func number(_ range: ClosedRange<Int>) -> Int { Int.random(in: range, using: &random) }
        let (key, other) = ("d:\(number(0...24))", pick(["d:", "d:", "e:"]) + "\(number(0...24))")
        let field = pick(["t", "g", "n"])
        switch number(0...23) {
        case 0: return "DEL \(key)"
        case 1: return "HDEL \(key) \(field)"
        case 2: return "PEXPIRE \(key) \(number(1...40))"
        case 3, 4: return "HPEXPIRE \(key) \(number(1...40)) FIELDS 1 \(field)"
        case 5: return "RENAME \(key) \(other)"
        case 6 where key != other: return "COPY \(other) \(key) REPLACE"
        case 7: return pick(["SET \(key) string", "MOVE \(key) 1", "HSET \(key) n x"])
        case 8: return "EVAL redis.call('HINCRBY',KEYS[1],'n',1) 1 \(key)"
        case 9:
            let revision = key.bytes.withUnsafeBytes { members.whole.store.revision(of: $0) }
            return "KV.EVICT ANY 0 \(key) \(revision)"
        case 10 where number(0...9) == 0: return "SWAPDB 0 1"
        case 11, 12: return "HSET \(key) n \(number(-3...15))"
        default:
            return "HSET \(key) t \(pick(ModelQuery.words, number(1...6))) "
                + "g \(pick(ModelQuery.tags, number(1...3))) n \(number(-3...15))"
        }
    }

    @Test(.slow, arguments: 1...UInt64(testSize(quick: 3, full: 60)))
    func `equals a full scan, and has the same reply and cost on every member`(seed: UInt64) throws
    {
        var random = SplitMix64(seed: seed)
        let members = Members()
        let create = "FT.CREATE i PREFIX 1 d: SCHEMA t TEXT g TAG INDEXMISSING n NUMERIC"
        var matchCount = 0
        for round in 0..<220 {
            try members.apply(Self.write(&random, members).split(separator: " ").map(String.init))
            members.pass(Int64.random(in: 0...3, using: &random))
            if round == 20 { try members.apply(create.split(separator: " ").map(String.init)) }
            if round % 30 == 29 { try members.restart() }
            guard round >= 20 else { continue }
            let query = ModelQuery.draw(&random)
            let search = ["FT.SEARCH", "i", query.text, "DIALECT", "2"]
            let found = Members.texts(
                try members.apply(search + ["NOCONTENT", "LIMIT", "0", "99"]))
            let expected = try members.scan().filter { query.matches($0.value) }.keys.sorted()
            try #require(found.first == "\(expected.count)", "\(query.text) in round \(round)")
            try #require(found.dropFirst().sorted() == expected, "\(query.text) in round \(round)")
            matchCount += expected.count
            guard round % 4 == 0 else { continue }
            let options = round % 8 == 0 ? ["WITHSCORES"] : ["SORTBY", "g", "DESC"]
            try members.apply(["EVAL", "return redis.call(unpack(ARGV))", "0"] + search + options)
            let left = [members.whole, members.sliced, members.cold].map {
                $0.store.scripting.preparedMachine().lua.stepsLeft
            }
            try #require(Set(left).count == 1, "the steps of \(query.text)")
        }
        #expect(matchCount > 300)
        #expect(members.sliced.store.datasetBytes == members.whole.store.datasetBytes)
    }

    @Test(.slow) func `finds ranges among thousands of numbers that come and go`() throws {
        var random = SplitMix64(seed: 1)
        let kv = StoreBench()
        try kv.run("FT.CREATE i SCHEMA n NUMERIC")
        var numbers: [Int: Int] = [:]
        for round in 0..<4500 {
            let key = Int.random(in: 0..<1500, using: &random)
            // The index grows, and then shrinks, so that its chunks split and merge.
            numbers[key] = round < 2000 ? Int.random(in: -500...500, using: &random) : nil
            try kv.run(numbers[key].map { "HSET \(key) n \($0)" } ?? "DEL \(key)")
            guard round % 100 == 0 else { continue }
            let low = Int.random(in: -500...400, using: &random)
            let count = numbers.values.count { (low...low + 200).contains($0) }
            let found = try kv.show("FT.SEARCH i", "@n:[\(low) \(low + 200)]", "LIMIT", "0", "0")
            try #require(found == "(\(count))")
        }
    }
}
