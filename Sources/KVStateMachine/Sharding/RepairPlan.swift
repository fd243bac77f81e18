// SPDX-License-Identifier: Apache-2.0

package import Raft

/// The data with which the replacement of a lost group starts. The names are part of the log and snapshot formats.
package enum RepairSource: Codable, Equatable, Sendable {
    /// A replica of the lost group.
    package struct Survivor: Codable, Equatable, Sendable {
        package let node: MemberID
        package let group: GroupNumber
        package let member: MemberID
        /// True if the operator accepts the loss of what damage has made unreadable.
        package var mayBeDamaged: Bool = false

        package init(node: MemberID, group: GroupNumber, member: MemberID) {
            self.node = node
            self.group = group
            self.member = member
        }
    }

    /// Surviving replicas of the lost group. The first is used, and the others are kept for another attempt.
    case survivors([Survivor])
    /// A snapshot from a backup, which was uploaded under this token.
    case upload(UInt64)
    case nothing
}

/// How a new group becomes the replacement of a lost one.
package struct GroupRepair: Codable, Equatable, Sendable {
    package let source: RepairSource
    package let adoption: GroupAdoption
}

/// Replaces a group that has lost its majority by new groups, which get its slots in a new epoch.
///
/// Group numbers are never reused, so nothing is ever routed to the old replicas again.
package struct RepairPlan: Codable, Equatable, Sendable {
    /// One new group. There are several if a backup has the slots in several snapshots.
    package struct Part: Codable, Equatable, Sendable {
        package let source: RepairSource
        /// The slots that the new group gets, as far as the lost group owns them.
        ///
        /// The first part also gets all slots that no other part names.
        package let slots: [SlotRange]

        package init(source: RepairSource, slots: [SlotRange]) {
            self.source = source
            self.slots = slots
        }
    }

    private let group: GroupNumber
    /// The ``ClusterMap/planNumber``, the group's term and its move that the plan was made from.
    private let replaces: UInt64
    private let term: UInt64
    private let move: UInt32?
    /// The nodes of the new groups. The first has the data, and is the only initial member.
    private let nodes: [MemberID]
    private let parts: [Part]
    /// See ``GroupAdoption/era``.
    private let era: UInt64?
    /// See ``GroupAdoption/replacesDefinitions``.
    let replacesDefinitions: Bool?

    package init(
        for group: ClusterMap.Group, in map: ClusterMap, on nodes: [MemberID], parts: [Part],
        era: UInt64 = 0
    ) {
        self.era = era == 0 ? nil : era
        replacesDefinitions = true
        (self.group, replaces, term) = (group.id, map.planNumber, group.term)
        (move, self.nodes, self.parts) = (map.move(involving: group.id)?.id, nodes, parts)
    }

    /// - Returns: False if the plan does not apply. The map is then unchanged.
    func apply(to map: inout ClusterMap) -> Bool {
        guard let lost = map.group(group), replaces == map.planNumber, term == lost.term,
            move == map.move(involving: group)?.id, !parts.isEmpty, !nodes.isEmpty,
            Set(nodes).count == nodes.count, map.repairCount ?? 0 < 1 << 20,
            map.groups.count + parts.count - 1 <= ClusterMap.maximumGroups,
            parts.count < Int(GroupNumber.max - map.lastGroup)
        else { return false }
        let numbers: ClosedRange<GroupNumber> =
            map.lastGroup + 1...map.lastGroup + GroupNumber(parts.count)
        let count: UInt32 = (map.repairCount ?? 0) + 1
        (map.lastGroup, map.repairCount) = (numbers.upperBound, count)
        map.lastMove += 1
        map.planNumber += 1
        reassign(&map.owners, to: numbers, epoch: map.lastMove)
        reassign(&map.goal, to: numbers, epoch: 1)
        passMove(in: &map, to: numbers.lowerBound)
        map.groups.removeAll { $0.id == group }
        for (number, part) in zip(numbers, parts) {
            var new: ClusterMap.Group = ClusterMap.Group(
                ClusterMap.Placement(group: number, nodes: [nodes[0]]), isRestored: false)
            (new.placement.nodes, new.placement.isRetiring) = (nodes, lost.placement.isRetiring)
            let adoption: GroupAdoption = GroupAdoption(
                group: number, slots: map.owners.holdings(of: number), epoch: map.lastMove,
                generation: count, era: era, replacesDefinitions: replacesDefinitions,
                move: map.move(involving: number))
            new.repair = GroupRepair(source: part.source, adoption: adoption)
            map.groups.append(new)
        }
        return true
    }

    private func reassign(
        _ owners: inout SlotOwners, to numbers: ClosedRange<GroupNumber>, epoch: UInt32
    ) {
        for owned in owners.holdings(of: group) {
            owners.assign(owned, to: numbers.lowerBound, epoch: epoch)
            for (number, part) in zip(numbers, parts).dropFirst() {
                for slots in part.slots where slots.overlaps(owned) {
                    owners.assign(slots.clamped(to: owned), to: number, epoch: epoch)
                }
            }
        }
    }

    /// The new group completes the lost group's move if its slots were released, and otherwise aborts it.
    private func passMove(in map: inout ClusterMap, to heir: GroupNumber) {
        guard let index = map.moves.firstIndex(where: { $0.id == move }) else { return }
        let old: ClusterMap.Move = map.moves[index]
        map.moves[index] = ClusterMap.Move(
            id: old.id, slots: old.slots, source: old.source == group ? heir : old.source,
            target: old.target == group ? heir : old.target, isCancelled: true)
    }
}
