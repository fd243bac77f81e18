// SPDX-License-Identifier: Apache-2.0

/// The outputs that a group keeps for retries of commands with a session stamp or an idempotency token.
///
/// A state machine that moves data to other groups needs them, so that it can recognize those retries there. See
/// ``StateMachine/wantsCachedOutputs``.
@_documentation(visibility: internal)
public struct CachedOutputs: Sendable {
    /// The output of one command.
    public struct Output: Sendable {
        /// The index of the log entry that executed the command, or zero if the command was skipped and has no output.
        public let index: LogIndex
        /// The serialized output, or `nil` if it was too long to keep.
        public let bytes: [UInt8]?
    }

    /// The cached outputs of one open client session.
    public struct Session: Sendable {
        /// The session's id.
        public let id: SessionID
        /// The highest sequence number whose output the client no longer needs.
        public let acknowledgedThrough: UInt64
        /// The outputs of the commands that the client has not acknowledged yet, by ascending sequence number.
        public let outputs: [(sequence: UInt64, output: Output)]
    }

    /// The cached output of a command with an idempotency token.
    public struct Token: Sendable {
        /// The bytes of the idempotency token.
        public let bytes: [UInt8]
        /// The cluster time at which the idempotency token expires, so that retries are no longer recognized.
        public let end: ClusterTime
        /// The command's output.
        public let output: Output
    }

    /// The open client sessions, in the same order on all members.
    public let sessions: [Session]
    /// The remembered idempotency tokens with their outputs, in the same order on all members.
    public let tokens: [Token]

    init(_ table: SessionTable) {
        sessions = table.openSessions.map { session in
            Session(
                id: session.id, acknowledgedThrough: session.acknowledgedThrough,
                outputs: session.replies.map {
                    ($0.sequence, Output(index: $0.index, bytes: $0.bytes))
                })
        }
        tokens = table.tokens.uses.map {
            Token(bytes: $0.token, end: $0.end, output: Output(index: $0.index, bytes: $0.reply))
        }
    }
}

extension StateMachine where Self: ~Copyable {
    /// Always `false`, because the member recognizes retries, so the state machine needs no cached outputs.
    @_documentation(visibility: internal)
    @inlinable
    public var wantsCachedOutputs: Bool { false }

    /// Ignores the outputs that are cached for retries.
    @_documentation(visibility: internal)
    public mutating func take(_ outputs: CachedOutputs) {}
}
