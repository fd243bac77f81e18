// SPDX-License-Identifier: Apache-2.0

/// The state that only a leader has. It is created when the member wins an election, and discarded when it steps
/// down.
package struct Leadership: Sendable {
    /// The replication state of every other member, sorted by id.
    ///
    /// A member that this leader removes stays in the list while it responds. It keeps getting entries, so that it
    /// learns of its removal.
    package internal(set) var progress: [Progress]
    var heartbeatDeadline: MonotonicTime
    var reads = ReadRounds()
    var lease = Lease()
    var announcements: SyncAnnouncements = SyncAnnouncements()
    /// The leadership transfer in progress, if any.
    package internal(set) var transfer: Transfer?

    /// When the leader next has to act: to send the periodic heartbeat, or to ask all followers to confirm a read.
    var deadline: MonotonicTime {
        reads.broadcastDeadline.map { min($0, heartbeatDeadline) } ?? heartbeatDeadline
    }

    init(heartbeatDeadline: MonotonicTime) {
        progress = []
        self.heartbeatDeadline = heartbeatDeadline
    }

    /// Starts to track the progress of each of `members` that is not tracked yet.
    /// - Parameter members: The members of the configuration, without the leader.
    /// - Parameter next: The initial next index of the new members.
    mutating func admit(_ members: [MemberID], next: LogIndex, now: MonotonicTime) {
        for member in members where position(of: member) == nil {
            progress.append(Progress(member: member, next: next, now: now))
        }
        progress.sort { $0.member < $1.member }
    }

    /// Returns a member's index in ``progress``; nil for the leader itself and for unknown members.
    package func position(of member: MemberID) -> Int? {
        progress.position(of: member)
    }
}

extension [Progress] {
    @inline(__always)
    func position(of member: MemberID) -> Int? { indices.first { self[$0].member == member } }
}

/// A leader lease: the period in which no other leader can be elected (dissertation §6.4.1).
///
/// While the lease holds, the leader can serve reads without a heartbeat round.
struct Lease: Sendable {
    /// The recent heartbeat rounds that can still extend the lease, and when each was sent.
    private var sent = Queue<(round: UInt64, at: MonotonicTime)>()
    /// The end of the lease. Until then, a majority has promised to vote for no other candidate, except in a leadership
    /// transfer.
    private(set) var end = MonotonicTime.zero
    /// True once the leader has sent `TimeoutNow`, which disables the lease for the rest of the term.
    ///
    /// Voters ignore their lease promises in a leadership transfer, and the successor may receive
    /// `TimeoutNow` at any later time.
    var isRevoked = false

    private static let maximumPendingRounds = 64

    func holds(at now: MonotonicTime) -> Bool { !isRevoked && now < end }

    /// Ends the leader lease. A later renewal can start it again.
    mutating func expire() { end = .zero }

    mutating func sending(_ round: UInt64, at now: MonotonicTime) {
        assert(round > (sent.last?.round ?? 0), "lease rounds must increase")
        if sent.count == Self.maximumPendingRounds { sent.removeFirst(1) }
        sent.append((round, now))
    }

    /// Extends the lease after a majority has answered `round` with a promise to vote for no other candidate.
    ///
    /// The promises last for at least `duration` plus the allowed clock drift. The lease is measured from when the
    /// heartbeat was sent, not from when the replies arrived, because a promise starts somewhere between the two.
    mutating func renew(through round: UInt64, for duration: Interval) {
        while let first = sent.first, first.round <= round {
            end = first.at + duration
            sent.removeFirst(1)
        }
    }
}

/// The reads that wait for a heartbeat round to confirm that this member is still the leader (dissertation §6.4).
///
/// A round confirms only the reads that arrived before it started. So all reads that arrive during a round share the
/// next one. Each heartbeat carries the number of the newest round. A reply confirms that round and all earlier ones,
/// but never a later one.
struct ReadRounds: Sendable {
    /// The source of a read, with its id: this member, or a follower that asked for a read index.
    enum Origin: Sendable {
        case local(UInt64)
        case peer(MemberID, UInt64)
    }

    struct Waiting: Sendable {
        let origin: Origin
        /// The first heartbeat round that can confirm this read.
        let round: UInt64
        /// The read index at the time the read arrived. If the leader had not committed an entry of its own term by
        /// then, the value is nil until the first such commit, and is then set to that commit index.
        var index: LogIndex?
    }

    /// The number of the newest heartbeat round that the leader has started.
    var started: UInt64 = 0
    /// The number of the newest heartbeat round that a majority has answered.
    var confirmed: UInt64 = 0
    var waiting = Queue<Waiting>()

    /// The voters that replied first after the last broadcast heartbeat. The list grows until they and the leader are a
    /// majority.
    ///
    /// Heartbeats that confirm reads go only to these voters at first. Replies from the others would arrive too late to
    /// matter, and would cost extra messages. With leases, or while this list is incomplete, the heartbeats go to all
    /// followers.
    var fastestFollowers: [MemberID] = []
    /// When to send the current heartbeat round to all followers, if the fastest ones have not answered it by then; nil
    /// if no round waits for the fastest followers alone.
    var broadcastDeadline: MonotonicTime?

    /// Whether some read waits for a heartbeat round that has not been started.
    var needsRound: Bool { (waiting.last?.round ?? 0) > started }
}
