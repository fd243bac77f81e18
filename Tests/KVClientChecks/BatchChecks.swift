// SPDX-License-Identifier: Apache-2.0

import KVClient

/// Pipelines and transactions.
struct BatchChecks {
    private let client: KVClient
    private let endpoints: [String]

    init(_ client: KVClient, _ endpoints: [String]) {
        self.client = client
        self.endpoints = endpoints
    }

    func run() async throws {
        try await eachCommandHasItsOwnResult()
        try await refusedBatchesDoNothing()
        try await aChangedKeyRepeatsTheClosure()
        try await unsafeUsesOfWatchAreRefused()
    }

    private func eachCommandHasItsOwnResult() async throws {
        let (set, wrong, value) = await client.pipeline(
            KV.set("a", to: "x"), KV.incr("a"), KV.get("a", as: String.self))
        expect(set, .success(true))
        await expectError("not an integer") { try wrong.get() }
        expect(value, .success("x"))
        let (failed, length) = try await client.transaction(KV.incr("a"), KV.append("y", to: "a"))
        await expectError("not an integer") { try failed.get() }
        expect(length, .success(2))
        let counts = await client.pipeline(all: (0..<500).map { _ in KV.incr("n") })
        expect(counts, (1...500).map { .success($0) })
        let custom = KV.custom("SETRANGE", key: "a", arguments: [2, "z"]).map { (reply: KV.Reply) in
            reply.integer
        }
        expect(try await client.transaction(all: [custom]), [.success(3)])
        expect(try await client.transaction(all: [KV.Command<Int>]()), [])
        expect(try await client.execute(KV.strlen("a"), timeout: .seconds(30)), 3)
    }

    private func refusedBatchesDoNothing() async throws {
        let write = KV.incr("untouched")
        await expectError("cannot encode") {
            try await client.pipeline(write, KV.set("b", to: Double.nan)).0.get()
        }
        await expectError("cannot encode") {
            try await client.transaction(write, KV.set("b", to: Double.nan))
        }
        await expectError("wrong number of arguments") {
            try await client.transaction(write, KV.del(keys: []))
        }
        await expectError("connection's state") {
            try await client.transaction(write, KV.custom("EXEC"))
        }
        expect(try await client.exists(keys: ["untouched"]), 0)
    }

    private func aChangedKeyRepeatsTheClosure() async throws {
        var seen: [Int] = []
        let result = try await client.transaction(watching: ["other", "w"]) { transaction in
            let value = try await client.get("w", as: Int.self) ?? 0
            seen.append(value)
            if value < 2 { try await client.incr("w") }
            return try await transaction.commit(KV.set("w", to: value * 10), KV.incr("commits")).1
        }
        expect(seen, [0, 1, 2])
        expect(result, .success(1))
        await expectError("a watched key has changed") {
            try await client.transaction(watching: ["w"], maximumAttempts: 2) { transaction in
                try await client.incr("w")
                return try await transaction.commit(all: [KV.incr("commits")])
            }
        }
        expect(try await client.mget(keys: ["w", "commits"]), ["22", "1"])
    }

    private func unsafeUsesOfWatchAreRefused() async throws {
        await expectError("only once") {
            try await client.transaction(watching: ["twice"]) { transaction in
                for _ in 0..<2 { try await transaction.commit(KV.incr("twice")) }
            }
        }
        expect(try await client.get("twice", as: Int.self), 1)
        var options = KVClient.Options()
        options.consistency = .stale
        let stale = try KVClient(endpoints: endpoints, options: options)
        await expectError("linearizable") { try await stale.transaction(watching: ["w"]) { _ in } }
        await expectError("linearizable") { try await stale.lock("w", ttl: .seconds(1)) }
        await stale.close()
    }
}
