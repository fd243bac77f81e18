// SPDX-License-Identifier: Apache-2.0

/// Tracks a member's own snapshots: which exist, when the next one is due, and how far the log can be compacted.
struct LocalSnapshots: Sendable {
    /// A snapshot that is being written.
    private struct InProgress: Sendable {
        let last: LogEnd
        /// The bytes of log that the snapshot covers.
        let logBytes: Int
        /// The bytes of log that the snapshot covers, without entries that were truncated.
        let appliedBytes: Int
        /// The number of snapshot parts that are not on disk yet.
        var unwrittenParts = 0
        var hasLastPart = false
    }

    /// The newest durable snapshot.
    private(set) var newest: Snapshot?
    /// True if the file of the newest snapshot is known to be corrupt.
    private(set) var isNewestDamaged = false
    /// Set if the newest snapshot refers to a damaged value, of which the previous snapshot may have the last copy.
    ///
    /// The previous snapshot is kept at least until this time.
    private var needsPreviousUntil: MonotonicTime?
    /// The last entry of the second newest snapshot. The log is kept from there on, in case the newest is damaged.
    private(set) var previous = LogEnd.zero
    /// The bytes of entries that the log holds after the newest snapshot.
    private(set) var logBytes: Int
    /// The bytes of entries after the newest snapshot that have been applied.
    private var appliedBytes: Int = 0
    /// True if a new snapshot was requested. A snapshot that was already in progress does not satisfy the request.
    private var needsFresh = false
    /// True if a damaged snapshot is to be replaced. A snapshot that is already in progress counts as the replacement.
    private var needsReplacement = false
    /// The least log growth, in bytes, that triggers a snapshot. See ``ReplicaOptions/snapshotLogBytes``.
    private let minimumLogBytes: Int
    private var logExtension: LogExtension
    private var inProgress: InProgress?
    /// The time spent applying entries since the last snapshot began.
    private var applyTime = Interval(nanoseconds: 0)
    /// The number of consecutive snapshots for which compaction has waited for a follower.
    private var deferredCompactions = 0
    /// After a failed snapshot, the size that the log must reach before the next attempt.
    private var retryLogBytes = 0
    /// The log's size when a snapshot was last requested to free disk space (0 once a snapshot has finished), and the
    /// time from which another may be requested even if the log has grown little.
    private var reclaimAttempt: (logBytes: Int, retryAt: MonotonicTime) = (0, .zero)

    /// For each of the latest snapshots, oldest first: the index of the snapshot before it, and the
    /// bytes of log between the two.
    private var intervals: [(start: LogIndex, bytes: Int)] = []

    private static let maximumDeferredCompactions = 4
    private static let maximumUnwrittenParts = 4

    init(newest: Snapshot?, logBytes: Int, minimumLogBytes: Int, extendedLogBytes: Int = 0) {
        logExtension = LogExtension(maximumBytes: extendedLogBytes)
        self.newest = newest
        self.logBytes = logBytes
        self.minimumLogBytes = minimumLogBytes
    }

    /// The last entry that the newest snapshot covers; zero if there is no snapshot.
    var index: LogIndex { newest?.last.index ?? .zero }

    /// The last entry that the snapshot in progress covers, or else the last that the newest snapshot covers.
    var pendingIndex: LogIndex { inProgress?.last.index ?? index }

    /// Whether a snapshot is to be taken however short the log is.
    var isRequested: Bool { needsFresh || needsReplacement }

    var isInProgress: Bool { inProgress != nil }

    /// The number of snapshot parts that wait for the disk.
    var unwrittenParts: Int { inProgress?.unwrittenParts ?? 0 }

    /// An upper bound for the size of the next snapshot: a state grows by no more than the log.
    var nextSizeBound: Int { newestBytes + logBytes }

    /// The approximate bytes written for the newest snapshot.
    /// A manifest (a snapshot that refers to value files) counts twice, because its values were written too.
    private var newestBytes: Int { newest?.manifestBytes.map { 2 * $0 } ?? newest?.byteCount ?? 0 }

    /// The size of the newest snapshot with its values, if it is a manifest that refers to value files; otherwise 0.
    ///
    /// Manifests are taken often and are cheap to write, but sending one includes all its values. So the log is kept
    /// for a lagging follower until the log reaches this size.
    private var contentBytes: Int { newest?.manifestBytes == nil ? 0 : newest?.byteCount ?? 0 }

    /// How long a follower may need to load the newest snapshot with its values, at 20 MB/s; 0 without value files.
    var installTime: Interval { Interval(nanoseconds: 50 * UInt64(contentBytes)) }
}

// Deciding when to take a snapshot.
extension LocalSnapshots {
    mutating func noteAppended(byteCount: Int) { logBytes += byteCount }

    mutating func noteApplied(byteCount: Int) { appliedBytes += byteCount }

    /// An upper bound for the bytes of log that are not applied yet. It includes truncated entries.
    var unappliedBytes: Int { max(0, logBytes - appliedBytes) }

    mutating func noteApplied(for time: Interval) {
        applyTime = Interval(nanoseconds: applyTime.nanoseconds + time.nanoseconds)
    }

    mutating func noteFreeSpace(_ bytes: Int) { logExtension.freeBytes = bytes }

    mutating func request() { needsFresh = true }

    /// What the snapshot in progress needs next; nil if there is none.
    var nextStep: SnapshotNeed? {
        guard let inProgress else { return nil }
        if inProgress.hasLastPart { return .nothing }
        return inProgress.unwrittenParts < Self.maximumUnwrittenParts ? .part : .room
    }

    /// Whether the log is long enough, or would take long enough to replay, to start a snapshot.
    /// - Parameters:
    ///   - isSending: Whether a follower is being sent a snapshot.
    ///   - rank: This member's position in the configuration. Thresholds grow with it, so that members take turns.
    ///   - isReplaying: Whether entries are being applied from disk. A snapshot may then cover little of the log.
    func isDue(isSending: @autoclosure () -> Bool, rank: Int, isReplaying: Bool = false) -> Bool {
        let bytes: Int = isReplaying ? min(appliedBytes, logBytes) : logBytes
        let isLong: Bool =
            bytes >= minimumLogBytes && bytes >= logThreshold(rank)
            && !logExtension.allows(
                logBytes: bytes, applyTime: applyTime, after: newest, rank: rank)
        guard isLong || applyTime >= replayThreshold(rank) else { return false }
        return mayReplaceNewest(isSending: isSending(), rank: rank)
    }

    /// Requests a snapshot that is useful but not necessary, unless one is in progress or has just failed.
    mutating func requestIfConvenient(isSending: Bool, rank: Int) {
        guard inProgress == nil, logBytes >= retryLogBytes,
            mayReplaceNewest(isSending: isSending, rank: rank)
        else { return }
        needsFresh = true
    }

    /// Requests a snapshot to free disk space, if the log has grown enough since the last attempt or that is long ago.
    mutating func requestToReclaimSpace(applied: LogIndex, at now: MonotonicTime) {
        let growth = logBytes - reclaimAttempt.logBytes
        let isDue = growth > newestBytes / 4 || now >= reclaimAttempt.retryAt
        // After a failed snapshot, retry even if the log has not grown: another node on the same disk may have finished
        // its own snapshot and freed space.
        guard inProgress == nil, applied > index, growth != 0 || retryLogBytes > 0, isDue else {
            return
        }
        reclaimAttempt = (logBytes, now + .seconds(10))
        needsFresh = true
    }

    /// Requests a snapshot on a full disk, so that value files that only older snapshots refer to can be deleted.
    ///
    /// Snapshot transfers do not delay this snapshot, and it is retried if it fails.
    /// - Parameter hasNewFiles: Whether value files have become empty since the last snapshot began.
    mutating func requestToFreeFiles(hasNewFiles: Bool, at now: MonotonicTime) {
        let hasFailed: Bool = retryLogBytes > 0
        guard inProgress == nil, hasFailed ? now >= reclaimAttempt.retryAt : hasNewFiles else {
            return
        }
        reclaimAttempt = (logBytes, now + .seconds(10))
        needsFresh = true
    }

    /// Whether a new snapshot may begin, given that a follower may be receiving the newest one.
    ///
    /// That follower needs the newest snapshot and the log after it. So a new snapshot waits, but only until the log is
    /// four times as large as ``logThreshold(_:)`` or ``contentBytes``, whichever is larger.
    private func mayReplaceNewest(isSending: Bool, rank: Int) -> Bool {
        !isSending || logBytes >= 4 * max(logThreshold(rank), contentBytes)
    }

    /// The log size at which a snapshot is due.
    ///
    /// It is at least the size of the newest snapshot, so that snapshots never write more than the log does.
    private func logThreshold(_ rank: Int) -> Int {
        // A manifest (a snapshot that refers to value files) takes more time per byte to write than the log. So let the
        // log grow to up to twice the bytes written for the last one, but only up to an eighth of the data size.
        let bytes = max(minimumLogBytes, newestBytes, min(2 * newestBytes, contentBytes / 8))
        return max(bytes + bytes / 8 * rank, retryLogBytes)
    }

    /// The time spent applying entries after which a snapshot is due.
    ///
    /// This bounds the replay time at the next start, because short commands can be expensive. Writing a snapshot takes
    /// less time than this.
    private func replayThreshold(_ rank: Int) -> Interval {
        let time = 10_000_000_000 + 20 * UInt64(newestBytes)
        return Interval(nanoseconds: time + time / 8 * UInt64(rank))
    }
}

// Writing a snapshot.
extension LocalSnapshots {
    /// Records that a snapshot through the entry `last` has begun.
    /// - Parameter laterLogBytes: The bytes of the entries after `last`.
    mutating func begin(through last: LogEnd, laterLogBytes: Int) {
        assert(last.index >= index, "a snapshot must not be older than the newest one")
        (needsFresh, needsReplacement) = (false, false)
        applyTime = Interval(nanoseconds: 0)
        inProgress = InProgress(
            last: last, logBytes: max(0, logBytes - laterLogBytes), appliedBytes: appliedBytes)
    }

    mutating func partQueued(isLast: Bool) {
        inProgress?.unwrittenParts += 1
        if isLast { inProgress?.hasLastPart = true }
    }

    mutating func partWritten() { inProgress?.unwrittenParts -= 1 }

    /// Gives up the snapshot in progress. The next one is not due until the log has grown.
    mutating func abandon() {
        inProgress = nil
        retryLogBytes = logBytes + minimumLogBytes / 4
    }

    /// Records that a snapshot has become durable.
    /// - Returns: False if it is not the one in progress.
    mutating func finish(_ snapshot: Snapshot) -> Bool {
        guard let finished = inProgress, finished.last == snapshot.last else { return false }
        // A snapshot at the same index as the newest replaces that one's file, so the previous snapshot stays the same.
        let before = newest?.last ?? .zero
        if before != snapshot.last { previous = before }
        if snapshot.isKeptAlone { previous = snapshot.last }
        newest = snapshot
        if finished.logBytes > 0 { intervals.append((before.index, finished.logBytes)) }
        var bytes: Int = intervals.reduce(0) { $0 + $1.bytes }
        while bytes > contentBytes / 16 || intervals.count > 1024 {
            bytes -= intervals.removeFirst().bytes
        }
        (isNewestDamaged, needsReplacement, needsPreviousUntil) = (false, false, nil)
        inProgress = nil
        (retryLogBytes, reclaimAttempt.logBytes) = (0, 0)
        logBytes -= finished.logBytes
        appliedBytes -= finished.appliedBytes
        assert(logBytes >= 0 && appliedBytes >= 0, "a snapshot must not cover more than the log")
        return true
    }

    /// Records that the snapshot at an index is corrupt, and requests a replacement if it is the newest.
    mutating func markDamaged(at index: LogIndex) {
        guard index == self.index else { return }
        isNewestDamaged = true
        needsReplacement = true
    }
}

// Compacting the log.
extension LocalSnapshots {
    /// Returns the index through which to compact the log after a snapshot.
    ///
    /// Compaction waits for a lagging follower for a few snapshots. Otherwise a follower that has just installed one
    /// could immediately need another. If the snapshot is a manifest, a log of up to a 16th of the data size is always
    /// kept, so that returning members can catch up from it.
    /// - Parameter slowestFollower: The lowest match index of the followers that are catching up; nil if there is none.
    mutating func compactionIndex(slowestFollower: LogIndex?) -> LogIndex {
        let needless: LogIndex = min(previous.index, intervals.first?.start ?? previous.index)
        guard let slowestFollower, slowestFollower < needless,
            deferredCompactions < Self.maximumDeferredCompactions
                + contentBytes / max(1, logThreshold(0))
        else {
            deferredCompactions = 0
            return needless
        }
        deferredCompactions += 1
        return slowestFollower
    }

    /// The newest snapshot, if it may become the only one: deleting the previous snapshot and the log before the newest
    /// could free space, and no repair needs them. Otherwise nil.
    var candidateToKeepAlone: Snapshot? {
        guard let newest, previous < newest.last || !intervals.isEmpty, !isNewestDamaged,
            needsPreviousUntil == nil
        else {
            return nil
        }
        return newest
    }

    /// Keeps the previous snapshot while a damaged value of the newest one is repaired.
    mutating func keepPrevious(beside snapshot: Snapshot, at now: MonotonicTime) {
        if newest == snapshot { needsPreviousUntil = now + .seconds(10) }
    }

    /// Stops keeping the previous snapshot for a repair once its time is up, so that the newest
    /// one's values are checked again.
    mutating func reconsiderPrevious(at now: MonotonicTime) {
        if let until = needsPreviousUntil, now >= until { needsPreviousUntil = nil }
    }

    /// Records that all snapshots before a verified one have been deleted.
    /// - Returns: Whether it is still the newest, so that the log that it covers can be deleted too.
    mutating func keptAlone(_ snapshot: Snapshot) -> Bool {
        guard newest == snapshot else { return false }
        (previous, intervals) = (snapshot.last, [])
        return true
    }
}
