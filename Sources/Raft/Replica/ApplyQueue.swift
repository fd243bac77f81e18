// SPDX-License-Identifier: Apache-2.0

/// Hands out committed entries in order, and tracks how far the state machine has applied them.
struct ApplyQueue: Sendable {
    /// Why the next committed entry cannot be handed out.
    enum Obstacle {
        /// The entry is only on disk. The caller must start a read, and report it with ``finishRead(from:_:commit:)``.
        case evicted(LogIndex)
        /// The entry is at the limit of the ``ApplyGate``.
        case held(LogEntry)
    }

    /// The last entry that was reported as applied. It is never after `dispatched`.
    private(set) var applied: LogIndex
    /// The time of the entry at ``applied``.
    private(set) var appliedTime: ClusterTime
    /// The state machine's next timer, as of ``applied``.
    private(set) var machineDeadline: ClusterTime?
    /// True while reads and new snapshots wait for the state machine, see ``Replica/holdReads()``.
    var holdsReads: Bool = false
    /// True while a blocking state machine is so far behind that the leader accepts no commands.
    var isBackedUp: Bool = false
    /// True once an entry that installs a standby's copy has been handed out. The later entries are for the new state.
    var awaitsCopy: Bool = false
    /// The last entry that was handed out.
    private(set) var dispatched: LogIndex
    /// The entries after `dispatched` that were read from disk.
    private(set) var readBack: Queue<LogEntry> = Queue()
    private var isReadingBack: Bool = false
    /// The index that must be applied for the member to count as caught up; nil until it follows a leader.
    private var goal: LogIndex?

    init(_ recovered: RecoveredLog) {
        let origin: Origin = recovered.origin
        dispatched = origin.last.index
        applied = origin.last.index
        appliedTime = origin.time
        machineDeadline = recovered.state?.restored.deadline
    }

    /// True while an entry is handed out and not yet applied.
    var hasDispatched: Bool { applied < dispatched }

    /// The latest cluster time at which no timer of the state machine is due.
    ///
    /// A read at a later time must wait for a tick. Otherwise it would see data that the leader considers expired. If
    /// that data were hidden without a log entry, it could reappear under another leader.
    var settledTime: ClusterTime {
        guard let deadline = machineDeadline else { return ClusterTime(milliseconds: .max) }
        // A client may have chosen a deadline that is arbitrarily far in the past.
        guard deadline > appliedTime else { return appliedTime }
        return ClusterTime(milliseconds: deadline.milliseconds - 1)
    }

    /// Whether an entry up to `limit` can be handed out, or needs a read that has not started.
    @inline(__always)
    func hasEntries(through limit: LogIndex) -> Bool {
        dispatched < limit && !awaitsCopy && (!readBack.isEmpty || !isReadingBack)
    }

    /// Hands out about `maximumBytes` of committed entries, all of them before `gate`.
    @inline(__always)
    mutating func take(
        from window: LogWindow, commit: LogIndex, gate: LogIndex, maximumBytes: Int
    ) -> (entries: [LogEntry], obstacle: Obstacle?) {
        var taken: [LogEntry] = []
        var byteCount: Int = 0
        while byteCount < maximumBytes, dispatched < min(commit, gate), !awaitsCopy {
            guard let entry = readBack.first ?? window.entry(at: dispatched.next) else {
                if isReadingBack { break }
                isReadingBack = true
                return (taken, .evicted(dispatched.next))
            }
            guard entry.index != gate else { return (taken, .held(entry)) }
            _ = readBack.popFirst()
            dispatched = entry.index
            byteCount += entry.bytes.count
            taken.append(entry)
            if entry.standbyAction == .install { awaitsCopy = true }
        }
        return (taken, nil)
    }

    /// Queues the committed entries of a read from disk, if they are still the next ones.
    mutating func finishRead(from first: LogIndex, _ entries: [LogEntry], commit: LogIndex) {
        isReadingBack = false
        guard first == dispatched.next + readBack.count else { return }
        readBack.append(contentsOf: entries.filter { $0.index <= commit })
    }

    /// Records that the next entry was applied.
    mutating func finish(_ entry: LogEntry, machineDeadline: ClusterTime?) {
        precondition(entry.index == applied.next, "applied \(entry.index) after \(applied)")
        applied = entry.index
        holdsReads = false
        appliedTime = entry.time
        self.machineDeadline = machineDeadline
    }

    /// Whether the commit index that was passed to the first call has been applied.
    mutating func catchesUp(with commit: LogIndex) -> Bool {
        let goal: LogIndex = goal ?? commit
        self.goal = goal
        return applied >= goal
    }
}
