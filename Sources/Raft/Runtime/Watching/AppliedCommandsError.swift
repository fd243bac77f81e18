// SPDX-License-Identifier: Apache-2.0

/// The error that ends ``AppliedCommands`` when a member cannot deliver the next command.
///
/// The sequence never skips a command. To continue, rebuild your view from the state with
/// ``RaftNode/readAndFollow(_:timeout:_:)``.
public struct AppliedCommandsError: Error, Hashable, Sendable, CustomStringConvertible {
    /// Why a member cannot deliver the applied commands that a consumer asked for.
    public enum Reason: Hashable, Sendable {
        /// The consumer fell behind by more than ``NodeConfiguration/commandHistoryBytes``, so the
        /// commands were dropped.
        case evicted
        /// The member loaded a snapshot, at its start or from the leader, instead of applying the requested commands.
        case replacedBySnapshot
        /// The member applied the requested commands before it started to record its command history.
        /// See ``NodeConfiguration/recordsCommandsFromStart``.
        case notRecorded
        /// The state machine cannot read back the next command or its output, for the given reason.
        case undecodable(String)
    }

    /// Why the requested commands are unavailable.
    public let reason: Reason
    /// The position after which the consumer asked for commands.
    public let position: CommandPosition
    /// The position after which commands were available when the error occurred.
    public let availableAfter: CommandPosition

    /// What failed and what to do.
    public var description: String {
        let cause =
            switch reason {
            case .evicted: "the consumer fell behind by more than commandHistoryBytes"
            case .replacedBySnapshot: "this member loaded a snapshot instead of applying them"
            case .notRecorded: "they were not recorded (see recordsCommandsFromStart)"
            case .undecodable(let why): "a command or its output cannot be decoded (\(why))"
            }
        return "the commands after position \(position) through \(availableAfter) are unavailable: "
            + "\(cause); resynchronize with readAndFollow"
    }
}
