// SPDX-License-Identifier: Apache-2.0

import KVClient

/// Subscriptions, change streams and blocking commands.
struct WaitingChecks {
    private let client: KVClient
    private let endpoints: [String]

    init(_ client: KVClient, _ endpoints: [String]) {
        self.client = client
        self.endpoints = endpoints
    }

    func run() async throws {
        try await messagesArriveFromChannelsAndPatterns()
        try await changesFollowTheInitialSyncAndCanBeResumed()
        try await aSlowReaderMissesNothing()
        try await subscriptionsEnd()
        try await aBlockedPopDoesNotDelayOtherCalls()
    }

    private func messagesArriveFromChannelsAndPatterns() async throws {
        let events = try await client.subscribe(to: ["a", "b"], patterns: ["job.*"])
        try await client.publish("one", to: "b")
        try await client.publish("unwanted", to: "c")
        try await client.publish(Job(id: 2), to: "job.new")
        var messages: [KV.Message] = []
        for try await case .message(let message) in events.prefix(2) { messages.append(message) }
        expect(messages.map { [$0.channel, $0.pattern] }, [["b", nil], ["job.new", "job.*"]])
        expect(try messages.first?.value(), "one")
        expect(try messages.last?.value(as: Job.self), Job(id: 2))
        await expectError("needs a channel") { try await client.subscribe() }
    }

    private func changesFollowTheInitialSyncAndCanBeResumed() async throws {
        try await client.mset(["k:old": 1, "other": 1])
        let changes = try await client.changes(prefix: "k:")
        expect(try await changes.prefix(3).collect().map(\.kind), [.begin, .key, .ready])
        try await client.del(keys: ["k:old"])
        try await client.set("k:new", to: Job(id: 1), expires: .after(.milliseconds(20)))
        let events = try await changes.prefix(3).collect()
        expect(
            events.map { "\($0.kind) \($0.key)" }, ["deleted k:old", "set k:new", "expired k:new"])
        expect(try events.map { try $0.value(as: Job.self) }, [nil, Job(id: 1), nil])
        expect(events[1].expiresAt != nil, true)
        let resumed = try await client.changes(
            prefix: "k:", from: .after(revision: events[0].revision ?? ""))
        expect(try await resumed.prefix(2).collect(), Array(events[1...]))
        await expectError("revision") { try await client.changes(from: .after(revision: "?")) }
    }

    /// The initial sync is several times as large as the client's buffer.
    private func aSlowReaderMissesNothing() async throws {
        let value = String(repeating: "x", count: 4000)
        for part in 0..<8 {
            try await client.mset(
                Dictionary(uniqueKeysWithValues: (0..<100).map { ("big:\(part):\($0)", value) }))
        }
        let slow = try await client.changes(prefix: "big:")
        // The first stream is not read until a second one has received everything.
        for changes in [try await client.changes(prefix: "big:"), slow] {
            let sync = try await changes.prefix { $0.kind != .ready }.collect()
            expect(sync.count, 801)
        }
    }

    private func subscriptionsEnd() async throws {
        let cancelled = try await client.subscribe(to: ["quiet"])
        cancelled.cancel()
        expect(try await cancelled.collect(), [])
        let events = try await client.subscribe(to: ["quiet"])
        let reader = Task { try await events.collect() }
        reader.cancel()
        expect(try await reader.value, [])
        let other = try KVClient(endpoints: endpoints)
        let closed = try await other.subscribe(to: ["quiet"])
        await other.close()
        expect(try await closed.collect(), [])
        await expectError("closed") { try await other.subscribe(to: ["quiet"]) }
    }

    private func aBlockedPopDoesNotDelayOtherCalls() async throws {
        async let popped = client.blpop(keys: ["jobs"], as: Job.self)
        expect(try await client.llen("jobs"), 0)
        try await client.rpush("jobs", elements: [Job(id: 1)])
        expect(try await popped?.element, Job(id: 1))
    }
}
