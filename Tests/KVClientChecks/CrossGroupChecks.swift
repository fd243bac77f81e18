// SPDX-License-Identifier: Apache-2.0

import KVClient

/// Calls with keys in several groups. With three groups, each has one of the tags `a`, `b` and `c`.
struct CrossGroupChecks {
    let client: KVClient

    func run() async throws {
        try await commandsAndScriptsUseAnyKeys()
        try await aWatchedKeyGuardsOtherGroups()
        try await popsWaitInSeveralGroups()
        try await aPipelineKeepsTheOrderOfEveryKey()
        try await aCommandOverTheLimitChangesNothing()
    }

    /// Counts in three groups until the key `stop` exists, while the test kills nodes.
    func transfer() async throws {
        var count: Int = 0
        while try await client.exists(keys: ["stop"]) == 0 {
            count += 1
            let results: [Result<Int, ClientError>] = try await client.transaction(
                all: ["{a}count", "{b}count", "{c}count"].map { KV.incr($0) })
            expect(try results.map { try $0.get() }, [count, count, count])
        }
    }

    private func commandsAndScriptsUseAnyKeys() async throws {
        try await client.mset(["a": 1, "b": 2])
        try await client.rename("a", to: "c")
        expect(try await client.mget(keys: ["a", "b", "c"]), [nil, "2", "1"])
        let add: String = "return redis.call('INCRBY', KEYS[1], redis.call('GET', KEYS[2]))"
        expect(try await client.eval(add, keys: ["b", "c"], as: Int.self), 3)
        expect(try await client.del(keys: ["a", "b", "c"]), 2)
    }

    private func aWatchedKeyGuardsOtherGroups() async throws {
        var attempts: Int = 0
        try await client.transaction(watching: ["a", "b"]) { transaction in
            attempts += 1
            if attempts == 1 { try await client.incr("a") }
            try await transaction.commit(KV.incr("c"), KV.incr("b"))
        }
        expect(attempts, 2)
        try await client.withLock("{a}lock") { lock in
            _ = try await lock.transaction(KV.incr("b"), KV.incr("c"))
        }
        expect(try await client.mget(keys: ["a", "b", "c"]), ["1", "2", "2"])
    }

    private func popsWaitInSeveralGroups() async throws {
        async let popped = client.blpop(keys: ["{a}list", "{b}list"], as: Int.self)
        async let moved = client.blmove("{c}list", to: "{b}list", as: Int.self)
        expect(
            try await client.blpop(keys: ["{a}no", "{b}no"], timeout: .milliseconds(200))?.key, nil)
        try await client.rpush("{c}list", elements: [7])
        expect(try await moved, 7)
        expect(try await popped?.element, 7)
        expect(try await client.exists(keys: ["{a}list", "{b}list", "{c}list"]), 0)
    }

    private func aPipelineKeepsTheOrderOfEveryKey() async throws {
        let results = await client.pipeline(
            KV.set("b", to: 1), KV.set("a", to: 10), KV.rename("a", to: "b"), KV.incr("b"),
            KV.mget(keys: ["a", "b"]), KV.incr("b"))
        expect(results.3, .success(11))
        expect(results.4, .success([nil, "11"]))
        expect(results.5, .success(12))
    }

    private func aCommandOverTheLimitChangesNothing() async throws {
        for _ in 0..<10 {
            try await client.rpush("{a}large", elements: [String(repeating: "x", count: 500_000)])
        }
        let alone: (any Error)? = await expectError("TOOLARGE") {
            try await client.rename("{a}large", to: "{b}large")
        }
        let together: (any Error)? = await expectError("TOOLARGE") {
            try await client.transaction(KV.incr("{c}large"), KV.rename("{a}large", to: "{b}large"))
        }
        for error in [alone, together] {
            expect((error as? ClientError)?.mayHaveTakenEffect, false)
        }
        expect(try await client.exists(keys: ["{b}large", "{c}large"]), 0)
    }
}
