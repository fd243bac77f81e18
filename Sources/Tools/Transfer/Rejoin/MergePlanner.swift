// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine

/// What a rejoin does with a change of the old primary. The raw values appear in reports.
package enum Decision: String, CaseIterable {
    case merge, equal, saved, conflict, unverified, prefix, removal
    case tooLarge = "too-large"
    case differs

    package var meaning: String {
        switch self {
        case .merge: "chosen for the merge"
        case .equal: "the same on both clusters"
        case .saved: "not merged: no --merge, or a user, function or index"
        case .conflict: "not merged: the new primary has changed a key of the unit"
        case .unverified: "not merged: the new primary may have set and deleted a key of the unit"
        case .prefix: "not merged: a key of the unit is outside --prefix"
        case .removal: "not merged: would carry over a flush, expiry or eviction"
        case .tooLarge: "not merged: the unit does not fit into one transaction"
        case .differs: "not merged: either cluster may have changed it"
        }
    }
}

/// Keys that the old primary has written together. They are merged together or not at all.
struct MergeUnit {
    let keys: [StoredKey]
    let decision: Decision
}

/// Decides which of the old primary's changes are carried over.
struct MergePlanner {
    private let divergence: Divergence
    private let options: Rejoin.Options
    private let now: Int64

    /// Below the limit of a transaction across groups.
    private static var maximumUnitBytes: Int { 15 << 20 }
    /// The commands whose result does not contain the key's earlier value.
    private static let overwrites: Set<String> = [
        "set", "setex", "psetex", "mset", "getset", "restore", "del", "unlink",
    ]

    init(_ divergence: Divergence, _ options: Rejoin.Options) {
        (self.divergence, self.options, now) = (divergence, options, divergence.new.time)
    }

    func plan() throws -> [MergeUnit] {
        var units: [Int: [StoredKey]] = [:]
        for (key, record) in divergence.oldJournal.records {
            units[divergence.oldJournal.unit(of: record).id, default: []].append(key)
        }
        return try units.values.map { $0.sorted() }.sorted { $0[0] < $1[0] }.map {
            MergeUnit(keys: $0, decision: try decide($0))
        }
    }

    private func decide(_ keys: [StoredKey]) throws -> Decision {
        var (isEqual, hasRemoval, byteCount): (Bool, Bool, Int) = (true, false, 0)
        for key in keys {
            let old: StoredValue? = try divergence.old.value(of: key)
            let new: StoredValue? = try divergence.new.value(of: key)
            byteCount +=
                2 * key.name.count + 128
                + (old.map { $0.payload?.count ?? Self.maximumUnitBytes } ?? 0)
            if StoredValue.areEqual(old, new) { continue }
            let isAlive: Bool = old.map { $0.deadline ?? .max > now } ?? false
            isEqual = false
            // A key that is gone on both sides, such as a lock, does not hold back the rest of its unit.
            if isAlive || new != nil || keys.count == 1,
                carriesRemoval(key, isAlive: isAlive, replacesValue: new != nil)
            {
                hasRemoval = true
            }
        }
        if isEqual { return .equal }
        if divergence.gap != nil { return .differs }
        if hasRemoval { return .removal }
        guard try keys.allSatisfy(isUntouched) || options.prefersNewest && isNewer(keys) else {
            return .conflict
        }
        if keys.contains(where: mayHaveBeenDeleted) { return .unverified }
        guard
            options.prefixes.isEmpty
                || keys.allSatisfy({ key in options.prefixes.contains { key.name.starts(with: $0) }
                })
        else { return .prefix }
        guard byteCount <= Self.maximumUnitBytes else { return .tooLarge }
        return options.merges ? .merge : .saved
    }

    /// True if the key's state on the old primary is not the result of clients' writes alone.
    private func carriesRemoval(_ key: StoredKey, isAlive: Bool, replacesValue: Bool) -> Bool {
        guard let record = divergence.oldJournal.records[key], let write = record.write,
            isAlive != write.isDeletion
        else { return true }
        let flushes: [GroupNumber: Journal.Moment] =
            divergence.oldJournal.lastFlushes[key.database] ?? [:]
        // A flush of database 0 reaches each group at its own time.
        let flush: Journal.Moment? =
            key.database == 0 ? flushes[write.moment.group] : flushes.values.max()
        if let flush, flush > write.moment {
            return true
        }
        // A hash that was filled again after a flush lacks its earlier fields.
        return replacesValue && (!flushes.isEmpty || record.wasEvicted || record.hasExpiry)
            && !Self.overwrites.contains(write.command.name)
    }

    /// Equal values do not prove this, because both sides may have incremented a counter.
    private func isUntouched(_ key: StoredKey) throws -> Bool {
        guard newWriteTime(of: key) == nil else { return false }
        guard let base = divergence.base else { return true }
        guard base.hasSameRevision(of: key, as: divergence.new) else { return false }
        return try StoredValue.areEqual(base.value(of: key), divergence.new.value(of: key))
    }

    /// Without the new primary's whole log, a key that it lacks has left no trace of its writes.
    private func mayHaveBeenDeleted(_ key: StoredKey) -> Bool {
        divergence.base != nil && divergence.new.revision(of: key) == 0
            && divergence.old.revision(of: key) != 0
    }

    /// True if the old primary has written each key later, and the merge would not split a unit of the new primary.
    private func isNewer(_ keys: [StoredKey]) -> Bool {
        guard divergence.base == nil else { return false }
        var uncovered: [Int: Int] = [:]
        for key in keys {
            guard let time = newWriteTime(of: key) else { continue }
            guard let write = divergence.oldJournal.records[key]?.write, write.moment.time > time
            else { return false }
            if let unit = divergence.newJournal.records[key].map(divergence.newJournal.unit) {
                uncovered[unit.id, default: unit.keyCount] -= 1
            }
        }
        return uncovered.values.allSatisfy { $0 == 0 }
    }

    private func newWriteTime(of key: StoredKey) -> Int64? {
        let journal: Journal = divergence.newJournal
        return [
            journal.records[key]?.write?.moment, journal.lastFlushes[key.database]?.values.max(),
        ]
        .compactMap { $0?.time }.max()
    }
}
