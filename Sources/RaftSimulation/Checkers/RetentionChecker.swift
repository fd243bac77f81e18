// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Checks one member's retention holds, which keep log entries and snapshots for log shipping. Across restarts, the
/// member must keep what each hold needs, and nothing else.
///
/// A loss is excused only by the simulator's own records: a retention budget, a lack of space, or a retained file that
/// a power failure has destroyed. The member must report which hold is affected. After a disk error, damage or a
/// snapshot from the leader, the checker starts again with new holds on that member.
final class RetentionChecker: GroupPart {
    private struct Claim {
        var hold: LogHold
        /// The highest log index that the member's status has shown for this retention hold in this incarnation.
        var shownIndex: LogIndex = .zero
        /// True once the member has stored the retention hold while it had all the entries that the hold needs. From
        /// then on, it may lose them only for an allowed reason.
        var isPromised: Bool = false
        /// True once the member has offered a snapshot from which the log shipping receiver that placed this retention
        /// hold could start.
        var hasState: Bool = false
        /// True if the member may delete the entries and snapshots that this retention hold protects. That is so if it
        /// has had a retention budget, a full disk or a lost file since the hold was placed.
        var mayLose: Bool = false
        /// True if the member has restarted since the retention hold was placed. If it has deleted data that the hold
        /// needs, its report of that may have been lost in the restart.
        var hasRestarted: Bool = false
    }

    private unowned let member: SimulatedMember
    private var claims: [Claim] = []
    private var released: [String] = []
    private var life: Int = 0
    private var destroyedFiles: Int = 0
    /// Until this time, the member may delete files that it retains for log shipping, because its disk is or recently
    /// was full. It notices free space only at its next write attempt, up to a second after a refused one.
    private var shortageEnd: MonotonicTime?
    private var faults: (errors: Int, shortages: Int, damagedFiles: Int) = (0, 0, 0)
    /// The names of the member's log and snapshot files, and its log's base index, at the last check that found all
    /// retention holds satisfied. A hold that was satisfied is checked again only if these change.
    private var verified: (files: [String], base: LogIndex?) = ([], nil)
    /// The discrepancies between the member's retained files and its retention holds, each with when it was first seen
    /// and in how many checks. They are tolerated for a while, because the member's next review of those files may
    /// correct them.
    private var findings: [String: (since: MonotonicTime, count: Int)] = [:]
    private var currentFindings: Set<String> = []

    init(of member: SimulatedMember, in group: SimulatedGroup) {
        self.member = member
        super.init(group)
    }

    var holds: [LogHold] { claims.map(\.hold) }
    private var reader: RetainedLogReader { RetainedLogReader(member: member, group: group) }
    private var budget: Int? { member.process.configuration.logRetentionBudget.maximumBytes }

    /// Records that a retention hold is placed or advanced, and returns the change to send to the member.
    func claim(_ hold: LogHold) -> LogHoldChange {
        if let position = claims.firstIndex(where: { $0.hold.name == hold.name }) {
            claims[position].hold = hold
        } else {
            claims.append(Claim(hold: hold))
        }
        return .advance(hold)
    }

    func release(_ name: String) -> LogHoldChange {
        claims.removeAll { $0.hold.name == name }
        released.append(name)
        return .release(name)
    }

    /// Stops checking the member's current retention holds. The checker's next pass tells the member to release them.
    func forgetClaims() { claims = [] }

    /// Updates what is expected of each retention hold, for the faults that were injected since the last call.
    func noteFaults() {
        let history: (errors: Int, shortages: Int) = member.disk.faultHistory
        let old: (errors: Int, shortages: Int, damagedFiles: Int) = exchange(
            &faults, with: (history.errors, history.shortages, member.trouble.damagedPaths.count))
        if member.trouble.loss != nil
            || (old.errors, old.damagedFiles) != (faults.errors, faults.damagedFiles)
        {
            forgetClaims()
            (findings, released) = ([:], [])
        }
        let hasRestarted: Bool = exchange(&life, with: member.life) != member.life
        if hasRestarted {
            claims.removeAll { !$0.isPromised }
            (findings, released, verified) = ([:], [], ([], nil))
        }
        if old.shortages != faults.shortages || member.disk.capacity != nil
            || member.disk.state.fullness != nil
        {
            shortageEnd = now + .seconds(2)
        }
        let isShort: Bool = shortageEnd.map { now < $0 } ?? false
        let destroyed: Int = member.disk.state.namesLostInRenames.count { $0.hasSuffix(".kept") }
        let hasLostFile: Bool = exchange(&destroyedFiles, with: destroyed) != destroyed
        // Ignore discrepancies while the disk is full, because the member cannot store its retention holds either.
        if isShort { findings = [:] }
        for position in claims.indices {
            if isShort || hasLostFile || budget != nil { claims[position].mayLose = true }
            guard hasRestarted else { continue }
            (claims[position].hasRestarted, claims[position].shownIndex) = (true, .zero)
        }
    }

    func noteLoss(of name: String, isOnlyState: Bool) {
        noteFaults()
        guard let position = claims.firstIndex(where: { $0.hold.name == name }) else { return }
        let claim: Claim = claims[position]
        cover(isOnlyState ? .heldStateLost : .heldEntriesLost)
        if claim.isPromised, !claim.mayLose {
            fail(
                "a member gives up a hold only for its budget or for space",
                found: "\(member.id) reports a loss for \(claim.hold)", expected: "no loss")
        }
        if isOnlyState { claims[position].hasState = false } else { claims.remove(at: position) }
    }

    /// Checks the retention holds of a member that is serving and has no disk work in flight.
    /// - Returns: The changes that bring the member's holds in line with the expected ones.
    func check(_ random: inout SplitMix64) -> [LogHoldChange] {
        guard let applied = member.replica?.glance().applied else { return [] }
        let status: LogRetentionStatus = member.process.status(
            appliedIndex: applied, stateHash: nil, at: member.moment(now)
        ).retention
        currentFindings = []
        var changes: [LogHoldChange] = []
        for hold in status.holds where !holds.contains(where: { $0.name == hold.name }) {
            if !released.contains(hold.name) { changes.append(release(hold.name)) }
            note("has not released \(hold.name)")
        }
        let files: [String] = reader.names(in: "wal") + reader.names(in: "snapshots")
        let base: LogIndex? = member.replica?.core.log.base.index
        let hasChanged: Bool = files != verified.files || base != verified.base
        var lost: [String] = []
        for position in claims.indices {
            // After a restart, the member may have an older stored index for a retention hold. So advance the hold
            // again, as a log shipping receiver would.
            if claims[position].shownIndex == .zero, claims[position].hasRestarted {
                changes.append(.advance(claims[position].hold))
            }
            var claim: Claim = claims[position]
            checkStatus(of: &claim, in: status)
            if hasChanged || !claim.isPromised, !checkContents(of: &claim, status, &random) {
                lost.append(claim.hold.name)
            }
            claims[position] = claim
        }
        claims.removeAll { lost.contains($0.hold.name) }
        if currentFindings.isEmpty { verified = (files, base) }
        checkExcess()
        findings = findings.filter { currentFindings.contains($0.key) }  // unordered: a dictionary
        return changes
    }

    private func checkStatus(of claim: inout Claim, in status: LogRetentionStatus) {
        let shown: LogIndex? = status.holds.first { $0.name == claim.hold.name }?.index
        if shown != claim.hold.index { note("does not show \(claim.hold)") }
        guard let shown else { return }
        if !claim.mayLose, !reader.hasStoredHold(named: claim.hold.name) {
            fail(
                "a hold that a member shows survives a power failure",
                found: "\(member.id) has not stored \(claim.hold)",
                expected: "its name in wal/holds")
        }
        if shown < claim.shownIndex {
            fail(
                "a hold only advances",
                found: "\(member.id) shows entry \(shown) for \(claim.hold)",
                expected: "at least \(claim.shownIndex)")
        }
        claim.shownIndex = shown
    }

    /// Checks that the member still has the entries and the snapshot that a retention hold needs.
    /// - Returns: False if the hold has no effect any more, for a reason that is allowed.
    private func checkContents(
        of claim: inout Claim, _ status: LogRetentionStatus, _ random: inout SplitMix64
    ) -> Bool {
        let hold: LogHold = claim.hold
        guard claim.isPromised || status.holds.contains(hold) else { return true }
        let mayBeUnreported: Bool = claim.mayLose && claim.hasRestarted
        if let missing = reader.firstMissing(after: hold.index, &random) {
            // Missing entries are allowed in two cases. If the retention hold is new, a compaction that was already in
            // flight may have deleted them. Or the member was allowed to delete them, and a restart lost its report.
            if !claim.isPromised || mayBeUnreported { return false }
            note("lacks entry \(missing) for \(hold.name)")
            return true
        }
        guard claim.isPromised || status.activeHolds.contains(hold) else { return false }
        claim.isPromised = true
        if hold.index < member.replica?.core.log.base.index ?? .zero {
            cover(claim.hasRestarted ? .heldThroughRestart : .heldEntriesShipped)
        }
        guard hold.needsState else { return true }
        let state: LogIndex? = reader.state(notAfter: hold.index)
        if let state, reader.firstMissing(after: state, &random) == nil {
            if status.holds.contains(hold) { claim.hasState = true }
            if !reader.keptFiles(in: "snapshots").isEmpty { cover(.heldStateShipped) }
        } else if mayBeUnreported {
            claim.hasState = false
        } else if claim.hasState {
            note("lacks a state for \(hold.name)")
        }
        return true
    }

    /// Checks that the member retains no file that no retention hold needs, and stays within its retention budget.
    private func checkExcess() {
        let (segments, snapshots): ([String], [String]) = (
            reader.keptFiles(in: "wal"), reader.keptFiles(in: "snapshots")
        )
        guard let oldest = segments.first ?? snapshots.first else { return }
        let starts: [LogIndex] = holds.map {
            $0.needsState ? reader.state(notAfter: $0.index) ?? .zero : $0.index
        }
        if let last = segments.first.flatMap(reader.lastEntry), starts.allSatisfy({ $0 >= last }) {
            note("keeps \(oldest), which no hold needs")
        }
        // A retention hold may keep two snapshots: the one that it needs, and the next one.
        if snapshots.count > 2 * holds.count(where: \.needsState) { note("keeps \(snapshots)") }
        let byteCount: Int = (segments + snapshots).reduce(0) {
            $0 + (member.disk.visibleImage($1)?.count ?? 0)
        }
        if let budget, byteCount > budget {
            note("keeps \(segments + snapshots) beyond its budget of \(budget) bytes")
        }
        if Set(starts).count > 1 { cover(.severalHoldsKept) }
    }

    /// Records a discrepancy in a member's retained files, and fails the run if it persists for many checks and 2 s.
    private func note(_ finding: String) {
        currentFindings.insert(finding)
        let (since, count): (MonotonicTime, Int) = findings[finding] ?? (now, 0)
        findings[finding] = (since, count + 1)
        guard count >= 6, now > since + .seconds(2) else { return }
        fail(
            "a member keeps exactly what its holds need, or reports the loss",
            found: "\(member.id) \(finding)", expected: "the holds \(holds)")
    }
}
