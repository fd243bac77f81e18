// SPDX-License-Identifier: Apache-2.0

/// Hands out committed entries in order, and tracks how far the state machine has applied them.
struct ApplyQueue: Sendable {
    /// Why the next committed entry cannot be passed to the state machine.
    enum Obstacle {
        /// The entry is only on disk. The caller must start a read, and report it with ``finishRead(from:_:commit:)``.
        case evicted(LogIndex)
        /// The ``ApplyGate`` holds the entry back, because a command in it crashes members or may have to be skipped.
        case held(LogEntry)
    }

    /// The last entry that the state machine has applied. It is never after `dispatched`.
    private(set) var applied: LogIndex
    /// The cluster timestamp of the last applied entry.
    private(set) var appliedTime: ClusterTime
    /// The state machine's next timer, as of ``applied``.
    private(set) var machineDeadline: ClusterTime?
    /// True while reads and new snapshots must wait, because an entry is partly applied or the state machine is being
    /// read in parts. See ``Replica/holdReads()``.
    var holdsReads: Bool = false
    /// True while a blocking state machine is so far behind that the leader accepts no commands.
    var isBackedUp: Bool = false
    /// True once the state machine has been handed the entry that replaces a standby's state with a snapshot of its
    /// source cluster. Later entries must wait until that state is loaded.
    var awaitsCopy: Bool = false
    /// The last entry that was handed to the state machine to be applied.
    private(set) var dispatched: LogIndex
    /// The committed entries that were read back from disk and are the next to be applied.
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

    /// True while an entry has been handed to the state machine and is not applied yet.
    var hasDispatched: Bool { applied < dispatched }

    /// The latest cluster time at which no timer of the state machine is due.
    ///
    /// A read at a later time must wait for a tick. Otherwise it would see data that the leader considers expired. If
    /// that data were hidden without a log entry, it could reappear under another leader.
    var settledTime: ClusterTime {
        guard let deadline = machineDeadline else { return ClusterTime(milliseconds: .max) }
        // The next timer may be overdue already, because a client can choose a deadline arbitrarily far in the past.
        // The state has reached the last applied entry's time nonetheless.
        guard deadline > appliedTime else { return appliedTime }
        return ClusterTime(milliseconds: deadline.milliseconds - 1)
    }

    /// Whether an entry up to `limit` is ready to be applied, or needs a disk read that has not started.
    @inline(__always)
    func hasEntries(through limit: LogIndex) -> Bool {
        dispatched < limit && !awaitsCopy && (!readBack.isEmpty || !isReadingBack)
    }

    /// Takes about `maximumBytes` of committed entries to be applied.
    /// - Parameter gate: The first entry that is held back because of a crashing command. Only earlier ones are taken.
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
            assert(entry.index == dispatched.next, "entries must be dispatched in order")
            dispatched = entry.index
            byteCount += entry.bytes.count
            taken.append(entry)
            if entry.standbyAction == .install { awaitsCopy = true }
        }
        return (taken, nil)
    }

    /// Queues the committed entries that were read back from disk, if they are still the next ones to apply.
    mutating func finishRead(from first: LogIndex, _ entries: [LogEntry], commit: LogIndex) {
        isReadingBack = false
        guard first == dispatched.next + readBack.count else { return }
        readBack.append(contentsOf: entries.filter { $0.index <= commit })
        assert(
            readBack.isEmpty || readBack.last?.index == dispatched + readBack.count,
            "entries from disk must continue the dispatched ones without a gap")
    }

    /// Records that the next entry was applied.
    mutating func finish(_ entry: LogEntry, machineDeadline: ClusterTime?) {
        precondition(entry.index == applied.next, "applied \(entry.index) after \(applied)")
        assert(entry.index <= dispatched, "an entry must be dispatched before it is applied")
        applied = entry.index
        holdsReads = false
        appliedTime = entry.time
        self.machineDeadline = machineDeadline
    }

    /// Whether the member has caught up: it has applied the commit index that was passed to the
    /// first call of this method.
    mutating func catchesUp(with commit: LogIndex) -> Bool {
        let goal: LogIndex = goal ?? commit
        self.goal = goal
        return applied >= goal
    }
}
