// SPDX-License-Identifier: Apache-2.0

// Work that runs only on the leader.
extension RaftNode where Machine: ~Copyable {
    /// Runs a closure whenever this member is the leader, and cancels it when the leadership ends.
    ///
    /// Call this method on every member. It returns when the node stops or the task is cancelled,
    /// after `body` has ended.
    ///
    /// `body` starts once this member has applied all commands of earlier terms. If it returns, it
    /// runs again in the next term that this member leads. If it throws, it runs again after
    /// `retryDelay`. Calls of `body` never overlap, so it must end promptly when it is cancelled.
    ///
    /// On a standby, `body` waits for the promotion. It is cancelled if the group becomes a standby.
    ///
    /// A leader learns late that it was replaced, so `body` can run on two members at once, with
    /// different terms. See <doc:LeaderSideEffects> for how to make that safe.
    /// - Parameters:
    ///   - retryDelay: How long to wait after an error.
    ///   - onError: Called with each error that occurs before `body` is cancelled. This includes a
    ///     ``ReadError`` if the member cannot confirm that its state is up to date.
    ///   - body: The work. It receives the leader's term, which you can use as a fencing token.
    /// - Throws: Nothing. Errors that `body` throws go to `onError`.
    public func whileLeader(
        retryDelay: Duration = .seconds(1),
        onError: @escaping @Sendable (any Error) -> Void = { _ in },
        _ body: @escaping @Sendable (Term) async throws -> Void
    ) async {
        await whileLeading(retryDelay, onError) { term in
            repeat {
                try await self.awaitStandby(false)
            } while try await !self.runAsPrimary { try await self.lead(term, body) }
        }
    }

    /// Runs `body` in each term that this member leads, even if the group is a standby of another cluster.
    func whileLeading(
        _ retryDelay: Duration, _ onError: @escaping @Sendable (any Error) -> Void,
        _ body: @escaping @Sendable (Term) async throws -> Void
    ) async {
        for await elected in roles where elected.role == .leader {
            await withDiscardingTaskGroup { work in
                work.addTask {
                    while !Task.isCancelled {
                        do {
                            return try await body(elected.term)
                        } catch {
                            if !Task.isCancelled { onError(error) }
                            try? await Task.sleep(
                                for: min(max(retryDelay, .zero), .seconds(1 << 32)))
                        }
                    }
                }
                // Wait until this leadership ends. The stream starts with the current role, so no change is missed.
                for await current in roles where current != elected { break }
                work.cancelAll()
            }
        }
    }

    private func awaitStandby(_ isStandby: Bool) async throws {
        while (try? await standbyState())?.isStandby != isStandby {
            try await Task.sleep(for: .milliseconds(100))
        }
    }

    /// Runs `body`, and cancels it if the group becomes a standby of another cluster.
    /// - Returns: False if `body` did not run to its end, because the group is a standby.
    private func runAsPrimary(_ body: @escaping @Sendable () async throws -> Bool) async throws
        -> Bool
    {
        try await withThrowingTaskGroup { tasks in
            tasks.addTask { try await body() }
            tasks.addTask {
                try await self.awaitStandby(true)
                return false
            }
            defer { tasks.cancelAll() }
            return try await tasks.next() ?? true
        }
    }

    /// Waits until the state is up to date, and then runs `body`, unless this member no longer leads in `term`.
    /// - Returns: False if the group is a standby of another cluster.
    private func lead(_ term: Term, _ body: (Term) async throws -> Void) async throws -> Bool {
        guard try await read(.linearizable, { [lane] _ in !lane.applier.standby.isStandby }) else {
            return false
        }
        let status = await status()
        guard status.role == .leader, status.term == term, !Task.isCancelled else { return true }
        try await body(term)
        return true
    }
}
