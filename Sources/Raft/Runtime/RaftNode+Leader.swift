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
        for await elected in roles where elected.role == .leader {
            await withDiscardingTaskGroup { work in
                work.addTask {
                    while !Task.isCancelled {
                        do {
                            return try await self.lead(elected.term, body)
                        } catch {
                            if !Task.isCancelled { onError(error) }
                            try? await Task.sleep(
                                for: min(max(retryDelay, .zero), .seconds(1 << 32)))
                        }
                    }
                }
                // The stream starts with the current role, so no change is missed.
                for await current in roles where current != elected { break }
                work.cancelAll()
            }
        }
    }

    /// Runs `body` on an up-to-date state, unless this member no longer leads in `term`.
    private func lead(_ term: Term, _ body: (Term) async throws -> Void) async throws {
        try await read { _ in }
        let status = await status()
        guard status.role == .leader, status.term == term, !Task.isCancelled else { return }
        try await body(term)
    }
}
