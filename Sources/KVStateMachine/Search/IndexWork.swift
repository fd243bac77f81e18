// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Updates the indexes for the keys that a command has changed, and then releases the command's reply.
struct IndexUpdate: StoreWork {
    let reply: KVReply

    /// Does as much as fits into a slice.
    /// - Returns: The remaining work; nil if the update is complete.
    @inline(never)
    static func begin(before reply: KVReply, _ steps: Int, in store: borrowing KVStore)
        -> IndexUpdate?
    {
        let update: IndexUpdate = IndexUpdate(reply: reply)
        var left: Int = max(1, steps)
        guard store.isReady(for: update, left) else { return update }
        let isDone: Bool = store.search.update(.changes, &left, in: store)
        // Count the work, so that a series of commands with small updates still pauses after one slice in total.
        store.lookups.handledBytes &+= (max(1, steps) - left) &* Semantics.bytesPerStep
        return isDone ? nil : update
    }

    func isReady(for _: Int, in store: borrowing KVStore) -> Bool {
        store.prepareSlice(keeping: .nothing) {
            store.search.probe(.changes, in: store)
        }
    }

    func proceed(_ steps: inout Int, on store: inout KVStore) -> KVReply? {
        store.search.update(.changes, &steps, in: store) ? reply : nil
    }
}

/// The work on indexes that no command waits for: building new ones, removing expired keys, and freeing dropped ones.
enum BackgroundIndexing {
    /// Whether ``proceed(_:in:)`` has something to do.
    @inline(never)
    static func hasWork(in store: borrowing KVStore) -> Bool {
        // With value files, `maintain` indexes the keys instead, because it is allowed to evict.
        store.search.hasGarbage || !store.isTiered && hasKeysToRead(in: store)
    }

    /// Does one slice of the background work. Call it only while no command is paused.
    @inline(never)
    static func proceed(_ steps: Int, in store: borrowing KVStore) {
        var left: Int = steps
        if !store.isTiered {
            _ = store.search.update(.all(building: target(in: store)), &left, in: store)
        }
        left = steps
        store.search.collectGarbage(&left)
    }

    /// Does one slice of the background work in a store with value files. It never waits for the disk.
    /// - Returns: Whether more can be done at once.
    @inline(never)
    static func maintain(_ steps: Int, in store: borrowing KVStore, _ cache: ValueCache) -> Bool {
        let search: SearchIndexes = store.search
        var (left, lease): (Int, ValueLease?) = (steps, search.lease.take())
        guard hasKeysToRead(in: store), !cache.files.hasFailed else {
            search.collectGarbage(&left)
            return false
        }
        let target: MaintainedIndex? = target(in: store)
        guard cache.isReady(&lease, { search.probe(.all(building: target), in: store) })
        else {
            search.lease = lease
            return false
        }
        _ = search.update(.all(building: target), &left, in: store)
        return true
    }

    /// Whether building has paused, because the data and the indexes are far beyond a limit on memory.
    static func lacksMemory(_ store: borrowing KVStore) -> Bool {
        exceedsLimits(data: store.datasetBytes, keys: store.keyBytes, of: store)
    }

    /// True if these sizes of data and of keys are far beyond the replicated memory limits.
    static func exceedsLimits(data: Int, keys: Int, of store: borrowing KVStore) -> Bool {
        if store.limits.data > 0, data - store.limits.margin > store.limits.data { return true }
        return store.limits.members.keys.smallest().map { keys - $0 / 4 > $0 } ?? false
    }

    private static func hasKeysToRead(in store: borrowing KVStore) -> Bool {
        store.search.hasMarkedKeys || target(in: store) != nil
    }

    private static func target(in store: borrowing KVStore) -> MaintainedIndex? {
        guard let index = store.search.unbuilt, !lacksMemory(store) else {
            return store.search.unbuiltSuccessor
        }
        return index
    }
}

extension KVStore {
    /// True if a read, or a change of the reported machine version, may have left background work on indexes.
    ///
    /// The node would not notice such work, because it checks for deferred work only after log entries.
    package var hasUnloggedWork: Bool { search.hasUnloggedWork }

    /// Does one slice of the background work on indexes. Call it only between commands.
    package func continueUnloggedWork(_ steps: Int) {
        BackgroundIndexing.proceed(steps, in: self)
        search.hasUnloggedWork = BackgroundIndexing.hasWork(in: self)
    }
}

/// Marks for reindexing the keys that have expired, or have expired fields, but have not been purged yet.
///
/// The store must not change between its slices.
struct DueKeys {
    /// The positions that are left in the heap of the current shard. The heap of the hashes with field TTLs comes last.
    private var positions: [Int] = [0]
    private var shard: Int

    init(in store: borrowing KVStore) {
        // The keyspace's `nextDeadline` omits expired fields that a cross-group transaction has locked, so check them
        // too.
        let next: Int64 = min(
            store.databases.first.nextDeadline?.milliseconds ?? .max,
            store.databases.first.shards.expiringHashes.nextDeadline ?? .max)
        shard = next <= store.now && store.search.hiddenUntil < store.now ? 0 : Shards.count + 1
    }

    var isDone: Bool { shard > Shards.count }

    /// Marks a few keys.
    mutating func proceed(_ steps: inout Int, in store: borrowing KVStore) {
        for _ in 0..<256 where !isDone {
            guard let position = positions.popLast() else {
                (shard, positions) = (shard + 1, [0])
                if isDone { store.search.hiddenUntil = store.now }
                continue
            }
            guard let (entry, deadline) = item(at: position, in: store.databases.first),
                deadline <= store.now
            else { continue }
            positions += [2 * position + 1, 2 * position + 2]
            // Always mark a hash with field TTLs, because more of its fields may have expired since the last pass.
            if shard == Shards.count || deadline > store.search.hiddenUntil {
                store.search.mark(entry.key, isDeferred: true)
            }
        }
        steps -= 16
    }

    private func item(at position: Int, in keyspace: borrowing Keyspace) -> (Entry, Int64)? {
        guard shard < Shards.count else {
            guard position < keyspace.shards.expiringHashes.heap.count else { return nil }
            let entry: Entry = keyspace.shards.expiringHashes.heap[position]
            return (entry, entry.fieldExpiry.earliest)
        }
        guard position < keyspace.shards[shard].deadlines.count else { return nil }
        let entry: Entry = keyspace.shards[shard].deadlines[position]
        return (entry, entry.deadline)
    }
}
