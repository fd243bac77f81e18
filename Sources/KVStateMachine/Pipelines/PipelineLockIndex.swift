// SPDX-License-Identifier: Apache-2.0

/// Finds the ``PipelineLock`` of a key or a chain. It is derived from the ``LockTable``, and is not part of the state.
package final class PipelineLockIndex {
    private(set) var keyCount: Int = 0
    /// The locked key codes, bucketed by the low bits of the slot. The array is empty until the first lock.
    private var buckets: [[(code: UInt32, id: TransactionID)]] = []
    /// The number of commands that have run under each lock, by holder. Never iterated.
    private var uses: [UInt64: Int] = [:]

    private static var bucketCount: Int { 1024 }

    /// A number that rises while a pipeline makes progress.
    package func useCount(of lock: PipelineLock) -> Int { uses[lock.holder] ?? 0 }

    func contains(holder: UInt64) -> Bool { uses[holder] != nil }

    /// Counts a command of a chain.
    /// - Returns: False if the chain has no lock.
    func use(chain: UInt64) -> Bool { (uses[PipelineLock.holder(of: chain)]? += 1) != nil }

    /// Returns a lock that covers one of the keys. If several do, different members may return different ones.
    func conflict(with keys: CommandKeys) -> TransactionID? {
        guard keyCount > 0 else { return nil }
        for code in keys.footprint?.codes ?? KeyFootprint.codes(of: keys) {
            for held in buckets[Self.bucket(of: code)] where KeyFootprint.overlap(held.code, code) {
                return held.id
            }
        }
        return nil
    }

    func add(_ lock: PipelineLock) {
        if buckets.isEmpty { buckets = Array(repeating: [], count: Self.bucketCount) }
        for code in lock.footprint.codes { buckets[Self.bucket(of: code)].append((code, lock.id)) }
        keyCount += lock.footprint.codes.count
        uses[lock.holder] = 0
    }

    func remove(_ lock: PipelineLock) {
        for code in lock.footprint.codes {
            buckets[Self.bucket(of: code)].removeAll { $0.id == lock.id }
        }
        keyCount -= lock.footprint.codes.count
        uses[lock.holder] = nil
    }

    private static func bucket(of code: UInt32) -> Int {
        Int(KeyFootprint.slot(of: code)) % bucketCount
    }
}
