// SPDX-License-Identifier: Apache-2.0

/// The ``AdminRequest``s behind `SLOWLOG`, `LATENCY`, `MONITOR`, `SAVE`, `WAIT` and `MEMORY`.
package enum OperatorRequest {
    case slowCommands(count: Int)
    case slowLogLength, resetSlowLog
    case latestLatencies, latencyAdvice
    case latencyHistory(LatencyEvent), latencyGraph(LatencyEvent)
    case resetLatencies([LatencyEvent])
    /// The histograms of these commands; of all commands if nil.
    case histograms([CallID]?)
    case monitor
    case save
    /// Like `save`, and replies with the snapshot's index.
    case saveForDownload(isStale: Bool)
    /// Replies when a snapshot that has begun is on disk.
    case awaitSnapshot(index: UInt64)
    /// Starts a snapshot, and replies with this status at once.
    case saveInBackground(reply: String)
    case lastSave
    indirect case wait(DurabilityRequest)
    case memory(MemoryQuestion)
}

/// A kind of latency spike.
package enum LatencyEvent: String, CaseIterable {
    case command
    /// A command in the ACL category `@fast`.
    case fastCommand = "fast-command"
}

/// The arguments of `WAIT` or `WAITAOF`.
package struct DurabilityRequest {
    /// Whether the asked member needs the writes on its own disk; nil for `WAIT`, whose reply does not say.
    package let needsOwnDisk: Bool?
    package let otherMembers: Int64
    /// The longest wait; nil for no limit.
    package let milliseconds: UInt64?

    package init(needsOwnDisk: Bool?, otherMembers: Int64, milliseconds: UInt64?) {
        self.needsOwnDisk = needsOwnDisk
        self.otherMembers = otherMembers
        self.milliseconds = milliseconds
    }
}

/// The subcommands of `MEMORY` that describe the member.
package enum MemoryQuestion: String {
    case stats, doctor, purge
    case allocator = "malloc-stats"
}
