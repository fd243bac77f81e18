// SPDX-License-Identifier: Apache-2.0

/// Holds the reads that wait for a leader, for a read index, or for the state machine to reach that index.
///
/// The reads of one event-loop iteration form a *round*, which needs only one read index request.
struct PendingReads: Sendable {
    private struct Round: Sendable {
        let id: UInt64
        let accepted: MonotonicTime
        var tokens: [UInt64]
        var state: State
        /// A tentative read index, which was not committed yet when the leader sent it, and the leader's cluster time.
        /// These reads keep asking for a confirmed read index too, in case stalled disks delay that commit.
        var offer: (index: LogIndex, clock: ClusterTime)?
    }

    private enum State: Sendable {
        /// These reads need a read index request: none has been sent, or the last one was refused or lost.
        case unasked
        case asked(Term, at: MonotonicTime)
        /// The leader has confirmed this read index, at this cluster time on its clock.
        case confirmed(LogIndex, ClusterTime)
    }

    private var rounds = Queue<Round>()
    private var nextID: UInt64
    private(set) var count = 0
    /// When the latest confirmed and answered read was accepted. The state was current at that time or later.
    var lastFresh: MonotonicTime?
    /// The deadlines that callers have set for their reads.
    /// `limited` holds the tokens of the waiting reads that have one.
    private var deadlines = DeadlineQueue()
    private var limited: Set<UInt64> = []
    /// The tokens of cancelled reads that have not been removed from `rounds` yet. They must not be reported.
    private var withdrawn: Set<UInt64> = []

    /// Creates an empty set of reads.
    /// - Parameter boot: The member's incarnation number. It is part of every request id, so that a late reply to an
    ///   earlier incarnation cannot confirm a read of this one.
    init(boot: UInt64) { nextID = boot << 40 | 1 }

    var isEmpty: Bool { rounds.isEmpty }

    /// Adds a read. The reads of one event-loop iteration share one read index request.
    /// - Parameter deadline: The caller's own deadline, if any. The member's read timeout applies as well.
    mutating func accept(
        _ token: UInt64, _ consistency: ReadConsistency = .linearizable, at now: MonotonicTime,
        deadline: MonotonicTime? = nil
    ) {
        count += 1
        if let deadline {
            limited.insert(token)
            deadlines.insert(token, at: deadline)
            let limited = limited
            deadlines.forget(allBut: limited.count) { limited.contains($0) }
        }
        if consistency == .stale {
            // A stale read needs no read index. It only waits until the state machine is between entries.
            return begin(with: token, .confirmed(.zero, .zero), at: now)
        }
        if let last = rounds.last, case .unasked = last.state, last.accepted == now {
            rounds[rounds.count - 1].tokens.append(token)
            return
        }
        begin(with: token, .unasked, at: now)
    }

    private mutating func begin(with token: UInt64, _ state: State, at now: MonotonicTime) {
        rounds.append(Round(id: nextID, accepted: now, tokens: [token], state: state))
        nextID += 1
    }

    /// Returns an unused id for a read index request that the member makes for itself, not for a client's read.
    mutating func reserveID() -> UInt64 {
        defer { nextID += 1 }
        return nextID
    }

    /// Returns the ids of the batches of reads that must request a read index now, and marks them as asked.
    /// - Parameter retry: How long to wait for a reply before asking again. It is nil on a leader, whose requests to
    ///   itself cannot be lost.
    mutating func takeDueRequests(in term: Term, at now: MonotonicTime, retry: Interval?) -> [(
        id: UInt64, hasOffer: Bool
    )] {
        var ids: [(id: UInt64, hasOffer: Bool)] = []
        for position in 0..<rounds.count {
            switch rounds[position].state {
            case .confirmed: continue
            case .asked(let askedTerm, let time):
                assert(askedTerm <= term, "a read must not be repeated in an earlier term")
                if askedTerm == term, retry.map({ now - time < $0 }) ?? true { continue }
            case .unasked: break
            }
            rounds[position].state = .asked(term, at: now)
            ids.append((rounds[position].id, rounds[position].offer != nil))
        }
        return ids
    }

    /// Records the read index that the leader has confirmed for a batch of reads.
    ///
    /// The reads may be answered once `index` is applied and all timers that are due by `clock` have fired.
    mutating func confirmed(_ id: UInt64, at index: LogIndex, clock: ClusterTime) {
        for position in 0..<rounds.count where rounds[position].id == id {
            rounds[position].state = .confirmed(index, clock)
        }
    }

    /// Records a tentative read index, which the leader has sent in a ``SyncNotice`` before it is committed, for the
    /// batch of reads with this id. A batch keeps only the first such index that it gets.
    mutating func offer(_ index: LogIndex, to id: UInt64, clock: ClusterTime) {
        for position in 0..<rounds.count
        where rounds[position].id == id && rounds[position].offer == nil {
            rounds[position].offer = (index, clock)
        }
    }

    /// Records that a read index request was refused, so that it is sent again.
    mutating func refused(_ id: UInt64) {
        for position in 0..<rounds.count where rounds[position].id == id {
            rounds[position].state = .unasked
        }
    }

    /// Marks all outstanding read index requests to be sent again, because this member has lost leadership.
    mutating func lost() {
        for position in 0..<rounds.count {
            if case .asked = rounds[position].state { rounds[position].state = .unasked }
        }
    }

    /// Takes the reads that may be answered.
    /// - Parameters:
    ///   - applied: The last entry applied.
    ///   - settled: The latest cluster time at which no timer is due. See ``ApplyQueue/settledTime``.
    mutating func take(appliedThrough applied: LogIndex, settled: ClusterTime) -> [UInt64] {
        var fresh = lastFresh ?? .zero
        defer { if fresh > .zero { lastFresh = fresh } }
        return take { round in
            if let offer = round.offer, Self.isReached(offer.index, offer.clock, applied, settled) {
                fresh = max(fresh, round.accepted)
                return true
            }
            guard case .confirmed(let index, let clock) = round.state,
                Self.isReached(index, clock, applied, settled)
            else { return false }
            if index > .zero { fresh = max(fresh, round.accepted) }
            return true
        }
    }

    private static func isReached(
        _ index: LogIndex, _ clock: ClusterTime, _ applied: LogIndex, _ settled: ClusterTime
    ) -> Bool {
        return index <= applied && clock <= settled
    }

    /// Whether the read index of any waiting, confirmed read has been applied. Such a read can only be waiting for a
    /// due timer of the state machine to fire.
    func awaitTime(appliedThrough applied: LogIndex) -> Bool {
        rounds.elements.contains { round in
            guard case .confirmed(let index, _) = round.state else { return false }
            return index <= applied
        }
    }

    /// Takes the reads that were accepted before a time.
    mutating func take(acceptedBefore time: MonotonicTime) -> [UInt64] {
        take { $0.accepted <= time }
    }

    /// Takes the confirmed reads that were accepted before a time.
    mutating func take(confirmedAndAcceptedBefore time: MonotonicTime) -> [UInt64] {
        take { round in
            guard case .confirmed = round.state else { return false }
            return round.accepted <= time
        }
    }

    /// Takes all reads.
    mutating func close() -> [UInt64] { take { _ in true } }

    /// Cancels a waiting read, so that its token is not reported.
    mutating func withdraw(_ token: UInt64) {
        withdrawn.insert(token)
        limited.remove(token)
        count -= 1
        // A cancelled read is normally removed when its round finishes. Remove the cancelled reads now only if they
        // outnumber the waiting ones.
        guard withdrawn.count > count + 64 else { return }
        var gone: Set<UInt64> = []
        swap(&gone, &withdrawn)
        for position in 0..<rounds.count {
            rounds[position].tokens.removeAll { gone.contains($0) }
        }
        rounds.removeAll { $0.tokens.isEmpty }
    }

    /// Takes the reads whose callers' deadlines have passed.
    mutating func takeOverdue(at now: MonotonicTime) -> [UInt64] {
        var taken: [UInt64] = []
        while let token = deadlines.popDue(at: now) {
            guard limited.contains(token) else { continue }
            withdraw(token)
            taken.append(token)
        }
        return taken
    }

    private mutating func take(where condition: (Round) -> Bool) -> [UInt64] {
        guard rounds.elements.contains(where: condition) else { return [] }
        var taken: [UInt64] = []
        rounds.removeAll { round in
            guard condition(round) else { return false }
            if taken.isEmpty { taken = round.tokens } else { taken += round.tokens }
            return true
        }
        if !withdrawn.isEmpty { taken = taken.filter { withdrawn.remove($0) == nil } }
        if !limited.isEmpty { for token in taken { limited.remove(token) } }
        count -= taken.count
        return taken
    }

    /// The next time at which a read index must be requested again or a read times out; nil if no read waits.
    /// - Parameter extended: A time before which the read timeout does not expire.
    func deadline(timeout: Interval, retry: Interval?, extended: MonotonicTime = .zero)
        -> MonotonicTime?
    {
        guard let first = rounds.first else { return nil }
        var deadline = max(first.accepted + timeout, extended)
        if let earliest = deadlines.next { deadline = min(deadline, earliest) }
        guard let retry else { return deadline }
        for round in rounds.elements {
            if case .asked(_, let time) = round.state { deadline = min(deadline, time + retry) }
        }
        return deadline
    }
}
