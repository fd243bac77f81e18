// SPDX-License-Identifier: Apache-2.0

public import Raft
internal import SwiftRaftSearch

/// Writes and reads the snapshots of a store. ``KVStore/write(_:to:)`` describes the format.
enum SnapshotCodec {
    /// The base of a snapshot's first byte, to which the flags of the optional sections are added modulo 256.
    ///
    /// A section appears only under a machine version that all members support.
    static var format: UInt8 { 2 }
    static var scriptsInFormat: UInt8 { 1 }
    static var secretInFormat: UInt8 { 2 }
    static var usersInFormat: UInt8 { 4 }
    static var librariesInFormat: UInt8 { 8 }
    static var limitInFormat: UInt8 { 16 }
    static var memberLimitsInFormat: UInt8 { 32 }
    static var shardingInFormat: UInt8 { 64 }
    static var indexesInFormat: UInt8 { 128 }
    /// The first byte has no flag left, so this one is added to the number of further databases.
    static var regionInDatabaseCount: UInt8 { 128 }
    static var scriptSettingsInDatabaseCount: UInt8 { 64 }
    static var subscribersInDatabaseCount: UInt8 { 32 }
    static var databaseCountBits: UInt8 { 31 }
    /// The number of database 1 in a sharded store, where 1 is ``Databases/stagingNumber``.
    static var shardedDatabase1: UInt8 { 16 }
    /// The minimum encoded size of a key: a flag byte, a revision and two lengths.
    private static var leastBytesPerKey: Int { 13 }

    /// Writes a whole snapshot at once.
    static func bytes(of store: borrowing KVStore) -> [UInt8] {
        let statistics: KVStore.Statistics = store.statistics
        var writer: ByteWriter = ByteWriter(
            capacity: 40 + statistics.keys * 21 + statistics.payloadBytes)
        let positions: [UInt8] = positions(in: store.databases)
        let outline: [[UInt8]] = outline(of: store, positions)
        for (position, start) in zip(positions, outline) {
            writer.write(raw: start)
            store.databases.read(position) { keyspace in
                for shard in keyspace.shards.indices {
                    keyspace.shards[shard].table.forEach { _, entry in
                        entry.write(0..<entry.contentBytes, to: &writer)
                    }
                }
            }
        }
        writer.write(raw: outline[positions.count])
        return writer.bytes
    }

    /// The keyspaces that a snapshot has, in its order: database 0, and those that differ from a new one.
    static func positions(in databases: borrowing Databases) -> [UInt8] {
        var found: [(number: UInt8, position: UInt8)] = [(0, 0)]
        for position in databases.positions.dropFirst() {
            databases.read(position) {
                if $0.statistics.keys > 0 || $0.swappedAt > .zero {
                    found.append((number(of: $0), position))
                }
            }
        }
        return found.sorted { $0.number < $1.number }.map(\.position)
    }

    /// The number that precedes the keys of a keyspace.
    private static func number(of keyspace: borrowing Keyspace) -> UInt8 {
        guard keyspace.number == 1, let group = keyspace.sharding?.slots.group else {
            return keyspace.number
        }
        // Older releases have to read a directory whose empty database 1 was once swapped. It never stages keys.
        return group == .directory && keyspace.statistics.keys == 0 ? 1 : shardedDatabase1
    }

    /// The position in ``Databases`` for a keyspace's number in a snapshot; nil if the number is invalid.
    static func position(ofNumber number: UInt8, isSharded: Bool) -> UInt8? {
        if isSharded, number == Databases.stagingNumber { return Databases.staging }
        if isSharded, number == shardedDatabase1 { return 1 }
        return number < KVStore.databaseCount ? number : nil
    }

    /// Encodes everything except the keys: the bytes that precede the keys of each keyspace, and then the trailer.
    static func outline(of store: borrowing KVStore, _ positions: [UInt8]) -> [[UInt8]] {
        let (scripts, libraries): (ScriptCache, FunctionLibraries) = (
            store.scripting.scripts, store.scripting.libraries
        )
        let (secret, limits): (PlaceSecret, DataLimits) = (
            store.databases.first.secret, store.limits
        )
        let sections: [(isPresent: Bool, flag: UInt8)] = [
            (!scripts.isEmpty, scriptsInFormat), (secret != .none, secretInFormat),
            (!store.users.isEmpty, usersInFormat), (!libraries.all.isEmpty, librariesInFormat),
            (limits.data != 0, limitInFormat), (!limits.members.isEmpty, memberLimitsInFormat),
            (store.isSharded, shardingInFormat), (!store.search.catalog.isEmpty, indexesInFormat),
        ]
        let hasRegion: Bool =
            store.region.stamp != 0 || !store.isSharded && store.revisionOffset != 0
        let hasSettings: Bool = store.scripting.settings != ScriptSettings()
        var outline: [[UInt8]] = []
        var writer: ByteWriter = ByteWriter()
        writer.write(sections.filter(\.isPresent).reduce(format) { $0 &+ $1.flag })
        store.clock.write(to: &writer)
        writer.write(store.index.rawValue)
        if secret != .none { writer.write(secret.rawValue) }
        for position in positions {
            store.databases.read(position) { keyspace in
                if position > 0 { writer.write(number(of: keyspace)) }
                writer.write(keyspace.swappedAt.rawValue)
                writer.write(UInt64(keyspace.statistics.keys))
            }
            outline.append(writer.bytes)
            writer = ByteWriter()
            if position == 0 {
                var count: UInt8 = UInt8(positions.count - 1)
                if hasRegion { count |= regionInDatabaseCount }
                if hasSettings { count |= scriptSettingsInDatabaseCount }
                if !store.subscribers.isEmpty { count |= subscribersInDatabaseCount }
                writer.write(count)
            }
        }
        if !scripts.isEmpty { scripts.write(to: &writer) }
        if !store.users.isEmpty { store.users.write(to: &writer) }
        if !libraries.all.isEmpty { libraries.write(to: &writer) }
        if limits.data != 0 { writer.write(Int64(limits.data)) }
        if !limits.members.isEmpty { limits.members.write(to: &writer) }
        if let sharding = store.sharding {
            writer.write(store.revisionOffset)
            sharding.write(to: &writer)
        }
        if !store.search.catalog.isEmpty { writer.write(raw: store.search.catalog.encoded) }
        if !store.subscribers.isEmpty { store.subscribers.write(to: &writer) }
        if hasRegion {
            writer.write(store.revisionOffset)
            writer.write(store.region.stamp)
        }
        if hasSettings { store.scripting.settings.write(to: &writer) }
        writer.write(store.stateHash ?? 0)
        return outline + [writer.bytes]
    }

    /// Fills a new store.
    static func restore(_ store: inout KVStore, from reader: inout ByteReader, isManifest: Bool)
        throws(DecodingFailure)
    {
        let parts: UInt8 = try restoreHeader(of: &store, from: &reader)
        try restoreKeys(of: &store.databases.first, from: &reader, isManifest: isManifest)
        var last: UInt8 = 0
        let others: UInt8 = try reader.read()
        for _ in 0..<others & databaseCountBits {
            let (start, number): (Int, UInt8) = (reader.position, try reader.read())
            guard number > last,
                let position = position(ofNumber: number, isSharded: parts & shardingInFormat != 0)
            else {
                throw DecodingFailure("a further database, not \(number)", at: start)
            }
            last = number
            try store.databases.change(position) {
                keyspace throws(DecodingFailure) in
                try restoreKeys(
                    of: &keyspace, from: &reader, isManifest: isManifest,
                    isStaged: position == Databases.staging)
            }
        }
        if parts & scriptsInFormat != 0 {
            store.scripting.scripts = try ScriptCache(restoring: &reader)
        }
        if parts & usersInFormat != 0 { store.users = try UserTable(restoring: &reader) }
        if parts & librariesInFormat != 0 {
            store.scripting.libraries = try FunctionLibraries(
                restoring: &reader, secret: store.databases.first.secret)
        }
        if parts & limitInFormat != 0 { store.limits.data = Int(try reader.read(Int64.self)) }
        if parts & memberLimitsInFormat != 0 {
            store.limits.members = try MemberLimits(restoring: &reader)
            store.databases.first.sortLimit.update(from: store.limits.members)
        }
        if parts & shardingInFormat != 0 {
            store.revisionOffset = try reader.read()
            try ShardState(restoring: &reader).resume(in: &store)
        }
        if parts & indexesInFormat != 0 {
            let catalog: IndexCatalog = try IndexCatalog(
                restoring: &reader, reusing: IndexCatalog())
            store.search.replaceCatalog(by: catalog, in: store.databases.first)
        }
        if others & subscribersInDatabaseCount != 0 {
            store.subscribers = try SubscriberTable(restoring: &reader)
        }
        if others & regionInDatabaseCount != 0 {
            (store.revisionOffset, store.region.stamp) = (try reader.read(), try reader.read())
        }
        if others & scriptSettingsInDatabaseCount != 0 {
            try store.scripting.settings.restore(from: &reader)
        }
        // A restored store assumes that the version of its definitions is current.
        if let state = store.sharding {
            state.definitionsDigest = state.digest(ofDefinitionsIn: store)
        }
        let hash: UInt64 = try reader.read()
        guard hash == store.stateHash else {
            throw DecodingFailure("a state with hash \(hash)", at: reader.position - 8)
        }
    }

    /// - Returns: The flags of the optional sections.
    private static func restoreHeader(of store: inout KVStore, from reader: inout ByteReader)
        throws(DecodingFailure) -> UInt8
    {
        let parts: UInt8 = try reader.read() &- format
        let (time, setting, readings): (Int64, ClockSetting, MicrosecondClock) = try LogClock.read(
            from: &reader)
        (store.clock.setting, store.clock.readings) = (setting, readings)
        store.clock.time = ClusterTime(milliseconds: time)
        store.clock.index = LogIndex(try reader.read())
        if parts & secretInFormat != 0 { store.replaceSecret(by: PlaceSecret(try reader.read())) }
        return parts
    }

    private static func restoreKeys(
        of keyspace: inout Keyspace, from reader: inout ByteReader, isManifest: Bool,
        isStaged: Bool = false
    ) throws(DecodingFailure) {
        let swappedAt: LogIndex = LogIndex(try reader.read())
        let (start, count): (Int, UInt64) = (reader.position, try reader.read())
        guard count <= UInt64(reader.remaining / leastBytesPerKey) else {
            throw DecodingFailure("fewer than \(count) keys", at: start)
        }
        var shards: Shards = Shards(expecting: Int(count), keyspace.secret, in: keyspace.allocator)
        var last: RestoredKey?
        if let cache = keyspace.allocator.cache {
            cache.indexBytes += shards.indexBytes
            for _ in 0..<count {
                let isRestored: Bool =
                    isManifest
                    ? try ManifestEntry.restore(from: &reader, into: &shards, cache) : false
                if !isRestored {
                    last = try restoreKey(from: &reader, after: last, isStaged, into: &shards)
                }
                cache.evictWhileRestoring()
                // The member reports the cause.
                if cache.files.hasFailed {
                    throw DecodingFailure("a usable disk", at: reader.position)
                }
            }
        } else {
            for _ in 0..<count {
                last = try restoreKey(from: &reader, after: last, isStaged, into: &shards)
            }
        }
        // A shard with more than its share of the keys may have begun to grow.
        var steps: Int = .max
        for shard in shards.indices { shards[shard].resizeTable(&steps) }
        keyspace.restore(shards, swappedAt: swappedAt)
    }

    private struct RestoredKey {
        let place: KeyPlace
        let range: Range<Int>
    }

    /// Adds one key of an incoming move.
    static func stageKey(from reader: inout ByteReader, into shards: inout Shards)
        throws(DecodingFailure)
    {
        var ahead: ByteReader = reader
        try skipToKey(&ahead)
        let key: Range<Int> = try ahead.readCountedRange()
        let isNew: Bool = unsafe ahead.withBytes(in: key) { bytes in
            let key: Key = unsafe Key(ByteView(bytes))
            return shards[key.hash].find(key) == nil
        }
        guard isNew else {
            throw DecodingFailure("a key that is not staged yet", at: key.lowerBound)
        }
        _ = try restoreKey(from: &reader, after: nil, false, into: &shards)
    }

    /// Skips the flags, the revision and the deadline of an entry.
    static func skipToKey(_ reader: inout ByteReader) throws(DecodingFailure) {
        _ = try reader.skip(try reader.read(UInt8.self) & 1 == 0 ? 4 : 12)
    }

    /// Adds one key, which must come after `last`.
    private static func restoreKey(
        from reader: inout ByteReader, after last: RestoredKey?, _ isStaged: Bool,
        into shards: inout Shards
    ) throws(DecodingFailure) -> RestoredKey {
        let start = reader.position
        let (allocator, secret): (SlabAllocator, PlaceSecret) = (
            shards[0].allocator, shards[0].table.secret
        )
        let head: KeyHead = try KeyHead(from: &reader)
        let (type, hashFlags, key) = (head.type, head.flags, head.key)
        let (deadline, revision) = (head.deadline, head.revision)
        let tree: PackedTree? =
            if type == .string {
                nil
            } else if hashFlags.isEmpty {
                try PackedTree(restoring: &reader, type, in: allocator)
            } else {
                try PackedTree(
                    restoringFields: &reader, type, hashFlags, isStaged: isStaged, in: allocator)
            }
        let length: Int = tree == nil ? Int(try reader.read(UInt32.self)) : 0
        guard length <= KVStore.largestValueBytes else {
            throw DecodingFailure(
                "a key and a value, not \(key.count) and \(length) bytes", at: start)
        }
        let long: [UInt8]? = length > LongValues.threshold ? try reader.read(count: length) : nil
        let value: Range<Int> = tree == nil && long == nil ? try reader.skip(length) : key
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
            } else if let long {
                allocator.longValues.offering(long) {
                    shards[new.hash].insert(new, value: $0, deadline: deadline, revision: revision)
                }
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

extension KVStore {
    /// A frozen view of the store: its bytes, written at once. For a large store see ``beginCapture()``.
    public struct Capture: Sendable {
        fileprivate let bytes: [UInt8]
    }

    /// Freezes the state.
    /// - Complexity: O(bytes of all keys and values).
    public mutating func capture() -> Capture { Capture(bytes: SnapshotCodec.bytes(of: self)) }

    /// Writes the bytes of a snapshot.
    ///
    /// | bytes | |
    /// | --- | --- |
    /// | 1 | format: 2, and 1 more if there are scripts, 2 more if there is a secret, 4 more if there are users, 8 more for functions, 16 more for a limit, 32 more for members' limits, 64 more if the store is sharded, 128 more for indexes; modulo 256 |
    /// | … | the time, its ``ClockSetting`` and the latest time that a script has read (``LogClock/write(to:)``) |
    /// | 8 | the newest entry with a command |
    /// | 8 | what the places depend on, if there is such a secret (``PlaceSecret``) |
    /// | … | the keys of database 0 |
    /// | 1 | how many others there are, 128 more if an order stamp follows below, 64 more for the limits of scripts, and 32 more for subscribers |
    /// | … | for each its number in 1 and its keys; in a sharded store, staged keys have the number 1 and database 1 has 16 |
    /// | … | the scripts, if there are any (``ScriptCache/write(to:)``) |
    /// | … | the users, if there are any (``UserTable/write(to:)``) |
    /// | … | the libraries of functions, if there are any (``FunctionLibraries/write(to:)``) |
    /// | 8 | the limit on data, if there is one |
    /// | … | the members' limits, if there are any (``MemberLimits/write(to:)``) |
    /// | … | in a sharded store, the revision offset in 8 and the rest (``ShardState/write(to:)``) |
    /// | … | the definitions and aliases of the indexes, if there are any |
    /// | … | the subscriber counts, if there are any (``SubscriberTable/write(to:)``) |
    /// | 16 | the revision offset and the order stamp, if there is a stamp, or an offset in an unsharded store |
    /// | 24 | the limits of scripts, unless they are those of a new store |
    /// | 8 | the state's hash |
    ///
    /// The keys of a database start with the log index of its last swap in 8 bytes, and the number of keys in 8. The
    /// keys follow in (place, key) order. Each has a flag byte, the expiry time in 8 bytes if bit 0 of the flag byte is
    /// set, the revision in 4, the key and the value.
    ///
    /// For a type other than string, twice the type's number is added to the flag byte. The value is then the size of
    /// the elements in 8 bytes, followed by the elements
    /// (``Element``). The flag byte of a hash may also have ``HashFlags``.
    public static func write(_ capture: Capture, to writer: inout ByteWriter) {
        writer.write(raw: capture.bytes)
    }

    /// Restores a store from a snapshot.
    /// - Throws: If the bytes are not a valid snapshot. The order of the keys and the state hash are checked too.
    public init(restoring reader: inout ByteReader, _: Void) throws(DecodingFailure) {
        self.init()
        try SnapshotCodec.restore(&self, from: &reader, isManifest: false)
    }
}
