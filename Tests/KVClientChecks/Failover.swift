// SPDX-License-Identifier: Apache-2.0

import KVClient

/// Workloads that run while swift_client.py kills leaders, until it sets the key `stop`.
///
/// Any error of a call fails the run. The keys `progress:*` show the script that each one advances. Keys
/// that are used together have one hash tag.
struct Failover {
    let client: KVClient
    /// True if the cluster becomes sharded during the run. That starts one initial sync, and a message
    /// that a transaction publishes can then be lost with its group's leader.
    let becomesSharded: Bool

    func run() async throws {
        let messages = try await client.subscribe(to: ["jobs"])
        let changes = try await client.changes(prefix: "{job}produced", from: .now)
        try await client.xgroupCreate("{job}stream", group: "workers")
        async let heard = listen(to: messages)
        async let watched: Int = follow(changes)
        async let firstWorker = work("a")
        async let secondWorker = work("b")
        async let consumed = consume()
        async let firstTransfers = transfer()
        async let secondTransfers = transfer()
        async let locked = countUnderLock()
        let count = try await produce()

        let all = Array(1...count)
        expect(try await (firstWorker + secondWorker).sorted(), all)
        expect(try await client.lrange("{queue}done", as: Int.self).sorted(), all)
        expect(
            try await client.exists(keys: ["queue", "{queue}processing:a", "{queue}processing:b"]),
            0)
        expect(try await consumed, all)
        expect(try await watched, count)
        let moved = try await firstTransfers + secondTransfers
        expect(
            try await client.mget(keys: ["{transfer}debit", "progress:{transfer}"], as: Int.self),
            [-moved, moved])
        let increments = try await locked
        expect(try await client.get("progress:{lock}", as: Int.self), increments)
        let (received, reconnections) = try await heard
        print(
            "jobs=\(count) transfers=\(moved) locks=\(increments) messages=\(received) reconnections=\(reconnections)"
        )
    }

    private var isStopping: Bool {
        get async throws { try await client.exists(keys: ["stop"]) == 1 }
    }

    /// Sends each job to a list, a stream and a channel. Job 0 ends each consumer.
    private func produce() async throws -> Int {
        var count = 0
        while try await !isStopping {
            count += 1
            let job = Job(id: count)
            let results = try await client.transaction(
                KV.incr("{job}produced"), KV.xadd("{job}stream", fields: ["job": job]),
                KV.publish(job, to: "jobs"))
            expect(results.0, .success(count))
            try await client.rpush("queue", elements: [job])
        }
        let end = Job(id: 0)
        try await client.rpush("queue", elements: [end, end])
        try await client.xadd("{job}stream", fields: ["job": end])
        try await client.del(keys: ["{job}produced"])
        // The subscriber may be between two connections.
        while try await client.exists(keys: ["heard"]) == 0 {
            try await client.publish(end, to: "jobs")
        }
        return count
    }

    private func work(_ name: String) async throws -> [Int] {
        let processing = "{queue}processing:\(name)"
        var done: [Int] = []
        while let job = try await client.blmove("queue", to: processing, as: Job.self), job.id > 0 {
            done.append(job.id)
            let results = try await client.transaction(
                KV.lrem(processing, element: job), KV.rpush("{queue}done", elements: [job.id]),
                KV.incr("progress:{queue}"))
            expect(results.0, .success(1))
        }
        try await client.lrem(processing, element: Job(id: 0))
        return done
    }

    private func consume() async throws -> [Int] {
        var ids: [Int] = []
        while true {
            for entry in try await client.xreadgroup(
                keys: ["{job}stream"], group: "workers", consumer: "a", count: 10,
                block: .seconds(5))
            {
                guard let job = try entry.value(of: "job", as: Job.self), job.id > 0 else {
                    return ids
                }
                ids.append(job.id)
                expect(try await client.xack("{job}stream", group: "workers", ids: [entry.id]), 1)
            }
            try await client.set("progress:{stream}", to: ids.count)
        }
    }

    /// A repeated commit would debit twice, and a missed conflict would lose a credit.
    private func transfer() async throws -> Int {
        var count = 0
        while try await !isStopping {
            try await client.transaction(watching: ["progress:{transfer}"], maximumAttempts: .max) {
                transaction in
                let credit = try await client.get("progress:{transfer}", as: Int.self) ?? 0
                try await transaction.commit(
                    KV.decr("{transfer}debit"), KV.set("progress:{transfer}", to: credit + 1))
            }
            count += 1
        }
        return count
    }

    private func countUnderLock() async throws -> Int {
        var tokens = [0]
        while try await !isStopping {
            tokens.append(
                try await client.withLock("lock", wait: .zero) { lock in
                    try await lock.transaction(KV.incr("progress:{lock}"))
                    return lock.fencingToken
                })
        }
        expect(tokens, Set(tokens).sorted())
        return tokens.count - 1
    }

    /// Messages never repeat, and are missing only where the subscription reports a reconnection.
    private func listen(to events: KV.Subscription<KV.PubSubEvent>) async throws -> (Int, Int) {
        var (last, received, reconnections, mayHaveGap) = (0, 0, 0, false)
        for try await event in events {
            guard case .message(let message) = event else {
                reconnections += 1
                mayHaveGap = true
                continue
            }
            let id = try message.value(as: Job.self).id
            if id == 0 { break }
            expect(id, mayHaveGap || becomesSharded ? max(id, last + 1) : last + 1)
            (last, mayHaveGap) = (id, false)
            received += 1
            if received.isMultiple(of: 2) { try await client.set("progress:{messages}", to: id) }
        }
        try await client.set("heard", to: true)
        return (received, reconnections)
    }

    /// Every change arrives once and in order, without a new initial sync.
    private func follow(_ changes: KV.Subscription<KV.Change>) async throws -> Int {
        var (count, synced, maySync) = (0, -1, becomesSharded)
        var events = changes.dropFirst().makeAsyncIterator()
        while let change = try await events.next() {
            if change.kind == .deleted { break }
            if change.kind == .begin, exchange(&maySync, with: false) {
                while let key = try await events.next(), key.kind == .key {
                    count = try key.value(as: Int.self) ?? 0
                    synced = count
                }
                continue
            }
            // The initial sync may have included the next changes already.
            if try change.value(as: Int.self) ?? 0 <= synced { continue }
            // The key's slot has moved.
            if change.kind == .key, becomesSharded {
                expect(try change.value(as: Int.self), count)
                continue
            }
            count += 1
            expect(change.kind, .set)
            expect(try change.value(as: Int.self), count)
            if count.isMultiple(of: 2) { try await client.set("progress:{changes}", to: count) }
        }
        return count
    }
}
