// SPDX-License-Identifier: Apache-2.0

/// Everything a member knows only because it leads; ends with its leadership.
package struct Leadership: Sendable {
    /// One for every other member, in order of their ids; also for those that have left and not gone yet.
    package internal(set) var progress: [Progress]
    var heartbeatDeadline: MonotonicTime
    var reads = ReadRounds()
    var lease = Lease()
    var announcements: SyncAnnouncements = SyncAnnouncements()
    /// While it is handed over.
    package internal(set) var transfer: Transfer?

    /// When there is something to say by itself.
    var deadline: MonotonicTime {
        reads.patienceEnd.map { min($0, heartbeatDeadline) } ?? heartbeatDeadline
    }

    init(heartbeatDeadline: MonotonicTime) {
        progress = []
        self.heartbeatDeadline = heartbeatDeadline
    }

    /// Takes note of who is a member, besides the leader.
    /// - Parameter next: The first entry that those may lack who are new.
    mutating func admit(_ members: [MemberID], next: LogIndex, now: MonotonicTime) {
        for member in members where position(of: member) == nil {
            progress.append(Progress(member: member, next: next, now: now))
        }
        progress.sort { $0.member < $1.member }
    }

    /// Where a member stands in ``progress``; nil if it is none of the others.
    package func position(of member: MemberID) -> Int? {
        progress.position(of: member)
    }
}

extension [Progress] {
    @inline(__always)
    func position(of member: MemberID) -> Int? { indices.first { self[$0].member == member } }
}

/// For how long a leader certainly is the only one, without asking (dissertation §6.4.1).
struct Lease: Sendable {
    /// Rounds of heartbeats that no majority has answered yet, and when they were sent.
    private var sent = Queue<(round: UInt64, at: MonotonicTime)>()
    /// Until when a majority votes for nobody else.
    private(set) var end = MonotonicTime.zero
    /// Whether it can't count on that any more in this term.
    var isVoid = false

    private static let mostSent = 64

    func holds(at now: MonotonicTime) -> Bool { !isVoid && now < end }

    /// Ends it until another round is answered.
    mutating func forget() { end = .zero }

    mutating func sending(_ round: UInt64, at now: MonotonicTime) {
        if sent.count == Self.mostSent { sent.removeFirst(1) }
        sent.append((round, now))
    }

    /// A majority has answered a round, and promised to vote for nobody else for at least `duration` and what clocks
    /// may differ by. Not when the answers came counts, but when the question left.
    mutating func renew(through round: UInt64, for duration: Interval) {
        while let first = sent.first, first.round <= round {
            end = first.at + duration
            sent.removeFirst(1)
        }
    }
}

/// Reads that wait until leadership is confirmed, in rounds (dissertation §6.4).
///
/// All reads that arrive while a round is under way wait for the next one together. A heartbeat
/// carries the number of the newest round; an answer confirms that round and all before it, never a later.
struct ReadRounds: Sendable {
    /// Whom to tell.
    enum Origin: Sendable {
        case local(UInt64)
        case peer(MemberID, UInt64)
    }

    struct Waiting: Sendable {
        let origin: Origin
        /// Confirmed once this round is.
        let round: UInt64
        /// The read index when it arrived; nil until the leader has committed in its own term.
        var index: LogIndex?
    }

    /// The newest round started.
    var started: UInt64 = 0
    /// The newest round a majority has answered.
    var confirmed: UInt64 = 0
    var waiting = Queue<Waiting>()

    /// Who answered first when all were asked last; at most as many as make a majority with the leader.
    ///
    /// They are asked alone: what the others say of a round comes too late to matter, and costs everybody a message.
    var quickest: [MemberID] = []
    /// When all are asked, as those who were asked alone have not answered; nil if nobody was.
    var patienceEnd: MonotonicTime?

    /// Whether some read waits for a round that has not been started.
    var needsRound: Bool { (waiting.last?.round ?? 0) > started }
}
