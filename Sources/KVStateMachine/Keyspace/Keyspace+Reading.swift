// SPDX-License-Identifier: Apache-2.0

internal import Raft

extension Keyspace {
    /// The cluster time in milliseconds.
    @inline(__always)
    var now: Int64 { clock.time.milliseconds }

    /// The revision that a key gets if the current log entry changes it.
    @inline(__always)
    var revision: UInt32 { UInt32(truncatingIfNeeded: clock.index.rawValue) }

    /// The rules for commands in the log.
    @inline(__always)
    var semantics: Semantics { Semantics(clock.version) }

    /// The rules for a call. A read that bypasses the log is not replicated, so it always follows the current ones.
    func semantics(of call: CommandCall) -> Semantics { call.isLogged ? semantics : .current }

    /// Charges work that is done in one piece, and that is free without ``StoreFeature/boundedWork``.
    func charge(elements: Int = 0, bytes: Int = 0) {
        guard semantics.has(.boundedWork) else { return }
        lookups.pass(elements)
        lookups.pass(bytes: bytes)
    }

    /// Charges the cost of iterating over all elements of a key.
    func pass(_ key: Key) {
        guard let entry = peek(key), !entry.isString else { return }
        lookups.pass(entry.elements.count)
    }

    @inline(__always)
    func answer(_ read: CommandSpec.Read, _ call: inout CommandCall) -> KVAnswer {
        do throws(KVError) { return try read(self, &call) } catch { return .reply(.error(error)) }
    }

    /// Looks up a key for a read, and counts a keyspace hit or miss. Returns nil if the key is missing or has expired.
    @inline(__always)
    func entry(of key: Key) -> Entry? {
        guard let entry = inspect(key) else { return nil }
        noteAccess(key)
        if lookups.recordsReads { lookups.noteRead(key.hash) }
        return entry
    }

    /// Like ``entry(of:)``, for commands such as `TTL`, which do not count as a use of the key.
    @inline(__always)
    func inspect(_ key: Key) -> Entry? {
        let entry: Entry? =
            peek(key) ?? lookups.guests?.entry(of: key) ?? lookups.unchangedEntry?(key)
        lookups.note(isHit: entry != nil)
        return entry
    }

    /// Resets the key's idle time.
    @inline(__always)
    func noteAccess(_ key: Key) { lookups.accessTimes.note(key.hash, at: now) }

    /// Looks up an unexpired key without counting a keyspace hit or miss.
    @inline(__always)
    func peek(_ key: Key) -> Entry? { shards[key.hash].entry(of: key, at: now) }

    /// Looks up a key even if it has expired and is not purged yet.
    func storedEntry(_ key: Key) -> Entry? { shards[key.hash].table.find(key)?.entry }

    /// Returns the elements of a collection of the given type for reading. They are empty if the key does not exist.
    func elements(of key: Key, _ type: DataType) throws(KVError) -> Elements {
        guard let entry = entry(of: key) else { return Elements(type, page: .empty) }
        guard entry.hasType(type) else { throw .wrongType }
        return entry.elements(of: type)
    }

    /// A copy of a string, as a reply.
    static func reply(_ entry: Entry?) -> KVReply {
        guard let entry else { return .null }
        return .bytes(entry.longBytes ?? entry.value.bytes)
    }

    /// Visits the keys from `start` on, including expired ones, until `body` returns false.
    func visitEntries(from start: KeyPlace, _ body: (KeyPlace, Entry) -> Bool) {
        var wantsMore: Bool = true
        for shard in start.shard..<Shards.count where wantsMore {
            shards[shard].visit(from: max(start, KeyPlace(firstOfShard: shard))) { place, entry in
                wantsMore = body(place, entry)
                return wantsMore
            }
        }
    }

    /// The index of the entry that last changed a key; 0 if the key does not exist.
    ///
    /// A key stores the low 32 bits of that index. So a key that stays unchanged for 2³² entries gets another revision, but
    /// two states of a key never have the same.
    func revision(of key: Key) -> UInt64 {
        guard let entry = peek(key) else { return 0 }
        let index: UInt64 = clock.index.rawValue
        // A field that has expired but is not purged yet has changed the hash without changing its entry.
        if entry.hasExpiringFields, entry.fieldExpiry.earliest <= now { return index }
        return max(index &- UInt64(revision &- entry.revision), swappedAt.rawValue)
    }

    /// True while a transaction across groups holds the key.
    @inline(__always)
    func isLocked(_ key: ByteView) -> Bool {
        sharding?.transactions.locks.contains(key, in: number) ?? false
    }

    /// The time at which the next key or field expires; the current time if one is waiting to be purged.
    var nextDeadline: ClusterTime? {
        var next: Int64? = shards.nextExpiry?.deadline
        // The fields of a locked hash are purged after its transaction.
        if let field = shards.expiringHashes.nextDeadline,
            field > now || shards.expiringHashes.heap.first.map({ isLocked($0.entry.key) }) != true
        {
            next = min(next ?? field, field)
        }
        return next.map { ClusterTime(milliseconds: max($0, now)) }
    }

    /// The number of keys, excluding expired ones.
    /// - Complexity: O(1), or O(n) while n expired keys are not purged yet.
    var count: Int {
        var count: Int = 0
        for shard in shards.indices {
            count += shards[shard].table.count - shards[shard].deadlines.count(dueAt: now)
        }
        return count - shards.expiringHashes.emptiedCount(at: now)
    }

    /// The number and the size of the keys, including expired keys that are not purged yet.
    var statistics: KVStore.Statistics {
        var sum: KVStore.Statistics = KVStore.Statistics()
        for shard in shards.indices {
            sum.keys += shards[shard].table.count
            sum.keysWithDeadline += shards[shard].deadlines.count
            sum.payloadBytes += shards[shard].payloadBytes
            sum.allocatedBytes +=
                shards[shard].entryBytes + shards[shard].table.allocatedBytes
                + shards[shard].deadlines.allocatedBytes + shards[shard].keptBytes
        }
        return sum
    }

    /// The contribution to the state hash.
    var digest: UInt64 {
        // Each database has a different odd factor, so the same keys in another database give a different hash.
        (swappedAt.rawValue &* 0xA24B_AED4_963E_E407 &+ shards.digest) &* UInt64(2 * number + 1)
    }

    /// Stops the process if an incrementally maintained value differs from a recount.
    func checkInvariants(isStaging: Bool = false) {
        for shard in shards.indices {
            shards[shard].checkInvariants(number: shard, isStaging: isStaging)
            precondition(
                shards.place != nil || shards[shard].olderCount == 0,
                "shard \(shard) is older than a snapshot that is over")
        }
        shards.checkExpiringHashes()
    }
}
