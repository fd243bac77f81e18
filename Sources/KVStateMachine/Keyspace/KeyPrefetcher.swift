// SPDX-License-Identifier: Apache-2.0

public import Raft

extension KVStore {
    /// Prefetches the table slots for the keys of the upcoming commands, and then the entries in those slots.
    ///
    /// In a large store, these two dependent cache misses take most of the time of a `SET`. Prefetching overlaps the
    /// misses of many commands. See group prefetching in Chen, Ailamaki, Gibbons & Mowry, "Improving hash join
    /// performance through prefetching", 2004.
    public func prefetch(for commands: UpcomingCommands) {
        var other: UInt8 = 0
        func prefetch(in keyspace: borrowing Keyspace, _ database: UInt8) {
            KeyPrefetcher.prefetch(in: keyspace) { visit in
                unsafe commands.forEach { bytes in
                    guard let (command, bytes) = KeyPrefetcher.command(in: unsafe ByteView(bytes))
                    else { return }
                    guard command.database == database else { return other = command.database }
                    KeyPrefetcher.visitKeys(
                        of: command, in: bytes, from: KVCommand.numberBytes, visit)
                }
            }
        }
        prefetch(in: databases.first, 0)
        // The commands of one entry rarely use more than one further database.
        if case let database = other, database != 0 {
            databases.read(database) { prefetch(in: $0, database) }
        }
    }

    /// Whether there are too many keys for the processor's caches, so that prefetching for reads pays.
    package var prefetchesReads: Bool {
        databases.first.shards[0].table.count > 1024 || isSharded
    }

    /// Does what ``prefetch(for:)`` does for some reads.
    /// - Parameter read: Returns the command and the arguments at an index, if there is a command.
    package func prefetch(
        reads indices: Range<Int>, _ read: (Int) -> (CommandID, UnsafeRawBufferPointer)?
    ) {
        let database: UInt8 = unsafe indices.first.flatMap(read)?.0.database ?? 0
        databases.read(database) { keyspace in
            guard keyspace.shards[0].table.count > 1024 else { return }
            KeyPrefetcher.prefetch(in: keyspace) { visit in
                for index in indices {
                    guard let (command, arguments) = unsafe read(index),
                        command.database == database
                    else { continue }
                    KeyPrefetcher.visitKeys(
                        of: command, in: unsafe ByteView(arguments), from: 0, visit)
                }
            }
        }
    }
}

/// Finds the keys of upcoming commands, and prefetches their entries into the CPU cache.
private enum KeyPrefetcher {
    /// The maximum number of keys to prefetch, which is about what the L1 cache holds.
    private static var prefetchedKeys: Int { 128 }

    /// - Parameter keys: Calls its argument with each key, and stops when that returns false.
    @inline(__always)
    static func prefetch(in keyspace: borrowing Keyspace, keys: ((ByteView) -> Bool) -> Void) {
        let capacity = Self.prefetchedKeys
        unsafe withUnsafeTemporaryAllocation(of: KeyPlace.self, capacity: capacity) { places in
            var count = 0
            var last = ByteView.empty
            keys { key in
                guard count < capacity else { return false }
                if key == last { return true }
                last = key
                let place = keyspace.secret.place(of: Key(key))
                keyspace.shards[place.shard].table.prefetchSlots(at: place)
                unsafe places.initializeElement(at: count, to: place)
                count += 1
                return true
            }
            for index in 0..<count {
                let place = unsafe places[index]
                keyspace.shards[place.shard].table.likelyEntry(at: place)?.prefetch()
            }
            guard keyspace.isTiered else { return }
            // A value that can be evicted is not in its entry, which makes it a third cache miss.
            for index in 0..<count {
                let place: KeyPlace = unsafe places[index]
                guard let entry = keyspace.shards[place.shard].table.likelyEntry(at: place),
                    entry.isEvictable, !entry.cell.isCold
                else { continue }
                entry.cell.prefetch(bytes: 64)
            }
        }
    }

    /// Returns the encoded command without its slot envelope; nil if the bytes do not start with a known command.
    /// - Parameter bytes: Not validated yet, so they may be malformed.
    @inline(__always)
    static func command(in bytes: ByteView) -> (CommandID, ByteView)? {
        let offset = KVCommand.numberBytes
        var bytes: ByteView = bytes
        if bytes.count > 16, bytes.load(UInt16.self, at: 0) == SlotEnvelope.number {
            let start: Int =
                offset + Int(bytes.load(UInt32.self, at: offset)) + 2 * CommandCall.lengthBytes
            bytes = bytes[min(start, bytes.count)..<bytes.count]
        }
        guard bytes.count > offset,
            let command = CommandID(logged: bytes.load(UInt16.self, at: 0))
        else { return nil }
        return (command, bytes)
    }

    /// Visits the keys of a command whose first argument is a key, until a key is long or `body` returns false.
    /// - Parameter start: The offset of the first argument.
    @inline(__always)
    static func visitKeys(
        of command: CommandID, in bytes: ByteView, from start: Int, _ body: (ByteView) -> Bool
    ) {
        var offset: Int = start
        let keys = command.spec.keys
        var argument = 1
        while keys.first == 1, keys.last < 0 || argument <= keys.last,
            bytes.count - offset >= CommandCall.lengthBytes
        {
            let length = Int(bytes.load(UInt32.self, at: offset))
            offset += CommandCall.lengthBytes
            guard length <= bytes.count - offset else { return }
            if keys.contains(argument) {
                // Hashing a long key a second time costs more than the cache miss.
                guard length <= 64, body(bytes.view(at: offset, count: length)) else { return }
            }
            offset += length
            argument += 1
        }
    }
}
