// SPDX-License-Identifier: Apache-2.0

/// Consecutive commands of one batch, encoded back to back in the format that ``CommandRecord`` reads.
struct OutboxChunk: Sendable {
    /// The sequence number of the first command. The others are numbered consecutively.
    let first: UInt64
    let count: Int
    let bytes: [UInt8]

    /// The sequence numbers of all commands in the chunk.
    var sequences: Range<UInt64> { first..<first + UInt64(count) }
}

/// Holds the commands that this member has accepted and whose outcome is not known yet, in order of acceptance.
///
/// A command is *queued* until it is handed to the leader of some term, and *sent* from then on. A sent command enters
/// the log in that term or not at all. Only that leader admits it, and the leader admits commands in order, without
/// gaps and at most once (see ``Admissions``).
///
/// So the outcome is known when either the command itself or an entry of a later term is applied. Terms never decrease
/// along the log, so in the second case the command can no longer appear. It is then queued again, ahead of all newer
/// commands.
///
/// As a result, an election causes latency instead of an error. Commands take effect at most once and in order of
/// acceptance. This needs no session, as long as this member keeps running.
///
/// Invariant: sent chunks precede queued ones, and all sent chunks were sent in the same term.
struct Outbox: Sendable {
    private struct Waiting: Sendable {
        let chunk: OutboxChunk
        let accepted: MonotonicTime
        var state: State
        /// True if the caller has stopped waiting.
        /// If the commands were sent, the caller is told that their outcome is unknown.
        var isAbandoned = false
    }

    private enum State: Sendable {
        case queued
        /// Sent to the leader, with the message's position in this term (starting at 1) and the time of the last send.
        case sent(position: UInt64, at: MonotonicTime)
    }

    private var waiting = Queue<Waiting>()
    private var sentCount = 0
    private var lastPosition: UInt64 = 0
    /// The positions that followed the first message of the latest resend, and have not been sent on their own since.
    private var resentInBurst: Range<UInt64> = 0..<0
    /// The term of the leader to which the unresolved commands were sent.
    private(set) var sentTerm = Term.zero
    /// The total size of all queued and sent commands, in bytes.
    private(set) var byteCount = 0
    /// The size of the sent commands whose outcome is not known yet, in bytes.
    private(set) var sentBytes = 0
    /// The callers' deadlines, keyed by the first sequence number of each chunk of commands.
    private var deadlines = DeadlineQueue()
    /// The first sequence numbers of the chunks of commands that callers have cancelled in this event-loop iteration.
    private var withdrawn: [UInt64] = []
    /// The sequence number of the next command that this member proposes. It starts at 1 after every restart.
    private(set) var nextSequence: UInt64 = 1

    var isEmpty: Bool { waiting.isEmpty }
    var hasQueued: Bool { sentCount < waiting.count }
    var hasSent: Bool { sentCount > 0 }

    /// Assigns the next sequence numbers to `count` commands.
    mutating func takeSequences(_ count: Int) -> Range<UInt64> {
        let first: UInt64 = nextSequence
        nextSequence += UInt64(count)
        return first..<nextSequence
    }

    /// Queues a chunk of proposed commands until it can be sent to a leader.
    /// - Parameter deadline: The caller's own deadline, if any. The member's timeouts apply as well.
    mutating func accept(
        _ chunk: OutboxChunk, at now: MonotonicTime, deadline: MonotonicTime? = nil
    ) {
        assert(
            chunk.first >= (waiting.last?.chunk.sequences.upperBound ?? 0),
            "commands must be queued in sequence order")
        waiting.append(Waiting(chunk: chunk, accepted: now, state: .queued))
        byteCount += chunk.bytes.count
        guard let deadline else { return }
        deadlines.insert(chunk.first, at: deadline)
        let waiting = waiting
        deadlines.forget(allBut: waiting.count) { Self.position(of: $0, in: waiting) != nil }
    }

    /// Whether queued commands may go to the leader of a term.
    /// They may not while commands sent in another term are unresolved.
    func maySend(in term: Term) -> Bool { sentCount == 0 || sentTerm == term }

    /// Takes the next queued chunk of commands, and marks it as sent to the leader of a term.
    mutating func send(
        in term: Term, at now: MonotonicTime
    ) -> (chunk: OutboxChunk, position: UInt64)? {
        guard hasQueued else { return nil }
        precondition(maySend(in: term), "sending in \(term), unresolved in \(sentTerm)")
        assert(term >= sentTerm, "commands must not go to the leader of an earlier term")
        assert(!waiting[sentCount].isAbandoned, "a cancelled command must not be sent")
        if sentTerm != term {
            sentTerm = term
            lastPosition = 0
            resentInBurst = 0..<0
        }
        lastPosition += 1
        waiting[sentCount].state = .sent(position: lastPosition, at: now)
        sentCount += 1
        sentBytes += waiting[sentCount - 1].chunk.bytes.count
        return (waiting[sentCount - 1].chunk, lastPosition)
    }

    /// Returns about `byteCount` bytes of the commands that were sent after a message position, and
    /// marks them as resent now.
    mutating func takeForResend(
        after position: UInt64, byteCount: Int, at now: MonotonicTime
    ) -> [(chunk: OutboxChunk, position: UInt64)] {
        var again: [(chunk: OutboxChunk, position: UInt64)] = []
        var total = 0
        for index in 0..<sentCount {
            guard case .sent(let chunkPosition, _) = waiting[index].state,
                chunkPosition > position
            else { continue }
            waiting[index].state = .sent(position: chunkPosition, at: now)
            again.append((waiting[index].chunk, chunkPosition))
            total += waiting[index].chunk.bytes.count
            if total >= byteCount { break }
        }
        if let first = again.first, let last = again.last {
            resentInBurst = first.position + 1..<last.position + 1
        }
        return again
    }

    /// Returns the oldest unresolved chunk, once, if it was in the latest resend behind chunks that are now applied.
    ///
    /// The full queue or backlog that lost the original messages may also lose all but the first message of a resend.
    /// The leader admits nothing behind a gap, so without this, only one chunk would get through for each timeout.
    @inline(__always)
    mutating func takeNextOfResend(at now: MonotonicTime) -> (chunk: OutboxChunk, position: UInt64)?
    {
        guard !resentInBurst.isEmpty, hasSent, case .sent(let position, _) = waiting[0].state,
            resentInBurst.contains(position)
        else { return nil }
        resentInBurst = position + 1..<resentInBurst.upperBound
        waiting[0].state = .sent(position: position, at: now)
        return (waiting[0].chunk, position)
    }

    /// When the first chunk of commands that still awaits its outcome, among those that were sent to the leader after
    /// message number `position`, was last sent; nil if there is no such chunk.
    ///
    /// Only the first chunk counts. Newer chunks may be sent continuously after a lost one, and would hide the loss.
    func lastSent(after position: UInt64) -> MonotonicTime? {
        for index in 0..<sentCount {
            if case .sent(let chunkPosition, let time) = waiting[index].state,
                chunkPosition > position
            {
                return time
            }
        }
        return nil
    }

    /// Removes this member's commands through a sequence number, because they have been applied.
    mutating func applied(through sequence: UInt64) {
        while let first = waiting.first, first.chunk.first <= sequence {
            precondition(sentCount > 0, "a command was applied that was never sent")
            // A chunk never spans entries, so all of its commands have been applied.
            remove(1)
        }
    }

    /// Records that an entry of a term was applied, and queues the commands that were sent in an earlier term again.
    ///
    /// Those commands were not applied before this entry, so they can no longer appear in the log.
    mutating func applied(term: Term) {
        guard sentCount > 0, term > sentTerm else { return }
        var requeued: [Waiting] = []
        for index in 0..<sentCount {
            var item = waiting[index]
            if item.isAbandoned {
                // The caller has stopped waiting, so drop the chunk instead of sending it again.
                byteCount -= item.chunk.bytes.count
                continue
            }
            item.state = .queued
            requeued.append(item)
        }
        requeued.append(contentsOf: waiting.elements.dropFirst(sentCount))
        waiting.removeAll()
        waiting.append(contentsOf: requeued)
        sentCount = 0
        sentBytes = 0
    }

    /// Fails the chunks of commands that have waited too long for a leader or for their outcome.
    /// - Parameters:
    ///   - queuedBefore: Queued chunks accepted by this time are rejected. They are certainly not executed.
    ///   - sentBefore: Sent chunks accepted by this time are reported as unknown; nil to keep waiting for all of them.
    mutating func expire(
        queuedBefore: MonotonicTime, sentBefore: MonotonicTime?
    ) -> (rejected: [Range<UInt64>], unknown: [Range<UInt64>]) {
        var rejected: [Range<UInt64>] = []
        var unknown: [Range<UInt64>] = []
        if let sentBefore {
            for index in 0..<sentCount
            where waiting[index].accepted <= sentBefore && !waiting[index].isAbandoned {
                waiting[index].isAbandoned = true
                unknown.append(waiting[index].chunk.sequences)
            }
        }
        // Chunks are in order of acceptance, so no queued chunk has expired unless the first one has.
        if hasQueued, waiting[sentCount].accepted <= queuedBefore {
            rejected = rejectQueued { $0.accepted <= queuedBefore }
        }
        return (rejected, unknown)
    }

    /// Records that a caller has cancelled the chunk of commands that begins with a sequence number.
    mutating func withdraw(_ first: UInt64) {
        withdrawn.append(first)
    }

    /// Fails the commands that callers have cancelled since the last call.
    /// Queued commands are rejected, and sent ones have an unknown outcome.
    mutating func failWithdrawn() -> (rejected: [Range<UInt64>], unknown: [Range<UInt64>]) {
        guard !withdrawn.isEmpty else { return ([], []) }
        defer { withdrawn.removeAll() }
        var unknown: [Range<UInt64>] = []
        var takesBack = false
        for first in withdrawn {
            guard let index = Self.position(of: first, in: waiting), !waiting[index].isAbandoned
            else { continue }
            waiting[index].isAbandoned = true
            if index < sentCount {
                unknown.append(waiting[index].chunk.sequences)
            } else {
                takesBack = true
            }
        }
        return (takesBack ? rejectQueued { $0.isAbandoned } : [], unknown)
    }

    /// Fails the commands whose caller's deadline has passed.
    mutating func failOverdue(
        at now: MonotonicTime
    ) -> (rejected: [Range<UInt64>], unknown: [Range<UInt64>]) {
        while let first = deadlines.popDue(at: now) { withdrawn.append(first) }
        return failWithdrawn()
    }

    /// Whether a caller has cancelled commands or a caller's deadline has passed, so that commands may have to be failed.
    @inline(__always)
    func hasWithdrawals(at now: MonotonicTime) -> Bool {
        !withdrawn.isEmpty || deadlines.next.map { $0 <= now } == true
    }

    /// The earliest time at which a timeout or a caller's deadline may fail a pending command, if any.
    func nextExpiry(queuedFor: Interval, sentFor: Interval?) -> MonotonicTime? {
        var next: MonotonicTime?
        if hasQueued { next = waiting[sentCount].accepted + queuedFor }
        if let deadline = deadlines.next { next = min(next ?? deadline, deadline) }
        guard let sentFor else { return next }
        for index in 0..<sentCount where !waiting[index].isAbandoned {
            let expiry = waiting[index].accepted + sentFor
            return min(next ?? expiry, expiry)
        }
        return next
    }

    /// Fails all pending commands, because the member is stopping.
    mutating func close() -> (rejected: [Range<UInt64>], unknown: [Range<UInt64>]) {
        let sent = waiting.elements.prefix(sentCount)
        let queued = waiting.elements.dropFirst(sentCount)
        let next: UInt64 = nextSequence
        self = Outbox()
        nextSequence = next
        return (
            queued.map(\.chunk.sequences),
            sent.filter { !$0.isAbandoned }.map(\.chunk.sequences)
        )
    }

    /// Removes the unsent chunks of commands that match a condition, and returns their sequence numbers.
    /// Those commands are certainly not executed.
    private mutating func rejectQueued(where condition: (Waiting) -> Bool) -> [Range<UInt64>] {
        var taken: [Range<UInt64>] = []
        var kept: [Waiting] = []
        for item in waiting.elements.dropFirst(sentCount) {
            guard condition(item) else {
                kept.append(item)
                continue
            }
            taken.append(item.chunk.sequences)
            byteCount -= item.chunk.bytes.count
        }
        waiting.removeLast(waiting.count - sentCount)
        waiting.append(contentsOf: kept)
        assert(hasQueued || byteCount == sentBytes, "rejected commands must not count as queued")
        return taken
    }

    /// Finds the chunk that begins with a sequence number by binary search. Chunks are sorted by sequence number.
    private static func position(of first: UInt64, in waiting: Queue<Waiting>) -> Int? {
        var low = 0
        var high = waiting.count
        while low < high {
            let middle = (low + high) / 2
            if waiting[middle].chunk.first < first { low = middle + 1 } else { high = middle }
        }
        return low < waiting.count && waiting[low].chunk.first == first ? low : nil
    }

    private mutating func remove(_ count: Int) {
        for index in 0..<count {
            byteCount -= waiting[index].chunk.bytes.count
            sentBytes -= waiting[index].chunk.bytes.count
        }
        waiting.removeFirst(count)
        sentCount -= count
        assert(hasSent || sentBytes == 0, "applied commands must not count as sent")
    }
}
