// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// The background load of one cold item. The value files keep it alive until it finishes.
final class PendingLoad {
    let cache: ValueCache
    /// nil if the item has been freed or loaded in another way since.
    var item: Evictable?
    /// False if only compaction wants the bytes.
    var isWanted: Bool = false
    /// True if compaction waits for this load, to move the item to another file.
    private(set) var isMove: Bool = false
    private var isHurried: Bool = false
    /// The ids of the leases that wait for it.
    private var waiters: [UInt32] = []

    /// Returns the load of a cold item, which is started unless it is in progress.
    static func of(_ item: Evictable, in cache: ValueCache) -> PendingLoad {
        item.pendingLoad ?? PendingLoad(item, in: cache)
    }

    private init(_ item: Evictable, in cache: ValueCache) {
        self.cache = cache
        self.item = item
        guard let address = item.address else {
            preconditionFailure("a cold item without an address")
        }
        item.pendingLoad = self
        cache.files.load(address, for: self) { self.finish($0, from: address) }
    }

    /// Starts a second read of the item for a logged command. The first may be queued behind the reads of many clients.
    func hurry() {
        guard !exchange(&isHurried, with: true), let address = item?.address else { return }
        cache.files.load(address, for: self) { self.finish($0, from: address) }
    }

    /// - Returns: False if the lease waits for this load already.
    func add(_ lease: ValueLease) -> Bool {
        guard waiters.last != lease.id else { return false }
        waiters.append(lease.id)
        lease.beginWait()
        return true
    }

    /// The lease that keeps the item once it is in memory; 0 if none waits for it.
    var leaseID: UInt32 {
        var id: UInt32 = 0
        for waiter in waiters {
            guard let lease = cache.leases[waiter] else { continue }
            if lease.isUrgent { return lease.id }
            if id == 0 { id = lease.id }
        }
        return id
    }

    func markAsMove() {
        if !isMove { cache.moveCount += 1 }
        isMove = true
    }

    private func finish(_ bytes: [UInt8]?, from address: ValueAddress) {
        if isMove { cache.moveCount -= 1 }
        // After ``hurry()``, the later of the two reads finds nothing left to do.
        defer {
            isMove = false
            for waiter in exchange(&waiters, with: []) { cache.leases[waiter]?.endWait() }
        }
        guard let item = item.take() else { return }
        item.pendingLoad = nil
        guard let bytes else {
            for waiter in waiters { cache.leases[waiter]?.hasFailed = true }
            return
        }
        if isMove { item.address = cache.files.move(address, bytes) }
        guard isWanted else { return }
        item.install(bytes)
        item.slot = CacheSlot(index: item.slot.index, lease: leaseID, heat: 0, awaitsFirstUse: true)
    }
}
