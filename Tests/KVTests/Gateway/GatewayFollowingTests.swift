// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import KVStateMachine
import RESP
import Testing

@testable import KVGateway
@testable import Raft

@Suite struct `KV.WATCH` {
    let harness: GatewayHarness
    let client: GatewayHarness.Client

    init() {
        harness = GatewayHarness { $0.historyBytes = 4000 }
        client = harness.connect()
    }

    /// A client that watches, and believes what it is told.
    final class Watcher {
        let client: GatewayHarness.Client
        private let harness: GatewayHarness
        private var parser = ReplyParser()
        /// The revision that it was told last.
        private(set) var revision: String?
        private(set) var keys: [String: String] = [:]

        init(_ harness: GatewayHarness, _ options: String = "", database: Int = 0) {
            self.harness = harness
            client = harness.connect()
            if database > 0 { _ = client.call("SELECT \(database)") }
            client.ask("KV.WATCH \(options)")
            harness.run()
        }

        /// What it was told since it was last asked for: what of which key, and its value.
        func told() throws -> [String] {
            harness.run()
            parser.append(Array(client.received.utf8))
            var told: [String] = []
            while let value = try parser.next() {
                guard case .array(let words) = value, words.count == 6 else {
                    told.append(value.text ?? "\(value)")
                    continue
                }
                let (what, key) = (words[1].text ?? "", words[3].text)
                if what == "begin" { revision = nil }
                revision = words[2].text ?? revision
                switch what {
                case "begin": keys = [:]
                case "key", "set": keys[key ?? ""] = words[4].text
                case "deleted", "expired": keys[key ?? ""] = nil
                default: break
                }
                told.append([what, key, words[4].text].compactMap(\.self).joined(separator: " "))
            }
            return told
        }
    }

    @Test func `shows the keys as they are, and then what becomes of them`() throws {
        #expect(client.call("MSET a 1 b 2") == "+OK")
        let watcher = Watcher(harness)
        let picture = try watcher.told()
        #expect(picture.prefix(2) == ["OK", "begin"] && picture.last == "ready")
        #expect(watcher.keys == ["a": "1", "b": "2"])
        _ = client.call(
            "SET a 3", "INCR a", "APPEND b x", "EXPIRE b 10", "PERSIST b", "DEL a", "GETDEL b",
            "PSETEX c 50 1")
        harness.tick(milliseconds: 60)
        #expect(
            try watcher.told() == [
                "set a 3", "set a 4", "set b 2x", "set b 2x", "set b 2x", "deleted a", "deleted b",
                "set c 1", "expired c",
            ])
    }

    @Test func `tells nothing of commands that change nothing`() throws {
        _ = client.call("SET a x")
        let watcher = Watcher(harness, "SINCE NOW")
        #expect(try watcher.told() == ["OK", "ready"])
        _ = client.call(
            "SETNX a 1", "DEL b", "INCR a", "SET b 1 XX", "PERSIST a", "GET a", "EXPIRE b 1")
        #expect(try watcher.told() == [])
    }

    @Test func `tells of the keys with a prefix, of the client's database`() throws {
        let watcher = Watcher(harness, "PREFIX a: SINCE NOW")
        let other = Watcher(harness, "PREFIX a: SINCE NOW", database: 3)
        _ = client.call("MSET a:1 x b:1 y a: z", "MOVE a:1 3", "SELECT 3", "SET a:2 x EX 1")
        #expect(try watcher.told() == ["OK", "ready", "set a:1 x", "set a: z", "deleted a:1"])
        #expect(try other.told() == ["OK", "ready", "set a:1 x", "set a:2 x"])
        harness.tick(milliseconds: 1000)
        #expect(try other.told() == ["expired a:2"])
        _ = client.call("FLUSHDB", "SWAPDB 0 3")
        _ = try (watcher.told(), other.told())
        #expect(watcher.keys == [:] && other.keys == ["a:": "z"])
    }

    @Test func `goes on from a revision, in the middle of an entry too`() throws {
        let watcher = Watcher(harness, "SINCE NOW")
        _ = client.call("MSET a 1 b 1 c 1", "SET a 2")
        var revisions: [String?] = []
        harness.run()
        _ = try watcher.told()
        revisions.append(watcher.revision)
        _ = client.call("SET a 3")
        let later = Watcher(harness, "SINCE \(try #require(revisions[0]))")
        #expect(try later.told() == ["OK", "set a 3"])
        let index = try #require(UInt64(revisions[0]?.prefix { $0 != "." } ?? ""))
        let earlier = Watcher(harness, "SINCE \(index).1")
        #expect(try earlier.told() == ["OK", "set b 1", "set c 1", "set a 2", "set a 3"])
    }

    @Test(.slow) func `tells all that a very large command has changed, once and in order`() throws
    {
        let harness = GatewayHarness()
        let client = harness.connect()
        let watcher = Watcher(harness, "SINCE NOW")
        let count = 20_000
        _ = client.call("MULTI")
        for start in stride(from: 0, to: count, by: 1000) {
            let pairs = (start..<start + 1000).map { "key:\($0) \($0)" }
            _ = client.call("MSET " + pairs.joined(separator: " "))
        }
        _ = client.call("EXEC")
        let everything = (0..<count).map { "set key:\($0) \($0)" }
        let told = try watcher.told()
        #expect(told.count == count + 2 && told.dropFirst(2).elementsEqual(everything))
        let index = try #require(UInt64(watcher.revision?.prefix { $0 != "." } ?? ""))
        for known in [1, count / 2, count - 1] {
            let later = Watcher(harness, "SINCE \(index).\(known)")
            #expect(try later.told().dropFirst().elementsEqual(everything.dropFirst(known)))
        }
    }

    @Test func `who comes back too late is told so, and shown the keys as they are`() throws {
        let watcher = Watcher(harness, "SINCE NOW")
        _ = client.call("SET a 1")
        _ = try watcher.told()
        let revision = try #require(watcher.revision)
        for number in 0..<100 { _ = client.call("SET b \(number)") }
        for since in [revision, "1000000"] {
            let late = Watcher(harness, "SINCE \(since)")
            #expect(try late.told().prefix(2) == ["OK", "begin"])
            #expect(late.keys == ["a": "1", "b": "99"])
        }
        let message = client.call("KV.WATCH SINCE x")
        #expect(message.hasSuffix("': expected a revision from KV.WATCH, or NOW"))
    }

    @Test(arguments: [1, 1000])
    func `a member that goes on from another one's state shows it at once`(entries: Int) throws {
        let watcher = Watcher(harness, "SINCE NOW")
        _ = try watcher.told()
        var elsewhere = Applier<KVStore>(())
        swap(&elsewhere, &harness.node.applier)
        harness.backEnd.applied(harness.node.applier.machine, at: elsewhere.index + entries)
        #expect(try watcher.told() == ["begin", "ready"])
    }

    @Test func `a revision counts from before the first change on, in its own cluster alone`()
        throws
    {
        harness.changeStatus { $0.cluster = ClusterID(high: .max, low: 1) }
        let watcher = Watcher(harness, "SINCE NOW")
        _ = try watcher.told()
        let since = "SINCE \(try #require(watcher.revision))"
        _ = client.call("SET a 1")
        #expect(try Watcher(harness, since).told() == ["OK", "set a 1"])
        harness.changeStatus { $0.cluster = ClusterID(high: .max / 3, low: 1) }
        #expect(try Watcher(harness, since).told() == ["OK", "begin", "key a 1", "ready"])
    }

    @Test func `a client that takes its time costs next to nothing, and misses nothing that lasts`()
        throws
    {
        let watcher = Watcher(harness, "SINCE NOW")
        _ = try watcher.told()
        watcher.client.take(0)
        let text = String(repeating: "x", count: 1000)
        for number in 0..<300 { _ = client.call("SET k\(number % 7) \(number)\(text)") }
        #expect(harness.heldBytes < 100_000)
        watcher.client.take(nil)
        _ = try watcher.told()
        #expect(watcher.keys.count == 7 && watcher.keys["k5"] == "299\(text)")
        #expect(!watcher.client.isClosed)
    }

    @Test(arguments: quickSample(testSize(quick: 0..<4, full: 0..<20) as Range<UInt64>))
    func `whatever happens while the keys are shown, the client ends up with what there is`(
        seed: UInt64
    ) throws {
        var random = SplitMix64(seed: seed)
        for number in 0..<3000 { _ = client.call("SET key\(number) 0") }
        let watcher = Watcher(harness, "PREFIX key1")
        watcher.client.take(0)
        for number in 0..<400 {
            let key = "key1\(random.next(below: 300))"
            switch random.next(below: 8) {
            case 0: client.ask("DEL \(key)")
            case 1: client.ask("SET \(key) \(number) PX \(1 + random.next(below: 50))")
            default: client.ask("SET \(key) \(number)")
            }
            watcher.client.take(Int(random.next(below: 2000)))
            harness.turn()
            if !harness.writes.isEmpty, random.next(below: 2) == 0 { harness.commit() }
            if !harness.reads.isEmpty, random.next(below: 2) == 0 { harness.confirm() }
            if random.next(below: 10) == 0 { harness.tick(milliseconds: 20) }
        }
        watcher.client.takeAll(100)
        _ = try watcher.told()
        for number in 0..<3000 {
            let key = "key\(number)"
            let value = harness.node.applier.machine.answer(try KVCommand("GET", key))
            let known =
                key.hasPrefix("key1") ? watcher.keys[key].map { KVReply.text($0) } ?? .null : value
            #expect(value == known, "\(key)")
        }
    }
}
