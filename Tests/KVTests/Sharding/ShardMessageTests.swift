// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import KVStateMachine

/// `SPUBLISH` in transactions across groups, whose home has the key `a`.
struct ShardMessageTests {
    private let bench: TransactionBench

    init() throws {
        bench = try TransactionBench()
        for key in ["a", "b"] { bench[key].leader.store.news.isWatched = true }
    }

    private func messages(inGroupOf key: String) -> [String] {
        bench[key].leader.store.news.takeMessages().map { String(decoding: $0.text, as: UTF8.self) }
    }

    @Test(arguments: ["b", "undeclared{b}"])
    func `a script's messages appear once and in order in the group of their channel`(
        channel: String
    ) throws {
        let script: String =
            "redis.call('SPUBLISH', 'b', 1) redis.call('SPUBLISH', 'a', 2) redis.call('SPUBLISH', '\(channel)', 3) return redis.call('SPUBLISH', 'b', 4)"
        #expect(try bench.run(.script(script, keys: "a b")) == .integer(0))
        #expect(messages(inGroupOf: "a") == ["2"])
        #expect(messages(inGroupOf: "b") == ["1", "3", "4"])
    }

    @Test func `a message reaches its group if the channel has the name of a shipped key`() throws {
        try bench.run(.multi("SET a 1", "RENAME a b", "SPUBLISH b moved"))
        #expect(messages(inGroupOf: "a") == [])
        #expect(messages(inGroupOf: "b") == ["moved"])
    }

    @Test func `a script that is undone publishes nothing`() throws {
        try bench.run(.script("redis.call('SPUBLISH', 'b', 1) redis.call('GET', 'c')", keys: "a b"))
        #expect(messages(inGroupOf: "b") == [])
    }
}
