// SPDX-License-Identifier: Apache-2.0

/// One sixteenth of a database's keys, with their expiry times and running totals.
///
/// A shard is the only owner of its entries: it alone creates and frees them.
struct Shard: ~Copyable {
    private(set) var table: KeyTable
    private(set) var deadlines = DeadlineHeap<KeyDeadline>()
    /// The wrapping sum of the entries' digests.
    private(set) var digest: UInt64 = 0
    /// Bytes of keys and values.
    private(set) var payloadBytes = 0
    /// The sum of the ``KeyCost`` of names, short values and large collections.
    private(set) var keyBytes = 0
    /// Bytes of memory of the entries.
    private(set) var entryBytes = 0

    /// The entry that `add` counted last. `subtract` resets it, so it is always an entry that is in the table.
    private var lastAdded: Entry?
    var trace: WriteTrace = WriteTrace()

    /// The epoch of the entries that the latest snapshot has visited, or that were created after it began.
    /// An entry with the other epoch predates the snapshot, and is called "older".
    var epoch = Entry.Epoch()
    /// The number of older entries, including those in `kept`.
    var olderCount = 0
    /// True while a snapshot has yet to write the older entries, which must therefore stay unchanged.
    var isCaptured = false
    /// The older entries that have been replaced or removed, and that the snapshot still needs.
    var kept: KeyTable?
    /// The memory of the entries in `kept`, in bytes.
    var keptBytes = 0
    /// The memory of the tree nodes that only the entries in `kept` still use, in bytes.
    var keptNodeBytes = 0

    /// The nodes of removed collections, which are freed gradually.
    let removedNodes: RemovedNodes
    /// Shared by all shards of a database.
    private let expiringHashes: ExpiringHashes
    let allocator: SlabAllocator
    /// Shared by all shards of a database; nil unless the store is sharded.
    var slotIndex: SlotIndex?

    /// Makes a shard that takes `count` keys without growing.
    init(
        expecting count: Int = 0, _ secret: PlaceSecret,
        _ removedNodes: RemovedNodes = RemovedNodes(),
        _ expiringHashes: ExpiringHashes = ExpiringHashes(), in allocator: SlabAllocator
    ) {
        table = KeyTable(expecting: count, secret)
        self.removedNodes = removedNodes
        self.expiringHashes = expiringHashes
        self.allocator = allocator
    }

    deinit {
        let (nodes, allocator) = (removedNodes, allocator)
        table.forEach { _, entry in entry.free(into: nodes, allocator) }
        kept?.forEach { _, entry in entry.free(into: nodes, allocator) }
    }

    /// Looks a key up, for reading.
    @inline(__always)
    func entry(of key: Key, at now: Int64) -> Entry? {
        guard let entry = table.find(key)?.entry, !entry.isDue(at: now) else { return nil }
        return entry
    }

    /// Looks up a key that has just changed. It is usually `lastAdded`, which saves the table lookup.
    @inline(__always)
    func entry(ofChanged key: Key, at now: Int64) -> Entry? {
        guard let lastAdded, lastAdded.key == key.bytes else { return entry(of: key, at: now) }
        assert(table.find(key)?.entry.address == lastAdded.address, "an entry that has gone")
        return lastAdded.isDue(at: now) ? nil : lastAdded
    }

    /// Looks up a key for a write. The position is valid until the table changes.
    mutating func find(_ key: Key) -> KeyTable.Position? {
        table.moveSome()
        return table.find(key)
    }

    /// Adds a key that does not exist.
    /// - Parameter deadline: nil for none.
    mutating func insert(_ key: Key, value: ByteView, deadline: Int64?, revision: UInt32) {
        let entry = Entry(
            key: key.bytes, value: value, room: value.count, revision: revision,
            canExpire: deadline != nil, in: allocator)
        adopt(entry, key.hash, deadline: deadline, revision: revision)
    }

    /// Replaces a value, in place if it fits.
    /// - Parameter canExpire: Whether the caller is going to set a deadline.
    /// - Returns: The key's current entry, which the caller may change further.
    @discardableResult
    mutating func overwrite(
        at position: KeyTable.Position, _ hash: KeyHash, _ value: ByteView, revision: UInt32,
        canExpire: Bool = false
    ) -> Entry {
        let entry = position.entry
        subtract(entry, hash)
        trace.removedType = entry.typeNumber
        if entry.takes(value.count, in: epoch), !canExpire || entry.canExpire {
            entry.overwrite(value)
            entry.revision = revision
            add(entry, hash)
            return entry
        }
        let other = Entry(
            key: entry.key, value: value, room: value.count, revision: revision,
            canExpire: canExpire || entry.hasDeadline, in: allocator)
        replace(at: position, hash, with: other)
        add(other, hash)
        return other
    }

    /// Appends bytes to a value.
    /// - Parameter finalLength: The capacity that the value is going to need, if that is known.
    mutating func append(
        at position: KeyTable.Position, _ hash: KeyHash, _ bytes: ByteView, revision: UInt32,
        finalLength: Int = 0
    ) {
        var entry = position.entry
        subtract(entry, hash)
        if !entry.append(bytes, in: epoch) {
            let length = entry.valueLength + bytes.count
            let limit: Int = length > LongValues.threshold ? .max : LongValues.threshold
            let other = Entry(
                key: entry.key, value: entry.value, bytes,
                room: finalLength < length
                    ? Entry.room(forGrowing: length) : min(finalLength, limit),
                revision: revision, canExpire: entry.hasDeadline, in: allocator)
            replace(at: position, hash, with: other)
            entry = other
        }
        entry.revision = revision
        add(entry, hash)
    }

    /// Overwrites a part of a value. It copies the value first if a client or a snapshot needs the old one.
    mutating func overwrite(
        at position: KeyTable.Position, _ hash: KeyHash, from offset: Int, _ bytes: ByteView,
        revision: UInt32
    ) {
        var entry = position.entry
        subtract(entry, hash)
        if !entry.overwrite(from: offset, bytes, in: epoch) {
            let other = Entry(
                entry, key: entry.key, revision: revision, canExpire: entry.hasDeadline,
                in: allocator)
            replace(at: position, hash, with: other)
            let isDone = other.overwrite(from: offset, bytes, in: epoch)
            precondition(isDone, "a new value that somebody needs as it is")
            entry = other
        }
        entry.revision = revision
        add(entry, hash)
    }

    /// The entry of a key, to be changed. It is replaced by a copy if a snapshot needs it, or if it lacks space for a deadline.
    /// - Parameter canExpire: Whether the caller is going to set a deadline.
    mutating func changeableEntry(
        at position: KeyTable.Position, _ hash: KeyHash, canExpire: Bool = false
    ) -> Entry {
        let entry = position.entry
        guard entry.epoch != epoch || canExpire && !entry.canExpire else { return entry }
        let other = Entry(
            entry, key: entry.key, revision: entry.revision,
            canExpire: canExpire || entry.hasDeadline, in: allocator)
        subtract(entry, hash)
        replace(at: position, hash, with: other)
        add(other, hash)
        return other
    }

    /// Sets, changes or removes the expiry time of a key.
    /// - Parameter entry: A result of ``changeableEntry(at:_:canExpire:)``.
    mutating func setDeadline(
        of entry: Entry, _ hash: KeyHash, to deadline: Int64?, revision: UInt32
    ) {
        assert(entry.epoch == epoch, "a deadline for an entry that a capture needs")
        digest &-= entry.stateDigest(hash)
        entry.revision = revision
        trace.hasStored = true
        if let deadline {
            deadlines.set(entry, to: deadline)
        } else {
            deadlines.remove(entry)
        }
        digest &+= entry.stateDigest(hash)
    }

    /// Removes a key.
    mutating func remove(at position: KeyTable.Position, _ hash: KeyHash) {
        let entry = position.entry
        subtract(entry, hash)
        trace.removedType = entry.typeNumber
        deadlines.forget(entry)
        if slotIndex != nil { index(entry, hash, isPresent: false) }
        table.remove(at: position)
        release(entry, hash)
    }

    /// Removes a key and returns its entry without freeing it. The entry loses its expiry time.
    mutating func take(at position: KeyTable.Position, _ hash: KeyHash) -> Entry {
        let entry = changeableEntry(at: position, hash)
        subtract(entry, hash)
        deadlines.remove(entry)
        if slotIndex != nil { index(entry, hash, isPresent: false) }
        table.remove(at: position)
        return entry
    }

    /// Replaces the entry of an existing key, which keeps its revision and its expiry time.
    /// - Returns: The old entry, which must have been changeable. No shard owns it, and it has no expiry time.
    mutating func exchangeEntry(of key: Key, with other: Entry) -> Entry {
        guard let position = find(key) else { preconditionFailure("an exchange of a missing key") }
        let entry: Entry = position.entry
        subtract(entry, key.hash)
        (other.epoch, other.revision) = (epoch, entry.revision)
        deadlines.replace(entry, with: other)
        entry.heapPosition = nil
        table.replace(at: position, with: other)
        add(other, key.hash)
        return entry
    }

    /// Inserts an entry that no shard owns. Its key must not exist in this shard.
    mutating func adopt(_ entry: Entry, _ hash: KeyHash, deadline: Int64?, revision: UInt32) {
        entry.revision = revision
        entry.epoch = epoch
        table.insert(entry, hash: hash)
        trace.hasInserted = true
        if let deadline { deadlines.set(entry, to: deadline) }
        if slotIndex != nil { index(entry, hash, isPresent: true) }
        add(entry, hash)
    }

    @inline(never)
    private func index(_ entry: Entry, _ hash: KeyHash, isPresent: Bool) {
        let place: KeyPlace = table.secret.place(of: Key(bytes: entry.key, hash: hash))
        if isPresent {
            slotIndex?.insert(entry.key, at: place)
        } else {
            slotIndex?.remove(entry.key, at: place)
        }
    }

    /// Moves an entry if the current compaction pass drains its slab.
    /// - Returns: The number of bytes that were copied.
    mutating func compact(_ entry: Entry, at place: KeyPlace) -> Int {
        if entry.isEvictable { entry.cell.compact() }
        guard entry.shouldMove(in: allocator), let position = table.find(entry.key, at: place)
        else {
            return 0
        }
        let moved = Entry(moving: entry, in: allocator)
        table.replace(at: position, with: moved)
        deadlines.noteMove(to: moved)
        if moved.hasExpiringFields { expiringHashes.noteMove(to: moved) }
        lastAdded = nil
        return moved.allocatedBytes
    }

    /// Continues to resize the table, which otherwise only writes do.
    mutating func resizeTable(_ steps: inout Int) { table.resize(&steps) }

    /// Frees some entries of a shard that is being discarded. Lookups no longer work afterwards.
    /// - Parameter steps: The budget in entries, of which a large one counts as several. On return, it holds the unused
    ///   steps.
    /// - Returns: Whether no entry is left.
    mutating func freeLast(_ steps: inout Int) -> Bool {
        while steps > 0 {
            let live = table.popLast()
            if let live { entryBytes -= live.memoryBytes + (live.tree?.countedBytes ?? 0) }
            guard let entry = live ?? kept?.popLast() else { return removedNodes.free(&steps) }
            steps -= 1 + entry.memoryBytes / Self.bytesFreedPerStep
            entry.free(into: removedNodes, allocator)
        }
        return false
    }

    /// The number of freed bytes that count as one step. Memory is returned page by page, so large blocks take longer.
    static var bytesFreedPerStep: Int { 32 << 10 }

    mutating func replace(
        at position: KeyTable.Position, _ hash: KeyHash, with other: Entry
    ) {
        other.epoch = epoch
        deadlines.replace(position.entry, with: other)
        table.replace(at: position, with: other)
        release(position.entry, hash)
    }

    mutating func add(_ entry: Entry, _ hash: KeyHash) {
        lastAdded = entry
        trace.hasStored = true
        digest &+= entry.stateDigest(hash)
        payloadBytes &+= entry.payloadBytes
        keyBytes &+= KeyCost.bytes(of: entry)
        entryBytes &+= entry.memoryBytes
        if entry.isTree { countNodes(of: entry, 1) }
    }

    mutating func subtract(_ entry: Entry, _ hash: KeyHash) {
        lastAdded = nil
        digest &-= entry.stateDigest(hash)
        payloadBytes &-= entry.payloadBytes
        keyBytes &-= KeyCost.bytes(of: entry)
        entryBytes &-= entry.memoryBytes
        if entry.isTree { countNodes(of: entry, -1) }
    }

    @inline(never)
    private mutating func countNodes(of entry: Entry, _ sign: Int) {
        let bytes = sign * (entry.tree?.countedBytes ?? 0)
        payloadBytes += bytes
        keyBytes += sign * KeyCost.bytes(ofCollection: sign * bytes)
        entryBytes += bytes
        guard entry.hasExpiringFields else { return }
        if sign > 0 { expiringHashes.add(entry) } else { expiringHashes.remove(entry) }
    }
}

extension Shard {
    /// Stops the process if an incrementally maintained value differs from a recount.
    /// - Parameter isStaging: See ``PackedTree/checkInvariants(isStaged:)``.
    func checkInvariants(number: Int, isStaging: Bool = false) {
        var count = 0
        var expiring = 0
        var sums = (digest: UInt64(0), payload: 0, memory: 0)
        var last: (place: KeyPlace, entry: Entry)?
        table.forEach { place, entry in
            let key = Key(entry.key)
            precondition(
                table.secret.place(of: key) == place && place.shard == number,
                "a key with hash \(key.hash) at \(place) in shard \(number)")
            precondition(entry.isDigestRight, "the digest of a value in shard \(number) is wrong")
            precondition(
                entry.type.layout != .fields || entry.isTree || entry.isCold
                    || entry.elements.isValidHash,
                "a hash in shard \(number) has duplicate fields")
            if let last {
                precondition(
                    last.place < place || last.place == place && last.entry.key < entry.key,
                    "shard \(number) is out of order at \(place)")
            }
            let found = table.find(key)?.entry
            precondition(
                found.map { $0.key == entry.key } ?? false,
                "a key in shard \(number) cannot be found")
            last = (place, entry)
            count += 1
            expiring += entry.hasDeadline ? 1 : 0
            sums.digest &+= entry.stateDigest(key.hash)
            let nodeBytes = entry.tree?.checkInvariants(isStaged: isStaging) ?? 0
            sums.payload += entry.payloadBytes + nodeBytes
            sums.memory += entry.memoryBytes + nodeBytes
        }
        precondition(count == table.count, "\(count) keys counted as \(table.count)")
        precondition(expiring == deadlines.count, "\(expiring) deadlines, not \(deadlines.count)")
        precondition(sums.digest == digest, "the digest of shard \(number) is wrong")
        precondition(sums.payload == payloadBytes, "payload \(sums.payload), not \(payloadBytes)")
        precondition(sums.memory == entryBytes, "memory \(sums.memory), not \(entryBytes)")
        checkCapture()
        deadlines.checkInvariants()
    }
}
