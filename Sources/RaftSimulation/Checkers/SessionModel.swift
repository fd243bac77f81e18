// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// An independent model of the session table, computed from the committed log.
///
/// It predicts which sessions exist, when each ends, and the outcome of each command. It uses one list in LRU order
/// with linear search, where the members' `SessionTable` has slots, links and running sums. The constants that no
/// option changes are repeated here on purpose, so that a change to them is noticed.
struct SessionModel {
    fileprivate struct Reply {
        let sequence: UInt64
        let index: LogIndex
        let isKept: Bool
        let byteCount: Int
    }

    fileprivate struct Session {
        let id: SessionID
        /// The idle time after which the session expires, in milliseconds.
        let lifetime: Int64
        var lastUse: ClusterTime
        var acknowledged: UInt64 = 0
        var highest: UInt64 = 0
        var replies: [Reply] = []
        /// The size in bytes that `SessionTable` counts for this session against its memory limit.
        var byteCount = 128
    }

    /// The grace period after a change of leader, during which no idle session expires, in milliseconds.
    private static let grace: Int64 = 5000
    /// The time between two sweeps for expired sessions, in milliseconds.
    ///
    /// The time at which a sweep finds a session affects only how long its end is remembered.
    private static let sweepInterval: Int64 = 1000
    private static let lifetimes: ClosedRange<Int64> = 1000...86_400_000
    private static let window: UInt64 = 1024
    /// The size in bytes of the largest reply that is kept for retries, both in sessions and for idempotency tokens.
    static let replyBytes = 4096

    private let profile: SessionProfile
    /// The open sessions, least recently used first.
    private var sessions: [Session] = []
    /// The ended sessions that are still remembered, oldest first.
    private var ended: [(id: SessionID, highest: UInt64)] = []
    private var lastID: UInt64 = 0
    private var now = ClusterTime.zero
    private var graceEnd = ClusterTime.zero
    private var lastSweep = ClusterTime.zero
    /// The coverage points that were reached and have not been counted yet.
    var reached: [SimulationMark] = []

    init(_ profile: SessionProfile) { self.profile = profile }

    /// Advances the model of the session table to the time of a committed entry, which may expire sessions.
    mutating func begin(_ entry: LogEntry) {
        begin(isTermStart: entry.kind == .termStart, at: entry.time)
    }

    private mutating func begin(isTermStart: Bool, at time: ClusterTime) {
        if isTermStart {
            // A new leader gives sessions a grace period. First end those that had already expired by the previous
            // leader's last entry, because they get none.
            sweep()
            graceEnd = ClusterTime(milliseconds: time.milliseconds + Self.grace)
        }
        now = time
        if now.milliseconds - lastSweep.milliseconds >= Self.sweepInterval { sweep() }
    }

    /// Applies a standby cluster's promotion. It counts as a change of leader, and skips the session ids that the
    /// source cluster may have issued.
    mutating func promote(by entry: LogEntry) {
        lastID += 1 << 32 + UInt64(entry.checksum) << 10
        begin(isTermStart: true, at: entry.time)
    }

    /// Applies a session operation, and returns its expected outcome.
    mutating func perform(_ operation: SessionOperation) -> RecordOutcome {
        switch operation {
        case .open(let lifetime):
            if sessions.count >= profile.limit { sweep() }
            while sessions.count >= profile.limit { crowdOut() }
            lastID += 1
            let asked = Int64(clamping: lifetime.nanoseconds / 1_000_000)
            let bounds = Self.lifetimes
            sessions.append(
                Session(
                    id: SessionID(lastID),
                    lifetime: min(max(asked, bounds.lowerBound), bounds.upperBound), lastUse: now))
            makeRoom()
            return .session(SessionID(lastID))
        case .keepAlive(let id):
            return use(id) ? .session(id) : .refused(.rejected(.sessionEnded))
        case .close(let id):
            guard use(id) else { return .refused(.rejected(.sessionEnded)) }
            end(sessions.count - 1)
            return .session(id)
        }
    }

    /// Applies a command of a client session to the model, and returns the outcome that the members must give it.
    /// - Parameter size: The size of the command's output in bytes, if it is executed.
    mutating func take(_ stamp: SessionStamp, at index: LogIndex, size: Int) -> RecordOutcome {
        guard use(stamp.session) else { return .refused(refusal(of: stamp)) }
        let last = sessions.count - 1
        guard stamp.sequence > sessions[last].acknowledged else { return .refused(.acknowledged) }
        let window = stamp.acknowledgedThrough + 1...stamp.acknowledgedThrough + Self.window
        guard window.contains(stamp.sequence) else { return .refused(.rejected(.outOfWindow)) }
        sessions[last].acknowledge(through: stamp.acknowledgedThrough)
        if let first = sessions[last].replies.first(where: { $0.sequence == stamp.sequence }) {
            return first.isKept ? .repeated(first.index) : .refused(.executed(at: first.index))
        }
        let isKept = size <= Self.replyBytes
        sessions[last].keep(
            Reply(
                sequence: stamp.sequence, index: index, isKept: isKept,
                byteCount: 48 + (isKept ? size : 0)))
        makeRoom()
        return .executed
    }

    /// Renews a session, which moves it to the end of the list.
    /// - Returns: False if the session does not exist or has expired.
    private mutating func use(_ id: SessionID) -> Bool {
        guard let place = sessions.firstIndex(where: { $0.id == id }) else { return false }
        guard !isOver(sessions[place]) else {
            end(place)
            return false
        }
        if now.milliseconds - sessions[place].lastUse.milliseconds >= sessions[place].lifetime {
            reached.append(.sessionSpared)
        }
        var session = sessions.remove(at: place)
        session.lastUse = now
        sessions.append(session)
        return true
    }

    private func isOver(_ session: Session) -> Bool {
        now.milliseconds - session.lastUse.milliseconds >= session.lifetime && now >= graceEnd
    }

    private mutating func sweep() {
        lastSweep = now
        while let place = sessions.firstIndex(where: isOver) { end(place) }
    }

    /// Evicts the least recently used sessions until the rest fit the size limit. The last session is always kept.
    private mutating func makeRoom() {
        guard byteCount > profile.totalBytes else { return }
        sweep()
        while byteCount > profile.totalBytes, sessions.count > 1 { crowdOut() }
    }

    private var byteCount: Int { sessions.reduce(0) { $0 + $1.byteCount } }

    private mutating func crowdOut() {
        reached.append(.sessionCrowdedOut)
        end(0)
    }

    private mutating func end(_ place: Int) {
        let session = sessions.remove(at: place)
        ended.append((session.id, session.highest))
        if ended.count > profile.endedLimit { ended.removeFirst() }
    }

    /// The error for a command whose session does not exist.
    ///
    /// The command is rejected as never executed only if the session was never opened, or if its
    /// highest sequence number is still remembered and is below the command's.
    private mutating func refusal(of stamp: SessionStamp) -> ProposalError {
        guard stamp.session.rawValue > 0, stamp.session.rawValue <= lastID else {
            return .rejected(.sessionEnded)
        }
        guard let end = ended.last(where: { $0.id == stamp.session }) else {
            reached.append(.sessionForgotten)
            return .sessionEnded
        }
        return stamp.sequence > end.highest ? .rejected(.sessionEnded) : .sessionEnded
    }
}

extension SessionModel.Session {
    fileprivate mutating func acknowledge(through sequence: UInt64) {
        acknowledged = max(acknowledged, sequence)
        while let first = replies.first, first.sequence <= acknowledged {
            byteCount -= first.byteCount
            replies.removeFirst()
        }
    }

    fileprivate mutating func keep(_ reply: SessionModel.Reply) {
        highest = max(highest, reply.sequence)
        byteCount += reply.byteCount
        let place = replies.firstIndex { $0.sequence > reply.sequence } ?? replies.count
        replies.insert(reply, at: place)
    }
}
