// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// How commands reach keys. They read values through the ``Entry``, wherever those are: see ``ValueCache``.
extension KVStore {
    /// The entry of a key that exists, to be read.
    @inline(__always)
    func entry(of key: Key) -> Entry? {
        let entry = shards[key.hash].entry(of: key, at: now)
        lookups.note(isHit: entry != nil)
        if lookups.recordsReads, entry != nil { lookups.noteRead(key.hash) }
        return entry
    }

    /// The same without counting a keyspace hit or miss.
    @inline(__always)
    func peek(_ key: Key, at now: Int64) -> Entry? { shards[key.hash].entry(of: key, at: now) }

    /// Visits the keys from a place on, due or not, until `body` returns false.
    func visitEntries(from start: KeyPlace, _ body: (KeyPlace, Entry) -> Bool) {
        var wantsMore: Bool = true
        for shard in start.shard..<Shards.count where wantsMore {
            shards[shard].visit(from: max(start, KeyPlace(firstOfShard: shard))) { place, entry in
                wantsMore = body(place, entry)
                return wantsMore
            }
        }
    }

    @inline(__always)
    mutating func remove(_ key: Key, at position: KeyTable.Position) {
        shards[key.hash].remove(at: position, key.hash)
    }

    /// Gives a key a deadline, or takes it away.
    mutating func setDeadline(of key: Key, at position: KeyTable.Position, to deadline: Int64?) {
        let entry: Entry = shards[key.hash].changeableEntry(
            at: position, key.hash, canExpire: deadline != nil)
        shards[key.hash].setDeadline(of: entry, key.hash, to: deadline, revision: revision)
    }

    /// How many keys there are; those that are due but not purged yet do not count.
    /// - Complexity: O(1), and O(n) while n keys are due: they are counted in the heaps.
    public var count: Int {
        var count = 0
        for shard in shards.indices {
            count += shards[shard].table.count - shards[shard].deadlines.count(dueAt: now)
        }
        return count - emptiedHashCount
    }

    /// Finds a key in order to change it; one that is due is purged and not found.
    mutating func find(_ key: Key) -> KeyTable.Position? {
        guard let position = shards[key.hash].find(key) else { return nil }
        // Any change copies a value that a capture or a client needs as it is.
        lookups.handledBytes &+= position.entry.valueLength
        guard position.entry.isDue(at: now) else { return position }
        let cause: Change.Cause = countExpiredFields(of: position.entry)
        news.note(.expired, key.bytes, in: number, by: cause)
        shards[key.hash].remove(at: position, key.hash)
        expiredHere += 1
        return nil
    }

    /// Notes that a value is written that takes longer than the command.
    @inline(__always)
    private func passLong(_ value: ByteView) {
        if value.count > 4096 { lookups.pass(bytes: value.count) }
    }

    /// Gives a key a value, and takes its deadline away or gives it another; one that has passed leaves no key.
    mutating func store(
        _ key: Key, at position: KeyTable.Position?, _ value: ByteView, deadline: Int64?
    ) {
        passLong(value)
        if let deadline, deadline <= now {
            if let position { shards[key.hash].remove(at: position, key.hash) }
            return
        }
        guard let position else {
            shards[key.hash].insert(key, value: value, deadline: deadline, revision: revision)
            return
        }
        let entry = shards[key.hash].overwrite(
            at: position, key.hash, value, revision: revision, canExpire: deadline != nil)
        if entry.deadline != deadline ?? .max {
            shards[key.hash].setDeadline(of: entry, key.hash, to: deadline, revision: revision)
        }
    }

    /// Gives a key a value; a deadline that it has stays.
    mutating func store(_ key: Key, at position: KeyTable.Position?, _ value: ByteView) {
        passLong(value)
        if let position {
            shards[key.hash].overwrite(at: position, key.hash, value, revision: revision)
        } else {
            shards[key.hash].insert(key, value: value, deadline: nil, revision: revision)
        }
    }

    /// Adds bytes behind a key's string; a missing key has an empty one.
    mutating func continueValue(
        of key: Key, at position: KeyTable.Position?, with bytes: ByteView
    ) {
        if let position {
            shards[key.hash].append(at: position, key.hash, bytes, revision: revision)
        } else {
            shards[key.hash].insert(key, value: bytes, deadline: nil, revision: revision)
        }
    }

    /// Replaces a part of a key's string.
    mutating func overwriteValue(
        of key: Key, at position: KeyTable.Position, from offset: Int, with bytes: ByteView
    ) {
        shards[key.hash].overwrite(at: position, key.hash, from: offset, bytes, revision: revision)
    }

    /// Adds a finished entry for a key that does not exist.
    mutating func adopt(_ entry: Entry, as key: Key, deadline: Int64?) {
        shards[key.hash].adopt(entry, key.hash, deadline: deadline, revision: revision)
    }

    /// The value of an entry as an answer that lasts.
    static func reply(_ entry: Entry?) -> KVReply {
        guard let entry else { return .null }
        return .bytes(entry.value.bytes)
    }
}
