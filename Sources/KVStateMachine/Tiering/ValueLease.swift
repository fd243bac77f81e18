// SPDX-License-Identifier: Apache-2.0

/// Pins the values that one command waits for. They are not evicted while the lease exists.
package final class ValueLease {
    /// Called when the command should be tried again. It must not use the store.
    package var onReady: (() -> Void)?
    /// Refers to the lease without keeping it from ending, and costs less than a weak reference. It is never 0.
    let id: UInt32
    /// True if its loads start regardless of the memory that other leases hold, because their commands would wait for
    /// it.
    let isUrgent: Bool
    /// The seed of a read's random choices, which must be the same in each attempt.
    var seed: UInt64?
    /// True if one of its values could neither be read nor repaired in time. A read then fails, and a write tries again.
    package internal(set) var hasFailed: Bool = false
    /// The size of the values that have been loaded for it.
    fileprivate(set) var byteCount: Int = 0
    private var waitCount: Int = 0
    private let table: LeaseTable

    init(in table: LeaseTable, isUrgent: Bool) {
        id = table.takeID()
        self.table = table
        self.isUrgent = isUrgent
        table.open(self)
    }

    deinit { table.close(id, byteCount: byteCount) }

    /// True until the lease's loads have finished, or until other leases have freed the memory to start them.
    package var isWaiting: Bool { waitCount > 0 }

    /// True while it waits for other leases to end.
    package var isDeferred: Bool { isWaiting && byteCount == 0 }

    func beginWait() { waitCount += 1 }

    func endWait() {
        waitCount -= 1
        if waitCount == 0 { onReady?() }
    }
}

/// Knows which leases exist, and bounds the memory that they hold together.
@safe final class LeaseTable {
    @safe private struct Slot {
        /// 0 if the slot is free.
        var id: UInt32 = 0
        var lease: Unmanaged<ValueLease>?
    }

    private let limit: Int
    /// Indexed by the low bits of an id. At most half of the slots are in use.
    @safe @exclusivity(unchecked) private var slots: [Slot] = Array(repeating: Slot(), count: 64)
    @safe @exclusivity(unchecked) private var count: Int = 0
    @safe @exclusivity(unchecked) private var lastID: UInt32 = 0
    @safe @exclusivity(unchecked) private var byteCount: Int = 0
    /// The leases that wait for others to end, oldest first.
    @safe @exclusivity(unchecked) private var deferred: [UInt32] = []

    init(limit: Int) { self.limit = limit }

    /// The lease, unless it has ended.
    subscript(id: UInt32) -> ValueLease? {
        unsafe isActive(id) ? slots[index(of: id)].lease?.takeUnretainedValue() : nil
    }

    func isActive(_ id: UInt32) -> Bool { slots[index(of: id)].id == id }

    private func index(of id: UInt32) -> Int { Int(id) & (slots.count - 1) }

    fileprivate func takeID() -> UInt32 {
        if 2 * count >= slots.count {
            let old: [Slot] = exchange(&slots, with: Array(repeating: Slot(), count: 4 * count))
            for slot in old where slot.id != 0 { slots[index(of: slot.id)] = slot }
        }
        repeat { lastID &+= 1 } while lastID == 0 || slots[index(of: lastID)].id != 0
        return lastID
    }

    fileprivate func open(_ lease: ValueLease) {
        slots[index(of: lease.id)] = unsafe Slot(id: lease.id, lease: .passUnretained(lease))
        count += 1
    }

    fileprivate func close(_ id: UInt32, byteCount bytes: Int) {
        slots[index(of: id)] = Slot()
        count -= 1
        byteCount -= bytes
        guard byteCount < limit, !deferred.isEmpty else { return }
        for waiting in exchange(&deferred, with: []) { self[waiting]?.endWait() }
    }

    /// Whether a lease may start loads. If not, it waits until another has ended.
    ///
    /// A lease that has begun to load may always continue, so that leases cannot deadlock.
    func admits(_ lease: ValueLease) -> Bool {
        if lease.isUrgent || lease.byteCount > 0 || byteCount < limit { return true }
        lease.beginWait()
        deferred.append(lease.id)
        return false
    }

    func charge(_ lease: ValueLease, bytes: Int) {
        lease.byteCount += bytes
        byteCount += bytes
    }
}
