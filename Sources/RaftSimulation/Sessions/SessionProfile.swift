// SPDX-License-Identifier: Apache-2.0

public import Raft

/// The behavior of clients that use sessions.
public struct SessionProfile: Hashable, Sendable {
    /// The number of session clients, in addition to the other clients.
    public var count = 0
    /// The maximum number of commands in flight per client.
    public var window: UInt64 = 8
    /// The delay between a client's actions.
    public var pause = Delay.microseconds(5000, 100_000)
    /// The idle time after which a session expires, in cluster time.
    public var lifetime = Interval.seconds(5)
    /// One in this many commands is invalid for its session. Zero disables this.
    ///
    /// Such a command is, for example, too far ahead of the window, or belongs to a session that
    /// was abandoned long ago. A nonzero value also makes clients request varied lifetimes,
    /// including some that are out of range.
    public var oddOneIn: UInt64 = 0
    /// The maximum number of sessions that members keep.
    public var limit = 10_000
    /// The maximum total size of all sessions in bytes, as the members account for it.
    public var totalBytes = 256 << 20
    /// The number of ended sessions whose highest sequence numbers members remember.
    public var endedLimit = 65_536
    /// The maximum number of idempotency tokens that members remember to deduplicate retries.
    public var tokenLimit = 100_000
    /// The maximum total size of all idempotency tokens in bytes, as the members account for it.
    public var tokenBytes = 64 << 20

    /// Creates a profile without session clients.
    public init() {}

    /// The limits of the members' tables of sessions and idempotency tokens.
    var limits: SessionLimits {
        var limits = SessionLimits()
        limits.sessions = limit
        limits.totalBytes = totalBytes
        limits.endedSessions = endedLimit
        limits.tokens = tokenLimit
        limits.tokenBytes = tokenBytes
        return limits
    }
}

/// The workload of session clients, which checks that commands are executed exactly once.
///
/// Each client repeats its own command, whose output reveals how many times it has been executed.
public struct SessionWorkload<Machine: StateMachine & ~Copyable>: Sendable {
    let command: @Sendable (_ client: Int) -> Machine.Command
    let output: @Sendable (_ client: Int, _ times: Int) -> Machine.Output

    /// Creates a workload.
    /// - Parameters:
    ///   - command: Returns the command that a client proposes every time.
    ///   - output: Returns the expected output of that command's nth execution, counted from 1. No
    ///     other client's commands may affect it.
    public init(
        command: @escaping @Sendable (_ client: Int) -> Machine.Command,
        output: @escaping @Sendable (_ client: Int, _ times: Int) -> Machine.Output
    ) {
        self.command = command
        self.output = output
    }
}
