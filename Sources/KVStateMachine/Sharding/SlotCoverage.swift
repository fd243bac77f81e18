// SPDX-License-Identifier: Apache-2.0

/// Checks that snapshots of the groups, taken at different times, hold every slot exactly once.
///
/// It accepts the states that a crash of all nodes can leave. A restored cluster therefore completes or aborts an
/// unfinished move as it would after a restart.
package struct SlotCoverage {
    private let map: ClusterMap
    private let groups: [GroupSlots]

    /// - Parameter groups: Each group's own record, the directory's included.
    package init(of groups: [GroupSlots], by map: ClusterMap) {
        self.map = map
        self.groups = groups
    }

    /// The groups that have data, but no snapshot.
    package var missingGroups: [GroupNumber] {
        required.filter { record(of: $0) == nil }
    }

    /// The groups whose snapshots are from before or after a move that the others disagree about.
    package var conflictingGroups: [GroupNumber] {
        required.compactMap(record).filter { !agrees($0) }.map(\.group)
    }

    private var required: [GroupNumber] { [.directory] + map.groupsWithData.map(\.id) }

    private func record(of group: GroupNumber) -> GroupSlots? { groups.first { $0.group == group } }

    private func agrees(_ own: GroupSlots) -> Bool {
        let move: ClusterMap.Move? = map.move(involving: own.group)
        guard max(own.outgoing?.id ?? 0, own.incoming?.id ?? 0) <= move?.id ?? map.lastMove else {
            return false
        }
        // A move that the directory has closed must not be undecided here, because nothing would ever decide it.
        if let outgoing = own.outgoing, outgoing.id != move?.id,
            outgoing.stage == .copying || outgoing.stage == .frozen
        {
            return false
        }
        guard let expected = expectedOwners(for: own, during: move) else { return false }
        return expected.slots(of: own.group) == own.owners.slots(of: own.group)
            && (0..<UInt8(KVStore.databaseCount)).allSatisfy {
                expected.digest(of: own.group, in: $0) == own.owners.digest(of: own.group, in: $0)
            }
    }

    /// The map's owners, advanced by the steps of a move that the directory has not heard of.
    /// - Returns: nil if the group is a target that lacks the keys that its source has released.
    private func expectedOwners(for own: GroupSlots, during move: ClusterMap.Move?) -> SlotOwners? {
        var owners: SlotOwners = map.owners
        guard let move, let outgoing = record(of: move.source)?.outgoing, outgoing.id == move.id
        else { return owners }
        switch outgoing.stage {
        case .copying, .frozen, .aborted(wasFrozen: false): break
        case .aborted(wasFrozen: true):
            owners.assign(outgoing.slots, to: move.source, epoch: move.id)
        case .released where own.group == move.source: owners.assign(outgoing.slots, to: .elsewhere)
        case .released:
            guard let incoming = own.incoming, incoming.id == move.id,
                incoming.stage == .ready || incoming.stage == .owned
            else { return nil }
            if incoming.stage == .owned {
                owners.assign(outgoing.slots, to: own.group, epoch: move.id)
            }
        }
        return owners
    }
}
