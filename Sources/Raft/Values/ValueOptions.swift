// SPDX-License-Identifier: Apache-2.0

/// The sizes that govern a member's value files. The simulator draws small ones.
package struct ValueOptions: Sendable {
    package var budget: MemoryBudget
    /// The bounds of a value file's size. Within them, a new file is started when one reaches 1/32 of the live data.
    package var fileBytes: ClosedRange<Int> = 4 << 20...64 << 20
    /// The number of appended value bytes that are buffered before a write to disk begins.
    package var chunkBytes: Int = 512 << 10
    /// The number of buffered, unwritten bytes at which the state machine has to stop appending values.
    package var bufferBytes: Int
    /// The bytes that compaction may copy per second, in addition to twice what the state machine appends.
    package var compactionBytesPerSecond: Int = 16 << 20
    /// False if snapshots must hold their values themselves, as a backup does.
    var writesManifests: Bool = true
    /// True if a manifest is loaded even though its value files are damaged or missing.
    var toleratesDamage: Bool = false

    package init(_ budget: MemoryBudget) {
        self.budget = budget
        bufferBytes = min(8 << 20, max(1 << 20, budget.bytes / 64))
    }
}
