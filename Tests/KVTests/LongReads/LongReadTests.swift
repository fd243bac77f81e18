// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import RESP
import Testing

@testable import KVGateway
@testable import Raft

struct `Long reads beside writes` {
    private static let names: [String] = LongReadScene.names
    private static let changes: [String] =
        [
            "SREM large \(names[90])", "SADD large new", "DEL small", "LSET list 95 new",
            "SET one other", "JSON.SET json $[290] 7", "SET late 1",
        ] + names[80...].flatMap { ["DEL d:\($0)", "HSET d:new\($0) n 1"] }
        + names[70..<90].map { "HSET d:\($0) n 0 g 9" }

    @Test(arguments: [
        ["KEYS d:*"], ["SUNION large small"], ["ZUNION 2 large small WITHSCORES"],
        ["SINTERCARD 2 large large"], ["SORT_RO list ALPHA"], ["LPOS list \(names[95])"],
        ["SORT_RO list BY d:*->n GET d:*->g"], ["LCS one two"], ["JSON.GET json $..*"],
        ["EXISTS " + String(repeating: "one ", count: 800) + "small small late"],
        ["MULTI", "SUNION large small", "GET one", "LRANGE list 0 -1", "EXEC"],
    ])
    func `answer from the state in which they began`(lines: [String]) {
        let scene: LongReadScene = LongReadScene()
        let text: String = Self.names[..<6].joined()
        let numbers: String = (0..<300).map { "[\($0)]" }.joined(separator: ",")
        scene.write(["MSET one \(text) two 1\(text)", "JSON.SET json $ [\(numbers)]"])
        for line in lines { scene.reader.ask(line) }
        let expected: String = scene.reader.call()
        scene.begin(lines)
        scene.write(Self.changes)
        let found: String = scene.reader.call()
        if lines[0].hasPrefix("KEYS") {
            #expect(found.split(separator: "|").sorted() == expected.split(separator: "|").sorted())
        } else {
            #expect(found == expected)
        }
        #expect(scene.harness.isIdle && !found.hasPrefix("-"))
        scene.harness.node.applier.machine._checkInvariants()
    }

    @Test func `encode a large collection while it is changed and flushed`() {
        let scene: LongReadScene = LongReadScene { $0.longReads.sliceSteps = 64 }
        scene.write(["RPUSH long" + String(repeating: " a", count: 17_000)])
        scene.begin(["LRANGE long 0 -1"])
        scene.write(["LSET long -1 b", "FLUSHALL"])
        scene.harness.run()
        #expect(
            scene.reader.received == "*17000\r\n" + String(repeating: "$1\r\na\r\n", count: 17_000))
    }

    @Test(arguments: ["KEYS d:*", "SORT_RO list BY d:*->n GET d:*->g"])
    func `see keys that expire meanwhile`(line: String) {
        let scene: LongReadScene = LongReadScene()
        scene.write(Self.names.map { "PEXPIRE d:\($0) 50" })
        scene.begin([line])
        scene.harness.tick(milliseconds: 100)
        let found: String = scene.reader.call()
        #expect(found.hasPrefix("*100|") && !found.contains("$-1"))
    }

    @Test func `keep the order of a connection when they start again`() {
        let scene: LongReadScene = LongReadScene()
        scene.begin(["KEYS *", "EXISTS list"])
        scene.write(["FLUSHALL"])
        #expect(scene.reader.call() == "*0|:0")
    }

    @Test func `end although their state is always replaced`() {
        let scene: LongReadScene = LongReadScene()
        scene.begin(["KEYS list"])
        for _ in 0..<8 {
            scene.write(["SWAPDB 0 1", "SWAPDB 0 1"])
            scene.step()
        }
        #expect(scene.reader.answer == "*1|$4|list")
    }

    @Test func `take turns, so a shorter one ends first`() {
        let scene: LongReadScene = LongReadScene()
        let other: GatewayHarness.Client = scene.harness.connect()
        scene.begin(["SUNION large large"])
        scene.begin(["SINTERCARD 2 small small"], on: other)
        for _ in 0..<20 { scene.step() }
        #expect(other.answer == ":2" && scene.reader.answer == "")
    }

    @Test(arguments: [true, false])
    func `wait at the limits on their number and memory`(limitsCount: Bool) {
        let scene: LongReadScene = LongReadScene {
            if limitsCount { $0.longReads.maximumCount = 1 } else { $0.clientMemory = 3000 }
        }
        let other: GatewayHarness.Client = scene.harness.connect()
        scene.begin(["SINTERCARD 2 large large"])
        scene.begin(["SINTERCARD 2 large large"], on: other)
        scene.write(["SADD large new"])
        #expect(scene.reader.call() == ":100" && other.answer == ":101")
    }

    @Test(arguments: [
        "SUNION large small", "ZINTERCARD 2 large large", "SORT_RO list ALPHA",
        "GEOSEARCH geo FROMMEMBER a BYRADIUS 1 m", "BF.MEXISTS bloom a b c",
    ])
    func `are not needed while the spare steps of a batch last`(line: String) {
        let scene: LongReadScene = LongReadScene { $0.longReads.spareSteps = 2000 }
        scene.write(["GEOADD geo 1 1 a 1 1 b", "BF.MADD bloom a b c"])
        let expected: String = scene.writer.call(line)
        scene.reader.ask(line)
        scene.step()
        #expect(scene.reader.answer == expected)
        scene.begin(Array(repeating: line, count: 250))
        scene.harness.run()
        #expect(
            scene.reader.answer == Array(repeating: expected, count: 250).joined(separator: "|"))
    }

    @Test func `end when their client leaves`() {
        let scene: LongReadScene = LongReadScene()
        scene.begin(["SUNION large small"])
        scene.reader.hangUp()
        scene.step()
        #expect(
            scene.harness.node.reads.isEmpty && scene.harness.backEnd.longReads.nextCheck == .max)
    }

    @Test(arguments: [
        ["FT.SEARCH i *"], ["KEYS *"], ["LCS a b"], ["JSON.GET json $..a"],
        ["MULTI", "PING", "FT.AGGREGATE i *", "EXEC"],
    ])
    func `never enter the log`(lines: [String]) {
        let harness: GatewayHarness = GatewayHarness()
        let client: GatewayHarness.Client = harness.connect()
        for line in lines + ["SET a 1"] + lines + ["SET b 1"] { client.ask(line) }
        var count: Int = 0
        for _ in 0..<8 {
            harness.turn()
            while !harness.node.reads.isEmpty { harness.confirm() }
            count += harness.node.writes.reduce(0) { $0 + $1.batch.count }
            while !harness.node.writes.isEmpty { harness.commit() }
        }
        #expect(count == 2 && harness.isIdle)
    }

    @Test(arguments: [ProtocolVersion.resp2, .resp3])
    func `encode an owned reply in slices as in one piece`(version: ProtocolVersion) {
        let row: KVReply = .grouped([.bytes([97]), .double(1.5), .bytes([98]), .null], .pairs)
        let rows: [KVReply] = Array(repeating: row, count: 20)
        let reply: KVReply = .array([
            .grouped([.array(rows), .grouped(rows, .map), .null], .keyed), .ok,
        ])
        var (whole, sliceCount, isDone): ([UInt8], Int, Bool) = ([], 0, false)
        ReplyWriter(version: version).append(reply, to: &whole)
        let encoder: ReplyEncoder = ReplyEncoder(reply, ReplyWriter(version: version))
        while !isDone {
            var steps: Int = 1
            (isDone, sliceCount) = (encoder.encode(&steps), sliceCount + 1)
        }
        #expect(encoder.bytes == whole && sliceCount > 10)
    }
}
