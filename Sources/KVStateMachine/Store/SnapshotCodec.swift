// SPDX-License-Identifier: Apache-2.0

public import Raft

extension KVStore {
    /// A frozen view of the store: its bytes, written at once. For a large store see ``beginCapture()``.
    public struct Capture: Sendable {
        fileprivate let bytes: [UInt8]
    }

    /// What a capture says of itself: one more with scripts, two more with a secret, four more with users, eight
    /// more with functions, sixteen more with a limit on data. Older programs, which don't know of these, never see such.
    static var format: UInt8 { 2 }
    static var scriptsInFormat: UInt8 { 1 }
    static var secretInFormat: UInt8 { 2 }
    static var usersInFormat: UInt8 { 4 }
    static var librariesInFormat: UInt8 { 8 }
    static var limitInFormat: UInt8 { 16 }
    static var memberLimitsInFormat: UInt8 { 32 }
    static var shardingInFormat: UInt8 { 64 }
    /// What a key takes at least: a flag, a revision and two lengths.
    private static var leastBytesPerKey: Int { 13 }

    /// Freezes the state.
    /// - Complexity: O(bytes of all keys and values).
    public mutating func capture() -> Capture {
        let statistics = statistics
        var writer = ByteWriter(
            capacity: 40 + statistics.keys * 21 + statistics.payloadBytes)
        let captured = capturedDatabases
        let outline = captureOutline(of: captured)
        for (number, start) in zip(captured, outline) {
            writer.write(raw: start)
            withDatabase(number) { store in
                for shard in store.shards.indices {
                    store.shards[shard].table.forEach { _, entry in
                        entry.write(0..<entry.contentBytes, to: &writer)
                    }
                }
            }
        }
        writer.write(raw: outline[captured.count])
        return Capture(bytes: writer.bytes)
    }

    /// Database 0, and the others but for those that are as if they had never been changed.
    var capturedDatabases: [UInt8] {
        [0]
            + (0..<UInt8(databases.count)).filter { number in
                databases[Int(number)].map {
                    $0.store.ownStatistics.keys > 0 || $0.store.swappedAt > .zero
                } ?? false
            }
    }

    /// What a capture says besides the keys: what stands before those of each database, and what at the end.
    func captureOutline(of captured: [UInt8]) -> [[UInt8]] {
        var outline: [[UInt8]] = []
        var writer = ByteWriter()
        var format: UInt8 = dataLimit == 0 ? Self.format : Self.format + Self.limitInFormat
        if sharding != nil { format += Self.shardingInFormat }
        if !memberLimits.isEmpty { format += Self.memberLimitsInFormat }
        writer.write(
            format + (scripts.isEmpty ? 0 : Self.scriptsInFormat)
                + (secret == .none ? 0 : Self.secretInFormat)
                + (users.isEmpty ? 0 : Self.usersInFormat)
                + (libraries.all.isEmpty ? 0 : Self.librariesInFormat))
        writer.write(clusterTime.milliseconds)
        writer.write(index.rawValue)
        if secret != .none { writer.write(secret.rawValue) }
        for number in captured {
            if number > 0 { writer.write(number) }
            withDatabase(number) { store in
                writer.write(store.swappedAt.rawValue)
                writer.write(UInt64(store.ownStatistics.keys))
            }
            outline.append(writer.bytes)
            writer = ByteWriter()
            if number == 0 { writer.write(UInt8(captured.count - 1)) }
        }
        if !scripts.isEmpty { scripts.write(to: &writer) }
        if !users.isEmpty { users.write(to: &writer) }
        if !libraries.all.isEmpty { libraries.write(to: &writer) }
        if dataLimit != 0 { writer.write(Int64(dataLimit)) }
        if !memberLimits.isEmpty { memberLimits.write(to: &writer) }
        if let sharding {
            writer.write(revisionOffset)
            sharding.write(to: &writer)
        }
        writer.write(stateHash ?? 0)
        return outline + [writer.bytes]
    }

    /// Writes a capture's bytes.
    ///
    /// | bytes | |
    /// | --- | --- |
    /// | 1 | format: 2, and 1 more if there are scripts, 2 more if there is a secret, 4 more if there are users, 8 more for functions, 16 more for a limit, 32 more for members' limits, 64 more if the store is sharded |
    /// | 8 | cluster time |
    /// | 8 | the newest entry with a command |
    /// | 8 | what the places depend on, if there is such a secret (``PlaceSecret``) |
    /// | … | the keys of database 0 |
    /// | 1 | how many others there are |
    /// | … | for each its number in 1 and its keys |
    /// | … | the scripts, if there are any (``ScriptCache/write(to:)``) |
    /// | … | the users, if there are any (``UserTable/write(to:)``) |
    /// | … | the libraries of functions, if there are any (``FunctionLibraries/write(to:)``) |
    /// | 8 | the limit on data, if there is one |
    /// | … | the members' limits, if there are any (``MemberLimits/write(to:)``) |
    /// | … | in a sharded store, the revision offset in 8 and the rest (``ShardState/write(to:)``) |
    /// | 8 | the state's hash |
    ///
    /// The keys of a database are 8 bytes that say when they came from another one, their number in 8, and then for each, in the
    /// order of (place, key): 1 and the deadline in 8, or 0; the revision in 4; the key; the value. Where that is no string,
    /// the first byte is greater by twice the type's number, and the value is what its elements have in 8 bytes, and
    /// they themselves (``Element``). The first byte of a hash may also have ``HashFlags``.
    public static func write(_ capture: Capture, to writer: inout ByteWriter) {
        writer.write(raw: capture.bytes)
    }

    /// Creates the store that a capture was made of.
    /// - Throws: If the bytes are not those of a capture, down to the order of the keys and the
    ///   hash.
    public init(restoring reader: inout ByteReader, _: Void) throws(DecodingFailure) {
        self.init()
        try restore(from: &reader, isManifest: false)
    }

    /// Fills a new store from a capture.
    mutating func restore(from reader: inout ByteReader, isManifest: Bool) throws(DecodingFailure) {
        let parts = try restoreHeader(from: &reader)
        try restoreKeys(from: &reader, isManifest: isManifest)
        for _ in 0..<(try reader.read(UInt8.self)) {
            let start = reader.position
            let number = Int(try reader.read(UInt8.self))
            guard number >= max(1, databases.count), number < Self.databaseCount else {
                throw DecodingFailure("a further database, not \(number)", at: start)
            }
            let other = Database(KVStore(beside: self, number: UInt8(number)))
            try other.store.restoreKeys(from: &reader, isManifest: isManifest)
            databases += Array(repeating: nil, count: number - databases.count) + [other]
        }
        if parts & Self.scriptsInFormat != 0 { scripts = try ScriptCache(restoring: &reader) }
        if parts & Self.usersInFormat != 0 { users = try UserTable(restoring: &reader) }
        if parts & Self.librariesInFormat != 0 {
            libraries = try FunctionLibraries(restoring: &reader, secret: secret)
        }
        if parts & Self.limitInFormat != 0 { dataLimit = Int(try reader.read(Int64.self)) }
        if parts & Self.memberLimitsInFormat != 0 {
            memberLimits = try MemberLimits(restoring: &reader)
            sortLimit.update(from: memberLimits)
        }
        if parts & Self.shardingInFormat != 0 {
            revisionOffset = try reader.read()
            finishRestoring(try ShardState(restoring: &reader))
        }
        let hash = try reader.read(UInt64.self)
        guard hash == stateHash else {
            throw DecodingFailure("a state with hash \(hash)", at: reader.position - 8)
        }
    }

    /// Takes over the cluster time and the newest entry.
    /// - Returns: What there is besides keys, as in the format.
    private mutating func restoreHeader(
        from reader: inout ByteReader
    ) throws(DecodingFailure) -> UInt8 {
        let start = reader.position
        let format = try reader.read(UInt8.self)
        let newest =
            Self.format + Self.scriptsInFormat + Self.secretInFormat + Self.usersInFormat
            + Self.librariesInFormat + Self.limitInFormat + Self.memberLimitsInFormat
            + Self.shardingInFormat
        guard (Self.format...newest).contains(format) else {
            throw DecodingFailure("capture format \(Self.format), not \(format)", at: start)
        }
        let parts = format - Self.format
        let time = try reader.read(Int64.self)
        guard time >= 0 else { throw DecodingFailure("a cluster time, not \(time)", at: start + 1) }
        clusterTime = ClusterTime(milliseconds: time)
        let newestCommand = LogIndex(try reader.read())
        if parts & Self.secretInFormat != 0 { keep(PlaceSecret(try reader.read())) }
        index = newestCommand
        return parts
    }

    /// Takes over the keys of a database.
    private mutating func restoreKeys(from reader: inout ByteReader, isManifest: Bool)
        throws(DecodingFailure)
    {
        swappedAt = LogIndex(try reader.read())
        let start = reader.position
        let count = try reader.read(UInt64.self)
        guard count <= UInt64(reader.remaining / Self.leastBytesPerKey) else {
            throw DecodingFailure("fewer than \(count) keys", at: start)
        }
        shards = Shards(expecting: Int(count), secret, in: allocator)
        var last: RestoredKey?
        if let cache = allocator.cache {
            cache.indexBytes += shards.indexBytes
            for _ in 0..<count {
                let isRestored: Bool =
                    isManifest
                    ? try ManifestEntry.restore(from: &reader, into: &shards, cache) : false
                if !isRestored { last = try restoreKey(from: &reader, after: last) }
                cache.evictWhileRestoring()
                // The member reports the cause.
                if cache.files.hasFailed {
                    throw DecodingFailure("a usable disk", at: reader.position)
                }
            }
        } else {
            for _ in 0..<count { last = try restoreKey(from: &reader, after: last) }
        }
        // A shard with more than its share of the keys may have begun to grow.
        var steps = Int.max
        for shard in shards.indices { shards[shard].resizeTable(&steps) }
    }

    private struct RestoredKey {
        let place: KeyPlace
        let range: Range<Int>
    }

    /// Adds one key of an incoming move.
    mutating func stageKey(from reader: inout ByteReader) throws(DecodingFailure) {
        var ahead: ByteReader = reader
        _ = try ahead.skip(try ahead.read(UInt8.self) & 1 == 0 ? 4 : 12)
        let key: Range<Int> = try ahead.readCountedRange()
        let isNew: Bool = unsafe ahead.withBytes(in: key) { bytes in
            let key: Key = unsafe Key(ByteView(bytes))
            return shards[key.hash].find(key) == nil
        }
        guard isNew else {
            throw DecodingFailure("a key that is not staged yet", at: key.lowerBound)
        }
        _ = try restoreKey(from: &reader, after: nil)
    }

    /// Adds one key, which must come after `last`.
    private mutating func restoreKey(
        from reader: inout ByteReader, after last: RestoredKey?
    ) throws(DecodingFailure) -> RestoredKey {
        let start = reader.position
        let head: KeyHead = try KeyHead(from: &reader)
        let (type, hashFlags, key) = (head.type, head.flags, head.key)
        let (deadline, revision) = (head.deadline, head.revision)
        let tree: PackedTree? =
            if type == .string {
                nil
            } else if hashFlags.isEmpty {
                try PackedTree(restoring: &reader, type, in: allocator)
            } else {
                try PackedTree(restoringHash: &reader, hashFlags, in: allocator)
            }
        let value = tree == nil ? try reader.readCountedRange() : key
        guard value.count <= Self.maximumValueBytes else {
            throw DecodingFailure(
                "a key and a value, not \(key.count) and \(value.count) bytes", at: start)
        }
        // The reader may be a window on a file, so no range may span a collection.
        let place: KeyPlace? = unsafe reader.withBytes(in: key) { bytes in
            let new = unsafe Key(ByteView(bytes))
            let place = secret.place(of: new)
            if let last, last.place >= place {
                guard last.place == place,
                    unsafe reader.withBytes(in: last.range, { unsafe ByteView($0) < new.bytes })
                else { return nil }
            }
            if let tree {
                shards[new.hash].store(tree, new, at: nil, deadline: deadline, revision: revision)
            } else {
                unsafe reader.withBytes(in: value) {
                    unsafe shards[new.hash].insert(
                        new, value: ByteView($0), deadline: deadline, revision: revision)
                }
            }
            return place
        }
        guard let place else { throw DecodingFailure("keys in their order", at: start) }
        return RestoredKey(place: place, range: key)
    }
}
