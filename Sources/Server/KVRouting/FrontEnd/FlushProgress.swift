// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine

/// Owns what is left of one flush, so that it empties every slot, and no group twice.
struct FlushProgress {
    /// Group 1 for the slots that have yet to be flushed.
    private var remaining: SlotOwners = SlotOwners(0)
    private var flushedGroups: Set<GroupNumber> = []
    private var databases: [UInt8]

    init(of command: CommandID?, in groups: [RoutingTable.Group], _ table: RoutingTable) {
        databases = Self.databases(of: command, in: groups, table)
        for slots in groups.map(\.id).flatMap(table.map.owners.slots) {
            remaining.assign(slots, to: 1)
        }
    }

    /// Those of the databases 1 to 15 that a command for some groups empties: all for `FLUSHALL` on the master of slot 0.
    static func databases(
        of command: CommandID?, in groups: [RoutingTable.Group], _ table: RoutingTable
    ) -> [UInt8] {
        let owners: SlotOwners = table.map.owners
        guard table.supportsDatabases, command?.name == "flushall",
            groups.contains(where: { $0.id == owners[0].group })
        else { return [] }
        return owners.databaseRuns.map(\.slots.database)
    }

    var hasBegun: Bool { !flushedGroups.isEmpty }
    var isComplete: Bool { remaining.count(of: 1) == 0 && databases.isEmpty }

    /// The databases to flush next. They follow the slots.
    var nextDatabases: [UInt8] { remaining.count(of: 1) == 0 ? databases : [] }

    /// The groups to flush next. Those that give slots away come first, so that no key escapes into a flushed group.
    /// - Returns: nil if keys have escaped all the same.
    func nextGroups(in map: ClusterMap) -> Set<GroupNumber>? {
        let pending: Set<GroupNumber> = Set(
            map.owners.runs.filter { !remaining.areAll($0.slots, of: 0) }.map(\.group))
        guard pending.isDisjoint(with: flushedGroups) else { return nil }
        let moves: [(source: GroupNumber, target: GroupNumber)] = map.moves.map {
            ($0.source, $0.target)
        }
        let planned: [(source: GroupNumber, target: GroupNumber)] = map.owners.differences(
            from: map.goal
        ).map { ($1, $2) }
        // Planned moves may form a cycle. Those in progress cannot.
        return [moves + planned, moves].map { moves in
            pending.subtracting(moves.filter { pending.contains($0.source) }.map(\.target))
        }.first { !$0.isEmpty } ?? []
    }

    mutating func finish(database: UInt8) { databases.removeAll { $0 == database } }

    /// - Parameter owners: Those by which the flush was routed.
    mutating func finish(_ group: GroupNumber, _ owners: SlotOwners) {
        flushedGroups.insert(group)
        for slots in owners.slots(of: group) { remaining.assign(slots, to: 0) }
    }
}
