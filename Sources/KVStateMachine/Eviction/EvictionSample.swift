// SPDX-License-Identifier: Apache-2.0

package import Raft

/// Chooses keys to evict from a random sample of all databases, as Redis does.
///
/// It only reads the store. The choice may differ between members, so it reaches them as a `KV.EVICT` command.
package struct EvictionSample {
    private struct Candidate {
        /// The lowest is evicted first.
        let rank: Int64
        let database: UInt8
        let entry: Entry
    }

    private let policy: EvictionPolicy
    private var candidates: [Candidate] = []

    /// These bound the work of choosing and of applying one command.
    private static var maximumVictims: Int { 1024 }
    private static var maximumKeyBytes: Int { 256 << 10 }
    /// At least this many keys may be chosen, in case they are smaller than the average.
    private static var minimumVictims: Int { 16 }
    private static var samplesPerVictim: Int { 8 }

    /// Builds a command that frees about so many bytes, or as many as one command may.
    /// - Returns: The command and the ``KVStore/datasetBytes`` that it frees; nil if the policy allows no key to be evicted.
    package static func command(
        freeing bytes: Int, from store: borrowing KVStore, by policy: EvictionPolicy,
        using random: inout SplitMix64
    ) -> (command: KVCommand, freedBytes: Int)? {
        let total: KVStore.Statistics = store.databases.visibleData
        let population = policy == .allKeysLRU ? total.keys : total.keysWithDeadline
        guard policy != .noEviction, population > 0 else { return nil }
        let needed = bytes / ((total.datasetBytes + store.search.byteCount) / total.keys) + 1
        let victims = min(max(needed, minimumVictims), maximumVictims)
        let size = min(population, victims * samplesPerVictim)

        var sample = EvictionSample(policy: policy)
        for number in store.databases.visible {
            store.databases.read(number) { database in
                for shard in database.shards.indices {
                    sample.add(
                        share: (size, population), ofShard: shard, of: database, number,
                        now: database.revision, &random)
                }
            }
        }
        return sample.command(freeing: bytes, from: store, victims: victims)
    }

    /// Adds a share of the shard's evictable keys, rounded up.
    private mutating func add(
        share: (size: Int, population: Int), ofShard shard: Int, of keyspace: borrowing Keyspace,
        _ database: UInt8, now: UInt32, _ random: inout SplitMix64
    ) {
        let count =
            policy == .allKeysLRU
            ? keyspace.shards[shard].table.count : keyspace.shards[shard].deadlines.count
        guard count > 0 else { return }
        let quota = (count * share.size + share.population - 1) / share.population
        var entries: [Entry] = []
        switch policy {
        case .noEviction: return
        case .volatileTTL:
            // The top levels of the heap hold the earliest deadlines.
            for position in 0..<quota { entries.append(keyspace.shards[shard].deadlines[position]) }
        case .volatileLRU:
            let start = Int(random.next(below: UInt64(count)))
            for step in 0..<quota {
                let position = (start + step * count / quota) % count
                entries.append(keyspace.shards[shard].deadlines[position])
            }
        case .allKeysLRU:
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
            let rank =
                policy == .volatileTTL
                ? entry.deadline : -Int64(Self.idleTime(of: entry, recency, now: now))
            candidates.append(Candidate(rank: rank, database: database, entry: entry))
        }
    }

    /// The number of log entries since the key was last written or read.
    private static func idleTime(of entry: Entry, _ recency: ReadRecency?, now: UInt32) -> UInt32 {
        let sinceWrite = now &+ 1 &- entry.revision
        guard let recency else { return sinceWrite }
        return min(sinceWrite, now &+ 1 &- recency.lastRead(Key(entry.key).hash))
    }

    private func command(
        freeing bytes: Int, from store: borrowing KVStore, victims: Int
    ) -> (command: KVCommand, freedBytes: Int)? {
        var words = ["kv.evict", policy == .allKeysLRU ? "ANY" : "VOLATILE"].map { Array($0.utf8) }
        var freed = KVStore.Statistics()
        var keyBytes = 0
        for candidate in candidates.sorted(by: { $0.rank < $1.rank }).prefix(victims) {
            let entry = candidate.entry
            let revision = store.revision(of: Key(entry.key), in: candidate.database)
            words += [
                Array(String(candidate.database).utf8), entry.key.bytes,
                Array(String(revision).utf8),
            ]
            freed.keys += 1
            freed.keysWithDeadline += entry.hasDeadline ? 1 : 0
            freed.payloadBytes += entry.payloadBytes + (entry.tree?.countedBytes ?? 0)
            if candidate.database == 0 {
                freed.payloadBytes += store.search.byteCount(of: entry.key)
            }
            keyBytes += entry.key.count
            if freed.datasetBytes >= bytes || keyBytes >= Self.maximumKeyBytes { break }
        }
        return (try? KVCommand(words)).map { ($0, freed.datasetBytes) }
    }
}
