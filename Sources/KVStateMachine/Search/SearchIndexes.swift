// SPDX-License-Identifier: Apache-2.0

internal import Raft
internal import SwiftRaftSearch

/// Owns the indexes of database 0.
///
/// Only the catalog is replicated state. Each member derives the index contents from the catalog and the keys, so
/// snapshots do not include them. The write hook marks the keys that change, and they are reindexed before the
/// command's reply is released.
final class SearchIndexes: WriteObserver {
    /// The keys that an update reads.
    enum Scope {
        /// The changed keys, for which a command's reply waits.
        case changes
        /// All marked keys, and then those of an index that is being built.
        case all(building: MaintainedIndex?)
    }

    let queries: OpenQueries = OpenQueries()
    /// The search rules of the latest machine version that the member or a command has named.
    ///
    /// A restored store assumes the newest rules.
    private(set) var rules: SearchRules = .current
    private(set) var catalog: IndexCatalog = IndexCatalog()
    /// nil from a change of the catalog until ``digest`` is needed.
    private var knownDigest: UInt64? = 0
    /// True if a changed key has yet to be indexed. Without indexes, checking this flag is a command's only cost.
    @safe @exclusivity(unchecked) private(set) var hasChanges: Bool = false
    /// False if nothing is left to read, to build or to free.
    @safe @exclusivity(unchecked) private(set) var mayHaveWork: Bool = false
    /// See ``KVStore/hasUnloggedWork``.
    @safe @exclusivity(unchecked) var hasUnloggedWork: Bool = false
    /// An estimate of the memory of all contents.
    @safe @exclusivity(unchecked) private(set) var byteCount: Int = 0
    /// The bytes that commands have marked for reading since a script began, or was last charged for them.
    @safe @exclusivity(unchecked) private var markedBytes: Int = 0
    /// The key that was counted last. Changing it again adds no work.
    private var markedKey: [UInt8]?
    /// The keys and fields that had expired by this time have already been marked for removal from the indexes.
    var hiddenUntil: Int64 = -1
    /// Keeps the values of a build's next keys in memory.
    var lease: ValueLease?

    private var indexes: [MaintainedIndex] = []
    /// The successors of the `indexes`.
    private var successors: [MaintainedIndex] = []
    /// The indexes and successors that may have work. The others are never searched for any.
    private var active: [MaintainedIndex] = []
    /// The elements of `indexes`. Only looked up.
    private var byName: [[UInt8]: MaintainedIndex] = [:]
    /// The rules by which all indexes are built or being built; nil if a rollback may have brought others back.
    private var followedRules: SearchRules?
    private var discarded: [MaintainedIndex] = []
    /// The catalog and the indexes at the ``Savepoint``, if they have been replaced since.
    private var saved: (catalog: IndexCatalog, indexes: [MaintainedIndex])?

    func index(of definition: IndexDefinition) -> MaintainedIndex? {
        byName[definition.name].flatMap { $0.contents.definition === definition ? $0 : nil }
    }

    /// The catalog's contribution to the state hash; 0 if it is empty.
    var digest: UInt64 {
        if let knownDigest { return knownDigest }
        let digest: UInt64 =
            catalog.isEmpty ? 0 : catalog.encoded.withView { ValueDigest($0).rawValue | 1 }
        knownDigest = digest
        return digest
    }

    /// The first index that is being built.
    var unbuilt: MaintainedIndex? { active.first { !$0.isSuccessor && !$0.isBuilt } }
    var unbuiltSuccessor: MaintainedIndex? { successors.first { !$0.isBuilt } }
    /// The indexes and successors that are being built.
    var allUnbuilt: [MaintainedIndex] { active.filter { !$0.isBuilt } }
    private var hasBuiltSuccessor: Bool { successors.contains(where: \.isBuilt) }
    var hasMarkedKeys: Bool { mayHaveWork && nextQueue(in: .all(building: nil)) != nil }

    var hasGarbage: Bool {
        !discarded.isEmpty || !queries.garbage.isEmpty || hasBuiltSuccessor
            || active.contains {
                $0.hiddenCursor != nil || $0.contents.hasUnusedTerms && !$0.contents.isUpdating
            }
    }

    // MARK: The catalog

    /// Keeps the indexes whose definitions stay, and begins to build the others.
    func replaceCatalog(by new: IndexCatalog, in keyspace: borrowing Keyspace) {
        save(in: keyspace)
        if catalog.isEmpty, !new.isEmpty { keyspace.hook.add(self) }
        if new.isEmpty { keyspace.hook.remove(self) }
        (catalog, knownDigest) = (new, nil)
        replaceIndexes(
            by: new.definitions.map { index(of: $0) ?? MaintainedIndex($0, rules, keyspace.secret) }
        )
    }

    /// Changes the catalog in place, without visiting the indexes that stay.
    /// - Parameters:
    ///   - name: The index that `change` creates, alters or drops; nil if it changes only aliases.
    ///   - change: If it throws, it must leave the catalog as it was.
    func changeCatalog(
        of name: [UInt8]?, in keyspace: borrowing Keyspace,
        _ change: (inout IndexCatalog) throws -> Void
    ) rethrows {
        let (old, wasEmpty): (IndexDefinition?, Bool) = (
            name.flatMap { try? catalog.definition(named: $0) }, catalog.isEmpty
        )
        save(in: keyspace)
        try change(&catalog)
        knownDigest = nil
        if wasEmpty, !catalog.isEmpty { keyspace.hook.add(self) }
        if catalog.isEmpty { keyspace.hook.remove(self) }
        guard let name else { return }
        if let old, let index = index(of: old) { discard(index) }
        if let new = try? catalog.definition(named: name) {
            append(MaintainedIndex(new, rules, keyspace.secret))
        }
        hasChanges = active.contains { !$0.changed.isEmpty }
        (mayHaveWork, lease) = (true, nil)
    }

    private func append(_ index: MaintainedIndex) {
        assert(WorkProbe.note(visits: 1))
        indexes.append(index)
        byName[index.contents.definition.name] = index
        byteCount += index.contents.byteCount
        (index.isKept, index.isSuccessor) = (true, false)
        activate(index)
        guard let successor = index.successor else { return }
        successors.append(successor)
        (successor.isKept, successor.isSuccessor) = (true, true)
        activate(successor)
    }

    private func discard(_ index: MaintainedIndex) {
        if let position = indexes.lastIndex(where: { $0 === index }) {
            indexes.remove(at: position)
        }
        byName[index.contents.definition.name] = nil
        byteCount -= index.contents.byteCount
        for case let part? in [index, index.successor] {
            (part.isKept, part.isActive) = (false, false)
            discarded.append(part)
        }
        successors.removeAll { !$0.isKept }
        active.removeAll { !$0.isKept }
        queries.close { !$0.index.isKept }
    }

    private func save(in keyspace: borrowing Keyspace) {
        if keyspace.hook.isUndoable, saved == nil { saved = (catalog, indexes) }
    }

    /// After a rollback, the earlier indexes answer again without being rebuilt.
    func endSavepoint(undoing isUndone: Bool, in keyspace: borrowing Keyspace) {
        guard let old = saved.take(), isUndone else { return }
        replaceIndexes(by: old.indexes)
        replaceCatalog(by: old.catalog, in: keyspace)
        (hiddenUntil, followedRules) = (-1, nil)
    }

    /// Begins to build the indexes again if the machine version has other rules. The complete ones keep answering meanwhile.
    @inline(never)
    func followRules(of version: MachineVersion, in keyspace: borrowing Keyspace) {
        if Semantics(version).has(.search) { rules = SearchRules(Semantics(version)) }
        guard exchange(&followedRules, with: rules) != rules,
            indexes.contains(where: { ($0.successor ?? $0).contents.rules != rules })
        else { return }
        hasUnloggedWork = true
        replaceIndexes(
            by: indexes.map { index in
                if index.successor?.contents.rules != rules { index.successor = nil }
                guard (index.successor ?? index).contents.rules != rules else { return index }
                let new: MaintainedIndex = MaintainedIndex(
                    index.contents.definition, rules, keyspace.secret)
                guard index.isBuilt else { return new }
                index.successor = new
                return index
            })
    }

    private func replaceIndexes(by new: [MaintainedIndex]) {
        let old: [MaintainedIndex] = indexes + successors
        for index in old { (index.isKept, index.isActive) = (false, false) }
        (indexes, successors, active, byName, byteCount) = ([], [], [], [:], 0)
        for index in new { append(index) }
        queries.close { !$0.index.isKept }
        discarded = (discarded + old).filter { !$0.isKept }
        hasChanges = active.contains { !$0.changed.isEmpty }
        (mayHaveWork, lease) = (true, nil)
    }

    // MARK: Changes

    func willChange(_ key: ByteView, from entry: Entry?, in database: UInt8, _ cause: WriteCause)
        -> Bool
    {
        guard database == 0 else { return false }
        if let entry { queries.willChange(entry) }
        let hasMoved: Bool =
            switch cause {
            case .slotArrival, .slotDeparture: true
            case .command, .expiry, .fieldExpiry, .eviction: false
            }
        let count: Int = mark(key, isDeferred: hasMoved)
        if count > 0, case .command = cause, markedKey?.withView({ $0 == key }) != true {
            markedKey = key.bytes
            markedBytes += count * min(entry?.contentBytes ?? 0, SearchLimits.documentBytes)
        }
        return false
    }

    func didChange(_: ByteView, to _: Entry?, in _: UInt8, _: WriteCause) {}
    func willReplaceKeys(of _: borrowing Keyspace) {}

    func didReplaceKeys(of keyspace: borrowing Keyspace) {
        guard keyspace.number == 0 else { return }
        save(in: keyspace)
        replaceIndexes(
            by: catalog.definitions.map {
                MaintainedIndex($0, rules, keyspace.secret)
            })
    }

    func takeMarkedBytes() -> Int {
        markedKey = nil
        return exchange(&markedBytes, with: 0)
    }

    /// About how much of ``byteCount`` a key of database 0 accounts for.
    func byteCount(of key: ByteView) -> Int {
        var sum: Int = 0
        forEachIndex(covering: key) { index in
            guard !index.isSuccessor else { return }
            sum += index.contents.byteCount / max(1, index.contents.documentCount)
        }
        return sum
    }

    @inline(__always)
    private func forEachIndex(covering key: ByteView, _ body: (MaintainedIndex) -> Void) {
        unsafe catalog.forEachDefinition(covering: key.buffer) { definition in
            assert(WorkProbe.note(visits: 1))
            guard let index = index(of: definition) else { return }
            body(index)
            if let successor = index.successor { body(successor) }
        }
    }

    private func activate(_ index: MaintainedIndex) {
        if index.isKept, !exchange(&index.isActive, with: true) { active.append(index) }
    }

    private func deactivateIdleIndexes() {
        assert(WorkProbe.note(visits: active.count))
        active.removeAll { index in
            index.isActive = !index.isIdle
            return !index.isActive
        }
    }

    /// Marks a key for reindexing.
    /// - Parameter isDeferred: True if no command's reply has to wait for the reindexing.
    /// - Returns: The number of indexes that cover it.
    @discardableResult
    func mark(_ key: ByteView, isDeferred: Bool) -> Int {
        var count: Int = 0
        forEachIndex(covering: key) { index in
            activate(index)
            (isDeferred ? index.deferred : index.changed).add(key.bytes)
            (hasChanges, mayHaveWork) = (hasChanges || !isDeferred, true)
            if !index.isSuccessor { count += 1 }
        }
        return count
    }

    /// Schedules a check of the hidden documents of a slot move, which removes those whose keys were not adopted.
    func endMove() {
        for index in indexes + successors {
            (index.hiddenCursor, mayHaveWork) = (0, true)
            activate(index)
        }
    }

    func close(_ query: OpenQuery, _ reply: SearchReply) {
        queries.close { $0 === query }
        reply.discard(into: &queries.garbage)
        var steps: Int = 128
        queries.garbage.collect(&steps)
        if !queries.garbage.isEmpty || query.index.contents.hasUnusedTerms {
            (mayHaveWork, hasUnloggedWork) = (true, true)
            activate(query.index)
        }
    }

    // MARK: Work

    /// Accesses the values that ``update(_:_:in:)`` reads next, so that a probe finds the cold ones.
    func probe(_ scope: Scope, in store: borrowing KVStore) {
        guard let (index, queue) = nextQueue(in: scope) else { return }
        for case (let key, let entry?) in index.batch(of: queue, in: store) {
            if entry.isTree {
                index.contents.probe(store.databases.first.content(of: entry), of: key)
            } else {
                entry.requireAll()
            }
        }
    }

    /// Reads keys into the indexes. With cold values, it stops after one batch.
    /// - Returns: Whether all keys of the scope have been read.
    func update(_ scope: Scope, _ steps: inout Int, in store: borrowing KVStore) -> Bool {
        var left: Int = .max
        if store.databases.first.hasColdValues {
            left = nextQueue(in: scope).map { $0.batch(of: $1, in: store).count } ?? 0
        }
        defer { queries.enforceLimit() }
        while true {
            if let (index, queue) = nextQueue(in: scope) {
                guard steps > 0 else { return false }
                let before: Int = index.contents.byteCount
                if !index.contents.isUpdating {
                    guard left > 0, let key = queue.removeLast() else { return false }
                    index.begin(key, of: queue, &steps, in: store)
                    left -= 1
                }
                index.proceed(&steps)
                if !index.isSuccessor { byteCount += index.contents.byteCount - before }
            } else if case .all(let target?) = scope, !target.isBuilt {
                guard steps > 0 else { return false }
                target.found.add(
                    distinct: target.walk.next(
                        for: target.contents.definition, &steps, in: store.databases.first))
                if store.databases.first.hasColdValues { left = 0 }
            } else {
                deactivateIdleIndexes()
                return true
            }
        }
    }

    /// Frees some of the memory of dropped and replaced indexes, ended queries and ended moves.
    func collectGarbage(_ steps: inout Int) {
        if saved == nil, hasBuiltSuccessor {
            replaceIndexes(
                by: indexes.map { $0.successor?.isBuilt == true ? $0.successor ?? $0 : $0 })
        }
        queries.garbage.collect(&steps)
        for index in active {
            if !index.contents.isUpdating { index.proceed(&steps) }
            while steps > 0, var cursor = index.hiddenCursor.take(),
                let key = index.contents.hiddenKey(at: &cursor)
            {
                index.deferred.add(key)
                (index.hiddenCursor, steps) = (cursor, steps - 1)
            }
        }
        while saved == nil, discarded.last?.contents.dismantle(&steps) == true {
            discarded.removeLast()
        }
        deactivateIdleIndexes()
        mayHaveWork = hasMarkedKeys || hasGarbage || active.contains { !$0.isBuilt }
    }

    private func nextQueue(in scope: Scope) -> (MaintainedIndex, KeyQueue)? {
        if hasChanges, let index = active.first(where: { !$0.changed.isEmpty }) {
            return (index, index.changed)
        }
        hasChanges = false
        guard case .all(let target) = scope else { return nil }
        if let index = active.first(where: { !$0.deferred.isEmpty }) {
            return (index, index.deferred)
        }
        return target.flatMap { $0.found.isEmpty ? nil : ($0, $0.found) }
    }
}

extension KVStore {
    package var indexCount: Int { search.catalog.definitions.count }
}
