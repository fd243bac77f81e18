// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// One database: its keys, their values and their TTLs.
///
/// Only this file can change the keys, and each change passes the ``WriteHook``. Commands read values through the ``Entry``,
/// wherever those are: see ``ValueCache``.
package struct Keyspace: ~Copyable {
    let number: UInt8
    private(set) var shards: Shards
    /// The hash secret that determines the position of each key within its shard.
    private(set) var secret: PlaceSecret
    /// The index of the latest log entry that swapped this database with another one.
    private(set) var swappedAt: LogIndex = .zero
    /// How many keys and fields have expired since this process created the store. It is not part of the state.
    private(set) var expired: (keys: Int, fields: Int) = (0, 0)
    /// Set for the databases of a sharded store.
    private(set) var sharding: ShardState?
    /// What a write has left to do in slices. The store takes it when the write returns.
    var unfinished: (any LongWork)? { didSet { hasUnfinished = unfinished != nil } }
    /// True if `unfinished` is set. Every write checks this flag, because reading `unfinished` would copy it.
    private(set) var hasUnfinished: Bool = false

    // All databases of a store share these.
    let clock: LogClock
    let allocator: SlabAllocator
    let lookups: Lookups
    let news: News
    let hook: WriteHook
    let sortLimit: SortLimit

    /// The cost in bytes of one change to a collection, excluding the nodes that it copies. It counts towards the next
    /// pause.
    private static var bytesPerChange: Int { 256 }

    /// Creates database 0 of a new store.
    init() {
        (number, secret, clock) = (0, .none, LogClock())
        (allocator, lookups, sortLimit) = (SlabAllocator(), Lookups(), SortLimit())
        news = News()
        hook = WriteHook(news, allocator)
        shards = Shards(secret, in: allocator)
    }

    /// Creates another keyspace of a store.
    /// - Parameter isVisible: False for staged keys, whose changes are not reported to clients.
    init(_ number: UInt8, beside first: borrowing Keyspace, isVisible: Bool = true) {
        self.number = number
        secret = first.secret
        clock = first.clock
        allocator = first.allocator
        lookups = first.lookups
        sortLimit = first.sortLimit
        news = isVisible ? first.news : News()
        hook = isVisible ? first.hook : WriteHook(news, allocator)
        shards = first.makeShards()
        sharding = isVisible ? first.sharding : nil
    }

    /// Creates database 0 of ``FrozenKeys``. It shares the store's memory, and its clock stands still.
    init(freezing first: borrowing Keyspace) {
        (number, secret, clock) = (0, first.secret, first.clock.copy())
        clock.readSalt = ValueDigest.seed(first.clock.readSalt, first.lookups.seed)
        (allocator, lookups, sortLimit) = (first.allocator, Lookups(), first.sortLimit)
        news = News()
        hook = WriteHook(news, allocator)
        shards = Shards(secret, in: allocator)
    }

    /// Creates empty shards that can replace those of this keyspace.
    func makeShards() -> Shards {
        var shards: Shards = Shards(secret, in: allocator)
        if sharding != nil { shards.startSlotIndex(clock) }
        return shards
    }

    /// Changes one key.
    /// - Parameter part: See ``UndoLog/willWrite(_:_:part:in:)``.
    @inline(__always)
    private mutating func write<Result>(
        _ key: Key, at position: KeyTable.Position?, part: @autoclosure () -> Range<Int>? = nil,
        _ cause: WriteCause = .command, _ body: (inout Shard) -> Result
    ) -> Result {
        if hook.isUndoable { hook.undo.willWrite(key, position?.entry, part: part(), in: self) }
        let pending: WriteHook.PendingWrite? = announce(key, cause)
        let result: Result = body(&shards[key.hash])
        if let pending { hook.didChange(pending, in: self) }
        return result
    }

    @inline(__always)
    private func announce(_ key: Key, _ cause: WriteCause) -> WriteHook.PendingWrite? {
        if case .command = cause, !hook.isListening { return nil }
        return hook.willChange(key, in: self, cause)
    }

    /// Reverses a write, after its ``Savepoint`` has stopped recording. Indexes see it, and watchers do not.
    mutating func revert(_ key: Key, _ body: (inout Shard) -> Void) {
        write(key, at: nil, .command, body)
    }

    // MARK: Keys

    /// Looks up a key for a write. If the key has expired, this purges it and returns nil.
    mutating func find(_ key: Key) -> KeyTable.Position? {
        noteAccess(key)
        guard let position = shards[key.hash].find(key) else { return nil }
        // Count the whole value, because any change copies it if a snapshot or a client still needs the old one.
        lookups.handledBytes &+= position.entry.valueLength
        guard position.entry.isDue(at: now) else { return position }
        purge(key, at: position)
        return nil
    }

    @inline(never)
    private mutating func purge(_ key: Key, at position: KeyTable.Position) {
        let isOfFields: Bool = position.entry.deadline > now
        if isOfFields { expired.fields += position.entry.fieldExpiry.count }
        remove(key, at: position, isOfFields ? .fieldExpiry(removesKey: true) : .expiry)
        expired.keys += 1
    }

    /// Purges up to `limit` expired keys in (deadline, key) order, so that every member purges the same keys.
    /// - Complexity: O(p log n) for p purged of n keys with a deadline.
    mutating func purgeKeys(atMost limit: Int) {
        var left: Int = limit
        while left > 0, let due = shards.nextExpiry, due.deadline <= now {
            let key: Key = Key(due.entry.key)
            guard let position = shards[due.shard].find(key) else {
                preconditionFailure("an entry of shard \(due.shard)'s heap is not in its table")
            }
            if isLocked(key.bytes) {
                sharding?.transactions.locks.suspendExpiry(
                    of: DatabaseKey(key.bytes.bytes, in: number), at: due.deadline)
                restoreDeadline(of: key, to: nil)
            } else {
                purge(key, at: position)
            }
            left -= 1
        }
    }

    mutating func countExpiredFields(_ count: Int) { expired.fields += count }

    @inline(__always)
    mutating func remove(
        _ key: Key, at position: KeyTable.Position, _ cause: WriteCause = .command
    ) {
        write(key, at: position, cause) { $0.remove(at: position, key.hash) }
    }

    /// Removes a key, if it exists.
    mutating func remove(_ key: Key) {
        if let position = find(key) { remove(key, at: position) }
    }

    /// Removes a key without freeing its entry, so that another keyspace can adopt it.
    mutating func take(_ key: Key, at position: KeyTable.Position) -> (
        entry: Entry, deadline: Int64?
    ) {
        let deadline: Int64? = position.entry.hasDeadline ? position.entry.deadline : nil
        return (write(key, at: position) { $0.take(at: position, key.hash) }, deadline)
    }

    /// Adds an already built entry for a key that does not exist.
    mutating func adopt(_ entry: Entry, as key: Key, deadline: Int64?) {
        let revision: UInt32 = revision
        write(key, at: nil) { $0.adopt(entry, key.hash, deadline: deadline, revision: revision) }
    }

    /// Sets the expiry time of a key, or removes its TTL if `deadline` is nil.
    mutating func setDeadline(of key: Key, at position: KeyTable.Position, to deadline: Int64?) {
        let revision: UInt32 = revision
        write(key, at: position, part: 0..<0) { shard in
            let entry: Entry = shard.changeableEntry(
                at: position, key.hash, canExpire: deadline != nil)
            shard.setDeadline(of: entry, key.hash, to: deadline, revision: revision)
        }
    }

    /// Sets or removes the expiry time of a key that no client can use, even an expired one. It does not count as a
    /// write.
    /// - Parameter revision: nil to keep the key's revision.
    mutating func restoreDeadline(of key: Key, to deadline: Int64?, revision: UInt32? = nil) {
        guard let position = shards[key.hash].find(key) else { return }
        let entry: Entry = shards[key.hash].changeableEntry(
            at: position, key.hash, canExpire: deadline != nil)
        shards[key.hash].setDeadline(
            of: entry, key.hash, to: deadline, revision: revision ?? entry.revision)
    }

    // MARK: Strings

    /// Charges for writing a value that is long enough to dominate the cost of the command.
    @inline(__always)
    private func passLong(_ value: ByteView) {
        if value.count > 4096 { lookups.pass(bytes: value.count) }
    }

    /// Sets a key to a string and replaces its expiry time. An expiry time in the past deletes the key.
    mutating func store(
        _ key: Key, at position: KeyTable.Position?, _ value: ByteView, deadline: Int64?
    ) {
        passLong(value)
        if let deadline, deadline <= now {
            if let position { remove(key, at: position) }
            return
        }
        let revision: UInt32 = revision
        write(key, at: position) { shard in
            guard let position else {
                return shard.insert(key, value: value, deadline: deadline, revision: revision)
            }
            let entry: Entry = shard.overwrite(
                at: position, key.hash, value, revision: revision, canExpire: deadline != nil)
            if entry.deadline != deadline ?? .max {
                shard.setDeadline(of: entry, key.hash, to: deadline, revision: revision)
            }
        }
    }

    /// Sets a key to a string, and keeps its TTL.
    mutating func store(_ key: Key, at position: KeyTable.Position?, _ value: ByteView) {
        passLong(value)
        let revision: UInt32 = revision
        write(key, at: position) { shard in
            guard let position else {
                return shard.insert(key, value: value, deadline: nil, revision: revision)
            }
            shard.overwrite(at: position, key.hash, value, revision: revision)
        }
    }

    /// Appends bytes to a key's string. A missing key counts as empty.
    mutating func continueValue(
        of key: Key, at position: KeyTable.Position?, with bytes: ByteView
    ) {
        let revision: UInt32 = revision
        write(key, at: position, part: 0..<0) { shard in
            guard let position else {
                return shard.insert(key, value: bytes, deadline: nil, revision: revision)
            }
            shard.append(at: position, key.hash, bytes, revision: revision)
        }
    }

    /// Replaces a part of a key's string.
    mutating func overwriteValue(
        of key: Key, at position: KeyTable.Position, from offset: Int, with bytes: ByteView
    ) {
        let revision: UInt32 = revision
        write(key, at: position, part: offset..<offset + bytes.count) {
            $0.overwrite(at: position, key.hash, from: offset, bytes, revision: revision)
        }
    }

    // MARK: Collections

    /// Calls `body` to change the collection of a key, which is empty if the key does not exist. An empty result leaves no key.
    mutating func change<Result>(
        _ key: Key, _ type: DataType, cause: WriteCause = .command,
        _ body: (PackedTree) throws(KVError) -> Result
    ) throws(KVError) -> Result {
        let position: KeyTable.Position? = find(key)
        guard position?.entry.hasType(type) ?? true else { throw .wrongType }
        let pending: WriteHook.PendingWrite? = announce(key, cause)
        let tree: PackedTree =
            position?.entry.openCollection(type, in: shards[key.hash].epoch, allocator)
            ?? PackedTree(type, in: allocator)
        let isUndoable: Bool = hook.isUndoable
        if isUndoable, let old = position?.entry, old.isTree {
            hook.undo.willEdit(tree, of: key, old, in: self)
        }
        defer {
            if tree.isRecorded { allocator.treeEdits.end(tree) }
            if tree.isChanged {
                // A small collection was opened as a copy, so its entry is still unchanged.
                if isUndoable, position?.entry.isTree != true {
                    hook.undo.willWrite(key, position?.entry, in: self)
                }
                lookups.handledBytes &+= Self.bytesPerChange + Int(tree.copiedBytes)
                let revision: UInt32 = revision
                shards[key.hash].store(tree, key, at: position, revision: revision)
            }
            if let pending { hook.didChange(pending, in: self) }
        }
        return try body(tree)
    }

    /// Continues to change a collection whose type has been checked.
    mutating func changeAgain<Result>(
        _ key: [UInt8], _ type: DataType, _ body: (PackedTree) -> Result
    ) -> Result {
        key.withView { key in
            do throws(KVError) {
                return try change(Key(key), type) { tree throws(KVError) in body(tree) }
            } catch {
                preconditionFailure("a \(type.name) has changed its type: \(error.message)")
            }
        }
    }

    /// Replaces the value and the deadline of a key. An empty collection leaves no key.
    mutating func replace(_ key: Key, with tree: PackedTree, deadline: Int64? = nil) {
        remove(key)
        let revision: UInt32 = revision
        write(key, at: nil) { $0.store(tree, key, at: nil, deadline: deadline, revision: revision) }
    }

    // MARK: All keys

    /// Exchanges all keys with those in `other`. The caller notifies the hook, because a swap takes several exchanges.
    mutating func exchangeKeys(with other: inout Shards) { swap(&shards, &other) }

    mutating func exchangeKeys(withThoseOf other: inout Keyspace) { swap(&shards, &other.shards) }

    /// Raises the revisions of all keys, so that no key is mistaken for the key of the same name before the swap.
    mutating func noteSwap(at index: LogIndex) { swappedAt = index }

    /// Replaces the secret of a keyspace that has no keys.
    mutating func replaceSecret(by secret: PlaceSecret) {
        self.secret = secret
        shards = Shards(secret, in: allocator)
    }

    /// Gives access to the storage for work that no client can observe: snapshots, restoring, compaction and staging.
    mutating func withStorage<Result, Failure>(_ body: (inout Shards) throws(Failure) -> Result)
        throws(Failure) -> Result
    {
        try body(&shards)
    }

    /// Takes over the keys of a snapshot.
    mutating func restore(_ shards: consuming Shards, swappedAt: LogIndex) {
        self.shards = shards
        self.swappedAt = swappedAt
    }

    // MARK: Slots

    /// Starts an empty ``SlotIndex``, to which the caller adds the existing keys.
    /// - Parameter state: nil for staged keys.
    mutating func startSharding(_ state: ShardState?) {
        sharding = state
        shards.startSlotIndex(clock)
    }

    /// Adds a key whose slot has arrived, with the revision that it had in its former group.
    mutating func adoptArrived(_ entry: Entry, as key: Key, deadline: Int64?, revision: UInt32) {
        // The lookup advances an incremental resize of the table. It finds a key only if that key was routed wrongly.
        if let stray = shards[key.hash].find(key) { remove(key, at: stray, .slotArrival) }
        write(key, at: nil, .slotArrival) {
            $0.adopt(entry, key.hash, deadline: deadline, revision: revision)
        }
    }

    /// The last key of a slot, even if it has expired; nil if the slot is empty.
    mutating func findLast(in slot: UInt16) -> (key: Key, position: KeyTable.Position)? {
        shards.findLast(in: slot).map { (Key(bytes: $0.at.entry.key, hash: $0.hash), $0.at) }
    }
}
