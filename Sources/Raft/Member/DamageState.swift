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
    /// The damaged value file, if any, because of which the member is rebuilding its state from an older snapshot and
    /// the log. The snapshot must not need this file.
    var avoidedFile: UInt32?
    /// An upper bound on the entries that this member had fully applied before it last loaded its state, at a restart
    /// or a rebuild; nil until the log has been read. No command after this index was completed before that load.
    var completedIndex: LogIndex?
    var replacement: SnapshotReplacement?
    /// The log entries that were repaired from peers, to be written before the next recovery.
    var repair: LogRepair?
    /// The number of the last scrub pass that has started a ``FileCheck`` (which verifies that the files needed for a
    /// restart exist), and how many such checks are in progress.
    var fileChecks: (pass: Int, pending: Int) = (0, 0)
    /// The number of files needed for a restart that the last ``FileCheck`` found missing or damaged, and could not
    /// write again.
    var unwrittenFiles: Int = 0
    /// A read of a snapshot for a backup that was postponed because a damaged value in it is being repaired, and when
    /// to try the read again.
    var postponed: (job: LogReader.SnapshotJob, until: MonotonicTime)?
    /// How often this run has rebuilt a durable state machine's files because they were damaged.
    var machineRepairs: Int = 0
    /// True from the start of such a rebuild until the member has loaded its state again.
    var isRepairingMachine: Bool = false

    static var maximumInbox: Int { 1024 }
    /// If the damage returns this often, it is in the disk or in the snapshot, and another rebuild would not help.
    static var maximumMachineRepairs: Int { 2 }

    /// Resets what this record knew about the discarded state machine, after the member has loaded its state from disk.
    mutating func begin(logEnd: LogIndex) {
        (values, inbox, neededFiles) = ((0, 0), [], [])
        // Make a scrub in progress check again that the files needed for a restart exist, because the recovery may have
        // replaced the log.
        fileChecks = (0, 0)
        completedIndex = completedIndex ?? logEnd
        if exchange(&isRepairingMachine, with: false) { health.repairedCount += 1 }
    }
}

/// Gets rid of damage in snapshots and in the log, by taking a new snapshot and deleting what it makes unnecessary.
struct SnapshotReplacement: Sendable {
    enum Stage: Sendable {
        /// The snapshot that replaces the damaged files has not been requested yet.
        case waiting
        case writing
        /// The new snapshot is on disk, and the older one is being deleted to get rid of the damaged files.
        case deleting
    }

    var stage: Stage = .waiting
    /// The number of damaged values and files that count as repaired once a new snapshot has replaced them.
    var findingCount: Int = 0
    /// The snapshot that replaces the damaged files has to cover this entry, so that the damaged part of the log can be
    /// deleted.
    var index: LogIndex = .zero
    /// Whether the damage is gone only once the previous snapshot has been deleted too, after the new one is written.
    var deletesOlder: Bool = false
    /// When to request the snapshot that replaces the damaged files again, unless a snapshot is in progress then.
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
