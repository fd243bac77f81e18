// SPDX-License-Identifier: Apache-2.0

/// A value that could not be read, and the progress of its repair.
final class DamagedValue {
    enum Stage {
        /// The next repair attempt begins at this time.
        case due(MonotonicTime)
        /// The state machine is searching its state for what the damaged value belongs to.
        case locating
        /// The state machine has described the value, which waits for a free slot among the concurrent repair attempts.
        case queued
        /// The value is being read from disk again, in case the error was transient or one flipped bit.
        case inspecting
        /// The first of these peers has been asked for the value, and must reply by `until`. The others are asked next.
        case asking([MemberID], until: MonotonicTime)
        case rebuilding
        /// The repaired value is being written over the damaged bytes in its value file.
        case writing([UInt8])
        case finished
    }

    let address: ValueAddress
    /// When the ``ValueRepairer`` first saw the damaged value; nil until then.
    var foundAt: MonotonicTime?
    let error: RaftError
    var stage: Stage = .due(.zero)
    var description: ValueDescription?
    /// The background reads of this value that wait for its repair.
    var waiters: [ValueLoads.Load] = []
    /// The time at which the reads that wait for this value fail, if the value ``isLost``.
    var waitersDeadline: MonotonicTime = .zero
    /// The first log entry that was preloading this value when the damage was found. Applying that entry waits until
    /// the first repair attempt has ended.
    var heldEntry: LogIndex?
    /// The log entry that could not be applied because its blocking read of this value failed. It must not be applied
    /// again until the value is repaired.
    var requiredBy: LogIndex?
    var failedAttempts: Int = 0
    /// True once the repair has failed for so long that reads of the value fail instead of waiting. Attempts continue.
    var isLost: Bool = false
    /// True once a repair attempt has begun after ``isLost`` was set. While there are peers to ask, the value is
    /// reported as unobtainable only after such an attempt.
    var wasRetriedWhileLost: Bool = false
    /// The peers that have replied that they lack the value, and have applied more entries than this member. A snapshot
    /// from one of them may take this member past an entry that needs the value.
    var peersAhead: [MemberID] = []
    /// True if the state machine has asked to load this value, although an earlier ``ValueSearch`` found no reference
    /// to its address in the state.
    var isUnlisted: Bool = false

    init(_ address: ValueAddress, _ error: RaftError) {
        self.address = address
        self.error = error
    }
}

/// The table of a state machine's damaged values, which are being repaired or are lost.
struct DamagedValues {
    /// The damaged values, in the order in which they were found.
    private(set) var all: [DamagedValue] = []
    private var byAddress: [ValueAddress: DamagedValue] = [:]
    /// The number of background reads that wait for the repair of a value.
    var waiterCount: Int = 0
    /// The number of values whose repair has failed for so long that reads fail. See ``DamagedValue/isLost``.
    var lostCount: Int = 0
    /// True if the record of a damaged value has changed since the ``ValueRepairer`` last examined the table.
    var hasChanged: Bool = false

    /// The damaged values that have kept a log entry from being applied. See ``DamagedValue/heldEntry`` and
    /// ``DamagedValue/requiredBy``.
    var holders: [DamagedValue] = []

    /// The maximum number of lost values that are tracked. A scrub pauses while half as many are being repaired.
    static var capacity: Int { 4096 }

    var isEmpty: Bool { all.isEmpty }

    subscript(address: ValueAddress) -> DamagedValue? { all.isEmpty ? nil : byAddress[address] }

    /// Records that a value is damaged, unless that is already known, and returns its record.
    @discardableResult
    mutating func add(_ address: ValueAddress, _ error: RaftError) -> DamagedValue {
        hasChanged = true
        if let known = byAddress[address] { return known }
        let value: DamagedValue = DamagedValue(address, error)
        all.append(value)
        byAddress[address] = value
        return value
    }

    /// Stops tracking a damaged value. Its record stays in ``all`` until ``removeFinished()``.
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

    /// Makes the next repair attempt due at once if the state machine has dropped a reference to a damaged value. The
    /// attempt may find that the state no longer needs the value.
    mutating func noteRelease(of address: ValueAddress) {
        guard let value = self[address], case .due = value.stage else { return }
        (value.stage, hasChanged) = (.due(.zero), true)
    }
}

/// The addresses of the values that the state machine released most recently. A member that is behind may still need
/// those values for a repair.
struct ReleasedValues {
    private var ring: [ValueAddress] = []
    private var next: Int = 0
    /// The maximum number of released addresses that are remembered; 0 if none are.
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

    /// Returns up to two addresses of values that this state machine has released, and that may be copies of another
    /// member's damaged value because they have its length and checksum.
    func matching(_ other: ValueAddress) -> [ValueAddress] {
        Array(ring.filter { $0.checksum == other.checksum && $0.length == other.length }.suffix(2))
    }
}
