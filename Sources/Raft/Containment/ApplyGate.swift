// SPDX-License-Identifier: Apache-2.0

/// Decides how far a member may apply its log, given the commands at which it has crashed and the decisions to skip
/// them.
struct ApplyGate: Sendable {
    var decisions: SkipDecisions
    /// The commands after the applied index at which this member has crashed or was killed.
    private(set) var suspects: [CrashHistory.Suspect]
    /// The commands that this member has skipped because the group decided so. Each stays listed until the member
    /// applies the later log entry that holds the decision.
    private(set) var skipped: [CommandPosition]
    private(set) var skipCount: Int = 0
    /// The first entry that must not be applied; nil if there is none.
    private(set) var barrier: LogIndex?
    /// The log entry at ``barrier``, which must not be applied; nil until applying has reached it.
    var heldEntry: LogEntry?
    /// The first command at which this member has crashed repeatedly and that keeps it from applying further, if any.
    private(set) var blocker: CrashHistory.Suspect?
    /// The commands at which earlier runs crashed, and that this run tries again.
    private var retried: [CommandPosition] = []

    init(decisions: SkipDecisions, suspects: [CrashHistory.Suspect], skipped: [CommandPosition]) {
        self.decisions = decisions
        self.suspects = suspects
        self.skipped = skipped
    }

    /// True if nothing blocks applying, no unapplied command has crashed the member, and no skip decision is pending.
    var isIdle: Bool { barrier == nil && decisions.all.isEmpty && suspects.isEmpty }

    /// The last entry to fetch for applying. It is bounded only while a crashing command or a skip
    /// decision blocks the log.
    var limit: LogIndex {
        guard let barrier else { return LogIndex(.max) }
        return heldEntry == nil ? barrier : barrier.previous
    }

    /// Recomputes the first entry that must not be applied, from the recorded crashes and the decisions to skip
    /// commands.
    /// - Parameter settled: The last entry that is committed and on this member's disk. Applying continues past a
    ///   skipped command only once its decision is at or before this entry. Otherwise a crash at a later command could
    ///   lose the decision, and the restarted member would face the earlier command again.
    mutating func update(applied: LogIndex, settled: LogIndex) {
        for decision in decisions.all where decision.index <= applied {
            skipped.removeAll { $0 == decision.command }
        }
        decisions.remove(through: applied)
        suspects.removeAll { $0.position.index <= applied }
        blocker = suspects.filter { suspect in
            let isDecided: Bool = decisions.all.contains {
                $0.command == suspect.position && $0.index <= settled
            }
            return suspect.halts && !retried.contains(suspect.position)
                && (!isDecided || suspect.isUntouchable)
        }.min { $0.position < $1.position }
        var closed: [LogIndex] = decisions.all.filter { $0.index > settled }.map(\.command.index)
            .filter { $0 > applied }
        if let blocker { closed.append(blocker.position.index) }
        if violation(applied: applied) != nil { closed.append(applied.next) }
        barrier = closed.min()
        if heldEntry?.index != barrier { heldEntry = nil }
    }

    /// Returns the first decision, committed or not, to skip a command that this member has already executed.
    func violation(applied: LogIndex) -> SkipDecisions.Decision? {
        decisions.all.first {
            $0.command.index <= applied && $0.index > applied && !skipped.contains($0.command)
        }
    }

    /// Whether the log holds a decision to skip a command of `entry` that is not yet both committed and on disk.
    func isDeciding(_ entry: LogIndex, settled: LogIndex) -> Bool {
        decisions.all.contains { $0.command.index == entry && $0.index > settled }
    }

    /// Records a command that was skipped while its entry was already being applied, because it needs a lost value.
    mutating func noteSkipped(_ command: CommandPosition) { skipped.append(command) }

    mutating func retry(_ position: CommandPosition) { retried.append(position) }

    /// Returns how to apply an entry that has crashed this member or has commands that the group decided to skip: which
    /// commands to skip, and whether to hide the entry from watchers. It returns nil for any other entry.
    ///
    /// It records the commands as skipped, so call it once, just before applying the entry.
    mutating func precautions(for entry: LogIndex, commit: LogIndex) -> Precautions? {
        let offsets: [UInt32] = decisions.offsets(in: entry, decidedThrough: commit)
        skipped += offsets.map { CommandPosition(index: entry, offset: $0) }
        skipCount += offsets.count
        let isSuspect: Bool = suspects.contains { $0.position.index == entry }
        guard isSuspect || !offsets.isEmpty else { return nil }
        var precautions: Precautions = Precautions(skipping: offsets)
        precautions.isUnwatched = suspects.contains {
            $0.position == CommandPosition(endOf: entry) && $0.traps > 0
        }
        return precautions
    }
}
