// SPDX-License-Identifier: Apache-2.0

import KVClient

/// Locks and their fencing tokens.
struct LockChecks {
    let client: KVClient
    let endpoints: [String]

    func run() async throws {
        try await aFormerHolderCanDoNothing()
        try await holdersExcludeEachOther()
        try await aLockIsExtendedUntilItIsLost()
        try await aCancelledCallerKeepsTheLockUntilItsClosureEnds()
        try await successNeedsProofThatTheLockWasHeld()
        try await aClosureMayReleaseItsLock()
    }

    private func aClosureMayReleaseItsLock() async throws {
        expect(try await client.withLock("h") { try await $0.release() }, true)
        try await client.withLock("h", ttl: .seconds(3)) { lock in
            try await lock.release()
            // Waiting for another holder's TTL outlasts the first renewal.
            _ = try await client.lock("h", ttl: .milliseconds(1500))
            _ = try await client.lock("h", ttl: .seconds(500), wait: .seconds(30))
        }
        expect(try await client.del(keys: ["h"]), 1)
        await expectError("lock 'h' was lost") {
            try await client.withLock("h") { lock in
                try await client.del(keys: ["h"])
                try await lock.release()
            }
        }
    }

    private func aCancelledCallerKeepsTheLockUntilItsClosureEnds() async throws {
        let changes = try await client.changes(prefix: "d", from: .now)
        let holder = Task {
            try await client.withLock("d", ttl: .seconds(3)) { _ in
                // This work ignores cancellation.
                try await Task {
                    try await client.rpush("started", elements: [1])
                    try await client.blpop(keys: ["finish"])
                }.value
                return Task.isCancelled
            }
        }
        try await client.blpop(keys: ["started"])
        holder.cancel()
        let events = changes.map(\.kind).filter { $0 == .set || $0 == .expired }
        expect(try await events.prefix(2).collect(), [.set, .set])
        try await client.rpush("finish", elements: [1])
        expect(try await holder.value, true)
        expect(try await client.exists(keys: ["d"]), 0)
    }

    private func successNeedsProofThatTheLockWasHeld() async throws {
        await expectError("lock 'e' was lost") {
            try await client.withLock("e", ttl: .seconds(500)) { _ in
                try await client.del(keys: ["e"])
                _ = try await client.lock("e", ttl: .seconds(500))
            }
        }
        expect(try await client.exists(keys: ["e"]), 1)
        await expectError("lock 'f' was lost") {
            try await client.withLock("f", ttl: .seconds(500)) { lock in
                _ = try await lock.extend(ttl: .milliseconds(1))
                try await client.withLock("f") { _ in }
            }
        }
        let other = try KVClient(endpoints: endpoints)
        await expectError("lock 'g' was lost") {
            try await other.withLock("g", ttl: .seconds(500)) { _ in await other.close() }
        }
    }

    private func aFormerHolderCanDoNothing() async throws {
        guard let first = try await client.lock("a", ttl: .seconds(500)) else {
            return fail("no lock")
        }
        expect(try await client.lock("a", ttl: .seconds(500))?.fencingToken, nil)
        await expectError("held by another") {
            try await client.withLock("a", wait: .zero) { _ in }
        }
        expect(try await first.transaction(KV.incr("n")).get(), 1)
        expect(try await first.extend(ttl: .milliseconds(50)), true)
        guard let second = try await client.lock("a", ttl: .seconds(500), wait: .seconds(30)) else {
            return fail("the lock did not expire")
        }
        expect(second.fencingToken > first.fencingToken, true)
        expect(try await first.extend(ttl: .seconds(1)), false)
        expect(try await first.release(), false)
        await expectError("was lost") { try await first.transaction(KV.incr("n")) }
        expect(try await client.get("n", as: Int.self), 1)
        expect(try await second.release(), true)
    }

    private func holdersExcludeEachOther() async throws {
        try await withThrowingDiscardingTaskGroup { group in
            for _ in 0..<6 {
                group.addTask {
                    try await client.withLock("b") { lock in
                        let tokens = try await client.get("tokens", as: [Int].self) ?? []
                        try await client.set("tokens", to: tokens + [lock.fencingToken])
                    }
                }
            }
        }
        let tokens = try await client.get("tokens", as: [Int].self) ?? []
        expect(tokens.count, 6)
        expect(tokens, Set(tokens).sorted())
        await expectError("cancelled") {
            try await client.withLock("b") { _ in throw ClientError.cancelled }
        }
        expect(try await client.exists(keys: ["b"]), 0)
    }

    private func aLockIsExtendedUntilItIsLost() async throws {
        let changes = try await client.changes(prefix: "c", from: .now)
        await expectError("lock 'c' was lost") {
            try await client.withLock("c", ttl: .seconds(3)) { _ in
                // The acquisition and one extension.
                _ = try await changes.filter { $0.kind == .set }.prefix(2).collect()
                try await client.del(keys: ["c"])
                // Only cancellation ends this.
                _ = try await client.blpop(keys: ["never"])
            }
        }
    }
}
