// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Checks what must hold for a member after each iteration: leases, bounds and deadlines.
final class IterationChecker: GroupPart {
    /// Checks the invariants of a member's core, and that its queues are within their limits.
    func checkBounds(of member: SimulatedMember, _ glance: Replica.Glance) {
        if let violation = member.process.invariantViolation() {
            fail(
                "what a member's core knows fits together", found: "\(member.id): \(violation)",
                expected: "all invariants of the core hold")
        }
        guard let queues = member.replica?.queueLengths() else { return }
        let limits = profile.options.core
        bound("reads", queues.reads, limits.waitingReads, member)
        // At most five snapshot parts may be queued. That includes one extra part, which says that
        // the snapshot is abandoned.
        bound("parts of a snapshot", queues.snapshotParts, 5, member)
        for place in glance.progress.indices {
            bound("appends", glance.progress[place].inflightCount, limits.inflightMessages, member)
        }
    }

    private func bound(
        _ what: StaticString, _ count: Int, _ limit: Int, _ member: SimulatedMember
    ) {
        guard count > limit else { return }
        fail(
            "every queue is within its bound",
            found: "\(count) \(what) are queued on member \(member.id)",
            expected: "at most \(limit)")
    }

    /// Checks that a majority has promised to vote for no other member for as long as a leader's lease lasts.
    ///
    /// A lease without those promises does harm only if another leader is elected during it. This
    /// check reports the lease without waiting for that.
    func checkLease(
        of leader: SimulatedMember, _ glance: Replica.Glance, at moment: Moment
    ) {
        guard glance.role == .leader,
            let (end, voters) = leader.replica?.currentLease(at: moment)
        else { return }
        if end <= moment.monotonic {
            return fail(
                "a lease is not used after its end",
                found: "\(leader.id) holds a lease at \(moment.monotonic.nanoseconds) ns",
                expected: "no lease from \(end.nanoseconds) ns on")
        }
        leader.rules.holdsLease(until: end, among: voters)
        let ends = leader.worldTime(end)
        // A leader must hold no lease after sending TimeoutNow. The lease rests on the voters' promises not to vote,
        // but those do not apply to the target of a leadership transfer, however late TimeoutNow reaches that target.
        if group.checks.logs.ghosts[leader.position].toldSuccessorIn == glance.hardState.term {
            fail(
                "a leader that has told a successor to campaign has no lease",
                found: "\(leader.id) holds a lease until \(ends.nanoseconds) ns",
                expected: "no lease in term \(glance.hardState.term)")
            return
        }
        func keeps(_ voter: MemberID) -> Bool {
            // A member that is down counts as keeping its promise not to vote during the lease, because it makes that
            // promise again when it restarts.
            guard voter != leader.id,
                let promise = members.first(where: { $0.id == voter })?.promisedUntil
            else { return true }
            return promise >= ends
        }
        guard !voters.quorumSatisfies(keeps) else { return }
        fail(
            "a lease rests on the promises of a majority",
            found: "\(leader.id) holds a lease until \(ends.nanoseconds) ns, with the promises of "
                + "\(voters.members.map(\.id).filter(keeps))",
            expected: "a majority of \(voters)")
    }

    /// Checks that a leader with a stalled disk transfers leadership if the other members keep committing entries.
    func checkDiskStall(of member: SimulatedMember, _ glance: Replica.Glance) {
        let isCommitting = glance.commitIndex > max(member.silentCommit, glance.durableIndex)
        guard glance.role == .leader, member.isDiskSilent, !glance.isTransferringLeadership else {
            member.silentCommits = 0
            return
        }
        member.silentCommit = glance.commitIndex
        if isCommitting { member.silentCommits += 1 }
        guard member.silentCommits > 24 else { return }
        fail(
            "a leader whose disk hangs hands over",
            found: "\(member.id) still leads, although entries were committed without its disk in "
                + "\(member.silentCommits) event-loop iterations",
            expected: "another leader")
    }

    /// Checks that an iteration leaves no deadline in the past, which would make the event loop spin.
    func checkRest(
        _ member: SimulatedMember, _ moment: Moment, _ deadline: MonotonicTime?, hadInputs: Bool
    ) {
        guard let deadline, deadline <= moment.monotonic, !hadInputs else {
            member.idleTurns = 0
            return
        }
        member.idleTurns += 1
        guard member.idleTurns > 3, let core = member.replica?.core else { return }
        fail(
            "a turn leaves no deadline in the past",
            found: "member \(member.id), \(core.role) in term \(core.term), leader "
                + "\(core.leader.map { "\($0)" } ?? "unknown"): its deadline passed "
                + "\((moment.monotonic - deadline).nanoseconds) ns ago, after "
                + "\(member.idleTurns) iterations without input",
            expected: "a deadline in the future: the loop would spin")
    }
}

extension SimulatedMember {
    /// The virtual time until which the member has promised to vote only for its leader; nil if it has no replica.
    fileprivate var promisedUntil: MonotonicTime? {
        (replica?.leasePromiseEnd()).map(worldTime)
    }
}
