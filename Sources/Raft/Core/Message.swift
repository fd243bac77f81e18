// SPDX-License-Identifier: Apache-2.0

/// A message between the cores of two members.
///
/// Pre-vote requests and granted pre-votes carry the term of the prospective election. All other messages, including
/// refused pre-votes, carry their sender's term.
///
/// Vote requests, granted votes and acknowledgments of entries have their own type, ``Promise``, because they may have
/// to wait until a vote or entries are on the sender's disk. A `Message` waits at most until the sender's term is on
/// disk. ``HeartbeatReply`` and ``SyncNotice`` also report entries as synced, but only those that are already on disk.
package enum Message: Sendable, Hashable {
    case preVoteRequest(PreVoteRequest)
    case preVoteReply(PreVoteReply)
    case voteRefused(VoteRefused)
    case appendRejected(AppendRejected)
    case heartbeat(Heartbeat)
    case heartbeatReply(HeartbeatReply)
    case commitNotice(CommitNotice)
    case syncNotice(SyncNotice)
    case readIndexRequest(ReadIndexRequest)
    case readIndexReply(ReadIndexReply)
    case transferRequest(TransferRequest)
    case timeoutNow(TimeoutNow)
}

extension Message {
    /// The sender's term. For a pre-vote request or a granted pre-vote, it is the term of the prospective election.
    package var term: Term {
        switch self {
        case .preVoteRequest(let request): request.prospectiveTerm
        case .preVoteReply(let reply): reply.term
        case .voteRefused(let refusal): refusal.term
        case .appendRejected(let rejection): rejection.term
        case .heartbeat(let heartbeat): heartbeat.term
        case .heartbeatReply(let reply): reply.term
        case .commitNotice(let notice): notice.term
        case .syncNotice(let notice): notice.term
        case .readIndexRequest(let request): request.term
        case .readIndexReply(let reply): reply.term
        case .transferRequest(let request): request.term
        case .timeoutNow(let order): order.term
        }
    }
}

/// A message that may be sent only after the state that it reports is on disk.
///
/// The core emits a promise only as ``Effect/release(_:to:)``, and only when the write that it depends on has
/// completed. No other effect can carry one.
package enum Promise: Sendable, Hashable {
    /// Requests a vote. The candidate's new term and its vote for itself are on disk.
    case voteRequest(VoteRequest)
    /// Grants a vote. The vote is on disk, so the sender cannot vote again in this term after a restart.
    case voteGranted(VoteGranted)
    /// Acknowledges entries. The sender's log matches the leader's through the given index, and is on disk that far.
    case appendAccepted(AppendAccepted)

    /// The sender's term when it created this message.
    package var term: Term {
        switch self {
        case .voteRequest(let request): request.term
        case .voteGranted(let grant): grant.term
        case .appendAccepted(let acceptance): acceptance.term
        }
    }
}

/// The term and index of the last entry of a log, or of a prefix of a log.
///
/// Of two logs, the one with the greater end is more up to date (dissertation §3.6.1).
package struct LogEnd: Sendable, Hashable, Comparable {
    package let term: Term
    package let index: LogIndex

    package init(term: Term, index: LogIndex) {
        self.term = term
        self.index = index
    }

    /// The end of an empty log.
    package static let zero = LogEnd(term: .zero, index: .zero)

    /// Compares the terms first, and the indexes only if the terms are equal.
    package static func < (a: LogEnd, b: LogEnd) -> Bool {
        (a.term, a.index) < (b.term, b.index)
    }
}

/// Asks whether the receiver would vote for the sender, without changing its term or vote (dissertation §9.6).
package struct PreVoteRequest: Sendable, Hashable {
    /// The term in which the sender would campaign: its current term plus one.
    package var prospectiveTerm: Term
    package var logEnd: LogEnd
}

package struct PreVoteReply: Sendable, Hashable {
    /// The term of the prospective election if the pre-vote is granted. Otherwise the replying member's own term, so
    /// that a pre-candidate with a lower term learns of it.
    package var term: Term
    package var isGranted: Bool
}

/// A candidate's request for a vote (RequestVote, dissertation Figure 3.1).
package struct VoteRequest: Sendable, Hashable {
    package var term: Term
    package var logEnd: LogEnd
    /// True if the leader asked for this election to transfer its leadership (§3.10). A voter may then grant its vote
    /// even if it has heard from that leader recently, or has promised not to vote during that leader's lease.
    package var isTransfer = false
}

package struct VoteGranted: Sendable, Hashable {
    package var term: Term
}

package struct VoteRefused: Sendable, Hashable {
    package var term: Term
}

/// The header of an AppendEntries message (dissertation Figure 3.1). The entries follow it on the wire.
package struct AppendHeader: Sendable, Hashable {
    package var term: Term
    package var previous: LogEnd
    package var commit: LogIndex
    /// The number of the leader's current attempt to find where the two logs diverge. See ``Progress``.
    package var attempt: UInt64
}

package struct AppendAccepted: Sendable, Hashable {
    package var term: Term
    /// The follower's log matches the leader's through this index, and is on disk that far.
    package var match: LogIndex
}

/// Rejects an AppendEntries message that failed the log consistency check, or that has a stale term.
package struct AppendRejected: Sendable, Hashable {
    package var term: Term
    /// The index of the entry that precedes the entries of the rejected AppendEntries message (prevLogIndex).
    package var rejected: LogIndex
    /// The last entry that may be common to both logs, as far as the follower can tell.
    package var hint: LogEnd
    /// The ``AppendHeader/attempt`` of the rejected message, or zero if that message was from an earlier term.
    ///
    /// The rejection of such an old message says nothing about the logs in the current term. Zero matches no attempt,
    /// so the leader does not lower the follower's next index.
    package var attempt: UInt64
}

/// Asserts the sender's leadership. It is sent on the control connection, so that it does not queue behind entries.
package struct Heartbeat: Sendable, Hashable {
    package var term: Term
    /// The leader's commit index. It may be beyond the end of the receiver's log.
    package var commit: LogIndex
    /// The number of the leader's newest heartbeat round. Rounds confirm leadership for reads, and renew leases. A
    /// reply in the same term counts for this round and all earlier ones.
    package var round: UInt64
}

package struct HeartbeatReply: Sendable, Hashable {
    package var term: Term
    package var round: UInt64
    /// The last index at which the follower knows that its log matches this leader's. The entries may not be on disk
    /// yet.
    package var received: LogIndex
    /// The last index that the follower has on disk and knows to match the leader's log. More entries may be on disk.
    package var durable: LogIndex
    /// How long the follower promises, by its own clock, not to vote except in a leadership transfer. The leader's
    /// lease rests on this promise. Zero means no promise.
    package var promise = Interval(nanoseconds: 0)
}

/// Tells a follower the leader's commit index, so that the follower need not wait for the next heartbeat.
package struct CommitNotice: Sendable, Hashable {
    package var term: Term
    package var commit: LogIndex
}

/// A follower's request for a read index, for the reads that it received before it sent this message.
package struct ReadIndexRequest: Sendable, Hashable {
    package var term: Term
    /// An id that the follower chooses for this read index request. The reply repeats it.
    package var id: UInt64
    /// True if the follower accepts a ``SyncNotice`` as the reply to this request for a read index.
    ///
    /// The notice carries a read index that the leader has synced, but does not yet know to be committed. The follower
    /// commits that index by itself once it has synced that far too. If this is false, the leader replies only with a
    /// committed index. On the wire, this is a flag in the frame header.
    package var takesSyncNotice: Bool

    static var syncNoticeFlag: UInt16 { 128 }

    package init(term: Term, id: UInt64, takesSyncNotice: Bool = false) {
        self.takesSyncNotice = takesSyncNotice
        self.term = term
        self.id = id
    }
}

package struct ReadIndexReply: Sendable, Hashable {
    package var term: Term
    package var id: UInt64
    package var index: LogIndex
}

/// Forwards a request for a leadership transfer to the leader.
package struct TransferRequest: Sendable, Hashable {
    package var term: Term
    /// The member that should become the leader; nil for the first eligible voter to have the whole log.
    package var successor: MemberID?
}

/// Tells a successor that has the leader's whole log to start an election now (TimeoutNow, dissertation §3.10).
package struct TimeoutNow: Sendable, Hashable {
    package var term: Term
}
