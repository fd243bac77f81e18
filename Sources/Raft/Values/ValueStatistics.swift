// SPDX-License-Identifier: Apache-2.0

/// What a ``TieredStateMachine`` reports about its memory and its values.
public struct ValueUsage: Hashable, Sendable {
    /// The memory that cannot move to disk, such as keys and indexes, in bytes.
    public var fixedBytes: Int = 0
    /// The memory of the values that could be evicted, in bytes.
    public var cachedBytes: Int = 0
    /// The size of the values that are only on disk, in bytes.
    public var coldBytes: Int = 0
    /// The number of commands that found their values in memory.
    public var hits: UInt64 = 0
    /// The number of commands that needed a value from disk.
    public var misses: UInt64 = 0

    /// Creates a usage report in which everything is zero.
    public init() {}
}

/// Figures about the value files of all nodes that share a ``MemoryBudget``.
///
/// The counters start again when a node replaces its state.
public struct ValueStatistics: Hashable, Sendable {
    /// The sum of the memory use and cache counters that the state machines have reported.
    public var usage: ValueUsage = ValueUsage()
    /// The size of the value files that the current states use, in bytes.
    public var fileBytes: Int = 0
    /// The part of ``fileBytes`` that holds values which the states still refer to.
    public var liveBytes: Int = 0
    /// The number of bytes that have been appended to value files.
    public var writtenBytes: UInt64 = 0
    /// The part of ``writtenBytes`` that compaction has copied.
    public var compactedBytes: UInt64 = 0
    /// The number of values that were read on the event loop, which waited for the disk.
    public var blockingLoads: UInt64 = 0
    /// The time from the request to the arrival of each value that was loaded in the background.
    public var loadTimes: DurationHistogram = DurationHistogram()

    /// Creates figures that are all zero.
    public init() {}

    mutating func add(_ other: ValueStatistics) {
        usage.fixedBytes += other.usage.fixedBytes
        usage.cachedBytes += other.usage.cachedBytes
        usage.coldBytes += other.usage.coldBytes
        usage.hits += other.usage.hits
        usage.misses += other.usage.misses
        fileBytes += other.fileBytes
        liveBytes += other.liveBytes
        writtenBytes += other.writtenBytes
        compactedBytes += other.compactedBytes
        blockingLoads += other.blockingLoads
        loadTimes.add(other.loadTimes)
    }
}
