// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import Testing

@testable import KVStateMachine

@Suite("Moving a large collection")
struct CollectionMoveTests {
    /// How to add the element with a number, and how to remove or change a few.
    struct Kind: CustomTestStringConvertible {
        let testDescription: String
        let add: @Sendable (Int) -> String
        let change: @Sendable (Int) -> String
    }

    private static let text = String(repeating: "x", count: 200)
    static let kinds = [
        Kind(testDescription: "list") {
            "RPUSH k \($0)\(text)"
        } change: {
            $0 % 2 == 0 ? "LPOP k 15" : "LSET k \($0 * 37 % 400) changed"
        },
        Kind(testDescription: "set") {
            "SADD k \($0)\(text)"
        } change: {
            "SREM k \($0)\(text)"
        },
        Kind(testDescription: "hash") {
            "HSET k \($0) \(text)"
        } change: {
            "HDEL k \($0)"
        },
        Kind(testDescription: "sorted set") {
            "ZADD k \($0) \($0)\(text)"
        } change: {
            "ZADD k \($0 * 331 % 900) \($0)\(text)"
        },
        Kind(testDescription: "stream") {
            "XADD k \($0 + 1)-0 f \(text)"
        } change: {
            $0 == 0 ? "XGROUP CREATE k g 0" : "XREADGROUP GROUP g c COUNT 3 STREAMS k >"
        },
    ]

    private func start(_ kind: Kind) throws -> MoveBench {
        let source = try GroupBench.directory()
        for number in 0..<800 { try source.run(kind.add(number)) }
        let move = try MoveBench(from: source, to: try .dataGroup(1))
        move.chunkBytes = 20_000
        // Each bench's clock counts its own entries.
        move.target.leader.now = source.leader.now
        return move
    }

    @Test(arguments: quickSample(kinds))
    func `stages it in pieces, and then sends only the pages that have changed`(kind: Kind) throws {
        let move = try start(kind)
        move.target.disturbance = .restore
        // The index of a sorted set is staged as a second key, until it is complete.
        try move.finishPass { #expect(1...2 ~= move.target.stagedCount) }
        #expect(move.target.stagedCount == 1)
        #expect(move.export.passBytes > 160_000)
        for round in 0..<3 {
            try move.source.run(kind.add(800 + round))
            for number in 2 * round...2 * round + 1 { try move.source.run(kind.change(number)) }
            if round == 1 { try move.source.run("EXPIRE k 1000") }
            move.export.beginPass(isFinal: false)
            try move.finishPass()
            #expect(1..<20_000 ~= move.export.passBytes)
        }
        try move.source.run("PERSIST k")
        let expected = move.source.contents()
        try move.finish()
        #expect(move.target.contents() == expected)
        move.target.check()
    }

    @Test func `a target that is behind keeps the idle time of a pending entry`() throws {
        let source = try GroupBench.directory()
        source.leader.now += 3_600_000
        for command in [
            "XADD k 1-0 f v", "XGROUP CREATE k g 0", "XREADGROUP GROUP g c STREAMS k >",
        ] {
            try source.run(command)
        }
        source.leader.now += 5000
        let move = try MoveBench(from: source, to: try .dataGroup(1))
        try move.finish()
        #expect(try move.target.run("XCLAIM k g other 6000 1-0 JUSTID") == .array([]))
        #expect(try move.target.run("XCLAIM k g other 5000 1-0 JUSTID") != .array([]))
    }

    @Test(.slow, arguments: ["LTRIM k 700 -1", "LTRIM k 0 0", "DEL k", "SET k short"])
    func `starts again if little of it is left`(command: String) throws {
        let move = try start(Self.kinds[0])
        try move.finishPass()
        try move.source.run(command)
        let expected = move.source.contents()
        try move.finish()
        #expect(move.target.contents() == expected)
    }
}
