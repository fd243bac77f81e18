// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Simulates slow log shipping receivers. They place, advance and release retention holds on every member, and each
/// hold is checked separately.
final class RetentionDrill: GroupPart {
    private lazy var random: SplitMix64 = group.random.split("retention")
    /// The checker of each member's retention holds. Never iterated.
    private var checkers: [MemberID: RetentionChecker] = [:]
    private var lastNumber: Int = 0

    func start() {
        // Place no retention holds if the workload is a script, whose servers place their own. Also place none if
        // commands crash members, because skipping such a command may delete snapshots.
        guard profile.receivers > 0, !machines.isScripted, profile.crashingCommands == 0 else {
            return
        }
        planVisits(remaining: 120)
    }

    /// Handles a member's report that it has deleted entries or a snapshot that a retention hold needs.
    func noteLoss(of name: String, isOnlyState: Bool, on member: SimulatedMember) {
        guard !world.isSettling else { return }
        checkers[member.id]?.noteLoss(of: name, isOnlyState: isOnlyState)
    }

    /// Stops checking a member's retention holds, because installing a peer's snapshot leaves a gap in its log.
    func noteInstall(on member: SimulatedMember) { checkers[member.id]?.forgetClaims() }

    private func planVisits(remaining: Int) {
        guard remaining > 0, !world.isSettling else { return releaseAll() }
        for member in members { visit(member) }
        scheduler.after(.milliseconds(50 + random.next(below: 400))) { [weak self] in
            self?.planVisits(remaining: remaining - 1)
        }
    }

    /// Keeps releasing all retention holds, so that the final checks find no files that only a hold needs. A restart
    /// can bring a released hold back.
    private func releaseAll() {
        checkers = [:]
        for member in members where member.isServing {
            let status: NodeStatus = member.process.status(
                appliedIndex: .zero, stateHash: nil, at: member.moment(now))
            for hold in status.retention.holds { change(.release(hold.name), on: member) }
        }
        scheduler.after(.milliseconds(300)) { [weak self] in self?.releaseAll() }
    }

    private func change(_ change: LogHoldChange, on member: SimulatedMember) {
        member.process.changeHold(change, at: member.moment(now))
        group.loops.plan(member, after: .milliseconds(0))
    }

    private func visit(_ member: SimulatedMember) {
        let checker: RetentionChecker =
            checkers[member.id] ?? RetentionChecker(of: member, in: group)
        checkers[member.id] = checker
        checker.noteFaults()
        guard member.isServing, member.readerJobs.isEmpty, member.host.pausedUntil <= now,
            member.host.stalledUntil <= now, let applied = member.replica?.glance().applied
        else { return }
        for change in checker.check(&random) + drawChanges(of: checker, applied: applied) {
            self.change(change, on: member)
        }
    }

    private func drawChanges(of checker: RetentionChecker, applied: LogIndex) -> [LogHoldChange] {
        var changes: [LogHoldChange] = []
        for hold in checker.holds {
            switch random.below(32) {
            case 0: changes.append(checker.release(hold.name))
            case 1, 2:
                // Send an outdated hold at an earlier index, as a delayed request of a log-shipping receiver would. It
                // must not move the existing hold back.
                let earlier: LogIndex = LogIndex(hold.index.rawValue / 2)
                changes.append(
                    .advance(LogHold(hold.name, after: earlier, needsState: hold.needsState)))
            case 3..<9 where applied > hold.index:
                let index: LogIndex = hold.index + (1 + random.below(applied - hold.index))
                changes.append(
                    checker.claim(LogHold(hold.name, after: index, needsState: hold.needsState)))
            case _: break
            }
        }
        if checker.holds.count < profile.receivers, random.below(3) == 0 {
            lastNumber += 1
            // The random prefix keeps the holds' names from sorting in the order of their log indexes.
            let name: String = "receiver \(random.below(10))-\(lastNumber)"
            changes.append(
                checker.claim(LogHold(name, after: applied, needsState: random.below(2) == 0)))
        }
        return changes
    }
}
