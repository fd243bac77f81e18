// SPDX-License-Identifier: Apache-2.0

/// Records when this member last read or wrote each key, for `OBJECT IDLETIME`. It is not replicated state.
///
/// Entries have no space for a timestamp, so the times are in a table that is indexed by the key's hash. Keys that share a
/// slot share a time, which can only make a key look more recently used than it is. Unlike ``ReadRecency``, it is always
/// on, so recording is a single store. All times are cluster time in milliseconds.
@safe struct AccessTimes: ~Copyable {
    /// The time of the latest read outside the log. The store's own time stands still while nothing is written.
    var readTime: Int64 = 0
    /// The ticks of the last accesses; 0 for none. There are `mask + 1` of them.
    private var slots: UnsafeMutablePointer<UInt32>
    private var mask: Int = 0

    /// A tick is 64 ms, so the 32-bit times wrap after 8 years.
    private static var tickShift: Int64 { 6 }

    init() {
        unsafe slots = .allocate(capacity: 1)
        unsafe slots.initialize(to: 0)
    }

    deinit { unsafe slots.deallocate() }

    @inline(__always)
    func note(_ hash: KeyHash, at now: Int64) {
        unsafe slots[slot(of: hash)] = UInt32(
            truncatingIfNeeded: max(now, readTime) &>> Self.tickShift)
    }

    /// The time since the start of the last access's tick; nil if none is recorded.
    func milliseconds(since hash: KeyHash, at now: Int64) -> Int64? {
        let tick: UInt32 = unsafe slots[slot(of: hash)]
        guard tick != 0 else { return nil }
        let current: Int64 = now >> Self.tickShift
        let elapsed: Int64 = Int64(Int32(truncatingIfNeeded: current &- Int64(tick)))
        return max(0, now &- (current &- elapsed) << Self.tickShift)
    }

    /// Grows the table to at least `count` slots. Every key keeps its time.
    mutating func grow(to count: Int) {
        let old: Int = mask + 1
        guard old < count else { return }
        let size: Int = 1 << (Int.bitWidth - (count - 1).leadingZeroBitCount)
        let grown: UnsafeMutablePointer<UInt32> = .allocate(capacity: size)
        unsafe grown.initialize(from: slots, count: old)
        var filled: Int = old
        while filled < size {
            unsafe (grown + filled).initialize(from: grown, count: filled)
            filled *= 2
        }
        unsafe slots.deallocate()
        unsafe slots = grown
        mask = size - 1
    }

    @inline(__always)
    private func slot(of hash: KeyHash) -> Int {
        Int(truncatingIfNeeded: hash.rawValue &>> 32) & mask
    }
}

extension KVStore {
    /// Sizes the table of access times for the current number of keys.
    /// - Parameter isInUse: True if a client has asked for an idle time. Otherwise the table stays within 1 MiB.
    package borrowing func fitAccessTimes(isInUse: Bool) {
        let keys: Int = databases.sum { $0.shards.keyCount }
        let basic: Int = min(max(32 * keys, 1 << 12), 1 << 18)
        lookups.accessTimes.grow(to: max(basic, isInUse ? min(2 * keys, 1 << 24) : 0))
    }

    /// The milliseconds since this member last read or wrote a key, or `.max` if it has not; nil if there is no such key.
    package borrowing func idleTime(of key: DatabaseKey, at now: Int64) -> Int64? {
        key.name.withView { name in
            let found: Key = Key(name)
            guard databases.read(key.database, { $0.peek(found) }) != nil else { return nil }
            return lookups.accessTimes.milliseconds(since: found.hash, at: now) ?? .max
        }
    }
}
