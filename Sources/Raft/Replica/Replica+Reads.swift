// SPDX-License-Identifier: Apache-2.0

// Linearizable reads: what waits is in ``PendingReads``.
extension Replica {
    /// What becomes of a read.
    package enum ReadAdmission: Sendable {
        /// It may be answered at once.
        case readable
        /// Its token comes back as readable or unreadable.
        case waits
        /// Too many wait.
        case overloaded
    }

    /// Takes a read in.
    /// - Parameter deadline: When the caller gives it up, if not earlier for want of an answer.
    package mutating func read(
        _ token: UInt64, _ consistency: ReadConsistency = .linearizable,
        deadline: MonotonicTime? = nil, at now: Moment
    ) -> ReadAdmission {
        if !applyQueue.holdsReads {
            switch consistency {
            case .linearizable:
                if reads.isEmpty, isCurrentByLease(at: now) {
                    reads.lastFresh = now.monotonic
                    return .readable
                }
            case .stale: return .readable
            case .recent(let age):
                // Also past reads that wait: without a majority there always are some.
                if let known = stateAge(at: now), known <= age { return .readable }
            }
        }
        guard reads.count < options.core.waitingReads else { return .overloaded }
        reads.accept(token, consistency, at: now.monotonic, deadline: deadline)
        return .waits
    }

    /// Whether the state machine has all that a read of this moment has to see, and nobody needs to be asked.
    private func isCurrentByLease(at now: Moment) -> Bool {
        guard core.usesLeases, core.leaseEnd(at: now.monotonic) != nil else { return false }
        let hasAllCommitted = core.hasCommittedInTerm && applyQueue.applied == core.readIndex
        return hasAllCommitted && clusterTime(at: now) <= applyQueue.settledTime
    }

    /// How long ago the state here was the newest for certain; nil if that was never asked in this life.
    package func stateAge(at now: Moment) -> Interval? {
        reads.lastFresh.map { now.monotonic - $0 }
    }

    /// Has all reads wait: a part of an entry is applied, or somebody reads the state machine in parts.
    ///
    /// Until an entry is reported as applied, or ``releaseHeldReads()`` is called.
    package mutating func holdReads() { applyQueue.holdsReads = true }

    /// Nobody is at the state machine any more.
    package mutating func releaseHeldReads() { applyQueue.holdsReads = false }

    /// Gives up a read that waits: nothing comes back.
    package mutating func withdrawRead(_ token: UInt64) { reads.withdraw(token) }

    mutating func askForReads(at now: Moment) {
        guard let leader = core.leader else { return }
        let ids = reads.toAsk(
            in: core.term, at: now.monotonic, retry: readRetry)
        for (id, hasOffer) in ids {
            requestReadIndex(id, from: leader, takesSyncNotice: !hasOffer, at: now)
        }
    }

    mutating func requestReadIndex(
        _ id: UInt64, from leader: MemberID, takesSyncNotice: Bool = false, at now: Moment
    ) {
        if core.role == .leader {
            step(.read(id), at: now)
        } else {
            // Needs no durable term: what it attests, that this member had not voted for anybody
            // later when it asked, stays true whatever is forgotten in a crash.
            let request = ReadIndexRequest(
                term: core.term, id: id, takesSyncNotice: takesSyncNotice)
            send(.message(.readIndexRequest(request)), to: leader, at: now)
        }
    }

    @inline(__always)
    private var readRetry: Interval? {
        core.role == .leader ? nil : options.core.heartbeatInterval * 2
    }

    @inline(__always)
    var readDeadline: MonotonicTime? {
        // Without a leader to ask there is no point in waking up for it.
        reads.deadline(
            timeout: options.readTimeout, retry: core.leader == nil ? nil : readRetry,
            extended: readsWaitUntil)
    }

    /// Reads wait for a ``LongEntry``, as writes do.
    @inline(__always)
    private var readsWaitUntil: MonotonicTime { core.leader == nil ? .zero : core.busyUntil }

    /// Whether a read waits for nothing but that its leader's clock is caught up with.
    package var hasReadsAwaitingTime: Bool { reads.awaitTime(appliedThrough: applyQueue.applied) }

    /// Hands out the reads that may be answered from the state machine as it is at the end of a turn. Not
    /// before: what is applied meanwhile may have been due already by the clock of a read's leader.
    mutating func releaseReads() {
        guard !applyQueue.holdsReads else { return }
        let ready: [UInt64] = reads.take(
            appliedThrough: applyQueue.applied, settled: applyQueue.settledTime)
        if output.readable.isEmpty { output.readable = ready } else { output.readable += ready }
    }

    mutating func expireReads(at now: Moment) {
        for read in reads.takeOverdue(at: now.monotonic) {
            output.unreadable.append((read, .deadlineExceeded))
        }
        let isExtended: Bool = now.monotonic < readsWaitUntil
        let cutoff: MonotonicTime = now.monotonic.minus(options.readTimeout * (isExtended ? 20 : 1))
        if isApplying || applyQueue.holdsReads, !gating.isHalted, currentStall == nil {
            for read in reads.take(confirmedAndAcceptedBefore: cutoff) {
                output.unreadable.append((read, .overloaded))
            }
        }
        for read in reads.take(acceptedBefore: cutoff) {
            output.unreadable.append((read, .unavailable))
        }
    }
}
