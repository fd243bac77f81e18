// SPDX-License-Identifier: Apache-2.0

package import Raft

/// Chooses keys to evict from a random sample of all databases, as Redis does.
///
/// It only reads the store. The choice may differ between members, so it reaches them as a `KV.EVICT` command.
package struct EvictionSample {
    private struct Candidate {
        /// The lowest is evicted first.
        var rank: Int64
        /// The number of log entries since the key's last write. It breaks ties between equal ranks.
        var age: UInt32 = 0
        let database: UInt8
        let entry: Entry
    }

    private let policy: EvictionPolicy
    /// The number of keys that the policy allows to be evicted.
    private let population: Int
    private let victimCount: Int
    private var candidates: [Candidate] = []

    /// These bound the work of choosing and of applying one command.
    private static var maximumVictims: Int { 1024 }
    private static var maximumKeyBytes: Int { 256 << 10 }
    /// At least this many keys may be chosen, in case they are smaller than the average.
    private static var minimumVictims: Int { 16 }
    private static var samplesPerVictim: Int { 8 }

    /// Builds a command that frees about `bytes` bytes, or as many as one command may.
    /// - Returns: The command and the ``KVStore/datasetBytes`` that it frees; nil if the policy allows no key to be evicted.
    package static func command(
        freeing bytes: Int, from store: borrowing KVStore, by policy: EvictionPolicy,
        using random: inout SplitMix64
    ) -> (command: KVCommand, freedBytes: Int)? {
        let list: VictimList = draw(for: bytes, of: .data, from: store, by: policy, using: &random)
            .list(of: .data, in: store)
        var (count, freed): (Int, Int) = (0, 0)
        for victim in list.victims where count == 0 || freed < bytes {
            (count, freed) = (count + 1, freed + victim.bytes)
        }
        return list.command(evicting: count).map { ($0, freed) }
    }

    /// Chooses victims of about `bytes` bytes in a sharded store, with ranks that are comparable between groups.
    ///
    /// A rank is a random number, or a deadline or a negated idle time in milliseconds.
    /// - Parameter now: Cluster time in milliseconds.
    package static func victims(
        for bytes: Int, of kind: MemoryKind, from store: borrowing KVStore,
        by policy: EvictionPolicy,
        _ times: WriteTimes, at now: Int64, using random: inout SplitMix64
    ) -> VictimList {
        guard let slots = store.slots else { return VictimList(policy: policy) }
        var sample: EvictionSample = draw(
            for: bytes, of: kind, from: store, by: policy, using: &random)
        let recency: ReadRecency? = policy.usesRecency ? store.lookups.recency : nil
        for var candidate in exchange(&sample.candidates, with: []) {
            let entry: Entry = candidate.entry
            let slot: UInt16 = entry.key.slot(in: candidate.database)
            guard slots.serves(slot),
                !store.databases.read(candidate.database, { $0.isLocked(entry.key) })
            else { continue }
            if policy.usesRecency || policy.order == .leastRecentlyWritten {
                candidate.age = store.databases.first.revision &- entry.revision
                let revision: UInt64 = store.index.rawValue &- UInt64(candidate.age)
                let sinceWrite: Int64 =
                    now - (times.time(of: revision, epoch: slots.owners[slot].epoch) ?? now)
                candidate.rank = -max(
                    0,
                    min(sinceWrite, recency?.milliseconds(sinceReadOf: Key(entry.key).hash) ?? .max)
                )
            }
            sample.candidates.append(candidate)
        }
        return sample.list(of: kind, in: store)
    }

    private static func draw(
        for bytes: Int, of kind: MemoryKind, from store: borrowing KVStore,
        by policy: EvictionPolicy, using random: inout SplitMix64
    ) -> EvictionSample {
        let total: KVStore.Statistics = store.databases.visibleData
        let population = policy.evictsAllKeys ? total.keys : total.keysWithDeadline
        guard policy != .noEviction, population > 0 else {
            return EvictionSample(policy: policy, population: 0, victimCount: 0)
        }
        let held: Int =
            kind == .data
            ? total.datasetBytes + store.search.byteCount : store.keyBytes - store.stagedBytes.keys
        let needed = bytes / max(2, held / total.keys) + 1
        let victims = min(max(needed, minimumVictims), maximumVictims)
        let size = min(population, victims * samplesPerVictim)
        var sample = EvictionSample(policy: policy, population: population, victimCount: victims)
        for number in store.databases.visible {
            store.databases.read(number) { database in
                for shard in database.shards.indices {
                    sample.add(
                        share: (size, population), ofShard: shard, of: database, number,
                        now: database.revision, &random)
                }
            }
        }
        return sample
    }

    /// Adds a share of the shard's evictable keys, rounded up.
    private mutating func add(
        share: (size: Int, population: Int), ofShard shard: Int, of keyspace: borrowing Keyspace,
        _ database: UInt8, now: UInt32, _ random: inout SplitMix64
    ) {
        let count =
            policy.evictsAllKeys
            ? keyspace.shards[shard].table.count : keyspace.shards[shard].deadlines.count
        guard count > 0, let order = policy.order else { return }
        let quota = (count * share.size + share.population - 1) / share.population
        var entries: [Entry] = []
        if order == .earliestDeadline {
            // The top levels of the heap hold the earliest deadlines.
            for position in 0..<quota { entries.append(keyspace.shards[shard].deadlines[position]) }
        } else if !policy.evictsAllKeys {
            let start = Int(random.next(below: UInt64(count)))
            for step in 0..<quota {
                let position = (start + step * count / quota) % count
                entries.append(keyspace.shards[shard].deadlines[position])
            }
        } else {
            let first = KeyPlace(firstOfShard: shard)
            let offset = random.next() >> UInt64(KeyHash.shardBits)
            for start in [KeyPlace(rawValue: first.rawValue | offset), first]
            where entries.count < quota {
                keyspace.shards[shard].visit(from: start) { _, entry in
                    entries.append(entry)
                    return entries.count < quota
                }
            }
        }
        let recency = keyspace.lookups.recency
        for entry in entries {
            let rank: Int64 =
                switch order {
                case .earliestDeadline: entry.deadline
                case .leastRecentlyUsed: -Int64(Self.idleTime(of: entry, recency, now: now))
                case .leastRecentlyWritten: -Int64(Self.idleTime(of: entry, nil, now: now))
                case .random: Int64(truncatingIfNeeded: random.next())
                }
            candidates.append(Candidate(rank: rank, database: database, entry: entry))
        }
    }

    /// The number of log entries since the key was last written or read.
    private static func idleTime(of entry: Entry, _ recency: ReadRecency?, now: UInt32) -> UInt32 {
        let sinceWrite = now &+ 1 &- entry.revision
        guard let recency else { return sinceWrite }
        return min(sinceWrite, now &+ 1 &- recency.lastRead(Key(entry.key).hash))
    }

    private func list(of kind: MemoryKind, in store: borrowing KVStore) -> VictimList {
        var list: VictimList = VictimList(policy: policy)
        var keyBytes: Int = 0
        let sorted: [Candidate] = candidates.sorted { ($0.rank, $1.age) < ($1.rank, $0.age) }
        for candidate in sorted.prefix(victimCount) where keyBytes < Self.maximumKeyBytes {
            let (entry, database): (Entry, UInt8) = (candidate.entry, candidate.database)
            let indexed: Int = database == 0 ? store.search.byteCount(of: entry.key) : 0
            list.victims.append(
                VictimList.Victim(
                    rank: candidate.rank, bytes: Self.bytes(of: entry, kind) + indexed,
                    key: DatabaseKey(entry.key.bytes, in: database),
                    revision: store.revision(of: Key(entry.key), in: database)))
            keyBytes += entry.key.count
        }
        list.hasMore = list.victims.count < population
        return list
    }

    private static func bytes(of entry: Entry, _ kind: MemoryKind) -> Int {
        let tree: Int? = entry.tree?.countedBytes
        switch kind {
        case .data:
            var freed: KVStore.Statistics = KVStore.Statistics()
            (freed.keys, freed.keysWithDeadline) = (1, entry.hasDeadline ? 1 : 0)
            freed.payloadBytes = entry.payloadBytes + (tree ?? 0)
            return freed.datasetBytes
        case .keys:
            let index: Int = tree.map(KeyCost.bytes(ofCollection:)) ?? 0
            return KeyCost.perKey + KeyCost.bytes(of: entry) + index
                + (entry.hasDeadline ? KeyCost.perDeadline : 0)
        }
    }
}
