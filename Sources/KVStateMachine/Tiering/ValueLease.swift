// SPDX-License-Identifier: Apache-2.0

/// The claim of one command to the values that it waits for. They are not evicted while it exists.
package final class ValueLease {
    /// Called when the command should be tried again. It must not use the store.
    package var onReady: (() -> Void)?
    let id: UInt32
    /// Whether its loads start however much other leases hold, because they would wait for it.
    let isUrgent: Bool
    /// The seed of a read's random choices, which must be the same in each attempt.
    var seed: UInt64?
    /// The size of the values that have been loaded for it.
    fileprivate var byteCount: Int = 0
    private var waitCount: Int = 0
    private let table: LeaseTable

    init(in table: LeaseTable, isUrgent: Bool) {
        id = table.open()
        self.table = table
        self.isUrgent = isUrgent
    }

    deinit { table.close(id, byteCount: byteCount) }

    /// True until the loads have finished, or until other leases have made room for them.
    package var isWaiting: Bool { waitCount > 0 }

    func beginWait() { waitCount += 1 }

    func endWait() {
        waitCount -= 1
        if waitCount == 0 { onReady?() }
    }
}

/// A reference that does not keep a lease from ending.
struct LeaseReference {
    weak var lease: ValueLease?
}

/// Knows which leases exist, and bounds the memory that they hold together.
final class LeaseTable {
    private let limit: Int
    private var active: Set<UInt32> = []
    private var lastID: UInt32 = 0
    private var byteCount: Int = 0
    /// The leases that wait for others to end, oldest first.
    private var deferred: [LeaseReference] = []

    init(limit: Int) { self.limit = limit }

    func isActive(_ id: UInt32) -> Bool { active.contains(id) }

    fileprivate func open() -> UInt32 {
        repeat { lastID &+= 1 } while lastID == 0 || !active.insert(lastID).inserted
        return lastID
    }

    fileprivate func close(_ id: UInt32, byteCount bytes: Int) {
        active.remove(id)
        byteCount -= bytes
        guard byteCount < limit, !deferred.isEmpty else { return }
        for waiting in exchange(&deferred, with: []) { waiting.lease?.endWait() }
    }

    /// Whether a lease may start loads. If not, it waits until another has ended.
    ///
    /// One that has begun may always continue, so that leases cannot wait for each other.
    func admits(_ lease: ValueLease) -> Bool {
        if lease.isUrgent || lease.byteCount > 0 || byteCount < limit { return true }
        lease.beginWait()
        deferred.append(LeaseReference(lease: lease))
        return false
    }

    func charge(_ lease: ValueLease, bytes: Int) {
        lease.byteCount += bytes
        byteCount += bytes
    }
}
