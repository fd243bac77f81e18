// SPDX-License-Identifier: Apache-2.0

/// The decision whether a new read is answered now, waits or is refused.
package enum ReadAdmission: Sendable {
    /// The read may be answered at once.
    case readable
    /// The read waits. Its token is reported later, in ``ReplicaOutput/readable`` or ``ReplicaOutput/unreadable``.
    case waits
    /// The read is refused, because too many reads wait.
    case overloaded
}

/// Decides when a read may be answered: at once, under a lease, or after the leader has confirmed a read index.
struct ReadHandler: Sendable {
    var pending: PendingReads

    @inline(__always)
    mutating func admit(
        _ token: UInt64, _ consistency: ReadConsistency, deadline: MonotonicTime?,
        _ core: RaftCore, _ queue: ApplyQueue, _ timekeeper: Timekeeper, limit: Int, at now: Moment
    ) -> ReadAdmission {
        if !queue.holdsReads {
            switch consistency {
            case .linearizable:
                if pending.isEmpty, Self.isCurrentByLease(core, queue, timekeeper, at: now) {
                    pending.lastFresh = now.monotonic
                    return .readable
                }
            case .stale: return .readable
            case .recent(let age):
                // A read with bounded staleness may overtake waiting reads. Otherwise it would be blocked while no
                // majority is reachable, because some reads are then always waiting.
                if let known = stateAge(at: now.monotonic), known <= age { return .readable }
            }
        }
        guard pending.count < limit else { return .overloaded }
        pending.accept(token, consistency, at: now.monotonic, deadline: deadline)
        return .waits
    }

    /// How long ago the state was last known to be current; nil if this incarnation has never known that.
    func stateAge(at now: MonotonicTime) -> Interval? { pending.lastFresh.map { now - $0 } }

    /// Asks the leader for a read index for the reads that need one.
    mutating func requestIndexes(
        _ core: RaftCore, _ options: ReplicaOptions, at now: MonotonicTime,
        into output: inout ReplicaOutput
    ) {
        guard let leader = core.leader else { return }
        for (id, hasOffer) in pending.takeDueRequests(
            in: core.term, at: now, retry: Self.retryInterval(core, options))
        {
            output.request(Self.indexRequest(id, to: leader, core, takesSyncNotice: !hasOffer))
        }
    }

    @inline(__always)
    static func indexRequest(
        _ id: UInt64, to leader: MemberID, _ core: RaftCore, takesSyncNotice: Bool = false
    ) -> ReplicaAction {
        if core.role == .leader { return .step(.read(id)) }
        // A read index request need not wait for the term to be durable.
        // It attests that this member had not voted in a later term when it asked, which stays true after a crash.
        let request: ReadIndexRequest = ReadIndexRequest(
            term: core.term, id: id, takesSyncNotice: takesSyncNotice)
        return .send(.message(.readIndexRequest(request)), to: leader)
    }

    /// Reports the reads that may be answered now.
    ///
    /// Call it only at the end of an iteration. Otherwise an entry applied later in the iteration could set a timer
    /// that is already due by the clock of the leader that confirmed a read, and the read would see expired data.
    mutating func release(_ queue: ApplyQueue, into output: inout ReplicaOutput) {
        guard !queue.holdsReads else { return }
        let ready: [UInt64] = pending.take(
            appliedThrough: queue.applied, settled: queue.settledTime)
        if output.readable.isEmpty { output.readable = ready } else { output.readable += ready }
    }

    /// Fails the reads that have waited too long.
    /// - Parameter isBusy: True if the state machine makes progress, so that a confirmed read fails as overloaded.
    mutating func expire(
        _ core: RaftCore, timeout: Interval, isBusy: Bool, at now: MonotonicTime,
        into output: inout ReplicaOutput
    ) {
        for read in pending.takeOverdue(at: now) {
            output.unreadable.append((read, .deadlineExceeded))
        }
        let cutoff: MonotonicTime = now.minus(timeout * (now < Self.extendedUntil(core) ? 20 : 1))
        if isBusy {
            for read in pending.take(confirmedAndAcceptedBefore: cutoff) {
                output.unreadable.append((read, .overloaded))
            }
        }
        for read in pending.take(acceptedBefore: cutoff) {
            output.unreadable.append((read, .unavailable))
        }
    }

    mutating func close(_ error: ReadError, into output: inout ReplicaOutput) {
        output.unreadable += pending.close().map { ($0, error) }
    }

    @inline(__always)
    func deadline(_ core: RaftCore, _ options: ReplicaOptions) -> MonotonicTime? {
        pending.deadline(
            timeout: options.readTimeout,
            retry: core.leader == nil ? nil : Self.retryInterval(core, options),
            extended: Self.extendedUntil(core))
    }

    /// Whether the leader lease proves that the state machine has everything that a read must see now.
    private static func isCurrentByLease(
        _ core: RaftCore, _ queue: ApplyQueue, _ timekeeper: Timekeeper, at now: Moment
    ) -> Bool {
        guard core.usesLeases, core.leaseEnd(at: now.monotonic) != nil else { return false }
        let hasAllCommitted: Bool = core.hasCommittedInTerm && queue.applied == core.readIndex
        return hasAllCommitted && timekeeper.clusterTime(at: now) <= queue.settledTime
    }

    @inline(__always)
    private static func retryInterval(_ core: RaftCore, _ options: ReplicaOptions) -> Interval? {
        core.role == .leader ? nil : options.core.heartbeatInterval * 2
    }

    /// The time until which reads wait beyond their timeout, because an entry is taking long to apply. Writes wait too.
    @inline(__always)
    private static func extendedUntil(_ core: RaftCore) -> MonotonicTime {
        core.leader == nil ? .zero : core.busyUntil
    }
}
