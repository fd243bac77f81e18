// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import Testing

@testable import KVStateMachine

/// Draws commands about a few keys, whose collections grow for a while and then shrink.
private struct CollectionGenerator {
    var random: SplitMix64
    /// How many different members, fields and values there are.
    let names: UInt64
    private var isGrowing = true

    init(seed: UInt64, names: UInt64) {
        random = SplitMix64(seed: seed)
        self.names = names
    }

    mutating func below(_ bound: UInt64) -> Int { Int(random.next(below: bound)) }

    private mutating func name() -> [UInt8] {
        let number = below(names)
        // Of all lengths around those that matter: words, one byte and five for a length, pages.
        let length = [0, 0, 1, 3, 9, 30][number % 6] + (number % 97 == 0 ? 250 + number % 9 : 0)
        return "\(number)".bytes
            + [UInt8](repeating: 0x61, count: length + (number % 701 == 0 ? 3000 : 0))
    }

    private mutating func names(_ most: UInt64) -> [[UInt8]] {
        (0...below(most)).map { _ in name() }
    }

    private mutating func number() -> [UInt8] { "\(below(40) - 20)".bytes }

    /// A key, mostly of the type that a letter stands for.
    private mutating func key(_ letter: String) -> [UInt8] {
        "\(below(60) == 0 ? "hlsz".randomElement(using: &random).map(String.init) ?? "" : letter)\(below(3))"
            .bytes
    }

    mutating func command() -> [[UInt8]] {
        if below(600) == 0 { isGrowing.toggle() }
        return switch below(100) {
        case 0: ["DEL".bytes, key("hlsz".randomElement(using: &random).map(String.init) ?? "h")]
        case 1: ["RENAME".bytes, key("s"), "s9".bytes]
        case 2: ["COPY".bytes, key("z"), "z9".bytes, "REPLACE".bytes]
        case 3: ["COPY".bytes, key("l"), "l9".bytes, "REPLACE".bytes]
        case 4..<25: hash()
        case 25..<50: set()
        case 50..<75: list()
        default: sortedSet()
        }
    }

    private mutating func hash() -> [[UInt8]] {
        let key = key("h")
        switch below(10) {
        case 0: return ["HGETALL".bytes, key]
        case 1: return ["HGET".bytes, key, name()]
        case 2: return ["HLEN".bytes, key]
        case 3: return ["HINCRBY".bytes, key, "n\(below(40))".bytes, number()]
        default:
            return isGrowing
                ? ["HSET".bytes, key] + names(20).flatMap { [$0, name()] }
                : ["HDEL".bytes, key] + names(30)
        }
    }

    private mutating func set() -> [[UInt8]] {
        let key = key("s")
        switch below(12) {
        case 0: return ["SMEMBERS".bytes, key]
        case 1: return ["SISMEMBER".bytes, key, name()]
        case 2: return ["SCARD".bytes, key]
        case 3: return ["SMOVE".bytes, key, self.key("s"), name()]
        case 4:
            let name = ["SINTERSTORE", "SUNIONSTORE", "SDIFFSTORE"][below(3)]
            return [name.bytes, "s8".bytes, key, self.key("s")]
        default: return [(isGrowing ? "SADD" : "SREM").bytes, key] + names(30)
        }
    }

    private mutating func list() -> [[UInt8]] {
        let key = key("l")
        switch below(24) {
        case 0: return ["LRANGE".bytes, key, number(), number()]
        case 1: return ["LRANGE".bytes, key, "0".bytes, "-1".bytes]
        case 2: return ["LINDEX".bytes, key, number()]
        case 3: return ["LSET".bytes, key, number(), name()]
        case 4: return ["LREM".bytes, key, "\(below(5) - 2)".bytes, name()]
        case 5: return ["LINSERT".bytes, key, ["BEFORE", "AFTER"][below(2)].bytes, name(), name()]
        case 6: return ["RPOPLPUSH".bytes, key, self.key("l")]
        case 7: return ["LLEN".bytes, key]
        case 8 where !isGrowing:
            return ["LTRIM".bytes, key, "\(below(9))".bytes, "-\(1 + below(9))".bytes]
        case 9..<14: return [["LPOP", "RPOP"][below(2)].bytes, key]
        default:
            return isGrowing
                ? [["LPUSH", "RPUSH"][below(2)].bytes, key] + names(20)
                : ["LTRIM".bytes, key, "\(below(4))".bytes, "-\(1 + below(4))".bytes]
        }
    }

    private mutating func sortedSet() -> [[UInt8]] {
        let key = key("z")
        let scores = "WITHSCORES".bytes
        switch below(20) {
        case 0: return ["ZRANGE".bytes, key, number(), number(), scores]
        case 1: return ["ZREVRANGE".bytes, key, "0".bytes, "-1".bytes, scores]
        case 2: return ["ZRANGEBYSCORE".bytes, key, number(), number(), scores]
        case 3: return ["ZRANK".bytes, key, name()]
        case 4: return ["ZSCORE".bytes, key, name()]
        case 5: return ["ZINCRBY".bytes, key, number(), name()]
        case 6: return ["ZPOPMIN".bytes, key, "\(below(5))".bytes]
        case 7: return ["ZUNIONSTORE".bytes, "z8".bytes, "2".bytes, key, self.key("z")]
        case 8 where !isGrowing: return ["ZREMRANGEBYSCORE".bytes, key, number(), number()]
        case 9 where !isGrowing: return ["ZREMRANGEBYRANK".bytes, key, number(), number()]
        case 10: return ["ZCARD".bytes, key]
        default:
            return isGrowing
                ? ["ZADD".bytes, key] + names(20).flatMap { ["\(below(30))".bytes, $0] }
                : ["ZREM".bytes, key] + names(30)
        }
    }
}

extension StoreBench {
    fileprivate func beginCapture() -> Bool { store.beginCapture() }
    fileprivate func writeCapture(_ steps: Int, to writer: inout ByteWriter) -> CaptureProgress {
        store.writeCapture(steps, to: &writer)
    }
    fileprivate func endCapture() { store.endCapture() }
    fileprivate var hasLeftovers: Bool { store.hasLeftovers }

    /// Carries a command out in parts.
    fileprivate func apply(_ command: KVCommand, steps: Int) -> KVReply {
        index += 1
        let context = ApplyContext(
            index: LogIndex(index), term: Term(1), now: ClusterTime(milliseconds: now),
            steps: steps)
        var reply = store.begin(command, context)
        while reply == nil { reply = store.proceed(steps) }
        return reply ?? .null
    }
}

@Suite struct `Collections beside plain arrays and dictionaries` {
    private final class Run {
        var kv = StoreBench()
        var model = CollectionModel()
        var generator: CollectionGenerator

        init(seed: UInt64, names: UInt64) {
            generator = CollectionGenerator(seed: seed, names: names)
        }

        /// - Returns: What was answered differently, if anything.
        func step() throws -> String? {
            let words = generator.command()
            let command = try KVCommand(words)
            let reply =
                generator.below(4) == 0
                ? kv.apply(command, steps: 1 + generator.below(9)) : kv.apply(command)
            let expected = model.run(words)
            guard reply.sorted != expected.sorted else { return nil }
            return "\(command): \(reply.sorted), not \(expected.sorted)"
        }
    }

    @Test(.slow, arguments: [(20, 1), (300, 2), (3000, 3), (20_000, 4)] as [(UInt64, UInt64)])
    func `random commands answer alike, in parts or not`(names: UInt64, seed: UInt64) throws {
        let run = Run(seed: seed, names: names)
        for step in 0..<testSize(quick: 1500, full: 6000) {
            if let difference = try run.step() {
                Issue.record("step \(step): \(difference)")
                return
            }
            if step % 600 == 599 { run.kv.store._checkInvariants() }
            if step % 1500 == 1499 {
                let bytes = run.kv.captured
                let restored = try StoreBench(restoring: bytes)
                restored.store._checkInvariants()
                #expect(restored.captured == bytes)
                #expect(restored.store.stateHash == run.kv.store.stateHash)
                #expect(restored.store.datasetBytes == run.kv.store.datasetBytes)
                restored.index = run.kv.index
                run.kv = restored
            }
        }
        while run.kv.hasLeftovers { _ = run.kv.store.proceed(100) }
        run.kv.store._checkInvariants()
    }

    @Test(.slow, arguments: testSize(quick: 1...1, full: 1...4) as ClosedRange<UInt64>)
    func `captures in parts are what they were when they began`(seed: UInt64) throws {
        let run = Run(seed: seed, names: 6000)
        for round in 0..<testSize(quick: 3, full: 6) {
            for _ in 0..<1000 { #expect(try run.step() == nil) }
            while run.kv.hasLeftovers { _ = run.kv.store.proceed(100) }
            let before = run.kv.captured
            #expect(run.kv.beginCapture())
            var writer = ByteWriter()
            let steps = [1, 5, 40][round % 3]
            var progress = CaptureProgress.more
            while progress == .more {
                progress = run.kv.writeCapture(steps, to: &writer)
                for _ in 0..<run.generator.below(4) { #expect(try run.step() == nil) }
            }
            #expect(progress == .done)
            #expect(writer.bytes == before)
            run.kv.endCapture()
            run.kv.store._checkInvariants()
        }
    }
}

@Suite struct `A large sorted set that nobody else has` {
    @Test func `gives members up without a copy of any node`() {
        let tree = PackedTree(.sortedSet, in: SlabAllocator())
        for number in 0..<5000 {
            "member \(number)".bytes.withUnsafeBytes {
                tree.setScore(of: ByteView($0), from: nil, to: Double(number))
            }
        }
        _ = tree.takeCopiedBytes()
        for _ in 0..<100 {
            tree.removeMembers(0..<2)
            tree.removeMember(at: 0) { _ in }
        }
        #expect(tree.takeCopiedBytes() == 0)
    }
}

@Suite struct `A list of many short elements` {
    @Test(.slow) func `gives them up one by one, at its ends and between, and a copy keeps them`() {
        var random = SplitMix64(seed: 1)
        let tree = PackedTree(.list, in: SlabAllocator())
        // Some have a page of their own.
        var model = (0..<12_000).map {
            "\($0)".bytes + repeatElement(0, count: $0 % 999 == 0 ? 2000 : 0)
        }
        for value in model { value.withUnsafeBytes { tree.append(ByteView($0)) } }
        let (copy, digest) = (PackedTree(sharing: tree), tree.digest)
        while !model.isEmpty {
            let anywhere = Int(random.next(below: UInt64(model.count)))
            let place = [0, model.count - 1, model.count - 1, anywhere][Int(random.next(below: 4))]
            #expect(tree.takeName(at: place) == model.remove(at: place))
            if model.count % 500 == 0 { #expect(tree.elements.recount == tree.root.extent) }
        }
        #expect(tree.isEmpty)
        #expect(copy.elements.recount.digest(.list) == digest)
    }

    @Test(.slow) func `joins no page that a copy has`() {
        var random = SplitMix64(seed: 1)
        let tree = PackedTree(.list, in: SlabAllocator())
        for number in 0..<3000 { "\(number)".bytes.withUnsafeBytes { tree.append(ByteView($0)) } }
        while !tree.isEmpty {
            let copy = PackedTree(sharing: tree)
            tree.remove(at: Int(random.next(below: UInt64(tree.count))))
            #expect(copy.root.branches.allSatisfy { $0.node.extent == $0.extent })
        }
    }
}
