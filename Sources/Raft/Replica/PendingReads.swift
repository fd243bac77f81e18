// SPDX-License-Identifier: Apache-2.0

/// Reads that wait: for a leader, for its confirmation, for the state machine to be far enough.
///
/// All reads of one turn form one round that asks once.
struct PendingReads: Sendable {
    private struct Round: Sendable {
        let id: UInt64
        let accepted: MonotonicTime
        var tokens: [UInt64]
        var state: State
        /// A read index that was not committed when the leader sent it. The round keeps asking, in case disks are stalled.
        var offer: (index: LogIndex, clock: ClusterTime)?
    }

    private enum State: Sendable {
        /// Nobody has been asked, or nobody answered.
        case unasked
        case asked(Term, at: MonotonicTime)
        /// By a leader whose clock showed the time.
        case confirmed(LogIndex, ClusterTime)
    }

    private var rounds = Queue<Round>()
    private var nextID: UInt64
    private(set) var count = 0
    /// When the latest read was accepted that was then confirmed, and answered: the state is no older.
    var lastFresh: MonotonicTime?
    /// Deadlines of callers, and whose they are among the reads that wait.
    private var deadlines = DeadlineQueue()
    private var limited: Set<UInt64> = []
    /// Still in their rounds, but not to be answered any more.
    private var withdrawn: Set<UInt64> = []

    /// No reads yet.
    /// - Parameter boot: Which of the member's lives this is. It is part of every id, so that an answer
    ///   to a question of an earlier life, come late, answers nothing in this one.
    init(boot: UInt64) { nextID = boot << 40 | 1 }

    var isEmpty: Bool { rounds.isEmpty }

    /// Accepts a read into the round of this turn.
    /// - Parameter deadline: When its caller gives it up, if that is earlier than all are given up.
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
            // Any index will do: it waits only for the state machine to stand at one.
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

    /// Returns an id for a request that belongs to no round.
    mutating func reserveID() -> UInt64 {
        defer { nextID += 1 }
        return nextID
    }

    /// Takes the ids of the rounds that have to ask now.
    /// - Parameter retry: How long an answer is waited for before asking again; nil for as long as it
    ///   takes, because this member asks itself and nothing can get lost.
    mutating func toAsk(in term: Term, at now: MonotonicTime, retry: Interval?) -> [(
        id: UInt64, hasOffer: Bool
    )] {
        var ids: [(id: UInt64, hasOffer: Bool)] = []
        for position in 0..<rounds.count {
            switch rounds[position].state {
            case .confirmed: continue
            case .asked(let askedTerm, let time):
                if askedTerm == term, retry.map({ now - time < $0 }) ?? true { continue }
            case .unasked: break
            }
            rounds[position].state = .asked(term, at: now)
            ids.append((rounds[position].id, rounds[position].offer != nil))
        }
        return ids
    }

    /// Notes that a round may be answered once an index is applied, and whatever was due by `clock`.
    mutating func confirmed(_ id: UInt64, at index: LogIndex, clock: ClusterTime) {
        for position in 0..<rounds.count where rounds[position].id == id {
            rounds[position].state = .confirmed(index, clock)
        }
    }

    /// The same for a read index from a ``SyncNotice``.
    mutating func offer(_ index: LogIndex, to id: UInt64, clock: ClusterTime) {
        for position in 0..<rounds.count
        where rounds[position].id == id && rounds[position].offer == nil {
            rounds[position].offer = (index, clock)
        }
    }

    /// A round was not taken: it asks again in the next turn.
    mutating func refused(_ id: UInt64) {
        for position in 0..<rounds.count where rounds[position].id == id {
            rounds[position].state = .unasked
        }
    }

    /// This member leads no more: whatever it had asked itself has to be asked again.
    mutating func lost() {
        for position in 0..<rounds.count {
            if case .asked = rounds[position].state { rounds[position].state = .unasked }
        }
    }

    /// Takes the reads that may be answered.
    /// - Parameters:
    ///   - applied: The last entry applied.
    ///   - settled: See ``ApplyQueue/settledTime``.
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

    /// Whether a read could be answered at an applied index, were it not for the time.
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

    /// The same for those that a leader has confirmed.
    mutating func take(confirmedAndAcceptedBefore time: MonotonicTime) -> [UInt64] {
        take { round in
            guard case .confirmed = round.state else { return false }
            return round.accepted <= time
        }
    }

    /// Takes all reads.
    mutating func close() -> [UInt64] { take { _ in true } }

    /// Takes a read that waits out of its round.
    mutating func withdraw(_ token: UInt64) {
        withdrawn.insert(token)
        limited.remove(token)
        count -= 1
        // Few of many cost nothing until their rounds are taken; many are cleared away at once.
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

    /// When a round has to ask again or is given up; nil if none waits.
    /// - Parameter extended: Until when reads wait beyond the timeout.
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
