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

    /// Reports that applying waits for the disk, until the next slice.
    package mutating func awaitValues(at now: Moment) {
        if isApplying { health.applying.beginWait(at: now.monotonic) }
    }

    /// Reports a slice of applying that began at `now`, for the comparison with other members.
    package mutating func measureApplying(_ slice: Interval, at now: Moment) {
        health.applying.add(slice, at: now.monotonic)
    }
}
