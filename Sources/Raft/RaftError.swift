// SPDX-License-Identifier: Apache-2.0

/// Why a member could not start or had to stop: for a person to read.
public struct RaftError: Error, Hashable, Sendable, CustomStringConvertible {
    /// What kind of trouble it is, as far as a program can act on it.
    public enum Code: Hashable, Sendable {
        /// The configuration contradicts itself or what is stored.
        case invalidConfiguration
        /// Another process uses the directory.
        case directoryLocked
        /// The directory, or a file in it, may not be used: no permission, read-only, not a directory.
        case directoryUnusable
        /// The directory's file system has no room for what a member needs to begin.
        case noSpace
        /// The directory holds another member's or another cluster's data, or a peer is of another cluster.
        case foreignCluster
        /// What is stored is damaged where it was known to be durable.
        case logDamaged
        /// A disk or file operation failed.
        case inputOutput
        /// The transport could not be started.
        case transport
        /// A committed entry cannot be understood by this version; going on would diverge.
        case undecodableEntry
        /// The machine version in force is none that this program can run; going on would diverge.
        case unsupportedMachineVersion
        /// The others have removed the member from their group.
        case removed
    }

    /// What kind of trouble it is.
    public let code: Code
    /// What happened, to what, and what to do.
    public let message: String

    /// Creates an error.
    public init(_ code: Code, _ message: String) {
        self.code = code
        self.message = message
    }

    /// The message.
    public var description: String { message }
}

/// Why a proposal did not give an output.
public enum ProposalError: Error, Hashable, Sendable {
    /// The command is certainly not in the log and never will be.
    case rejected(Rejection)
    /// The command may or may not take effect, now or later.
    case outcomeUnknown
    /// The command's session has ended, and the command may or may not have taken effect before; it never
    /// will from now on. Asking again tells no more.
    case sessionEnded
    /// The command took effect, in the entry at this index; its output was too long to be kept for a repeat.
    case executed(at: LogIndex)
    /// The client acknowledged the command earlier and so gave up asking for it; this attempt has no effect.
    case acknowledged

    /// Why a command was certainly not executed.
    public enum Rejection: Hashable, Sendable {
        /// No leader was known within the time allowed.
        case noLeader
        /// Too many commands are waiting; try again later.
        case overloaded
        /// There is a leader, but it took no more commands within the time allowed: its disk is slow, or the
        /// way to it.
        case leaderBehind
        /// The command is larger than an entry may be, or can't be encoded.
        case tooLarge
        /// The machine does not read the command back from its bytes, or it has a stamp or a token and may not be
        /// repeated. In the log it would stop every member.
        case malformed
        /// The member has stopped or is stopping.
        case stopped
        /// The session has ended, or there never was one of this number; no attempt at this command has
        /// taken effect, and none ever will.
        case sessionEnded
        /// The stamp's sequence is not among the 1024 after what it acknowledges; this attempt has no effect.
        case outOfWindow
        /// The token was used for another command within its window; this command has no effect.
        case tokenMismatch
        /// There is no room to remember another token for long enough; try again later.
        case tooManyTokens
        /// The caller's own time limit was over before a leader could be given the command; it was taken back.
        case deadlineExceeded
        /// The caller cancelled before a leader was given the command; it was taken back.
        case cancelled
    }
}

/// Why a read was not answered.
public enum ReadError: Error, Hashable, Sendable {
    /// No leader confirmed the read within the time allowed.
    case unavailable
    /// The caller's own time limit was over.
    case deadlineExceeded
    /// The caller cancelled.
    case cancelled
    /// Too many reads are waiting; try again later.
    case overloaded
    /// The member has stopped or is stopping.
    case stopped
}

/// Why leadership was not handed over.
public enum TransferError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The group has no such member; these can lead.
    case unknownMember(MemberID, among: [MemberID])
    /// The member has no vote, and so can't lead.
    case learner(MemberID)
    /// The member, or if nil any, did not take over in time, and still may; this one leads now, if that is known.
    case notTakenOver(by: MemberID?, leader: MemberID?)
    /// Too many callers want another leader.
    case overloaded
    /// The member that was asked has stopped or is stopping, and has told no leader.
    case stopped

    /// One sentence: what happened, and what to do.
    public var description: String {
        switch self {
        case .unknownMember(let member, let voters):
            "there is no member \(member), only "
                + voters.map(\.description).joined(separator: ", ")
        case .learner(let member): "member \(member) can't lead: it has no vote"
        case .notTakenOver(let successor, let leader):
            (successor.map { "member \($0) did not take" } ?? "no other member took")
                + " over in time, and "
                + (leader.map { "member \($0) leads" } ?? "no leader is known")
                + ": look whether the others run and keep up"
        case .overloaded: "too many want another leader: try again later"
        case .stopped: "the member that was asked is stopping: ask another one"
        }
    }
}
