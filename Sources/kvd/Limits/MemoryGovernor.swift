// SPDX-License-Identifier: Apache-2.0

/// Decides how much of `--resident-memory` the stores may use, from measurements of the whole process.
///
/// Buffers, fragmentation and code take the rest, and their sizes vary with the load. It does no I/O.
struct MemoryGovernor {
    /// The memory for keys and cached values, in bytes.
    private(set) var budget: Int
    private let limit: Int
    private let initialBudget: Int
    private var stepsSinceTrim: Int = MemoryGovernor.stepsBetweenTrims

    /// The time between two calls of ``step(residentBytes:storeBytes:)``.
    static let stepNanoseconds: UInt64 = 50_000_000
    /// A trim can delay every thread that allocates.
    private static let stepsBetweenTrims: Int = 10

    /// - Parameter baseBytes: The resident memory of the process before it has data.
    init(limit: Int, baseBytes: Int) {
        self.limit = limit
        initialBudget = max(limit / 8, limit / 100 * 70 - baseBytes)
        budget = initialBudget
    }

    /// Adjusts the budget to a measurement.
    /// - Parameters:
    ///   - residentBytes: The resident memory of the process.
    ///   - storeBytes: The part of the budget that is in use.
    /// - Returns: True if malloc's free memory should be returned to the system.
    mutating func step(residentBytes: Int, storeBytes: Int) -> Bool {
        stepsSinceTrim += 1
        guard residentBytes > percent(95) else {
            // An unused budget says nothing about whether a larger one would fit.
            if residentBytes < percent(92),
                storeBytes >= budget - budget / 8 || budget < initialBudget
            {
                budget = min(percent(85), budget + limit / 1024)
            }
            return false
        }
        // Evicted values reach the system only after compaction, so a large cut in every step would empty the cache.
        let isUrgent: Bool = residentBytes > percent(99)
        let cut: Int = isUrgent ? min(limit / 16, (residentBytes - percent(93)) / 2) : limit / 512
        budget = max(limit / 8, budget - cut)
        guard stepsSinceTrim >= Self.stepsBetweenTrims / (isUrgent ? 5 : 1) else { return false }
        stepsSinceTrim = 0
        return true
    }

    private func percent(_ count: Int) -> Int { limit / 100 * count }
}
