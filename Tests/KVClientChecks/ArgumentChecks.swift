// SPDX-License-Identifier: Apache-2.0

import KVClient

/// No option or argument stops the program.
struct ArgumentChecks {
    let client: KVClient
    let endpoints: [String]

    /// Its seconds do not fit into 64 bits.
    private let huge = Duration.seconds(Int64.max) * 4

    func run() async throws {
        await invalidOptionsAreNamed()
        try await extremeValuesWork()
        await incompleteCommandsFail()
        theBuildingBlocksTakeAnyNumber()
    }

    private func invalidOptionsAreNamed() async {
        let changes: [(String, (inout KVClient.Options) -> Void)] = [
            ("window is 1024", { $0.window = 1024 }), ("window is 0", { $0.window = 0 }),
            ("connections is -1", { $0.connections = -1 }),
            ("maximumCalls is 0", { $0.maximumCalls = 0 }),
            ("sessionLifetime", { $0.sessionLifetime = huge }),
            ("rounds is 0", { $0.retries = RetryPolicy(rounds: 0) }),
            ("delays from -1", { $0.retries.baseDelayMilliseconds = -1 }),
        ]
        for (text, change) in changes {
            var options = KVClient.Options()
            change(&options)
            await expectError(text) { try KVClient(endpoints: endpoints, options: options) }
        }
    }

    private func extremeValuesWork() async throws {
        var options = KVClient.Options()
        (options.timeout, options.connectTimeout, options.patience) = (huge, huge, huge)
        (options.maximumCalls, options.retries.rounds) = (.max, .max)
        try await KVClient.with(endpoints: endpoints, options: options) { client in
            let news = try await client.subscribe(to: ["news"])
            try await client.withLock("lock", ttl: huge, wait: huge) { _ in
                expect(try await client.rpush("l", elements: [1, 2]), 2)
            }
            expect(try await client.blpop(keys: ["l"], timeout: huge)?.element, "1")
            expect(try await client.expire("l", after: huge * -1), true)
            expect(try await client.zrange("z", limit: Int.min..<Int.max), [])
            await expectError("expire time") { try await client.withLock("a", ttl: .zero) { _ in } }
            news.cancel()
        }
    }

    private func incompleteCommandsFail() async {
        let lines = [
            "", "KV.ONCE", "KV.ONCE 1 1", "KV.ONCE 1 1 ACK", "KV.IDEM a PX", "EVAL", "SELECT",
            "WATCH",
            "XREAD BLOCK", "XREAD BLOCK 1", "XREADGROUP GROUP", "BLPOP a nan", "BLMPOP", "CLIENT",
            "AUTH",
        ]
        for line in lines {
            let command = line.split(separator: " ").map { Array($0.utf8) }
            await expectError("") { try await client.call(command) }
            await expectError("") { try await client.call(all: [command, command])[1].get() }
        }
    }

    private func theBuildingBlocksTakeAnyNumber() {
        let error = ClientError.cannotConnect(endpoint: "", reason: "")
        for number in [Int.min, -1, 0, Int.max] {
            let policy = RetryPolicy(
                rounds: .max, baseDelayMilliseconds: number, maximumDelayMilliseconds: number)
            for (attempt, count) in [(number, number), (90, 3)] {
                let decision = policy.decision(
                    after: error, effect: .read, attempt: attempt, endpointCount: count,
                    random: .max)
                expect(decision == .giveUp, false)
            }
            var connection = Connection(maximumOutstanding: number, maximumOutputBytes: number)
            expect([connection.send([]), connection.send([[65]])], [false, true])
            connection.consumeOutput(number)
            expect(connection.outputCount == 0, number > 0)
        }
    }
}
