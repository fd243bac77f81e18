// SPDX-License-Identifier: Apache-2.0

/// The latest results of `PFCOUNT` for single keys. Redis caches them in the value, which a read must not change here.
///
/// It differs between members and relies on digests, so only reads that bypass the log may use it.
struct RecentEstimates {
    /// Identifies one state of one key.
    private struct State: Equatable {
        /// Keys of different databases can have the same name, revision and digest, but not the same entry.
        let address: UInt
        let digest: UInt64
        let revision: UInt32
    }

    private var slots: [(state: State, estimate: Int64)?] = []

    private static var slotBits: Int { 10 }

    mutating func estimate(of entry: Entry, _ key: Key) throws(KVError) -> Int64 {
        let log: HyperLogLog = try HyperLogLog(of: entry)
        if slots.isEmpty { slots = Array(repeating: nil, count: 1 << Self.slotBits) }
        let state: State = State(
            address: entry.address, digest: entry.stateDigest(key.hash), revision: entry.revision)
        let slot: Int = Int(key.hash.rawValue >> (64 - Self.slotBits))
        if let known = slots[slot], known.state == state { return known.estimate }
        let estimate: Int64 = try log.estimate()
        slots[slot] = (state, estimate)
        return estimate
    }
}
