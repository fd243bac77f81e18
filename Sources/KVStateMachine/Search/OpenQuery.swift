// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftSearch

/// A query with its fixed version of an index, and with the old values of the documents that have changed since.
final class OpenQuery {
    let index: MaintainedIndex
    /// nil once it is closed.
    private(set) var run: SearchRun?
    /// The cold document that has ended the last slice.
    private(set) var awaitedKey: [UInt8]?
    /// True if it needs a document that was too large to keep.
    private(set) var hasLostDocument: Bool = false
    /// True if the last slice has begun to read a document.
    private(set) var hasReadDocument: Bool = false

    private let now: Int64
    private let allocator: SlabAllocator
    private let removedNodes: RemovedNodes
    /// nil stands for a document that was too large to keep.
    private var saved: [(key: [UInt8], document: PinnedDocument?)] = []
    private var savedIDs: IDTable = IDTable()
    private var savedBytes: Int = 0
    private let secret: PlaceSecret
    /// The last document that the run has asked for.
    private var current: PinnedDocument?

    init(_ run: SearchRun, on index: MaintainedIndex, in keyspace: borrowing Keyspace) {
        (self.run, self.index, now, secret) = (run, index, keyspace.now, keyspace.secret)
        (allocator, removedNodes) = (keyspace.allocator, keyspace.shards.removedNodes)
    }

    /// The memory that only its version needs.
    var versionBytes: Int { savedBytes + (run?.versionBytes ?? 0) }
    var isWithinDocument: Bool { current != nil }

    func close(into garbage: inout Garbage) {
        run.take()?.close(into: &garbage)
        garbage.take(&saved)
        current = nil
    }

    /// Keeps a document that is about to change, if the query may still read it.
    func save(_ entry: Entry, ofAtMost limit: Int) {
        let definition: IndexDefinition = index.contents.definition
        guard entry.hasType(definition.type), definition.covers(entry.key) else { return }
        let key: [UInt8] = entry.key.bytes
        guard savedID(of: key) == nil, run?.mayRead(key) == true else { return }
        let bytes: Int = entry.isCold ? 0 : entry.contentBytes
        _ = savedIDs.add(hash(of: key))
        saved.append((key, bytes <= limit ? pin(entry) : nil))
        savedBytes += 192 + 2 * key.count + (bytes <= limit ? bytes : 0)
    }

    /// Reaches for the cold values that the next slice reads.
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
        // A caller that cannot prepare slices waits for the disk at its second attempt.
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

    /// The key may have become due since the query began.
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

/// Owns the open queries of a store, and bounds the memory of their versions.
final class OpenQueries {
    /// The memory that all versions may keep. Tests have less.
    var versionLimit: Int = 64 << 20
    /// What closed queries have left to free.
    var garbage: Garbage = Garbage()
    private var queries: [OpenQuery] = []

    deinit { close { _ in true } }

    var versionBytes: Int { queries.reduce(0) { $0 + $1.versionBytes } }

    func add(_ query: OpenQuery) { queries.append(query) }

    func close(where isEnded: (OpenQuery) -> Bool) {
        for query in queries where isEnded(query) { query.close(into: &garbage) }
        queries.removeAll { $0.run == nil }
    }

    func willChange(_ entry: Entry) {
        for query in queries { query.save(entry, ofAtMost: versionLimit / 2) }
        enforceLimit()
    }

    /// Closes the oldest queries that keep anything. They start again on a newer version.
    func enforceLimit() {
        while versionBytes > versionLimit,
            let oldest = queries.first(where: { $0.versionBytes > 0 })
        {
            close { $0 === oldest }
        }
    }
}
