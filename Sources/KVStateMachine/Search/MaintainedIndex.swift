// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftSearch

/// One search index, and the queues of keys that still have to be indexed.
final class MaintainedIndex {
    let contents: SearchIndex
    /// The steps that reads may still spend on building the index, instead of failing with `LOADING`.
    var buildBudget: Int = 500_000
    /// The keys that commands have changed. A command's reply waits until they are indexed.
    let changed: KeyQueue = KeyQueue()
    /// The keys that have moved between groups or have expired. Only searches wait until they are indexed.
    let deferred: KeyQueue = KeyQueue()
    /// The keys that the initial build has found, and not indexed yet.
    let found: KeyQueue = KeyQueue()
    var walk: CoveredKeys = CoveredKeys()
    /// The position of the pass that rechecks hidden documents after their slot move has ended; otherwise nil.
    var hiddenCursor: Int?
    /// The same index by the rules of a new machine version. It takes over when it is built.
    var successor: MaintainedIndex?
    var isSuccessor: Bool = false
    var isKept: Bool = true
    /// True while ``SearchIndexes`` lists it among those that may have work.
    var isActive: Bool = false
    var keptDocumentBytes: Int = 0

    init(_ definition: IndexDefinition, _ rules: SearchRules, _ secret: PlaceSecret) {
        contents = SearchIndex(definition, rules, secret: secret.rawValue) {
            $0.withView { secret.place(of: Key($0)).rawValue }
        }
    }

    /// A running total of the memory that has been retained for queries on this index.
    var keptBytes: Int { keptDocumentBytes + contents.keptBytes }
    var isBuilt: Bool { walk.place == nil && found.isEmpty }
    /// True if it has nothing to read, to build or to free, and does not wait to replace another index.
    var isIdle: Bool {
        changed.isEmpty && deferred.isEmpty && isBuilt && hiddenCursor == nil && !isSuccessor
            && !contents.hasUnusedTerms && !contents.isUpdating
    }

    var progress: Double { isBuilt ? 1 : min(0.999_999, walk.progress) }

    /// Begins to index a key that was taken from one of the queues.
    func begin(_ key: [UInt8], of queue: KeyQueue, _ steps: inout Int, in store: borrowing KVStore)
    {
        let document: (entry: Entry, isStaged: Bool)? = document(key, in: store)
        queue.isReading = true
        contents.beginUpdate(
            of: key, to: document.map { store.databases.first.content(of: $0.entry) },
            revision: document?.entry.revision ?? 0, isVisible: document?.isStaged == false, &steps)
    }

    /// Continues to index the current key.
    func proceed(_ steps: inout Int) {
        guard contents.continueUpdate(&steps) else { return }
        (changed.isReading, deferred.isReading, found.isReading) = (false, false, false)
    }

    /// The next keys of a queue whose cold values are loaded together.
    func batch(of queue: KeyQueue, in store: borrowing KVStore) -> [(key: [UInt8], entry: Entry?)] {
        store.databases.first.batch(of: queue.keys.reversed()) { document($0, in: store)?.entry }
    }

    private func document(_ key: [UInt8], in store: borrowing KVStore) -> (
        entry: Entry, isStaged: Bool
    )? {
        if let entry = store.databases.first.document(key, of: contents.definition) {
            return (entry, false)
        }
        guard let move = store.sharding?.slots.incoming, move.isOpen, move.database == nil else {
            return nil
        }
        return store.databases.read(Databases.staging) { $0.document(key, of: contents.definition) }
            .map { ($0, true) }
    }
}

/// The keys that wait to be indexed. Most duplicates are dropped, but not all.
final class KeyQueue {
    private(set) var keys: [[UInt8]] = []
    /// True until the most recently removed key has been indexed completely.
    fileprivate var isReading: Bool = false
    /// Detects duplicates of all keys but the first four, which are searched linearly. Never iterated.
    private var known: Set<[UInt8]> = []

    var isEmpty: Bool { keys.isEmpty && !isReading }

    func add(_ key: [UInt8]) {
        guard !keys.prefix(4).contains(key), keys.count < 4 || known.insert(key).inserted else {
            return
        }
        keys.append(key)
    }

    func add(distinct more: [[UInt8]]) { keys += more }

    func removeLast() -> [UInt8]? {
        guard let key = keys.popLast() else { return nil }
        if keys.count >= 4, !known.isEmpty { known.remove(key) }
        if keys.isEmpty, keys.capacity > 1024 { (keys, known) = ([], []) }
        return key
    }
}
