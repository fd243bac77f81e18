// SPDX-License-Identifier: Apache-2.0

/// Puts the home's own keys into a ``Workspace``.
///
/// Copying a large string would cost far more than most commands on it. So the workspace borrows such a string, and a
/// short stub keeps its place. The workspace's own ``UndoLog`` records the writes to it, in case the transaction fails.
/// Whether a string is borrowed depends on the member, so it must affect no result and no replicated figure.
struct OwnKeyCopies {
    /// Never iterated.
    private var borrowed: Set<DatabaseKey> = []
    /// The positions of the keyspaces that record writes.
    private var recording: [UInt8] = []

    private static var minimumBorrowedBytes: Int { 32 << 10 }
    /// Long enough to have the same ``KeyCost`` as a large string.
    private static var stubBytes: Int { 64 }

    /// Adds a key to the workspace, with an earlier revision, so that every write changes its digest.
    /// - Parameter mayBorrow: False if the commands may flush or swap the workspace.
    /// - Returns: The state digest of the copy.
    mutating func add(
        _ original: Entry, as name: DatabaseKey, mayBorrow: Bool, in store: inout KVStore
    ) -> UInt64 {
        let (revision, position): (UInt32, UInt8) = (
            store.databases.first.revision &- 1, Databases.workspace + name.database
        )
        let deadline: Int64? = original.hasDeadline ? original.deadline : nil
        let isBorrowed: Bool = mayBorrow && borrow(original, as: name, in: &store)
        let entry: Entry =
            isBorrowed
            ? original
            : Entry(
                original, key: original.key, revision: revision, canExpire: deadline != nil,
                in: store.allocator)
        let key: Key = Key(entry.key)
        let added: Int = store.databases.change(position) { keyspace in
            let before: Int = keyspace.shards.datasetBytes
            keyspace.withStorage { shards in
                // The lookup lets a growing table take its next step.
                _ = shards[key.hash].find(key)
                shards[key.hash].adopt(entry, key.hash, deadline: deadline, revision: revision)
            }
            if isBorrowed {
                keyspace.hook.undo.include(name.name)
                keyspace.hook.isUndoable = true
            }
            return keyspace.shards.datasetBytes - before
        }
        if isBorrowed, !recording.contains(position) { recording.append(position) }
        store.databases.duplicateBytes +=
            added - (isBorrowed ? entry.valueLength - Self.stubBytes : 0)
        return entry.stateDigest(key.hash)
    }

    /// Replaces a large string by a stub, unless a snapshot or a read still needs it.
    private mutating func borrow(_ original: Entry, as name: DatabaseKey, in store: inout KVStore)
        -> Bool
    {
        guard original.isString, original.valueLength >= Self.minimumBorrowedBytes,
            !original.isCold, !store.databases.first.hook.hasFrozenKeys
        else { return false }
        let key: Key = Key(original.key)
        let isChangeable: Bool = store.databases.read(name.database) {
            original.isChangeable(in: $0.shards[key.hash].epoch)
        }
        guard isChangeable else { return false }
        let stub: Entry = [UInt8](repeating: 0, count: Self.stubBytes).withView {
            Entry(
                key: key.bytes, value: $0, room: $0.count, revision: 0, canExpire: true,
                isInline: true, in: store.allocator)
        }
        store.databases.change(name.database) { keyspace in
            keyspace.withStorage { _ = $0[key.hash].exchangeEntry(of: key, with: stub) }
        }
        borrowed.insert(name)
        return true
    }

    /// Does the next slice of keeping or undoing the writes to borrowed strings.
    /// - Returns: Whether all is done.
    mutating func settle(undoing isUndone: Bool, _ steps: inout Int, in store: inout KVStore)
        -> Bool
    {
        while let position = recording.last {
            let hook: WriteHook = store.databases.read(position) { $0.hook }
            hook.isUndoable = false
            guard !isUndone || hook.undo.undo(&steps, in: &store.databases),
                hook.undo.discard(&steps, into: store.databases.first.shards.removedNodes)
            else { return false }
            recording.removeLast()
        }
        return true
    }

    /// Removes an unchanged key from the workspace. A borrowed one replaces its stub.
    func remove(_ name: DatabaseKey, from store: inout KVStore) {
        assert(recording.isEmpty, "writes are kept or undone before a borrowed string returns")
        name.name.withView { view in
            let (key, isBorrowed): (Key, Bool) = (Key(view), borrowed.contains(name))
            let taken: Entry? = store.databases.change(Databases.workspace + name.database) {
                keyspace in
                guard let position = keyspace.withStorage({ $0[key.hash].find(key) }) else {
                    return nil
                }
                if isBorrowed { return keyspace.take(key, at: position).entry }
                keyspace.remove(key, at: position)
                return nil
            }
            guard let taken else { return }
            let stub: Entry = store.databases.change(name.database) { keyspace in
                keyspace.withStorage { $0[key.hash].exchangeEntry(of: key, with: taken) }
            }
            stub.free(in: store.allocator)
        }
    }
}
