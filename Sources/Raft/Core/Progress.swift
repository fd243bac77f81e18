// SPDX-License-Identifier: Apache-2.0

/// What a leader knows of one follower's log.
///
/// Invariant: `match < next`.
package struct Progress: Sendable {
    /// How entries are sent.
    package enum Mode: Sendable, Hashable {
        /// It is not known where the logs part: one message at a time.
        case probe(isAwaitingReply: Bool)
        /// The logs agree up to `match`: messages follow each other without waiting.
        case replicate
        /// It lacks what the log does not hold any more, and is sent a state.
        case snapshot
    }

    package let member: MemberID
    /// The follower's log equals the leader's up to here, durably.
    package private(set) var match: LogIndex = .zero
    /// The next entry to send.
    package private(set) var next: LogIndex
    package private(set) var mode: Mode = .probe(isAwaitingReply: false)
    /// When the follower last said anything in this term.
    package var lastContact: MonotonicTime { didSet { isDisconnected = false } }
    /// Whether its connection has broken since. Not told by a time: all that arrives in one turn has the same.
    package var isDisconnected = false
    /// The newest read round the follower confirmed.
    package var confirmedRound: UInt64 = 0
    /// The newest of them with a promise for a lease.
    var promisedRound: UInt64 = 0
    /// The newest of them whose reply showed unsynced entries. Other replies may understate the disk, after a restart.
    var unsyncedRound: UInt64 = 0
    /// Whether entries for it are being read from disk.
    package var isFetching = false

    /// Counts attempts to find where the logs part. Rejections of what an earlier one sent may still be on
    /// their way, and must not start another; the attempt that they name tells them from news.
    package private(set) var attempt: UInt64 = 1
    private var inflight = Queue<Inflight>()
    /// Bytes of entries under way; those of a probe too.
    private var inflightBytes = 0
    /// What had been sent one and two heartbeat intervals ago, and what the last reply said had come.
    private var sentBeforeHeartbeat: LogIndex = .zero
    private var sentBeforePreviousHeartbeat: LogIndex = .zero
    private var lastReceived: LogIndex?
    private var probeSent = MonotonicTime.zero
    /// Since when nothing has arrived although something was sent.
    private var quietSince = MonotonicTime.zero
    /// For how many heartbeat intervals an answer is waited for before the same is sent again.
    ///
    /// Doubled whenever that is done, halved by answers in time (RFC 6298 §5.5): on a connection that
    /// takes longer for a message than that, copies would pile up before all that is new, and for good.
    private var patience: UInt64 = 1
    /// Whether the next acceptance may answer a copy as well as the first, and says nothing about time.
    private var hasRepeated = false

    /// The longest ``patience``.
    private static let longestPatience: UInt64 = 64
    /// For as many bytes under way an answer may take a heartbeat interval longer: a second copy of a long entry
    /// would hold up the first.
    private static let bytesPerInterval: UInt64 = 1 << 20

    private struct Inflight {
        let last: LogIndex
        let byteCount: Int
    }

    package init(member: MemberID, next: LogIndex, now: MonotonicTime) {
        self.member = member
        self.next = next
        lastContact = now
    }

    /// The last entry that is known to have arrived, on disk or not.
    var received: LogIndex { max(match, lastReceived ?? .zero) }

    /// How many append messages are on their way.
    package var inflightCount: Int { inflight.count }

    /// Whether another append message may leave.
    package func canSend(_ options: CoreOptions) -> Bool {
        switch mode {
        case .probe(let isAwaitingReply): !isAwaitingReply && !isFetching
        case .replicate:
            !isFetching && inflight.count < options.inflightMessages
                && inflightBytes < options.inflightBytes
        case .snapshot: false
        }
    }

    /// Notes that entries up to `last` were sent.
    package mutating func sent(through last: LogIndex, byteCount: Int, at now: MonotonicTime) {
        switch mode {
        case .probe:
            mode = .probe(isAwaitingReply: true)
            probeSent = now
            inflightBytes = byteCount
        case .replicate:
            guard last >= next else { return }
            if inflight.isEmpty { quietSince = now }
            inflight.append(Inflight(last: last, byteCount: byteCount))
            inflightBytes += byteCount
            next = last.next
        case .snapshot: preconditionFailure("entries to \(member), which is sent a state")
        }
    }

    /// Notes an acceptance.
    /// - Returns: Whether it says something new.
    package mutating func accepted(_ index: LogIndex) -> Bool {
        arrived(through: index)
        let isNew = index > match
        if isNew {
            if !hasRepeated { patience = max(1, patience / 2) }
            hasRepeated = false
        }
        match = max(match, index)
        next = max(next, match.next)
        switch mode {
        case .probe:
            next = match.next
            inflightBytes = 0
            mode = .replicate
        case .replicate: break
        case .snapshot: if isNew { startProbing(at: match.next) }
        }
        return isNew
    }

    /// Notes that entries have arrived, on disk or not: others may follow them.
    package mutating func arrived(through index: LogIndex) {
        while let oldest = inflight.first, oldest.last <= index {
            inflightBytes -= oldest.byteCount
            inflight.removeFirst(1)
        }
    }

    /// Notes a rejection; entries from `next` on have to be sent again.
    /// - Parameter attempt: The attempt of the message that was rejected.
    /// - Returns: False if the rejection is an old one.
    package mutating func rejected(
        _ index: LogIndex, in attempt: UInt64, resumingAt resumption: LogIndex
    ) -> Bool {
        guard mode != .snapshot, attempt == self.attempt, index < next else { return false }
        // Its disk has lost what it had: damage to the last write before a crash passes for a torn one.
        if index <= match { match = min(match, resumption.previous) }
        startProbing(at: max(match.next, min(index, resumption)))
        return true
    }

    /// A new connection: whatever was under way may be lost; asks again where the logs part.
    ///
    /// As long as nothing is known to match it asks where it asked last: to begin with the first entry would
    /// send the whole log again.
    package mutating func connected() {
        patience = 1
        hasRepeated = false
        switch mode {
        case .probe, .snapshot: startProbing(at: next)
        case .replicate: startProbing(at: match.next)
        }
    }

    /// Entries cannot help the follower on.
    /// - Returns: Whether that is news.
    package mutating func startSnapshot() -> Bool {
        guard mode != .snapshot else { return false }
        mode = .snapshot
        return true
    }

    /// The follower has a state that stands for the log up to an entry, or will have it soon: asks whether it does.
    package mutating func snapshotSent(through last: LogIndex) {
        // It may have asked for one itself, and not have listened to anything else meanwhile.
        guard mode == .snapshot else { return connected() }
        startProbing(at: max(last, match).next)
    }

    private mutating func startProbing(at index: LogIndex) {
        attempt += 1
        next = index
        mode = .probe(isAwaitingReply: false)
        inflight.removeAll()
        inflightBytes = 0
        isFetching = false
    }

    /// Notes that a whole heartbeat interval has passed.
    package mutating func heartbeatIntervalPassed() {
        sentBeforePreviousHeartbeat = sentBeforeHeartbeat
        sentBeforeHeartbeat = next.previous
    }

    /// Notes how much a heartbeat's answer says has arrived, and resumes if messages were lost.
    ///
    /// Lost means: not there although a whole heartbeat interval has passed, and no sign of more coming
    /// for as long as this follower has needed before. Answers come at the pace of read rounds too, so
    /// they say nothing about how much time has passed.
    package mutating func heardReceived(
        _ received: LogIndex, interval: Interval, at now: MonotonicTime
    ) {
        let bytesTime = UInt64(inflightBytes) / Self.bytesPerInterval
        let interval = interval * (1 + bytesTime)
        let isNews = lastReceived != received
        lastReceived = received
        switch mode {
        case .snapshot: break
        case .probe:
            guard now - probeSent >= interval * patience else { return }
            mode = .probe(isAwaitingReply: false)
            losePatience()
        case .replicate:
            if isNews { quietSince = now }
            let hadTimeToArrive = received < sentBeforePreviousHeartbeat
            let isOutOfPatience =
                patience == 1 && bytesTime == 0 || now - quietSince >= interval * patience
            guard hadTimeToArrive, !isNews, isOutOfPatience else { return }
            startProbing(at: match.next)
            losePatience()
        }
    }

    private mutating func losePatience() {
        patience = min(Self.longestPatience, 2 * patience)
        hasRepeated = true
    }
}
