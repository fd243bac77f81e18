// SPDX-License-Identifier: Apache-2.0

/// A value that could not be read, and the progress of its repair.
final class DamagedValue {
    enum Stage {
        /// The next attempt begins at this time.
        case due(MonotonicTime)
        /// The state machine is searching for the value's owner.
        case locating
        /// The value has a description, and waits for a free slot among the concurrent attempts.
        case queued
        /// It is being read again.
        case inspecting
        /// The first of these peers has been asked.
        case asking([MemberID], until: MonotonicTime)
        case rebuilding
        /// The right bytes are being written over the damaged ones.
        case writing([UInt8])
        case finished
    }

    let address: ValueAddress
    /// nil until the ``ValueRepairer`` has seen the value.
    var foundAt: MonotonicTime?
    let error: RaftError
    var stage: Stage = .due(.zero)
    var description: ValueDescription?
    /// The loads that wait for the repair.
    var waiters: [ValueLoads.Load] = []
    /// The time at which the waiting loads fail, if the value ``isLost``.
    var waitersDeadline: MonotonicTime = .zero
    /// The first entry that was preloading the value. It is held back during the first repair attempt.
    var heldEntry: LogIndex?
    /// The entry that has failed on a blocking read of the value. It must not begin until the value is repaired.
    var requiredBy: LogIndex?
    var failedAttempts: Int = 0
    /// True once loads no longer wait for it. The attempts continue.
    var isLost: Bool = false
    /// True once an attempt has begun after the value became lost.
    var wasRetriedWhileLost: Bool = false
    /// The peers that lack the value, and have applied more entries than this member.
    var peersAhead: [MemberID] = []
    /// True if the state machine loads the value although an earlier search did not find it.
    var isUnlisted: Bool = false

    init(_ address: ValueAddress, _ error: RaftError) {
        self.address = address
        self.error = error
    }
}

/// The damaged values of one state.
struct DamagedValues {
    /// In the order in which they were found.
    private(set) var all: [DamagedValue] = []
    private var byAddress: [ValueAddress: DamagedValue] = [:]
    /// The number of loads that wait for a repair.
    var waiterCount: Int = 0
    /// The number of values that are ``DamagedValue/isLost``.
    var lostCount: Int = 0
    /// True if a value has changed since the ``ValueRepairer`` last examined them.
    var hasChanged: Bool = false

    /// The values that have had a ``DamagedValue/heldEntry`` or a ``DamagedValue/requiredBy``.
    var holders: [DamagedValue] = []

    /// The maximum number of lost values that are tracked. A scrub pauses while half as many are being repaired.
    static var capacity: Int { 4096 }

    var isEmpty: Bool { all.isEmpty }

    subscript(address: ValueAddress) -> DamagedValue? { all.isEmpty ? nil : byAddress[address] }

    /// Returns the record of a value, which is created if necessary.
    @discardableResult
    mutating func add(_ address: ValueAddress, _ error: RaftError) -> DamagedValue {
        hasChanged = true
        if let known = byAddress[address] { return known }
        let value: DamagedValue = DamagedValue(address, error)
        all.append(value)
        byAddress[address] = value
        return value
    }

    /// Forgets a value. It stays in ``all`` until ``removeFinished()``.
    mutating func finish(_ value: DamagedValue) {
        if exchange(&value.isLost, with: false) { lostCount -= 1 }
        (value.stage, value.heldEntry, value.requiredBy) = (.finished, nil, nil)
        byAddress[value.address] = nil
        hasChanged = true
    }

    mutating func removeFinished() {
        holders.removeAll { $0.heldEntry == nil && $0.requiredBy == nil }
        all.removeAll { if case .finished = $0.stage { true } else { false } }
    }

    /// Makes the next attempt for a released value due at once, because the state may no longer need the value.
    mutating func noteRelease(of address: ValueAddress) {
        guard let value = self[address], case .due = value.stage else { return }
        (value.stage, hasChanged) = (.due(.zero), true)
    }
}

/// The most recently released addresses. A member that is behind may still need their values for a repair.
struct ReleasedValues {
    private var ring: [ValueAddress] = []
    private var next: Int = 0
    /// 0 if none are kept.
    var capacity: Int = 0

    @inline(__always)
    mutating func add(_ address: ValueAddress) {
        if ring.count < capacity {
            ring.append(address)
        } else if !ring.isEmpty {
            next = next + 1 < ring.count ? next + 1 : 0
            ring[next] = address
        }
    }

    /// Returns up to two released addresses that have the length and checksum of another member's address.
    func matching(_ other: ValueAddress) -> [ValueAddress] {
        Array(ring.filter { $0.checksum == other.checksum && $0.length == other.length }.suffix(2))
    }
}
