// SPDX-License-Identifier: Apache-2.0

/// A member's record of disk damage and its repair. It survives when the member rebuilds its state.
struct DamageState: Sendable {
    /// The counters of scrubs and repairs. ``Member/diskHealth(at:)`` adds the figures that it computes on demand.
    var health: DiskHealth = DiskHealth()
    /// The number of the state's damaged values that are being repaired, and of those that are lost.
    var values: (repairing: Int, lost: Int) = (0, 0)
    /// The peers' messages about the repair of values, which wait for the state machine to handle them.
    var inbox: [(peer: MemberID, message: ValueMessage)] = []
    /// The damaged value files that every usable snapshot needs, so that the state cannot be rebuilt without them.
    var neededFiles: [UInt32] = []
    /// The damaged value file without which the state is being rebuilt, if any.
    var avoidedFile: UInt32?
    /// An upper bound on the entries that this member has fully applied before its current state was loaded; nil
    /// until the log has been read.
    var completedIndex: LogIndex?
    var replacement: SnapshotReplacement?
    /// The log entries that were repaired from peers, to be written before the next recovery.
    var repair: LogRepair?
    /// The last scrub pass that has checked the files which a restart needs, and the number of such checks in progress.
    var fileChecks: (pass: Int, pending: Int) = (0, 0)
    /// The number of missing or damaged files that a restart needs and that the last ``FileCheck`` could not rewrite.
    var unwrittenFiles: Int = 0
    /// The read of a backup that waits for the repair of a value, and when to try it again.
    var postponed: (job: LogReader.SnapshotJob, until: MonotonicTime)?

    static var maximumInbox: Int { 1024 }

    /// Resets the fields that refer to the previous state, after a recovery.
    mutating func begin(logEnd: LogIndex) {
        (values, inbox, neededFiles) = ((0, 0), [], [])
        // A scrub in progress has to check the files for a restart again, because the log may have been replaced.
        fileChecks = (0, 0)
        completedIndex = completedIndex ?? logEnd
    }
}

/// Gets rid of damage in snapshots and in the log, by taking a new snapshot and deleting what it makes unnecessary.
struct SnapshotReplacement: Sendable {
    enum Stage: Sendable {
        /// The snapshot that replaces the damaged files has not been requested yet.
        case waiting
        case writing
        /// The older snapshot is being deleted.
        case deleting
    }

    var stage: Stage = .waiting
    /// The number of damaged values and files that the new snapshot makes unnecessary.
    var findingCount: Int = 0
    /// The new snapshot has to cover this entry, so that the damaged part of the log can be deleted.
    var index: LogIndex = .zero
    /// Whether the older snapshot must be deleted.
    var deletesOlder: Bool = false
    /// When to request the replacement snapshot again, unless a snapshot is in progress.
    var retryAt: MonotonicTime = .zero
    /// True if an attempt to replace the damaged files has failed, for example on a full disk.
    var hasFailed: Bool = false
    /// How long ``backOff(at:)`` will delay the next attempt to replace the damaged files.
    var pause: Interval = .seconds(10)

    /// Schedules another attempt to replace the damaged files. The waits grow, because each attempt reads all values.
    mutating func backOff(at now: MonotonicTime) {
        (retryAt, pause) = (now + pause, min(pause * 2, .seconds(60)))
    }
}
