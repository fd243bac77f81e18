// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine

/// Notes the coverage points of the databases 1 to 15. Only a database with keys counts.
final class DatabaseCoverage {
    /// The completed moves of such databases.
    private(set) var movedCount: Int = 0
    private let findings: Findings
    private var isSharded: Bool = false
    /// The groups that have frozen such a database. Only looked up.
    private var frozen: Set<GroupNumber> = []
    /// Each group's evicted keys, and its keys in these databases. Only looked up.
    private var counts: [GroupNumber: (evicted: Int, keys: Int)] = [:]

    init(_ findings: Findings) { self.findings = findings }

    func observe(_ store: borrowing KVStore, of group: GroupNumber) {
        guard let slots = store.slots, !store.isStandby else { return }
        let used: [DatabaseFigures] = store.keyspace.filter {
            $0.database != 0
        }
        if !exchange(&isSharded, with: true), !used.isEmpty {
            findings.reach(.shardedWithDatabases)
        }
        let new: (evicted: Int, keys: Int) = (
            store.statistics.evicted, used.reduce(0) { $0 + $1.keys }
        )
        if let old = counts.updateValue(new, forKey: group), new.evicted > old.evicted,
            new.keys < old.keys
        {
            findings.reach(.evictionInDatabase)
        }
        guard let move = slots.outgoing else { return }
        switch move.stage {
        case .copying: break
        case .frozen:
            if used.contains(where: { $0.database == move.slots.database }) { frozen.insert(group) }
        case .aborted: if frozen.remove(group) != nil { findings.reach(.databaseThawed) }
        case .released:
            guard frozen.remove(group) != nil else { return }
            movedCount += 1
            findings.reach(group == .directory ? .databaseLeftDirectory : .databaseMoved)
            findings.exercise(.databases)
        }
    }
}
