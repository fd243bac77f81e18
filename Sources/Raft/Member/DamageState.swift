// SPDX-License-Identifier: Apache-2.0

/// A member's record of disk damage and its repair. It survives when the member rebuilds its state.
struct DamageState: Sendable {
    /// The counters. ``Member/diskHealth(at:)`` adds the other figures.
    var health: DiskHealth = DiskHealth()
    /// The number of the state's damaged values that are being repaired, and of those that are lost.
    var values: (repairing: Int, lost: Int) = (0, 0)
    /// The messages that wait for the state machine.
    var inbox: [(peer: MemberID, message: ValueMessage)] = []
    /// The value files that all usable snapshots need.
    var neededFiles: [UInt32] = []
    /// The file without which the state is being rebuilt, if any.
    var avoidedFile: UInt32?
    /// An upper bound on the entries that this member has fully applied before its current state was loaded; nil
    /// until the log has been read.
    var completedIndex: LogIndex?
    var replacement: SnapshotReplacement?
    /// The log to write before the next recovery.
    var repair: LogRepair?
    /// The last scrub for which a ``FileCheck`` was started, and the number of checks in progress.
    var fileChecks: (pass: Int, pending: Int) = (0, 0)
    /// The number of files that the last check could not write again.
    var unwrittenFiles: Int = 0
    /// The read of a backup that waits for the repair of a value, and when to try it again.
    var postponed: (job: LogReader.SnapshotJob, until: MonotonicTime)?

    static var maximumInbox: Int { 1024 }

    /// Resets the fields that refer to the previous state, after a recovery.
    mutating func begin(logEnd: LogIndex) {
        (values, inbox, neededFiles) = ((0, 0), [], [])
        // A scrub in progress needs a new check, because the log may have been replaced.
        fileChecks = (0, 0)
        completedIndex = completedIndex ?? logEnd
    }
}

/// Gets rid of damage in snapshots and in the log, by taking a new snapshot and deleting what it makes unnecessary.
struct SnapshotReplacement: Sendable {
    enum Stage: Sendable {
        /// The snapshot has not been requested.
        case waiting
        case writing
        /// The older snapshot is being deleted.
        case deleting
    }

    var stage: Stage = .waiting
    /// The number of findings that the replacement resolves.
    var findingCount: Int = 0
    /// The snapshot has to cover this entry.
    var index: LogIndex = .zero
    /// Whether the older snapshot must be deleted.
    var deletesOlder: Bool = false
    /// When to start again, unless a snapshot is in progress.
    var retryAt: MonotonicTime = .zero
    /// True if an attempt has failed, for example on a full disk.
    var hasFailed: Bool = false
    /// The next wait of ``backOff(at:)``.
    var pause: Interval = .seconds(10)

    /// Plans another attempt. The waits grow, because each attempt reads all values.
    mutating func backOff(at now: MonotonicTime) {
        (retryAt, pause) = (now + pause, min(pause * 2, .seconds(60)))
    }
}
