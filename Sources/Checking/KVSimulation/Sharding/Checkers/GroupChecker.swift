// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft
internal import RaftSimulation

/// Owns the ghost state: the committed state of every group. It checks each entry when it is committed.
///
/// The dictionaries are only looked up, or sorted.
final class GroupChecker {
    /// The directory's newest map; nil until the cluster is sharded.
    private(set) var map: ClusterMap?
    /// Each group's newest record of its slots.
    private(set) var slots: [GroupNumber: GroupSlots] = [:]
    /// The numbers of moves that sources have released and aborted.
    private(set) var releasedCount: Int = 0
    private(set) var abortedCount: Int = 0
    let clocks: ClockChecker
    /// Called with a group's old and new record when it has changed.
    var onChange: ((GroupSlots?, GroupSlots) -> Void)?

    private let scheduler: Scheduler
    private let violations: Violations
    /// Each group's state hash after every entry. The first is for the empty log.
    private(set) var hashes: [GroupNumber: [UInt64?]] = [:]

    init(_ scheduler: Scheduler, _ violations: Violations) {
        self.scheduler = scheduler
        self.violations = violations
        clocks = ClockChecker(scheduler, violations)
    }

    func observe(_ store: borrowing KVStore, of group: GroupNumber) {
        hashes[group, default: [nil]].append(store.stateHash)
        if group == .directory, let new = store.clusterMap { observe(new) }
        // A standby's groups agree only at cuts, which the region checker checks.
        guard !store.isStandby else {
            slots[group] = nil
            return clocks.forget(group)
        }
        clocks.observe(store, of: group)
        // The replacement of a lost group begins with that group's record.
        guard let new = store.slots, new.group == group, new != slots[group] else { return }
        observe(new)
    }

    /// Forgets a group that has lost its majority for good.
    func lose(_ group: GroupNumber) { slots[group] = nil }

    private func observe(_ new: ClusterMap) {
        if scheduler.isTracing, new != map {
            let groups: [String] = new.groups.map { group in
                "\(group.id): plan \(group.placement.nodes) leader \(group.leader?.rawValue ?? 0) "
                    + "\(group.replicas.map { "\($0.member)@\($0.node) \($0.state)" })"
            }
            let moves: [String] = new.moves.map {
                "\($0.id): \($0.slots.name) \($0.source)>\($0.target)"
            }
            scheduler.log("map: \(groups.joined(separator: "; ")) moves \(moves)")
        }
        map = new
    }

    private func observe(_ new: GroupSlots) {
        let old: GroupSlots? = slots.updateValue(new, forKey: new.group)
        // A promoted group begins with the moves of its source.
        if let old, let move = new.outgoing, move != old.outgoing {
            scheduler.log(
                "group \(new.group): outgoing move \(move.id) of \(move.slots.name) is \(move.stage)"
            )
            if case .aborted = move.stage { abortedCount += 1 }
            if move.stage == .frozen { clocks.noteFreeze(move.id) }
            if case .released = move.stage {
                releasedCount += 1
                clocks.noteRelease(move.id, of: move.slots, by: new.group)
            }
        }
        if let move = new.incoming,
            (move.id, move.stage) != (old?.incoming?.id ?? 0, old?.incoming?.stage ?? .discarded)
        {
            scheduler.log("group \(new.group): incoming move \(move.id) is \(move.stage)")
            if move.stage == .owned { clocks.noteArrival(move.id, in: new.group) }
        }
        if new.owners != old?.owners { checkOwners(of: new) }
        onChange?(old, new)
    }

    private func checkOwners(of record: GroupSlots) {
        let own: [SlotRange] = record.owners.holdings(of: record.group)
        clocks.noteOwner(record.group, of: own)
        for group in slots.keys.sorted() where group != record.group {
            for range in slots[group]?.owners.holdings(of: group) ?? []
            where own.contains(where: range.overlaps) {
                violations.report(
                    "at most one group owns a slot",
                    found: "group \(group) owns \(range), and group \(record.group) owns \(own)",
                    expected: "no common slot")
            }
        }
    }
}
