// SPDX-License-Identifier: Apache-2.0

import Foundation
import Fuzzing
import Raft
import Testing

@testable import KVStateMachine

extension KVReply {
    fileprivate var items: [KVReply] {
        switch self {
        case .array(let items), .grouped(let items, _): items
        default: []
        }
    }

    /// The value of a field of a map.
    fileprivate subscript(field: String) -> KVReply {
        items.firstIndex(of: .text(field)).map { items[$0 + 1] } ?? .noArray
    }
}

@Suite struct `From machine version 9 on` {
    private let kv = StoreBench()

    private func fillStream(_ count: Int, value: [UInt8] = [1]) throws {
        try kv.run("XGROUP CREATE s g 0 MKSTREAM")
        for id in 1...count { try kv.run("XADD s \(id) f", value) }
    }

    private func progress() throws -> [KVReply] {
        let group = try #require(try kv.ask("XINFO GROUPS s").items.first)
        return [group["entries-read"], group["lag"]]
    }

    /// The expected numbers are those of Redis 8.8.
    @Test func `a group's lag leaves out entries that were trimmed before it read them`() throws {
        try fillStream(5)
        try kv.run("XREADGROUP GROUP g c COUNT 1 STREAMS s >")
        try kv.run("XTRIM s MAXLEN 1")
        #expect(try progress() == [.integer(1), .integer(1)])
        try kv.run("XREADGROUP GROUP g c STREAMS s >")
        #expect(try progress() == [.integer(5), .integer(0)])
        try kv.run("XGROUP SETID s g 5 ENTRIESREAD 99")
        #expect(try progress() == [.integer(5), .integer(0)])
    }

    @Test(.slow) func `a group's progress is that of Redis after deleting, trimming and moving`()
        throws
    {
        let file = URL(filePath: #filePath).appending(path: "../../Logs/stream-lag.txt")
            .standardized
        let lines = String(decoding: try Data(contentsOf: file), as: UTF8.self).split(
            separator: "\n")
        for (number, line) in lines.enumerated().dropFirst() {
            let parts = line.split(separator: "|")
            try kv.run(String(parts[0]))
            guard parts.count > 1 else { continue }
            let expected = parts[1].split(separator: " ").map {
                Int64($0).map(KVReply.integer) ?? .null
            }
            try #require(try progress() == expected, "line \(number + 1): \(line)")
        }
    }

    @Test(.slow, arguments: [(8, 1000), (9, 1010)] as [(UInt32, Int)])
    func `stream replies are not cut off at 1,000 entries`(version: UInt32, count: Int) throws {
        kv.version = MachineVersion(version)
        try fillStream(1010)
        #expect(try kv.run("XREADGROUP GROUP g c STREAMS s >").items.last?.items.count == count)
        try kv.run("XREADGROUP GROUP g c STREAMS s >")
        #expect(try kv.run("XREADGROUP GROUP g c STREAMS s 0").items.last?.items.count == count)
        let full = try kv.run("XINFO STREAM s FULL COUNT 0")
        let group = try #require(full["groups"].items.first)
        let lists = [full["entries"], group["pending"], group["consumers"].items[0]["pending"]]
        #expect(lists.map(\.items.count) == [count, count, count])
    }

    @Test func `pending entries that do not fit a reply are refused, and nothing changes`() throws {
        try fillStream(1, value: [UInt8](repeating: 7, count: 1 << 20))
        try kv.run("XREADGROUP GROUP g a STREAMS s >")
        let before = try kv.run("XINFO GROUPS s")
        let often = { (word: String) in String(repeating: " " + word, count: 70) }
        for line in [
            "XCLAIM s g b 0\(often("1")) LASTID 9",
            "XREADGROUP GROUP g a STREAMS\(often("s"))\(often("0"))",
        ] {
            #expect(try kv.run(line) == .error(.replyTooLarge))
        }
        #expect(try kv.run("XINFO GROUPS s") == before)
        let pending = try kv.run("XPENDING s g - + 9").items
        #expect(pending == [.array([.text("1-0"), .text("a"), .integer(0), .integer(1)])])
        #expect(try kv.run("XCLAIM s g b 0" + String(repeating: " 1", count: 40)).items.count == 40)
    }

    @Test func `a consumer is deleted with its own pending entries, wherever they lie`() throws {
        try fillStream(300)
        try kv.run("XREADGROUP GROUP g a STREAMS s >")
        let ids = [1, 2, 3, 5, 7, 150, 151, 300]
        try kv.run("XCLAIM s g b 0 " + ids.map(String.init).joined(separator: " "))
        #expect(try kv.run("XGROUP DELCONSUMER s g b") == .integer(8))
        let left = try kv.run("XPENDING s g - + 999").items.map { $0.items[0] }
        #expect(left == (1...300).filter { !ids.contains($0) }.map { .text("\($0)-0") })
        kv.store._checkInvariants()
    }

    @Test func `the difference of a set and many small ones has the right members`() throws {
        try kv.run("ZADD z " + (0..<40).map { "\($0) m\($0)" }.joined(separator: " "))
        for number in 2..<40 { try kv.run("SADD s\(number) m\(number) other") }
        let others = (2..<40).map { "s\($0)" }.joined(separator: " ")
        #expect(
            try kv.ask("ZDIFF 40 z none \(others) WITHSCORES").items
                == [.text("m0"), .double(0), .text("m1"), .double(1)])
    }

    @Test func `inputs of more than 2 GiB together are refused`() throws {
        let long = [UInt8](repeating: 7, count: 1 << 20)
        try kv.run("SADD s", long)
        let often = String(repeating: " s", count: 2100)
        #expect(try kv.run("ZINTERSTORE t 2100\(often)") == .error(.inputsTooLarge))
        try kv.run("SET weight-a", long)
        try kv.run("RPUSH l" + String(repeating: " a", count: 2100))
        #expect(try kv.run("SORT l BY weight-* ALPHA") == .error(.inputsTooLarge))
    }

    @Test func `the stars of a pattern count as work`() {
        let stars = [UInt8](repeating: UInt8(ascii: "*"), count: 1000)
        var work = 0
        stars.withUnsafeBytes {
            let pattern = GlobPattern(ByteView($0)).charged(by: .current)
            _ = pattern.matches(ByteView($0)[0..<1], &work)
        }
        #expect(work >= 1000)
    }

    @Test func `an element is added beside a long one without copying that`() throws {
        try kv.run("RPUSH l", [UInt8](repeating: 7, count: 1 << 20))
        let push = try KVCommand("LPUSH", "l", "x")
        #expect(WorkProbe.measure { _ = kv.apply(push) } < 10_000)
        #expect(try kv.run("LINDEX l 0") == .text("x"))
        kv.store._checkInvariants()
    }

    @Test(arguments: [("SUNION", true), ("DEL", false)])
    func `a command that cannot pause between its arguments has a limit on their number`(
        name: String, isRefused: Bool
    ) throws {
        let id = try #require(CommandID(named: name.bytes))
        let count = KVStore.maximumUnslicedArguments + 2
        var writer = ByteWriter()
        let result = Result {
            try KVCommand.encode(id, count: count, extent: 4 * count, at: 0, to: &writer) { _ in
                UnsafeRawBufferPointer(start: nil, count: 0)
            }
        }
        #expect(((try? result.get()) == nil) == isRefused)
    }

    @Test(
        arguments: [
            (8, "TOOLARGE an answer may have 67108864 bytes"),
            (9, "TOOLARGE reply exceeds the limit of 67108864 bytes; request fewer elements"),
        ] as [(UInt32, String)])
    func `errors have new texts, and keep their old ones until then`(version: UInt32, text: String)
        throws
    {
        kv.version = MachineVersion(version)
        try kv.run("SET k", [UInt8](repeating: 7, count: 1 << 20))
        let line = "MGET" + String(repeating: " k", count: 70)
        let command = try KVCommand(line.words, database: 0)
        #expect(kv.apply(command).text == text)
        #expect(kv.apply(command, steps: 256).text == text)
        #expect(kv.apply(command, steps: 20).text == text)
        let make = `Transactions as commands of the store`.transaction(_:_:)
        #expect(kv.apply(try make([], ["SET a 1", line])).items.last?.text == text)
        let script = ["EVAL", "return redis.pcall(unpack(ARGV)).err", "0"].map(\.bytes)
        #expect(kv.apply(try KVCommand(script + line.words)) == .text(text))
    }
}
