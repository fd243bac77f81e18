// SPDX-License-Identifier: Apache-2.0

internal import KVShipping
internal import KVStateMachine
internal import Raft
internal import RaftSimulation

/// An event that the seeds of two regions should reach. The raw values are the names in the summary.
enum RegionEvent: String, CaseIterable {
    case switches, promotions, rejoins, copies, cuts
    case startOvers = "start_overs"
    case refusedPromotions = "refused_promotions"
    case promotionsInCopy = "promotions_in_copy"
    case takeoversInMove = "takeovers_in_move"
    case takeoversWithLocks = "takeovers_with_locks"
    case cancelledSwitches = "cancelled_switches"
    case comparedHashes = "compared_hashes"

}

/// Checks each committed entry of one cluster against the ghost state of the cluster that it follows.
final class RegionChecker {
    /// Only looked up.
    private(set) var counts: [RegionEvent: Int] = [:]
    private let own: Region
    private let source: Region
    /// The source's indexes at which the current promotion was decided, if it has data groups. Only looked up.
    private var decided: [GroupNumber: UInt64] = [:]

    init(_ own: Region, following source: Region) { (self.own, self.source) = (own, source) }

    /// - Parameter old: The record before the entry.
    func check(_ group: GroupNumber, after old: RegionRecord) {
        checkState(of: group)
        let new: RegionRecord = own.record
        guard new != old else { return }
        own.cluster.scheduler.log(
            "region: \(own.summary), generation \(new.generation), cut \(new.cut)")
        checkStatus()
        if new.phase == .following, new.cut > old.cut {
            checkCuts(after: old.cut, through: new.cut)
        }
        guard new.phase != old.phase else { return }
        decided = [:]
        switch new.phase {
        case .promoting: checkPromotion(after: old)
        case .following: count(.copies)
        case .copying:
            if old.phase == .following { count(.startOvers) }
            if old.phase == .superseded { count(.rejoins) }
        case .primary, .yielding, .superseded: break
        }
    }

    /// A new copy would hide these problems, which no fault can cause.
    func checkStatus() {
        guard let problem = own.status?.problem,
            ["the data differs", "the source's log is damaged"].contains(where: problem.hasPrefix)
        else { return }
        report("a standby finds no difference from its source", problem, "equal data")
    }

    private func checkState(of group: GroupNumber) {
        guard let index = applied(in: group), index > 0, let state = own.states(of: group).last
        else { return }
        if let expected = decided[group], index != expected {
            report(
                "a promotion keeps the state at which it was decided",
                "group \(group) is at entry \(index)", "entry \(expected)")
        }
        let expected: Region.State? = source.state(of: group, at: index)
        // An unsharded old copy becomes a directory when the groups of a sharded copy are prepared.
        if state.map != nil, expected?.map == nil,
            own.record.phase != .following || own.cluster.directory.standby.copiedBytes != nil
        {
            return
        }
        count(.comparedHashes)
        guard state.hash != expected?.hash else { return }
        report(
            "a standby has its source's state at the same index",
            "group \(group) has hash \(state.hash ?? 0) at entry \(index)", "\(expected?.hash ?? 0)"
        )
    }

    /// Checks a recorded cut, and all since the previous one that other timing could have chosen.
    private func checkCuts(after old: Int64, through new: Int64) {
        count(.cuts)
        checkCut(new)
        guard old > 0 else { return }
        let times: [Int64] = Region.groupsWithData(by: own.cluster.groups.map).flatMap {
            source.states(of: $0).map(\.orderTime)
        }
        for time in Set(times).sorted() where old < time && time < new { checkCut(time) }
    }

    private func checkCut(_ cut: Int64) {
        _ = checkConsistency { group in
            let states: [Region.State] = source.states(of: group)
            let state: StandbyState = own.cluster.group(group)?.standby ?? StandbyState()
            let last: LogIndex? =
                state.pending.last?.entry.index
                ?? (state.hasEnded ? state.appliedIndex : state.position?.index)
            let stored: Int = Int(last?.rawValue ?? 0)
            guard stored < states.count, states[stored].isLast || states[stored].orderTime >= cut
            else {
                report(
                    "every group has stored a cut before it is recorded",
                    "group \(group) has stored entry \(stored)",
                    "an entry from order time \(cut) on")
                return 0
            }
            return UInt64(states[...stored].lastIndex { $0.orderTime < cut } ?? 0)
        }
    }

    private func checkPromotion(after old: RegionRecord) {
        let isForced: Bool = own.record.promotion?.isForced == true
        count(old.phase == .yielding ? .cancelledSwitches : isForced ? .promotions : .switches)
        if old.phase == .copying { count(.promotionsInCopy) }
        guard applied(in: .directory) != nil else {
            // Only a former primary has data of its own.
            if old.epoch == 0 {
                report("a promotion during the first copy is refused", own.summary, "an error")
            }
            return
        }
        let indexes: [GroupNumber: UInt64] = checkConsistency { group in
            let index: UInt64 = applied(in: group) ?? 0
            if !isForced, source.state(of: group, at: index)?.isLast != true {
                report(
                    "a planned switch waits until the old primary has stopped and all has arrived",
                    "group \(group) is at entry \(index)", "the entry that has stopped its source")
            }
            return index
        }
        if indexes.count > 1 { decided = indexes }
        own.cluster.transactions.adopt(from: source.cluster.transactions, at: indexes)
        if own.cluster.groups.map?.moves.isEmpty == false { count(.takeoversInMove) }
        if !own.cluster.transactions.lockedGroups.isEmpty { count(.takeoversWithLocks) }
    }

    /// Checks the source's state at one index of each group with data, and returns those indexes.
    private func checkConsistency(at index: (GroupNumber) -> UInt64) -> [GroupNumber: UInt64] {
        let map: ClusterMap? = source.state(of: .directory, at: index(.directory))?.map
        let points: [(GroupNumber, UInt64)] = Region.groupsWithData(by: map).map { ($0, index($0)) }
        let indexes: [GroupNumber: UInt64] = Dictionary(uniqueKeysWithValues: points)
        guard let map else { return indexes }
        let coverage: SlotCoverage = SlotCoverage(
            of: points.compactMap { source.state(of: $0, at: $1)?.slots }, by: map)
        let wrong: [GroupNumber] = coverage.missingGroups + coverage.conflictingGroups
        if !wrong.isEmpty {
            report(
                "a cut has one owner for each slot",
                "the groups \(wrong) disagree with the map at the entries \(points)",
                "a state that a crash could have left")
        }
        source.cluster.transactions.checkCut(indexes)
        return indexes
    }

    private func applied(in group: GroupNumber) -> UInt64? {
        own.cluster.group(group)?.standby.appliedIndex?.rawValue
    }

    private func count(_ event: RegionEvent) { counts[event, default: 0] += 1 }

    private func report(_ property: String, _ found: String, _ expected: String) {
        own.cluster.violations.report(property, found: found, expected: expected)
    }
}
