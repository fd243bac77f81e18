// SPDX-License-Identifier: Apache-2.0

import SwiftRaftPlatform

/// Decides when malloc returns its free memory to the system.
///
/// The store returns its own memory. What remains in malloc is mostly client buffers, log entries and the nodes of large
/// collections. Every process has some memory that is not accounted for, so only the excess over the lowest amount counts.
struct SpareMemory {
    /// The lowest amount of unaccounted memory since the last trim.
    private var least: Int?
    private var nextLook: UInt64 = 0

    private static let tolerance: Int = 32 << 20
    /// A trim has this long to finish.
    private static let lookNanoseconds: UInt64 = 1_000_000_000

    /// Checks the memory at most once a second, and starts a trim on another thread if much of it is idle.
    /// - Parameters:
    ///   - now: The time on the event loop's clock.
    ///   - usedBytes: The memory that is known to be in use.
    mutating func look(at now: UInt64, usedBytes: () -> Int) {
        guard now >= nextLook else { return }
        nextLook = now + Self.lookNanoseconds
        let resident: Int = ProcessMemory.residentBytes
        let spare: Int = resident - usedBytes()
        if let least, spare > least + max(Self.tolerance, resident / 2) {
            Thread.spawn(name: "kvd-trim") { ProcessMemory.giveBack() }
            self.least = nil
        } else {
            least = min(least ?? spare, spare)
        }
    }
}
