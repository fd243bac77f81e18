// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

extension KV {
    /// A held lock. It is a key with a TTL, so it is freed if its holder dies.
    ///
    /// A holder can lose the lock without noticing, for example during a long pause. Protect writes
    /// to kvd with ``transaction(_:)``, and writes to other systems with ``fencingToken``.
    public struct Lock: Sendable {
        /// A number that is greater than that of every earlier holder of the lock.
        ///
        /// Send it with each write to another system. That system must refuse a token that is lower
        /// than the highest one that it has seen.
        public let fencingToken: Int

        let client: KVClient
        let key: [UInt8]
        /// The value of the key, which no other holder has.
        let owner: String
        /// The first TTL, counted from before the request that acquired the lock.
        let firstLease: TimeBudget
        /// The calls of ``release()`` on all copies of this value.
        let releases: Locked<(pending: Int, hasSucceeded: Bool)> = Locked((0, false))

        /// Restarts the lock's TTL.
        /// - Parameter ttl: The new TTL.
        /// - Returns: False if the lock was lost.
        /// - Throws: ``ClientError``.
        public func extend(ttl: Duration) async throws(ClientError) -> Bool {
            try await client.execute(renewal(ttl))
        }

        /// Frees the lock. This never affects another holder.
        /// - Returns: False if the lock was already lost.
        /// - Throws: ``ClientError``.
        @discardableResult
        public func release() async throws(ClientError) -> Bool {
            releases.withLock { $0.pending += 1 }
            defer { releases.withLock { $0.pending -= 1 } }
            guard try await client.delifeq(key, value: owner) else { return false }
            releases.withLock { $0.hasSucceeded = true }
            return true
        }

        /// Runs commands atomically, and only if the lock is still held at that moment.
        /// - Parameter commands: The commands.
        /// - Returns: A tuple with the result of each command.
        /// - Throws: ``KV/LockError/lost(key:)`` if nothing ran because the lock was lost, or
        ///   ``ClientError``.
        @discardableResult
        public func transaction<each Output>(_ commands: repeat Command<each Output>) async throws
            -> (repeat Result<each Output, ClientError>)
        {
            var results = try await commit(client.requests(of: repeat each commands))
            return (repeat results.next(for: each commands))
        }

        private func commit(_ requests: [CommandBuilder]) async throws -> BatchResults {
            try await client.transaction(watching: [key]) { transaction in
                guard try await client.get(key) == owner.storedBytes else { throw lost }
                return try await transaction.commit(requests: requests)
            }
        }

        var lost: LockError { .lost(key: String(decoding: key, as: UTF8.self)) }

        func renewal(_ ttl: Duration) -> Command<Bool> {
            KV.setifeq(key, to: owner, expected: owner, expires: .after(ttl))
        }
    }

    /// Why work under a lock was not done, or not finished.
    public enum LockError: Error, Equatable, CustomStringConvertible {
        /// Another client held the lock for the whole waiting time.
        case unavailable(key: String)
        /// The lock has expired or was deleted, or it could not be extended or confirmed in time.
        case lost(key: String)

        /// What happened, and to which lock.
        public var description: String {
            switch self {
            case .unavailable(let key): "lock '\(key)' is held by another client"
            case .lost(let key): "lock '\(key)' was lost; another client may hold it"
            }
        }
    }
}

extension KVClient {
    /// Acquires a lock. Waiting clients poll, and get the lock in no particular order.
    /// - Parameters:
    ///   - key: The lock's key. Use it for nothing else.
    ///   - ttl: How long the lock is held unless you extend or release it.
    ///   - wait: How long to wait while another client holds the lock.
    /// - Returns: The lock, or nil if another client still holds it.
    /// - Throws: ``ClientError``. After an error, the lock may stay taken until `ttl` ends. A client
    ///   with stale reads cannot take locks.
    public func lock(_ key: some StoredBytes, ttl: Duration, wait: Duration = .zero)
        async throws(ClientError) -> KV.Lock?
    {
        try requireLinearizableReads(for: "a lock")
        let owner = SystemRandom.hexadecimal(byteCount: 16)
        let budget = TimeBudget(wait)
        var delay = ContentionDelay()
        while true {
            let lease: TimeBudget = TimeBudget(ttl)
            if try await set(key, to: owner, expires: .after(ttl), .ifAbsent) {
                // The revision is a log index. It is this holder's if the key still has its value.
                let token = try await revision(key)
                if try await get(key) == owner.storedBytes {
                    return KV.Lock(
                        fencingToken: token, client: self, key: key.storedBytes, owner: owner,
                        firstLease: lease)
                }
            }
            if budget.isSpent { return nil }
            try await delay.wait(atMost: budget.left)
        }
    }

    /// Runs a closure while holding a lock, and releases the lock afterwards.
    ///
    /// The client extends the lock three times per TTL. If that fails, it cancels the closure. If you
    /// cancel the calling task, the closure is cancelled too, but keeps the lock until it ends. The call
    /// succeeds only if the cluster confirms that the lock was held until its release.
    /// - Parameters:
    ///   - key: The lock's key. Use it for nothing else.
    ///   - ttl: How long the lock outlives this process. Choose several seconds, so that the lock
    ///     survives a failover.
    ///   - wait: How long to wait while another client holds the lock.
    ///   - body: The work to do. It may release the lock early.
    /// - Returns: What `body` returns.
    /// - Throws: ``KV/LockError``, ``ClientError``, or what `body` throws.
    public func withLock<Success: Sendable>(
        _ key: some StoredBytes, ttl: Duration = .seconds(30), wait: Duration = .seconds(30),
        _ body: @escaping @Sendable (KV.Lock) async throws -> Success
    ) async throws -> Success {
        guard let lock = try await lock(key, ttl: ttl, wait: wait) else {
            throw KV.LockError.unavailable(key: String(decoding: key.storedBytes, as: UTF8.self))
        }
        return try await LockKeeper(lock, ttl: ttl).run(body)
    }
}
