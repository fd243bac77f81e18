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
    /// The catalog's contribution to the state hash; 0 if it is empty.
    private(set) var digest: UInt64 = 0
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
    /// The elements of `indexes`, followed by their successors.
    private var maintained: [MaintainedIndex] = []
    /// Those of them that may have work. The others are never searched for any.
    private var active: [MaintainedIndex] = []
    /// nil until a key changes after the indexes have.
    private var coverage: IndexCoverage?
    /// The elements of `indexes`. Only looked up.
    private var byName: [[UInt8]: MaintainedIndex] = [:]
    private var discarded: [MaintainedIndex] = []
    /// The catalog and the indexes at the ``Savepoint``, if they have been replaced since.
    private var saved: (catalog: IndexCatalog, indexes: [MaintainedIndex])?

    func index(of definition: IndexDefinition) -> MaintainedIndex? {
        byName[definition.name].flatMap { $0.contents.definition === definition ? $0 : nil }
    }

    /// The first index that is being built.
    var unbuilt: MaintainedIndex? { active.first { !$0.isSuccessor && !$0.isBuilt } }
    var unbuiltSuccessor: MaintainedIndex? { maintained[indexes.count...].first { !$0.isBuilt } }
    private var hasBuiltSuccessor: Bool { maintained[indexes.count...].contains(where: \.isBuilt) }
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
        catalog = new
        digest = new.isEmpty ? 0 : new.encoded.withView { ValueDigest($0).rawValue | 1 }
        replaceIndexes(
            by: new.definitions.map { index(of: $0) ?? MaintainedIndex($0, rules, keyspace.secret) }
        )
    }

    private func save(in keyspace: borrowing Keyspace) {
        if keyspace.hook.isUndoable, saved == nil { saved = (catalog, indexes) }
    }

    /// After a rollback, the earlier indexes answer again without being rebuilt.
    func endSavepoint(undoing isUndone: Bool, in keyspace: borrowing Keyspace) {
        guard let old = saved.take(), isUndone else { return }
        replaceIndexes(by: old.indexes)
        replaceCatalog(by: old.catalog, in: keyspace)
        hiddenUntil = -1
    }

    /// Begins to build the indexes again if the machine version has other rules. The complete ones keep answering meanwhile.
    @inline(never)
    func followRules(of version: MachineVersion, in keyspace: borrowing Keyspace) {
        if Semantics(version).has(.search) { rules = SearchRules(Semantics(version)) }
        guard indexes.contains(where: { ($0.successor ?? $0).contents.rules != rules }) else {
            return
        }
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
        let old: [MaintainedIndex] = exchange(&maintained, with: new + new.compactMap(\.successor))
        for index in old { index.isKept = false }
        for (position, index) in maintained.enumerated() {
            (index.isKept, index.isSuccessor) = (true, position >= new.count)
        }
        queries.close { !$0.index.isKept }
        discarded = (discarded + old).filter { !$0.isKept }
        (indexes, active, coverage, byName) = (new, maintained, nil, [:])
        for index in maintained { index.isActive = true }
        for index in new { byName[index.contents.definition.name] = index }
        byteCount = new.reduce(0) { $0 + $1.contents.byteCount }
        hasChanges = maintained.contains { !$0.changed.isEmpty }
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
        guard !maintained.isEmpty else { return }
        let current: IndexCoverage = coverage ?? IndexCoverage(maintained)
        coverage = current
        current.forEachIndex(covering: key, body)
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
        for index in maintained {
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

extension IndexCatalog {
    /// The encoded catalog: the number of records in 4 bytes, and then the records.
    ///
    /// A record is the number of its words in 4 bytes, and then each word after its length.
    var encoded: [UInt8] {
        var writer: ByteWriter = ByteWriter()
        writer.write(UInt32(records.count))
        for words in records { writer.write(words: words) }
        return writer.bytes
    }

    /// - Parameter known: An existing catalog. Its definitions are reused where they match, which keeps their indexes.
    init(restoring reader: inout ByteReader, reusing known: IndexCatalog) throws(DecodingFailure) {
        let start: Int = reader.position
        var records: [[[UInt8]]] = []
        for _ in 0..<(try reader.read(UInt32.self)) { records.append(try reader.readWords()) }
        guard let catalog = try? IndexCatalog(records: records, reusing: known), !catalog.isEmpty
        else {
            throw DecodingFailure("definitions of indexes", at: start)
        }
        self = catalog
    }
}

extension ByteWriter {
    mutating func write(words: [[UInt8]]) {
        write(UInt32(words.count))
        for word in words { write(counted: word) }
    }
}

extension ByteReader {
    mutating func readWords() throws(DecodingFailure) -> [[UInt8]] {
        var words: [[UInt8]] = []
        for _ in 0..<(try read(UInt32.self)) { words.append(try readCounted()) }
        return words
    }
}
