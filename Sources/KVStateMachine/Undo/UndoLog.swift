// SPDX-License-Identifier: Apache-2.0

/// Records what the writes since a ``Savepoint`` have replaced. It is empty between commands, and not part of the state.
///
/// The first writes get a record each, which is cheapest for a short script. After those, each key is saved only once, so the
/// log never grows much beyond the data that it protects.
final class UndoLog {
    /// The keys of one shard whose whole value is saved. The records own the entries.
    private final class SavedKeys {
        var table: KeyTable

        init(_ secret: PlaceSecret) { table = KeyTable(secret) }
    }

    /// An upper bound on the extra bytes that the long names of created keys take in the log.
    ///
    /// It is the same on all members.
    private(set) var nameBytes: Int = 0
    /// nil until a database is flushed or swapped.
    var layout: DatabaseLayout?

    private var records: [UndoRecord] = []
    private var copiedBytes: Int = 0
    /// The saved keys, indexed by database and shard. The array is empty while each write gets its own record.
    private var saved: [SavedKeys?] = []
    /// The number of bytes saved of each long string, by database number and key. Never iterated.
    private var partBytes: [[UInt8]: Int] = [:]
    /// In a ``Workspace``, the only keys whose writes are recorded; otherwise nil. Never iterated.
    private var scope: Set<[UInt8]>?
    private let allocator: SlabAllocator
    private let edits: TreeEdits

    private static var shortLogRecords: Int { 256 }
    private static var shortLogBytes: Int { 128 << 10 }
    /// Above this length, a partial write to a string saves only the overwritten bytes instead of the whole string.
    private static var longString: Int { 2048 }
    private static var recordBytes: Int { 64 }

    init(_ allocator: SlabAllocator) { (self.allocator, edits) = (allocator, allocator.treeEdits) }

    deinit {
        var steps: Int = .max
        _ = discard(&steps, into: RemovedNodes())
    }

    // MARK: Recording

    /// Adds a string to the scope. Once the log has a scope, it ignores all other keys.
    func include(_ key: [UInt8]) {
        if scope == nil { scope = [] }
        scope?.insert(key)
    }

    /// - Parameter part: The bytes that are overwritten, if the rest stays. It is empty for an append or a new deadline.
    @inline(never)
    func willWrite(
        _ key: Key, _ old: Entry?, part: Range<Int>? = nil, in keyspace: borrowing Keyspace
    ) {
        if old == nil { nameBytes += max(0, key.bytes.count - Self.recordBytes) }
        guard let database = unsavedDatabase(of: key, in: keyspace) else { return }
        if let old, let part {
            if old.isTree, saved.isEmpty {
                return add(UndoRecord(.edits(from: edits.count), key, old, in: database, allocator))
            }
            if old.isString, old.valueLength > Self.longString,
                savePart(part, of: old, key, in: database)
            {
                return
            }
        }
        saveValue(of: key, old, in: database, keyspace.secret)
    }

    /// Call it before a command changes a large collection. If the tree is then recorded, end with ``TreeEdits/end(_:)``.
    @inline(never)
    func willEdit(_ tree: PackedTree, of key: Key, _ old: Entry, in keyspace: borrowing Keyspace) {
        guard let database = unsavedDatabase(of: key, in: keyspace) else { return }
        // With value files, save the whole entry, because reversing an edit might have to load its run again.
        guard saved.isEmpty, !allocator.isTiered else {
            return saveValue(of: key, old, in: database, keyspace.secret)
        }
        add(UndoRecord(.edits(from: edits.count), key, old, in: database, allocator))
        edits.begin(tree)
    }

    /// The number that a key's database had at the savepoint; nil if the key needs no further record.
    @inline(__always)
    private func unsavedDatabase(of key: Key, in keyspace: borrowing Keyspace) -> UInt8? {
        guard scope == nil else { return isInScope(key) ? keyspace.number : nil }
        guard let database = layout == nil ? keyspace.number : layout?.origin(of: keyspace.number)
        else { return nil }
        guard saved.isEmpty else {
            return saved[Self.index(of: key, in: database)]?.table.find(key) == nil ? database : nil
        }
        if records.count >= Self.shortLogRecords || copiedBytes >= Self.shortLogBytes
            || edits.isFull
        {
            saved = Array(repeating: nil, count: KVStore.databaseCount * Shards.count)
        }
        return database
    }

    @inline(never)
    private func isInScope(_ key: Key) -> Bool { scope?.contains(key.bytes.bytes) == true }

    private static func index(of key: Key, in database: UInt8) -> Int {
        Int(database) * Shards.count + key.hash.shard
    }

    private func saveValue(of key: Key, _ old: Entry?, in database: UInt8, _ secret: PlaceSecret) {
        let record: UndoRecord = UndoRecord(
            old == nil ? .absent : .value, key, old, in: database, allocator)
        add(record)
        scope?.remove(key.bytes.bytes)
        // The copy keeps nodes alive, which may be those of a collection that the script has built itself.
        copiedBytes += old?.tree?.byteCount ?? 0
        guard !saved.isEmpty else { return }
        let index: Int = Self.index(of: key, in: database)
        let keys: SavedKeys = saved[index] ?? SavedKeys(secret)
        saved[index] = keys
        keys.table.moveSome()
        keys.table.insert(record.entry, hash: key.hash)
    }

    /// - Returns: False if the saved parts would take more memory than a copy of the string.
    private func savePart(_ part: Range<Int>, of old: Entry, _ key: Key, in database: UInt8) -> Bool
    {
        let name: [UInt8] = [database] + key.bytes.bytes
        let total: Int =
            partBytes[name, default: 0]
            + (part.isEmpty ? 0 : part.count + name.count + Self.recordBytes)
        guard total <= old.valueLength else { return false }
        // A string gets shorter only when it is replaced, so one record covers all appends and deadlines.
        if partBytes.updateValue(total, forKey: name) == nil {
            add(UndoRecord(.length(old.valueLength), key, old, in: database, allocator))
        }
        guard !part.isEmpty else { return true }
        add(
            UndoRecord(
                .bytes(at: part.lowerBound), key, old, bytes: old.value[part], in: database,
                allocator))
        return true
    }

    @inline(__always)
    private func add(_ record: UndoRecord) {
        records.append(record)
        copiedBytes += record.entry.payloadBytes
    }

    // MARK: Ending

    /// Reverses some writes, the latest first. The databases must be at their original positions.
    /// - Returns: Whether none is left.
    func undo(_ steps: inout Int, in databases: inout Databases) -> Bool {
        while let record = records.last {
            guard steps > 0,
                databases.read(
                    record.database,
                    { keyspace in
                        keyspace.prepareSlice(keeping: .nothing) { record.probe(in: keyspace) }
                    })
            else { return false }
            records.removeLast()
            steps -= record.steps
            databases.change(record.database) { record.restore(in: &$0) }
        }
        return true
    }

    /// Frees some records.
    /// - Returns: Whether the log is empty.
    func discard(_ steps: inout Int, into nodes: RemovedNodes) -> Bool {
        while let record = records.popLast() {
            // A short log is freed at once, so that a short script never pauses for it.
            let mayPause: Bool = records.count > Self.shortLogRecords
            if mayPause { steps -= 1 + record.entry.valueLength / Shard.bytesFreedPerStep }
            record.entry.free(into: nodes, allocator)
            if mayPause, steps <= 0 { return false }
        }
        edits.removeAll(into: nodes)
        if !saved.isEmpty { (saved, records) = ([], []) }
        if !partBytes.isEmpty { partBytes = [:] }
        if scope != nil { scope = nil }
        (copiedBytes, nameBytes) = (0, 0)
        return true
    }
}
