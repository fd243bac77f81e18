// SPDX-License-Identifier: Apache-2.0

// Deprecated overloads from when the async methods took `Interval` instead of `Duration`. They are disfavored, so an
// argument that fits both types, such as `.seconds(1)`, selects the `Duration` overload.
extension RaftNode where Machine: ~Copyable {
    /// Proposes a command.
    /// - Parameters:
    ///   - command: The command to replicate.
    ///   - timeout: How long to wait; nil for the default.
    /// - Throws: ``ProposalError``.
    @_documentation(visibility: internal)
    @available(*, deprecated, message: "pass a Duration")
    @_disfavoredOverload
    @discardableResult
    public func propose(_ command: Machine.Command, timeout: Interval? = nil)
        async throws(ProposalError) -> Applied<Machine.Output>
    {
        try await propose(command, timeout: timeout?.duration)
    }

    /// Proposes a command of a session.
    /// - Parameters:
    ///   - command: The command to replicate.
    ///   - stamp: Its position in the session.
    ///   - timeout: How long to wait; nil for the default.
    /// - Throws: ``ProposalError``.
    @_documentation(visibility: internal)
    @available(*, deprecated, message: "pass a Duration")
    @_disfavoredOverload
    @discardableResult
    public func propose(
        _ command: Machine.Command, as stamp: SessionStamp, timeout: Interval? = nil
    ) async throws(ProposalError) -> Applied<Machine.Output> {
        try await propose(command, as: stamp, timeout: timeout?.duration)
    }

    /// Proposes a command with an idempotency token.
    /// - Parameters:
    ///   - command: The command to replicate.
    ///   - token: Identifies retries of the command.
    ///   - timeout: How long to wait; nil for the default.
    /// - Throws: ``ProposalError``.
    @_documentation(visibility: internal)
    @available(*, deprecated, message: "pass a Duration")
    @_disfavoredOverload
    @discardableResult
    public func propose(
        _ command: Machine.Command, as token: CommandToken, timeout: Interval? = nil
    ) async throws(ProposalError) -> Applied<Machine.Output> {
        try await propose(command, as: token, timeout: timeout?.duration)
    }

    /// Opens a session.
    /// - Parameters:
    ///   - lifetime: How long the session lasts without use.
    ///   - timeout: How long to wait; nil for the default.
    /// - Throws: ``ProposalError``.
    @_documentation(visibility: internal)
    @available(*, deprecated, message: "pass a Duration")
    @_disfavoredOverload
    public func openSession(lifetime: Interval = .seconds(60), timeout: Interval? = nil)
        async throws(ProposalError) -> SessionID
    {
        try await openSession(lifetime: lifetime.duration, timeout: timeout?.duration)
    }

    /// Renews a session.
    /// - Parameters:
    ///   - session: An open session.
    ///   - timeout: How long to wait; nil for the default.
    /// - Throws: ``ProposalError``.
    @_documentation(visibility: internal)
    @available(*, deprecated, message: "pass a Duration")
    @_disfavoredOverload
    public func keepAlive(_ session: SessionID, timeout: Interval? = nil)
        async throws(ProposalError)
    {
        try await keepAlive(session, timeout: timeout?.duration)
    }

    /// Closes a session.
    /// - Parameters:
    ///   - session: An open session.
    ///   - timeout: How long to wait; nil for the default.
    /// - Throws: ``ProposalError``.
    @_documentation(visibility: internal)
    @available(*, deprecated, message: "pass a Duration")
    @_disfavoredOverload
    public func closeSession(_ session: SessionID, timeout: Interval? = nil)
        async throws(ProposalError)
    {
        try await closeSession(session, timeout: timeout?.duration)
    }

    /// Reads from the state machine.
    /// - Parameters:
    ///   - consistency: How recent the state must be.
    ///   - body: Computes the result from the state.
    ///   - timeout: How long to wait; nil for the default.
    /// - Throws: ``ReadError``.
    @_documentation(visibility: internal)
    @available(*, deprecated, message: "pass a Duration")
    @_disfavoredOverload
    public func read<Value: Sendable>(
        _ consistency: ReadConsistency = .linearizable, timeout: Interval? = nil,
        _ body: @escaping @Sendable (borrowing Machine) -> Value
    ) async throws(ReadError) -> Value {
        try await read(consistency, timeout: timeout?.duration, body)
    }
}

extension Interval {
    fileprivate var duration: Duration { .nanoseconds(nanoseconds) }
}
