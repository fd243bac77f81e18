// SPDX-License-Identifier: Apache-2.0

/// An error that prevented a member from starting or forced it to stop.
public struct RaftError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The error categories that a program can act on.
    public enum Code: Hashable, Sendable {
        /// The configuration is inconsistent, or conflicts with the stored data.
        case invalidConfiguration
        /// Another process is using the data directory.
        case directoryLocked
        /// The data directory or a file in it is unusable, for example because permission is
        /// denied, it is read-only, or it is not a directory.
        case directoryUnusable
        /// The file system has too little free space for the member to start.
        case noSpace
        /// The directory holds another member's or cluster's data, or a peer belongs to another
        /// cluster.
        case foreignCluster
        /// Stored data that was known to be durable is corrupt.
        case logDamaged
        /// A disk or file operation failed.
        case inputOutput
        /// The transport could not be started.
        case transport
        /// This program cannot decode a committed entry. Continuing would make its state diverge.
        case undecodableEntry
        /// This program does not support the active machine version. Continuing would make its
        /// state diverge.
        case unsupportedMachineVersion
        /// The member was removed from its group.
        case removed
    }

    /// The error's category.
    public let code: Code
    /// A human-readable description of what failed and what to do.
    public let message: String

    /// Creates an error.
    public init(_ code: Code, _ message: String) {
        self.code = code
        self.message = message
    }

    /// The message.
    public var description: String { message }
}

/// The reason why a proposal returned no output.
public enum ProposalError: Error, Hashable, Sendable {
    /// This attempt was not executed and never will be.
    case rejected(Rejection)
    /// The command may or may not take effect, now or later.
    case outcomeUnknown
    /// The command's session has ended. The command may have taken effect earlier, but cannot take
    /// effect from now on. Retrying gives no further information.
    case sessionEnded
    /// The command took effect at this index, but its output was not cached for a retry, because it
    /// is too large or cannot be encoded and decoded.
    case executed(at: LogIndex)
    /// The client had already acknowledged the command, so it cannot be retried. This attempt has
    /// no effect.
    case acknowledged

    /// The reason why a command was definitely not executed.
    public enum Rejection: Hashable, Sendable {
        /// No leader was known before the timeout.
        case noLeader
        /// Too many commands are pending. Try again later.
        case overloaded
        /// The leader accepted no more commands before the timeout, because its disk or the network
        /// is slow. A large command also gets this rejection if the transfer of its parts breaks off.
        case leaderBehind
        /// The command exceeds ``ReplicaOptions/commandBytes`` and cannot travel in parts, or it cannot be encoded.
        case tooLarge
        /// Some member cannot run the command. It cannot be decoded, it needs a later machine
        /// version, it has a stamp or token but may not be repeated, or it crashed the members and
        /// was skipped.
        case malformed
        /// The member has stopped or is stopping.
        case stopped
        /// The session has ended or never existed. No attempt at this command has taken effect, and
        /// none ever will.
        case sessionEnded
        /// The stamp's sequence number is not among the 1,024 that follow the last acknowledged
        /// one. This attempt has no effect.
        case outOfWindow
        /// The token was used for a different command within its window. This command has no
        /// effect.
        case tokenMismatch
        /// The token table has no space to keep another token for long enough. Try again later.
        case tooManyTokens
        /// The caller's timeout expired before the command was sent to a leader, so it was
        /// withdrawn.
        case deadlineExceeded
        /// The caller cancelled before the command was sent to a leader, so it was withdrawn.
        case cancelled
    }
}

/// The reason why a read failed.
public enum ReadError: Error, Hashable, Sendable {
    /// No leader confirmed the read before the member's timeout.
    case unavailable
    /// The caller's timeout expired.
    case deadlineExceeded
    /// The caller cancelled the read.
    case cancelled
    /// Too many reads are pending, or the state machine was busy until the timeout. Try again later.
    case overloaded
    /// The member has stopped or is stopping.
    case stopped
}

/// The reason why a leadership transfer failed.
public enum TransferError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The group has no such member. The list contains the members that can lead.
    case unknownMember(MemberID, among: [MemberID])
    /// The member is a learner, so it cannot lead.
    case learner(MemberID)
    /// The successor did not take over in time, but still may.
    ///
    /// `by` is `nil` if any successor was acceptable. `leader` is the current leader, if known.
    case notTakenOver(by: MemberID?, leader: MemberID?)
    /// Too many leadership transfers are pending.
    case overloaded
    /// The member has stopped or is stopping, and did not send the request to a leader.
    case stopped

    /// A sentence that describes the error and what to do about it.
    public var description: String {
        switch self {
        case .unknownMember(let member, let voters):
            "unknown member \(member); the voters are "
                + voters.map(\.description).joined(separator: ", ")
        case .learner(let member): "member \(member) is a learner and cannot lead; promote it first"
        case .notTakenOver(let successor, let leader):
            "leadership transfer" + (successor.map { " to member \($0)" } ?? "") + " timed out ("
                + (leader.map { "member \($0) is the leader" } ?? "no leader is known")
                + "); check that the other members are running, up to date and not degraded"
        case .overloaded: "too many leadership transfers are pending; try again later"
        case .stopped: "this member is shutting down; try another member"
        }
    }
}
