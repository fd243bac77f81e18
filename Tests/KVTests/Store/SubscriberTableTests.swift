// SPDX-License-Identifier: Apache-2.0

import Raft
import Testing

@testable import KVStateMachine

@Suite struct `The logged subscriber counts` {
    private let kv: StoreBench = StoreBench()

    /// - Returns: The number of commands that it took.
    @discardableResult
    private func log(_ counts: SubscriberCounts, of number: UInt64) throws -> Int {
        let member: MemberID = try #require(MemberID(number))
        var (table, commands): (SubscriberTable, Int) = (kv.store.subscribers, 0)
        while let command = table.advance(member, to: counts) {
            #expect(kv.apply(command) == .ok)
            commands += 1
            try #require(commands < 100)
        }
        return commands
    }

    private func call(_ line: String, on bench: StoreBench? = nil) throws -> KVReply {
        let start: [String] = ["EVAL", "return redis.call(unpack(ARGV))", "0"]
        return (bench ?? kv).apply(try KVCommand(start.map(\.bytes) + line.words))
    }

    init() throws {
        var counts: SubscriberCounts = SubscriberCounts()
        counts.set(1, of: "news".bytes, .channel)
        counts.set(10, of: "ne*".bytes, .pattern)
        try log(counts, of: 1)
        counts.set(100, of: "*s".bytes, .pattern)
        counts.set(1000, of: "news".bytes, .shardChannel)
        try log(counts, of: 2)
    }

    @Test func `give a script the receivers on all members`() throws {
        #expect(try call("PUBLISH news x") == .integer(122))
        #expect(try call("PUBLISH ne x") == .integer(20))
        #expect(try call("PUBLISH other x") == .integer(0))
        #expect(try call("SPUBLISH news x") == .integer(1000))
    }

    @Test func `answer PUBSUB in a script`() throws {
        #expect(try call("PUBSUB NUMSUB news") == .array([.text("news"), .integer(2)]))
        #expect(try call("PUBSUB NUMPAT") == .integer(2))
        #expect(try call("PUBSUB CHANNELS n*") == .array([.text("news")]))
        #expect(try call("PUBSUB SHARDCHANNELS x*") == .array([]))
    }

    @Test func `are not used under earlier machine versions`() throws {
        kv.version = StoreFeature.release3Commands.version
        #expect(try call("PUBLISH news x") == .integer(0))
        #expect(try call("PUBSUB NUMPAT").text?.contains("not allowed") == true)
    }

    @Test func `survive a snapshot`() throws {
        let restored: StoreBench = try StoreBench(restoring: kv.captured)
        #expect(restored.captured == kv.captured)
        #expect(try call("PUBLISH news x", on: restored) == .integer(122))
    }

    @Test func `of the old primary end when a standby is promoted`() throws {
        let context: ApplyContext = ApplyContext(
            index: LogIndex(kv.index), term: Term(1), now: .zero, version: kv.version, steps: 1)
        kv.store.becomePrimary([], context)
        #expect(try call("PUBLISH news x") == .integer(0))
    }

    @Test func `follow many changes in several commands`() throws {
        var random: SplitMix64 = SplitMix64(seed: 1)
        var counts: SubscriberCounts = SubscriberCounts()
        var model: [Int64] = Array(repeating: 0, count: 600)
        let prefix: String = String(repeating: "c", count: 200)
        for _ in 0..<3 {
            for index in model.indices {
                model[index] = Int64(random.next(below: 3))
                counts.set(Int(model[index]), of: "\(prefix)\(index)".bytes, .channel)
            }
            #expect(try log(counts, of: 3) > 1)
            let table: SubscriberTable = kv.store.subscribers
            let found: [Int64] = model.indices.map {
                Int64(table.receivers(of: "\(prefix)\($0)".bytes, isSharded: false))
            }
            #expect(found == model)
        }
    }

    @Test func `leave out the names beyond a member's limit`() {
        var counts: SubscriberCounts = SubscriberCounts()
        counts.set(1, of: Array(repeating: 0, count: 4097), .channel)
        #expect(counts.byteCount == 0)
        for number in 1000..<3100 {
            counts.set(1, of: "\(number)*".bytes + Array(repeating: 0, count: 4059), .pattern)
        }
        #expect(counts.byteCount == SubscriberCounts.maximumBytes)
    }

    @Test(arguments: ["0", "1 x", "1 x y"])
    func `are not changed by a malformed command`(arguments: String) throws {
        #expect(try kv.run("KV.SUBSCRIBERS \(arguments)") == .error(.syntax))
        #expect(try call("PUBLISH news x") == .integer(122))
    }
}
