// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftSearch

/// A query with its fixed version of an index, and with the old values of the documents that have changed since.
final class OpenQuery {
    let index: MaintainedIndex
    /// nil once it is closed.
    private var version: IndexVersion?
    /// nil until it has started.
    private(set) var run: SearchRun?
    /// The key of the cold document at which the last slice has stopped.
    private(set) var awaitedKey: [UInt8]?
    /// True if it needs a document that was too large to keep.
    private(set) var hasLostDocument: Bool = false
    /// True if the last slice has begun to read a document.
    private(set) var hasReadDocument: Bool = false

    /// The value of ``MaintainedIndex/keptBytes`` when the query began.
    private let keptBefore: Int
    private let now: Int64
    private let allocator: SlabAllocator
    private let removedNodes: RemovedNodes
    /// The old values of the documents that have changed. A nil document was too large to keep.
    private var saved: [(key: [UInt8], document: PinnedDocument?)] = []
    private var savedIDs: IDTable = IDTable()
    private var savedBytes: Int = 0
    private let secret: PlaceSecret
    /// The last document that the run has asked for.
    private var current: PinnedDocument?

    init(for request: SearchRequest, on index: MaintainedIndex, in keyspace: borrowing Keyspace) {
        version = IndexVersion(of: index.contents, for: request)
        (self.index, now, secret) = (index, keyspace.now, keyspace.secret)
        keptBefore = index.keptBytes
        (allocator, removedNodes) = (keyspace.allocator, keyspace.shards.removedNodes)
    }

    /// The memory that this query keeps from being freed, including what it shares with other queries.
    var keptBytes: Int { savedBytes + (version?.keptBytes ?? 0) }
    /// The memory retained for any query on the same index since this one began, even if that query has ended.
    var recentBytes: Int { index.keptBytes - keptBefore }
    var isWithinDocument: Bool { current != nil }

    var isClosed: Bool { version == nil }

    /// Parses the query.
    func start(_ request: SearchRequest, _ mode: SearchRun.Mode) throws {
        run = try version.map { try SearchRun(request, in: $0, mode) }
    }

    func close(into garbage: inout Garbage) {
        version.take()?.close(into: &garbage)
        run.take()?.discard(into: &garbage)
        garbage.take(&saved)
        current = nil
    }

    /// Keeps a document that is about to change, if the query may still read it.
    /// - Parameter shared: The copy that another query of the index has made.
    func save(_ entry: Entry, ofAtMost limit: Int, _ shared: inout PinnedDocument?) {
        let definition: IndexDefinition = index.contents.definition
        guard entry.hasType(definition.type), definition.covers(entry.key) else { return }
        let key: [UInt8] = entry.key.bytes
        guard savedID(of: key) == nil, run?.mayRead(key) ?? true else { return }
        let bytes: Int = entry.isCold ? 0 : entry.contentBytes
        _ = savedIDs.add(hash(of: key))
        if shared == nil, bytes <= limit {
            shared = pin(entry)
            index.keptDocumentBytes += 128 + key.count + bytes
        }
        saved.append((key, shared))
        savedBytes += 208 + 2 * key.count + (shared == nil ? 0 : bytes)
        index.keptDocumentBytes += 80 + key.count
    }

    /// Accesses the values that the next slice reads, so that a probe finds the cold ones.
    func probe(in keyspace: borrowing Keyspace) {
        let keys: [[UInt8]] =
            awaitedKey.map { [$0] + (run?.upcomingKeys(atMost: Keyspace.batchLength) ?? []) } ?? []
        let entries: [Entry?] = keyspace.batch(of: keys) { entry(of: $0, in: keyspace) }.map(
            \.entry)
        for case let entry? in [current?.entry] + entries
        where entry.contentBytes <= KVStore.maximumReplyBytes {
            entry.requireAll()
        }
    }

    /// See ``SearchRun/proceed(_:_:)``.
    func proceed(_ steps: inout Int, in keyspace: borrowing Keyspace) throws -> Bool {
        // A key is reported as cold only once. If the caller has not loaded it since, this attempt blocks on the disk.
        let prepared: [UInt8]? = awaitedKey.take()
        let mayBeCold: Bool = keyspace.hasColdValues
        hasReadDocument = false
        defer { if isKnownUniquelyReferenced(&current) { current = nil } }
        return try run?.proceed(&steps) { key in
            guard let entry = entry(of: key, in: keyspace) else {
                hasLostDocument = savedID(of: key) != nil
                return hasLostDocument ? .cold : .found(nil)
            }
            if mayBeCold, key != prepared, entry.isCold || entry.tree?.hasColdRuns == true {
                awaitedKey = key
                return .cold
            }
            (current, hasReadDocument) = (pin(entry), true)
            return .found(current?.content)
        } ?? false
    }

    /// Returns a document as it was when the query began, even if its key has expired since.
    private func entry(of key: [UInt8], in keyspace: borrowing Keyspace) -> Entry? {
        if let id = savedID(of: key) { return saved[id].document?.entry }
        return key.withView { keyspace.storedEntry(Key($0)) }
            .flatMap { $0.hasType(index.contents.definition.type) ? $0 : nil }
    }

    private func savedID(of key: [UInt8]) -> Int? {
        saved.isEmpty ? nil : savedIDs.find(hash(of: key)) { saved[$0].key == key }
    }

    private func hash(of key: [UInt8]) -> UInt64 {
        key.withView { secret.place(of: Key($0)).rawValue }
    }

    private func pin(_ entry: Entry) -> PinnedDocument {
        PinnedDocument(entry, at: now, allocator, removedNodes)
    }
}
