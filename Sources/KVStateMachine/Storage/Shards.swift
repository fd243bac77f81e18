// SPDX-License-Identifier: Apache-2.0

/// The sixteen shards of a database, in a separate allocation.
///
/// This is not an `InlineArray`, because Swift 6.3 copies a whole such array to read an element at a dynamic index.
/// That would copy two kilobytes for each `GET`.
@safe struct Shards: ~Copyable {
    private let base: UnsafeMutablePointer<Shard>
    /// The section of the latest snapshot that these shards belong to, even if they were swapped or flushed since.
    /// It is nil if they are not in the snapshot, or if the snapshot has visited all their entries.
    var place: Int?
    /// The nodes of removed collections, which are freed gradually.
    let removedNodes = RemovedNodes()
    let expiringHashes: ExpiringHashes = ExpiringHashes()

    static let count = 1 << KeyHash.shardBits

    /// Makes empty shards with the tables that `count` evenly spread keys need.
    init(expecting count: Int = 0, _ secret: PlaceSecret, in allocator: SlabAllocator) {
        unsafe base = .allocate(capacity: Self.count)
        let perShard = count / Self.count
        for index in 0..<Self.count {
            unsafe (base + index).initialize(
                to: Shard(expecting: perShard, secret, removedNodes, expiringHashes, in: allocator))
        }
    }

    deinit {
        unsafe base.deinitialize(count: Self.count)
        unsafe base.deallocate()
    }

    var indices: Range<Int> { 0..<Self.count }

    /// The next key to expire, in the order of (deadline, key) over all shards.
    ///
    /// It is called twice for every log entry. So it avoids the subscripts, whose coroutines allocate.
    var nextExpiry: (deadline: Int64, entry: Entry, shard: Int)? {
        var next: (deadline: Int64, entry: Entry, shard: Int)?
        for shard in 0..<Self.count {
            guard let first = unsafe base[shard].deadlines.first else { continue }
            if let best = next {
                guard first.deadline <= best.deadline else { continue }
                if first.deadline == best.deadline, best.entry.key < first.entry.key { continue }
            }
            next = (first.deadline, first.entry, shard)
        }
        return next
    }

    /// The contribution of these shards to ``KVStore/Statistics/datasetBytes``.
    var datasetBytes: Int {
        var sum = KVStore.Statistics()
        for shard in 0..<Self.count {
            unsafe sum.keys += base[shard].table.count
            unsafe sum.keysWithDeadline += base[shard].deadlines.count
            unsafe sum.payloadBytes += base[shard].payloadBytes
        }
        return sum.datasetBytes
    }

    /// The number of keys, including expired ones that are not purged yet.
    var keyCount: Int {
        var sum: Int = 0
        for shard in indices { unsafe sum += base[shard].table.count }
        return sum
    }

    /// The sum of the keys' digests.
    var digest: UInt64 {
        var sum: UInt64 = 0
        for shard in indices { unsafe sum &+= base[shard].digest }
        return sum
    }

    /// Bytes of memory of the hash tables and the heaps of deadlines.
    var indexBytes: Int {
        var sum = expiringHashes.heap.allocatedBytes
        for shard in indices {
            unsafe sum += base[shard].table.allocatedBytes + base[shard].deadlines.allocatedBytes
        }
        return sum
    }

    /// The figures of the hash tables and of the removed collections.
    var upkeep: StoreUpkeep {
        var sum: StoreUpkeep = StoreUpkeep()
        for shard in indices {
            let bytes: Int = unsafe base[shard].table.allocatedBytes
            sum.tableBytes += bytes
            guard unsafe base[shard].table.isMoving else { continue }
            sum.resizingCount += 1
            sum.resizingBytes += bytes
        }
        sum.deferredFreeCount = removedNodes.count
        return sum
    }

    /// See ``KVStore/averageTTL(in:at:)``. It looks at a few evenly spaced positions of each heap.
    func averageTTL(at now: Int64) -> Int {
        var (sum, total): (Double, Int) = (0, 0)
        for shard in indices {
            let count: Int = unsafe base[shard].deadlines.count
            let samples: Int = min(count, 8)
            total += count
            for sample in 0..<samples {
                let position: Int = (2 * sample + 1) * count / (2 * samples)
                let deadline: Int64 = unsafe base[shard].deadlines[position].deadline
                sum += max(0, Double(deadline) - Double(now)) * Double(count) / Double(samples)
            }
        }
        return total == 0 ? 0 : Int(min(sum / Double(total), 9e18).rounded())
    }

    /// The memory that is retained only for a snapshot, in bytes.
    /// - Parameter isRemoved: True if the database was flushed, so that only the snapshot needs these shards.
    func captureBytes(isRemoved: Bool) -> Int {
        guard place != nil else { return 0 }
        var sum = 0
        for shard in indices {
            guard unsafe base[shard].isCaptured else { continue }
            unsafe sum += base[shard].keptBytes + (base[shard].kept?.allocatedBytes ?? 0)
            // The values that are kept can be evicted like any others.
            guard unsafe !base[shard].allocator.isTiered else { continue }
            unsafe sum += base[shard].keptNodeBytes
            if isRemoved { unsafe sum += base[shard].entryBytes }
        }
        return sum
    }

    /// True if a snapshot has yet to write some of the keys.
    var isCaptured: Bool {
        guard place != nil else { return false }
        for shard in indices {
            if unsafe base[shard].isCaptured { return true }
        }
        return false
    }

    subscript(index: Int) -> Shard {
        @inline(__always) _read {
            precondition(indices.contains(index), "shard \(index) of \(Self.count)")
            yield unsafe base[index]
        }
        @inline(__always) _modify {
            precondition(indices.contains(index), "shard \(index) of \(Self.count)")
            yield unsafe &base[index]
        }
    }

    /// The shard that a key belongs to.
    subscript(hash: KeyHash) -> Shard {
        @inline(__always) _read { yield unsafe base[hash.shard] }
        @inline(__always) _modify { yield unsafe &base[hash.shard] }
    }
}
