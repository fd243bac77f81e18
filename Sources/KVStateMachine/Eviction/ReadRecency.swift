// SPDX-License-Identifier: Apache-2.0

/// Records approximately when this member last read each key. It is not part of the replicated state.
///
/// Entries have no space for a timestamp, so the times are in a table that is indexed by the key's hash. Keys that share a
/// slot share a time, which can only make a key look more recently used than it is. A time is the low 32 bits of a log
/// index, so it compares with ``Entry/revision``, the time of the key's last write.
/// In a sharded store, it is cluster time instead, which also advances in a group without writes.
struct ReadRecency {
    private var times = [UInt32](repeating: 0, count: 1 << Self.initialBits)
    private var bits = Self.initialBits
    private var now: UInt32 = 0
    private var followsClock: Bool = false

    private static var initialBits: Int { 14 }
    /// The resolution of the times in a sharded store. At 4 ms, the 32-bit times wrap after 198 days.
    private static var millisecondsPerTick: Int64 { 4 }

    /// Sets the current time, and keeps at least two slots per key.
    mutating func advance(to now: UInt32, keyCount: Int) {
        if !followsClock { self.now = now }
        while times.count < 2 * keyCount {
            let old = times
            times = (0..<2 * old.count).map { old[$0 / 2] }
            bits += 1
        }
    }

    /// Sets the current time of a sharded store.
    mutating func advance(toMilliseconds time: Int64) {
        if !exchange(&followsClock, with: true) { times = Array(repeating: 0, count: times.count) }
        now = UInt32(truncatingIfNeeded: time / Self.millisecondsPerTick)
    }

    /// The time since the key was last read; nil if it was never read, or if the store is not sharded.
    func milliseconds(sinceReadOf hash: KeyHash) -> Int64? {
        guard followsClock, lastRead(hash) != 0 else { return nil }
        // A member's estimate of cluster time can step back a little.
        return abs(Int64(Int32(truncatingIfNeeded: now &+ 1 &- lastRead(hash))))
            * Self.millisecondsPerTick
    }

    /// Records a read. It comes after the writes of the current entry, so it counts as one entry later.
    mutating func noteRead(_ hash: KeyHash) { times[slot(of: hash)] = now &+ 1 }

    /// When the key was last read; 0 if never.
    func lastRead(_ hash: KeyHash) -> UInt32 { times[slot(of: hash)] }

    private func slot(of hash: KeyHash) -> Int {
        Int((hash.rawValue &* 0x9E37_79B9_7F4A_7C15) >> UInt64(64 - bits))
    }
}

extension KVStore {
    /// Sets the cluster time at which a sharded store records its reads.
    package borrowing func recordReads(atMilliseconds time: Int64) {
        lookups.recency?.advance(toMilliseconds: time)
    }

    /// Turns the recording of reads on or off. While it is on, call this after every entry.
    package borrowing func recordReads(_ isOn: Bool) {
        lookups.recordsReads = isOn
        guard isOn else { return lookups.recency = nil }
        if lookups.recency == nil { lookups.recency = ReadRecency() }
        lookups.recency?.advance(to: databases.first.revision, keyCount: statistics.keys)
    }
}
