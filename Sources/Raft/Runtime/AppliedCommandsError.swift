// SPDX-License-Identifier: Apache-2.0

/// The error that ends ``AppliedCommands`` when a member cannot deliver the next command.
///
/// The sequence never skips a command. To continue, rebuild your view from the state with
/// ``RaftNode/readAndFollow(_:timeout:_:)``.
public struct AppliedCommandsError: Error, Hashable, Sendable, CustomStringConvertible {
    /// Why the commands are unavailable.
    public enum Reason: Hashable, Sendable {
        /// The consumer fell behind by more than ``NodeConfiguration/commandHistoryBytes``.
        case evicted
        /// The member loaded a snapshot, at its start or from the leader, instead of applying them.
        case replacedBySnapshot
        /// The member applied them before it started recording.
        /// See ``NodeConfiguration/recordsCommandsFromStart``.
        case notRecorded
        /// The state machine cannot read back the next command or its output, for the given reason.
        case undecodable(String)
    }

    /// Why the commands are unavailable.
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
