// SPDX-License-Identifier: Apache-2.0

internal import Raft
internal import SwiftRaftSearch

/// Owns the indexes of database 0.
///
/// Only the catalog is part of the state. The contents follow from it and from the keys, so each member builds its own, and snapshots
/// do not have them. The write hook marks the keys that change, and they are read again before the command's reply is released.
final class SearchIndexes: WriteObserver {
    /// One index, and what it lacks.
    final class Index {
        let contents: SearchIndex
        /// The steps that reads may still spend on building it, instead of failing.
        var buildBudget: Int = 500_000
        fileprivate let changed: KeyQueue = KeyQueue()
        /// The keys that the first build has found, and not read yet.
        fileprivate let found: KeyQueue = KeyQueue()
        fileprivate var walk: CoveredKeys = CoveredKeys()
        fileprivate var isKept: Bool = true

        fileprivate init(_ definition: IndexDefinition, _ secret: PlaceSecret) {
            contents = SearchIndex(definition) {
                $0.withView { secret.place(of: Key($0)).rawValue }
            }
        }

        var isBuilt: Bool { walk.place == nil && found.keys.isEmpty }
        var progress: Double { isBuilt ? 1 : min(0.999_999, walk.progress) }
    }

    private(set) var catalog: IndexCatalog = IndexCatalog()
    /// The catalog's contribution to the state hash; 0 if it is empty.
    private(set) var digest: UInt64 = 0
    /// Whether a changed key has yet to be read. This is all that a command costs without indexes.
    @safe @exclusivity(unchecked) private(set) var hasChanges: Bool = false
    /// False if nothing is left to read, to build or to free.
    @safe @exclusivity(unchecked) private(set) var mayHaveWork: Bool = false
    /// An estimate of the memory of all contents.
    @safe @exclusivity(unchecked) private(set) var byteCount: Int = 0
    /// The bytes that commands have marked for reading since a script began, or was last charged for them.
    @safe @exclusivity(unchecked) private var markedBytes: Int = 0
    /// The key that was counted last. Changing it again adds no work.
    private var markedKey: [UInt8]?
    /// The keys and fields that were due at this time are in no index.
    var hiddenUntil: Int64 = -1
    /// Keeps the cold values of the next keys of a build.
    var lease: ValueLease?

    private var indexes: [Index] = []
    private var discarded: [SearchIndex] = []
    /// The catalog and the indexes at the ``Savepoint``, if they have been replaced since.
    private var saved: (catalog: IndexCatalog, indexes: [Index])?

    func index(of definition: IndexDefinition) -> Index? {
        indexes.first { $0.contents.definition === definition }
    }

    /// The first index that is being built.
    var unbuilt: Index? { indexes.first { !$0.isBuilt } }
    var hasGarbage: Bool { !discarded.isEmpty }

    // MARK: The catalog

    /// Keeps the indexes whose definitions stay, and begins to build the others.
    func replaceCatalog(by new: IndexCatalog, in keyspace: borrowing Keyspace) {
        save(in: keyspace)
        if catalog.isEmpty, !new.isEmpty { keyspace.hook.add(self) }
        if new.isEmpty { keyspace.hook.remove(self) }
        catalog = new
        digest = new.isEmpty ? 0 : new.encoded.withView { ValueDigest($0).rawValue | 1 }
        // Only looked up.
        var old: [[UInt8]: Index] = [:]
        for index in indexes { old[index.contents.definition.name] = index }
        replaceIndexes(
            by: new.definitions.map { definition in
                old[definition.name].flatMap { $0.contents.definition === definition ? $0 : nil }
                    ?? Index(definition, keyspace.secret)
            })
    }

    private func save(in keyspace: borrowing Keyspace) {
        if keyspace.hook.isUndoable, saved == nil { saved = (catalog, indexes) }
    }

    /// After a rollback, the earlier indexes answer again without being rebuilt.
    func endSavepoint(undoing isUndone: Bool, in keyspace: borrowing Keyspace) {
        guard let old = saved.take(), isUndone else { return }
        replaceIndexes(by: old.indexes)
        discarded.removeAll { contents in old.indexes.contains { $0.contents === contents } }
        replaceCatalog(by: old.catalog, in: keyspace)
        hiddenUntil = -1
    }

    private func replaceIndexes(by new: [Index]) {
        for index in indexes { index.isKept = false }
        for index in new { index.isKept = true }
        discarded += indexes.filter { !$0.isKept }.map(\.contents)
        indexes = new
        byteCount = new.reduce(0) { $0 + $1.contents.byteCount }
        hasChanges = new.contains { !$0.changed.keys.isEmpty }
        (mayHaveWork, lease) = (true, nil)
    }

    // MARK: Changes

    func willChange(_ key: ByteView, from entry: Entry?, in database: UInt8, _ cause: WriteCause)
        -> Bool
    {
        guard database == 0 else { return false }
        let count: Int = mark(key)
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
        replaceIndexes(by: catalog.definitions.map { Index($0, keyspace.secret) })
    }

    func takeMarkedBytes() -> Int {
        markedKey = nil
        return exchange(&markedBytes, with: 0)
    }

    /// About how much of ``byteCount`` a key of database 0 accounts for.
    func byteCount(of key: ByteView) -> Int {
        indexes.lazy.map(\.contents).filter { $0.definition.covers(key) }
            .reduce(0) { $0 + $1.byteCount / max(1, $1.documentCount) }
    }

    /// Has a key read again.
    /// - Returns: The number of indexes that cover it.
    @discardableResult
    func mark(_ key: ByteView) -> Int {
        var count: Int = 0
        for index in indexes where index.contents.definition.covers(key) {
            index.changed.add(key.bytes)
            (hasChanges, mayHaveWork, count) = (true, true, count + 1)
        }
        return count
    }

    // MARK: Work

    /// Reaches for the cold values that ``update(building:_:in:)`` reads next.
    func probe(building target: Index?, in keyspace: borrowing Keyspace) {
        guard let (index, queue) = nextQueue(building: target) else { return }
        for case let entry? in keyspace.batch(of: queue.keys.reversed(), index.contents.definition)
        {
            if entry.isTree {
                index.contents.probe(keyspace.content(of: entry))
            } else {
                entry.requireAll()
            }
        }
    }

    /// Reads the changed keys of all indexes, and then continues to build one. With cold values, it stops after one batch.
    /// - Returns: Whether all that is done.
    func update(building target: Index?, _ steps: inout Int, in keyspace: borrowing Keyspace)
        -> Bool
    {
        let isCold: Bool = keyspace.hasColdValues
        var left: Int = .max
        if isCold {
            left = 0
            if let (index, queue) = nextQueue(building: target) {
                left = keyspace.batch(of: queue.keys.reversed(), index.contents.definition).count
            }
        }
        while true {
            if let (index, queue) = nextQueue(building: target) {
                guard steps > 0, left > 0, let key = queue.removeLast() else { return false }
                steps -= read(key, into: index.contents, from: keyspace)
                left -= 1
            } else if let target, !target.isBuilt {
                guard steps > 0 else { return false }
                for key in target.walk.next(for: target.contents.definition, &steps, in: keyspace) {
                    target.found.add(key)
                }
                if isCold { left = 0 }
            } else {
                return true
            }
        }
    }

    /// Frees some of the memory of dropped indexes.
    func collectGarbage(_ steps: inout Int) {
        while saved == nil, discarded.last?.dismantle(&steps) == true { discarded.removeLast() }
        mayHaveWork = hasChanges || hasGarbage || unbuilt != nil
    }

    private func nextQueue(building target: Index?) -> (Index, KeyQueue)? {
        if hasChanges, let index = indexes.first(where: { !$0.changed.keys.isEmpty }) {
            return (index, index.changed)
        }
        hasChanges = false
        return target.flatMap { $0.found.keys.isEmpty ? nil : ($0, $0.found) }
    }

    private func read(_ key: [UInt8], into index: SearchIndex, from keyspace: borrowing Keyspace)
        -> Int
    {
        let entry: Entry? = keyspace.document(key, of: index.definition)
        let content: Content? = entry.map { keyspace.content(of: $0) }
        byteCount -= index.byteCount
        defer { byteCount += index.byteCount }
        return index.update(key, to: content, revision: entry?.revision ?? 0)
    }
}

/// Keys that wait to be read. A key that is added again is mostly not repeated.
private final class KeyQueue {
    private(set) var keys: [[UInt8]] = []
    /// All keys but the first few. Only looked up.
    private var known: Set<[UInt8]> = []

    func add(_ key: [UInt8]) {
        guard !keys.prefix(4).contains(key), keys.count < 4 || known.insert(key).inserted else {
            return
        }
        keys.append(key)
    }

    func removeLast() -> [UInt8]? {
        guard let key = keys.popLast() else { return nil }
        if keys.count >= 4 { known.remove(key) }
        if keys.isEmpty, keys.capacity > 1024 { (keys, known) = ([], []) }
        return key
    }
}

extension KVStore {
    package var indexCount: Int { search.catalog.definitions.count }
}

extension IndexCatalog {
    /// The number of records in 4 bytes. Each has the number of its words in 4, and each word follows its length.
    var encoded: [UInt8] {
        var writer: ByteWriter = ByteWriter()
        writer.write(UInt32(records.count))
        for words in records { writer.write(words: words) }
        return writer.bytes
    }

    /// - Parameter known: Its definitions are kept where they are the same, and so are their indexes.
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
