// SPDX-License-Identifier: Apache-2.0

/// The outputs that a group keeps for retries with a session stamp or a token.
///
/// A state machine that moves data to other groups needs them, so that it can recognize those retries there. See
/// ``StateMachine/wantsCachedOutputs``.
public struct CachedOutputs: Sendable {
    /// The output of one command.
    public struct Output: Sendable {
        /// The entry that executed the command, or zero if it was skipped and has no output.
        public let index: LogIndex
        /// The serialized output, or `nil` if it was too long to keep.
        public let bytes: [UInt8]?
    }

    /// The outputs of one open session.
    public struct Session: Sendable {
        /// The session's id.
        public let id: SessionID
        /// The highest sequence number whose output the client no longer needs.
        public let acknowledgedThrough: UInt64
        /// The outputs of the later commands, in order.
        public let outputs: [(sequence: UInt64, output: Output)]
    }

    /// The output of a command with a token.
    public struct Token: Sendable {
        /// The token's value.
        public let bytes: [UInt8]
        /// The end of the token's window.
        public let end: ClusterTime
        /// The command's output.
        public let output: Output
    }

    /// The open sessions, in the same order on all members.
    public let sessions: [Session]
    /// The tokens, in the same order on all members.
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
    /// Always `false`, because the member recognizes retries.
    @inlinable
    public var wantsCachedOutputs: Bool { false }

    /// Ignores the outputs.
    public mutating func take(_ outputs: CachedOutputs) {}
}
