// SPDX-License-Identifier: Apache-2.0

/// The leader's replication state for one follower.
///
/// Invariant: `match < next`. The match index decreases only if the follower rejects an append message whose previous
/// index is at or below it.
package struct Progress: Sendable {
    /// How the leader sends entries to a follower.
    package enum Mode: Sendable, Hashable {
        /// The leader checks how far the two logs match, so it sends one message at a time.
        case probe(isAwaitingReply: Bool)
        /// The logs match through `match`, so the leader pipelines messages without waiting for replies.
        case replicate
        /// The follower needs entries that have been compacted, so it gets a snapshot and no entries.
        case snapshot
    }

    package let member: MemberID
    /// The follower's log matches the leader's through this index, and is on disk that far (matchIndex).
    package private(set) var match: LogIndex = .zero
    /// The index of the next entry to send (nextIndex).
    package private(set) var next: LogIndex
    package private(set) var mode: Mode = .probe(isAwaitingReply: false)
    /// When the leader last received a reply from the follower in this term, or else began to track it.
    package var lastContact: MonotonicTime { didSet { isDisconnected = false } }
    /// True if the follower's connection has broken since `lastContact`.
    ///
    /// Comparing timestamps could not show whether the break or the last reply came first, because events of one
    /// event-loop iteration can have the same time.
    package var isDisconnected = false
    /// The newest heartbeat round that the follower has answered. Reads wait for a majority to answer their round.
    package var confirmedRound: UInt64 = 0
    /// The newest heartbeat round that the follower has answered with a lease promise.
    var promisedRound: UInt64 = 0
    /// The newest heartbeat round in whose reply the follower's `received` index was higher than its `durable` index.
    ///
    /// Only such a reply shows exactly how far the follower has synced. The follower caps `durable` at `received`, and
    /// a restart resets `received`. So if the two are equal, more entries may be on its disk. The leader uses this
    /// round to prove, for a read, that the follower cannot have committed entries by itself.
    var unsyncedRound: UInt64 = 0
    /// True while the leader waits for entries for this follower to be read from disk. Meanwhile, it sends the follower
    /// no other entries. A restart of probing ends the wait, even if the read is still in progress.
    package var isFetching = false

    /// The number of the current attempt to find where the two logs diverge.
    ///
    /// Each append message carries this number, and a rejection repeats it. Rejections from an earlier attempt may
    /// still be in flight. The number identifies them as stale, so that they do not restart probing.
    package private(set) var attempt: UInt64 = 1
    private var inflight = Queue<Inflight>()
    /// The bytes of entries in flight, including those of a probe.
    private var inflightBytes = 0
    /// The index before `next` when the latest periodic heartbeat left. In replicate mode, that is the last index sent.
    /// One interval later, it becomes `sentBeforePreviousHeartbeat`, which is used to detect lost append messages.
    private var sentBeforeHeartbeat: LogIndex = .zero
    /// The index before `next` two periodic heartbeats ago. Entries up to it have had a whole interval to arrive.
    private var sentBeforePreviousHeartbeat: LogIndex = .zero
    /// The last index that the follower had received, according to its latest heartbeat reply.
    private var lastReceived: LogIndex?
    private var probeSent = MonotonicTime.zero
    /// In replicate mode, when a heartbeat reply last showed a changed `received` index, or when entries were sent with
    /// none in flight, whichever is later.
    private var lastProgress = MonotonicTime.zero
    /// The backoff factor: the retransmission timeout is this multiple of its base, which is at least one heartbeat
    /// interval.
    ///
    /// A retransmission doubles it, up to a limit (RFC 6298 §5.5). An acknowledgment of new entries halves it, unless
    /// it is the first after a retransmission. Without this backoff, on a connection whose delay exceeds the timeout,
    /// duplicates would pile up ahead of new entries indefinitely.
    private var retransmitIntervals: UInt64 = 1
    /// True after entries were retransmitted. The next acknowledgment may be for either transmission, so it does not
    /// shorten the retransmission timeout.
    private var hasRetransmitted = false

    /// The upper limit of the backoff factor by which the base retransmission timeout is multiplied.
    private static let maximumRetransmitIntervals: UInt64 = 64
    /// Each multiple of this many bytes in flight adds one heartbeat interval to the base retransmission timeout.
    /// Backoff then multiplies that base.
    ///
    /// A large entry takes long to transfer, and retransmitting it too early would only delay it further.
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

    /// The last entry that the follower is known to have received, whether or not it has synced it.
    var received: LogIndex { max(match, lastReceived ?? .zero) }

    /// The number of pipelined append messages in flight. A probe is not counted.
    package var inflightCount: Int { inflight.count }

    /// True if flow control allows another append message to be sent.
    package func canSend(_ options: CoreOptions) -> Bool {
        switch mode {
        case .probe(let isAwaitingReply): !isAwaitingReply && !isFetching
        case .replicate:
            !isFetching && inflight.count < options.inflightMessages
                && inflightBytes < options.inflightBytes
        case .snapshot: false
        }
    }

    /// Records that the entries through `last` were sent.
    package mutating func sent(through last: LogIndex, byteCount: Int, at now: MonotonicTime) {
        switch mode {
        case .probe:
            assert(mode == .probe(isAwaitingReply: false), "only one probe may be in flight")
            mode = .probe(isAwaitingReply: true)
            probeSent = now
            inflightBytes = byteCount
        case .replicate:
            guard last >= next else { return }
            assert((inflight.last?.last ?? .zero) < next, "messages in flight must not overlap")
            if inflight.isEmpty { lastProgress = now }
            inflight.append(Inflight(last: last, byteCount: byteCount))
            inflightBytes += byteCount
            next = last.next
        case .snapshot: preconditionFailure("entries to \(member), which is sent a state")
        }
    }

    /// Records that the follower has acknowledged the entries through `index`.
    /// - Returns: True if the match index has advanced.
    package mutating func accepted(_ index: LogIndex) -> Bool {
        arrived(through: index)
        let isNew = index > match
        if isNew {
            if !hasRetransmitted { retransmitIntervals = max(1, retransmitIntervals / 2) }
            hasRetransmitted = false
        }
        match = max(match, index)
        next = max(next, match.next)
        switch mode {
        case .probe:
            assert(inflight.isEmpty, "pipelining must start with an empty window")
            next = match.next
            inflightBytes = 0
            mode = .replicate
        case .replicate: break
        case .snapshot: if isNew { startProbing(at: match.next) }
        }
        return isNew
    }

    /// Frees the in-flight window for the entries through `index`, which the follower has received but may not have
    /// synced.
    package mutating func arrived(through index: LogIndex) {
        while let oldest = inflight.first, oldest.last <= index {
            inflightBytes -= oldest.byteCount
            inflight.removeFirst(1)
        }
        assert(
            mode != .replicate || !inflight.isEmpty || inflightBytes == 0,
            "an empty window must count no bytes")
    }

    /// Handles a rejected append message: returns to probing at `resumption` or `index`, whichever is lower.
    ///
    /// Probing always starts after the match index. If `index` is at or below the match index, the follower may have
    /// lost entries that it acknowledged, so the match index is first lowered to before `resumption`.
    /// - Parameter index: The previous index of the rejected message.
    /// - Parameter attempt: The attempt number of the rejected message.
    /// - Parameter resumption: The index after the last entry that the two logs may have in common.
    /// - Returns: False if the rejection is stale, and was ignored.
    package mutating func rejected(
        _ index: LogIndex, in attempt: UInt64, resumingAt resumption: LogIndex
    ) -> Bool {
        guard mode != .snapshot, attempt == self.attempt, index < next else { return false }
        // The follower may have lost entries that it acknowledged, so the match index has to go back. This can happen
        // if its last write before a crash is damaged: recovery takes that for a torn write and discards it. A
        // rejection that a later acknowledgment has overtaken looks the same.
        if index <= match { match = min(match, resumption.previous) }
        startProbing(at: max(match.next, min(index, resumption)))
        return true
    }

    /// Restarts probing after a reconnect, because the messages in flight may have been lost.
    ///
    /// In replicate mode, probing starts after the match index. In the other modes it starts at the current next
    /// index, because the match index may still be zero, and starting there would send the whole log again.
    package mutating func connected() {
        retransmitIntervals = 1
        hasRetransmitted = false
        switch mode {
        case .probe, .snapshot: startProbing(at: next)
        case .replicate: startProbing(at: match.next)
        }
    }

    /// Switches to snapshot mode, because the follower's next entry has been compacted.
    /// - Returns: False if the follower was already in snapshot mode.
    package mutating func startSnapshot() -> Bool {
        guard mode != .snapshot else { return false }
        mode = .snapshot
        return true
    }

    /// Restarts probing once a snapshot through `last` has been delivered.
    ///
    /// The follower may still be installing the snapshot. The probe finds out when it has finished.
    package mutating func snapshotSent(through last: LogIndex) {
        // A snapshot can also be delivered outside snapshot mode: the follower may have requested it, or a late
        // acknowledgment may have ended that mode while the snapshot was being sent. A follower that requested it may
        // have ignored all append messages while it waited, so probe again as after a reconnect.
        guard mode == .snapshot else { return connected() }
        startProbing(at: max(last, match).next)
    }

    private mutating func startProbing(at index: LogIndex) {
        assert(index > match, "probing must start after the match index")
        attempt += 1
        next = index
        mode = .probe(isAwaitingReply: false)
        inflight.removeAll()
        inflightBytes = 0
        isFetching = false
    }

    /// Records how much has been sent, for loss detection. The leader calls it once per heartbeat interval.
    package mutating func heartbeatIntervalPassed() {
        sentBeforePreviousHeartbeat = sentBeforeHeartbeat
        sentBeforeHeartbeat = next.previous
    }

    /// Records the `received` index of a heartbeat reply, and restarts probing if append messages appear to be lost.
    ///
    /// Pipelined entries count as lost if they have not arrived a whole heartbeat interval after they were sent, and
    /// this reply shows no progress since the previous one. After a backoff, or with many bytes in flight, the follower
    /// must also have made no progress for the retransmission timeout. A probe counts as lost after that timeout.
    /// Counting replies would not measure these times, because read rounds also cause heartbeat replies.
    package mutating func recordReceived(
        _ received: LogIndex, interval: Interval, at now: MonotonicTime
    ) {
        let bytesTime = UInt64(inflightBytes) / Self.bytesPerInterval
        let interval = interval * (1 + bytesTime)
        let isNew = lastReceived != received
        lastReceived = received
        switch mode {
        case .snapshot: break
        case .probe:
            guard now - probeSent >= interval * retransmitIntervals else { return }
            mode = .probe(isAwaitingReply: false)
            backOff()
        case .replicate:
            if isNew { lastProgress = now }
            let hadTimeToArrive = received < sentBeforePreviousHeartbeat
            let hasTimedOut =
                retransmitIntervals == 1 && bytesTime == 0
                || now - lastProgress >= interval * retransmitIntervals
            guard hadTimeToArrive, !isNew, hasTimedOut else { return }
            startProbing(at: match.next)
            backOff()
        }
    }

    private mutating func backOff() {
        retransmitIntervals = min(Self.maximumRetransmitIntervals, 2 * retransmitIntervals)
        hasRetransmitted = true
    }
}
