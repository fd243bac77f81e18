// SPDX-License-Identifier: Apache-2.0

/// A private store with copies of some keys as they were at one time.
///
/// As a write observer, it also copies each observed key just before the key first changes.
///
/// A large collection shares its nodes with the original, which copies them on write. Other values are copied, and stay in memory.
final class KeyCopies: WriteObserver {
    private(set) var store: KVStore
    private(set) var copiedBytes: Int = 0
    private(set) var sharedBytes: Int = 0
    /// False once the old value of a key that may be needed is gone.
    private(set) var isComplete: Bool = true
    private let database: UInt8
    private let prefixes: [[UInt8]]
    /// The observed keys that have changed, each with whether its old state was saved. Never iterated.
    private var changed: [[UInt8]: Bool] = [:]

    static var maximumBytes: Int { 32 << 20 }
    /// The longest value that is copied before a write. Copying a longer one would delay the write too much.
    private static var maximumObservedBytes: Int { 64 << 10 }

    /// - Parameter prefixes: The prefixes of the keys in `database` to observe.
    init(of original: borrowing KVStore, observing prefixes: [[UInt8]], in database: UInt8) {
        store = KVStore(databases: Databases(first: Keyspace(freezing: original.databases.first)))
        (self.database, self.prefixes) = (database, prefixes)
    }

    /// - Returns: False if the value is cold, or does not fit.
    func add(_ key: DatabaseKey, of original: borrowing KVStore) -> Bool {
        key.read(in: original.databases) { name, keyspace in
            store.databases.change(key.database) { $0.noteSwap(at: keyspace.swappedAt) }
            guard let entry = keyspace.peek(name) else { return true }
            return add(entry, to: key.database, atMost: Self.maximumBytes / 2 - copiedBytes)
        }
    }

    /// Looks up an observed key in the original store, unless the key has changed.
    ///
    /// The entry is valid until the original changes.
    func unchangedEntry(of key: Key, in original: borrowing KVStore) -> Entry? {
        if !changed.isEmpty, let isKnown = changed[key.bytes.bytes] {
            if !isKnown { isComplete = false }
            return nil
        }
        let now: Int64 = store.now
        return original.databases.read(database) { $0.shards[key.hash].entry(of: key, at: now) }
    }

    /// Removes all keys, and leaves the nodes of large collections to be freed in slices.
    func removeAll(into nodes: RemovedNodes) {
        for position in store.databases.positions where store.databases.exists(position) {
            removeKeys(of: position).move(to: nodes)
        }
    }

    func willChange(_ key: ByteView, from entry: Entry?, in database: UInt8, _ cause: WriteCause)
        -> Bool
    {
        guard isComplete, database == self.database,
            prefixes.contains(where: { unsafe key.buffer.starts(with: $0) })
        else { return false }
        let name: [UInt8] = key.bytes
        guard changed[name] == nil else { return false }
        changed[name] =
            entry.map { add($0, to: database, atMost: Self.maximumObservedBytes) } ?? true
        copiedBytes += name.count + 64
        if copiedBytes > Self.maximumBytes { isComplete = false }
        return false
    }

    func didChange(_ key: ByteView, to entry: Entry?, in database: UInt8, _ cause: WriteCause) {}

    func willReplaceKeys(of keyspace: borrowing Keyspace) {
        if keyspace.number == database { isComplete = false }
    }

    func didReplaceKeys(of keyspace: borrowing Keyspace) {}

    private func add(_ entry: Entry, to database: UInt8, atMost limit: Int) -> Bool {
        let key: Key = Key(entry.key)
        guard store.databases.read(database, { $0.storedEntry(key) }) == nil else { return true }
        guard !entry.isCold, entry.valueLength <= limit else { return false }
        let copy: Entry = copy(entry)
        store.databases.change(database) { keyspace in
            keyspace.adoptArrived(
                copy, as: key, deadline: entry.hasDeadline ? entry.deadline : nil,
                revision: copy.revision)
        }
        copiedBytes += copy.allocatedBytes
        sharedBytes += entry.tree?.byteCount ?? 0
        return true
    }

    private func copy(_ entry: Entry) -> Entry {
        guard !entry.isTree else {
            return Entry(
                entry, key: entry.key, revision: entry.revision, canExpire: true,
                in: store.allocator)
        }
        let copy: Entry = Entry(
            key: entry.key, value: entry.value, room: entry.valueLength, revision: entry.revision,
            digest: unsafe entry.header.pointee.digest, canExpire: entry.hasDeadline,
            isInline: true,
            in: store.allocator)
        copy.setType(entry.type)
        return copy
    }

    private func removeKeys(of position: UInt8) -> RemovedNodes {
        var shards: Shards = store.databases.first.makeShards()
        store.databases.change(position) { $0.exchangeKeys(with: &shards) }
        return shards.removedNodes
    }
}
