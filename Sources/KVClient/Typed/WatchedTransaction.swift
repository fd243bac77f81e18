// SPDX-License-Identifier: Apache-2.0

internal import RESP
internal import SwiftRaftPlatform

extension KV {
    /// A transaction that runs only if the watched keys are unchanged, as with `WATCH`.
    ///
    /// It holds the keys' revisions instead of a connection, so it stays valid after a failover.
    public struct WatchedTransaction: Sendable {
        let client: KVClient
        let checks: [[[UInt8]]]
        /// A second commit would conflict with the first, and the closure would then repeat that.
        let isUsed = Locked(false)

        /// Runs commands atomically, unless a watched key has changed. Call it once, as the last
        /// step of the closure, and let its errors propagate.
        /// - Parameter commands: The commands.
        /// - Returns: A tuple with the result of each command.
        /// - Throws: ``KV/TransactionConflict`` if a watched key has changed, or ``ClientError``.
        @discardableResult
        public func commit<each Output>(_ commands: repeat Command<each Output>) async throws
            -> (repeat Result<each Output, ClientError>)
        {
            var results = try await commit(requests: client.requests(of: repeat each commands))
            return (repeat results.next(for: each commands))
        }

        /// Runs any number of commands of one result type, unless a watched key has changed.
        /// - Parameter commands: The commands.
        /// - Returns: The result of each command.
        /// - Throws: ``KV/TransactionConflict`` if a watched key has changed, or ``ClientError``.
        @discardableResult
        public func commit<Output>(all commands: [Command<Output>]) async throws
            -> [Result<Output, ClientError>]
        {
            var results = try await commit(requests: commands.map(\.request))
            return commands.map { results.next(for: $0) }
        }

        func commit(requests: [CommandBuilder]) async throws -> BatchResults {
            if isUsed.withLock({ exchange(&$0, with: true) }) {
                throw ClientError.notSent("a watched transaction can be committed only once")
            }
            guard let results = try await client.commit(requests, if: checks) else {
                throw TransactionConflict()
            }
            return BatchResults(results)
        }
    }

    /// A watched key has changed, so the transaction was not executed.
    public struct TransactionConflict: Error, Equatable, CustomStringConvertible {
        /// What happened.
        public var description: String { "a watched key has changed; not executed" }
    }
}

extension KVClient {
    /// Reads and then writes keys atomically, with optimistic locking (`WATCH`).
    ///
    /// In the closure, read the keys with this client, and then call `commit`. If a watched key has
    /// changed in the meantime, the closure runs again after a short random delay.
    /// - Parameters:
    ///   - keys: The keys that the writes depend on.
    ///   - maximumAttempts: How often the closure may run. It always runs at least once.
    ///   - body: Reads and commits. Because it can run again, it should have no other effects.
    /// - Returns: What `body` returns.
    /// - Throws: ``KV/TransactionConflict`` if the last attempt had a conflict, ``ClientError``, or
    ///   what `body` throws. A client with stale reads cannot watch keys.
    nonisolated(nonsending) public func transaction<Success>(
        watching keys: [any StoredBytes], maximumAttempts: Int = 100,
        _ body: nonisolated(nonsending) (KV.WatchedTransaction) async throws -> Success
    ) async throws -> Success {
        var delay = ContentionDelay()
        var attempt = 1
        while true {
            let transaction = KV.WatchedTransaction(client: self, checks: try await checks(keys))
            do {
                return try await body(transaction)
            } catch is KV.TransactionConflict where attempt < maximumAttempts {
                attempt += 1
                try await delay.wait()
            }
        }
    }

    /// A stale read could return a value and a revision from different times.
    func requireLinearizableReads(for feature: String) throws(ClientError) {
        guard options.consistency == .stale else { return }
        throw .notSent("\(feature) needs a client with linearizable reads")
    }

    /// The commands that make a transaction depend on the current revisions of the keys.
    private func checks(_ keys: [any StoredBytes]) async throws(ClientError) -> [Command] {
        try requireLinearizableReads(for: "a watched transaction")
        if keys.isEmpty { return [] }
        let reads = keys.map { KV.revision($0) }
        let request = ClientRequest(pipeline: reads.map(\.arguments))
        let replies = try await sender.loop.send(request, timeout: nil).get().elements ?? []
        var checks: [Command] = []
        for (read, reply) in zip(reads, replies) {
            let revision = try read.output(of: reply.result(from: endpoint)).get()
            checks.append(read.request.integers(revision).arguments)
        }
        return checks
    }
}

/// Random delays that grow, so that competing clients do not retry at the same time.
struct ContentionDelay {
    private var longestMilliseconds = 2

    mutating func wait(atMost limit: Duration? = nil) async throws(ClientError) {
        let delay = Duration.milliseconds(Int.random(in: 1...longestMilliseconds))
        longestMilliseconds = min(2 * longestMilliseconds, 128)
        do { try await Task.sleep(for: min(delay, limit ?? delay)) } catch { throw .cancelled }
    }
}
