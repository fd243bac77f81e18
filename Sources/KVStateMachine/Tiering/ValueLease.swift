// SPDX-License-Identifier: Apache-2.0

/// The claim of one command to the values that it waits for. They are not evicted while it exists.
package final class ValueLease {
    /// Called when the command should be tried again. It must not use the store.
    package var onReady: (() -> Void)?
    let reference: LeaseReference
    /// Whether its loads start however much other leases hold, because they would wait for it.
    let isUrgent: Bool
    /// The seed of a read's random choices, which must be the same in each attempt.
    var seed: UInt64?
    /// The size of the values that have been loaded for it.
    fileprivate var byteCount: Int = 0
    private var waitCount: Int = 0
    private let table: LeaseTable

    init(in table: LeaseTable, isUrgent: Bool) {
        reference = table.reserve()
        self.table = table
        self.isUrgent = isUrgent
        table.open(self)
    }

    deinit { table.close(reference, byteCount: byteCount) }

    var id: UInt32 { reference.id }

    /// True until the loads have finished, or until other leases have made room for them.
    package var isWaiting: Bool { waitCount > 0 }

    func beginWait() { waitCount += 1 }

    func endWait() {
        waitCount -= 1
        if waitCount == 0 { onReady?() }
    }
}

/// A reference that does not keep a lease from ending. It costs less than a weak one.
struct LeaseReference: Equatable {
    fileprivate let index: Int
    /// How often the table's slot has been used.
    fileprivate let generation: UInt64

    /// A short form that is never 0. A later lease may have the same, which only delays an eviction.
    var id: UInt32 { UInt32(truncatingIfNeeded: generation) << 24 | UInt32(index + 1) }
}

/// Knows which leases exist, and bounds the memory that they hold together.
@safe final class LeaseTable {
    @safe private struct Slot {
        var reference: LeaseReference
        var lease: Unmanaged<ValueLease>?
    }

    private let limit: Int
    @safe @exclusivity(unchecked) private var slots: [Slot] = []
    @safe @exclusivity(unchecked) private var freeSlots: [Int] = []
    @safe @exclusivity(unchecked) private var byteCount: Int = 0
    /// The leases that wait for others to end, oldest first.
    @safe @exclusivity(unchecked) private var deferred: [LeaseReference] = []

    init(limit: Int) { self.limit = limit }

    /// The lease, unless it has ended.
    subscript(reference: LeaseReference) -> ValueLease? {
        let slot: Slot = slots[reference.index]
        return unsafe slot.reference == reference ? slot.lease?.takeUnretainedValue() : nil
    }

    func isActive(_ id: UInt32) -> Bool {
        let slot: Slot = slots[Int(id & 0xFF_FFFF) - 1]
        return unsafe slot.lease != nil && slot.reference.id == id
    }

    fileprivate func reserve() -> LeaseReference {
        if let index = freeSlots.popLast() {
            return LeaseReference(index: index, generation: slots[index].reference.generation + 1)
        }
        let reference: LeaseReference = LeaseReference(index: slots.count, generation: 0)
        unsafe slots.append(Slot(reference: reference, lease: nil))
        return reference
    }

    fileprivate func open(_ lease: ValueLease) {
        slots[lease.reference.index] = unsafe Slot(
            reference: lease.reference, lease: .passUnretained(lease))
    }

    fileprivate func close(_ reference: LeaseReference, byteCount bytes: Int) {
        unsafe slots[reference.index].lease = nil
        freeSlots.append(reference.index)
        byteCount -= bytes
        guard byteCount < limit, !deferred.isEmpty else { return }
        for waiting in exchange(&deferred, with: []) { self[waiting]?.endWait() }
    }

    /// Whether a lease may start loads. If not, it waits until another has ended.
    ///
    /// One that has begun may always continue, so that leases cannot wait for each other.
    func admits(_ lease: ValueLease) -> Bool {
        if lease.isUrgent || lease.byteCount > 0 || byteCount < limit { return true }
        lease.beginWait()
        deferred.append(lease.reference)
        return false
    }

    func charge(_ lease: ValueLease, bytes: Int) {
        lease.byteCount += bytes
        byteCount += bytes
    }
}
