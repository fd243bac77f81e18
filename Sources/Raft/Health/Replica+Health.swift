// SPDX-License-Identifier: Apache-2.0

// Carries out what the ``HealthMonitor`` decides.
extension Replica {
    @inline(never)
    mutating func checkHealth(at now: Moment) {
        for (peer, message) in health.check(
            core, applied: applyQueue.applied, isDiskStalled: disks.isStalled, at: now.monotonic)
        {
            send(
                message.map(WireMessage.health) ?? .bootstrap(.established(cluster)), to: peer,
                at: now)
        }
        core.yields = health.yields
        core.degradedMembers = health.summary.degradedMembers.map(\.member)
        guard core.role == .leader, health.yields, let (cause, since) = health.symptom else {
            return
        }
        // Such a leader still commits with the disks of the others. `MemberDisks` decides when it hands over.
        if cause == .disk { return }
        // A transfer is quicker than an election, but the successor needs the whole log.
        if cause != .network, now.monotonic - since < options.core.electionTimeoutMinimum {
            handOver(at: now)
        } else {
            step(.resign, at: now)
        }
    }

    /// Whether to drop a message of the ``HealthMonitor/ignored`` leader: one that would restart the election timer in its term.
    @inline(never)
    mutating func ignores(_ message: WireMessage) -> Bool {
        guard health.ignored?.term == core.term else { return false }
        if case .message(.heartbeat(let heartbeat)) = message { return heartbeat.term == core.term }
        if case .message(.commitNotice(let notice)) = message { return notice.term == core.term }
        if case .entries(let append, _) = message { return append.term == core.term }
        return false
    }

    /// - Throws: If a leader sends entries that differ from committed ones.
    @inline(never)
    mutating func checkCommittedEntries(in message: WireMessage) throws(DecodingFailure) {
        guard case .entries(let append, let entries) = message,
            let lost = core.lostEntry(by: append, entries)
        else { return }
        health.lostEntry = min(lost, health.lostEntry ?? lost)
        throw DecodingFailure(
            "entry \(lost) to match the local log, where it is committed", at: FrameHeader.length)
    }

    /// Reports that applying waits for the disk, until the next slice.
    package mutating func awaitValues(at now: Moment) {
        if isApplying { health.applying.beginWait(at: now.monotonic) }
    }

    /// Reports a slice of applying that began at `now`, for the comparison with other members.
    package mutating func measureApplying(_ slice: Interval, at now: Moment) {
        health.applying.add(slice, at: now.monotonic)
    }
}
