// SPDX-License-Identifier: Apache-2.0

/// Decides how far a member may apply its log, given the commands at which it has crashed and the decisions to skip
/// them.
struct ApplyGate: Sendable {
    var decisions: SkipDecisions
    /// The suspects after the applied index.
    private(set) var suspects: [CrashHistory.Suspect]
    /// The commands that the state has skipped, until it applies their decisions.
    private(set) var skipped: [CommandPosition]
    private(set) var skipCount: Int = 0
    /// The first entry that must not be applied; nil if there is none.
    private(set) var barrier: LogIndex?
    /// The entry at ``barrier``, once it is the next to be applied.
    var heldEntry: LogEntry?
    /// The suspect that closes the gate, if any.
    private(set) var blocker: CrashHistory.Suspect?
    /// The suspects that this run tries again.
    private var retried: [CommandPosition] = []

    init(decisions: SkipDecisions, suspects: [CrashHistory.Suspect], skipped: [CommandPosition]) {
        self.decisions = decisions
        self.suspects = suspects
        self.skipped = skipped
    }

    /// True if nothing blocks applying, and there are no suspects or pending decisions.
    var isIdle: Bool { barrier == nil && decisions.all.isEmpty && suspects.isEmpty }

    /// The last entry to fetch for applying.
    var limit: LogIndex {
        guard let barrier else { return LogIndex(.max) }
        return heldEntry == nil ? barrier : barrier.previous
    }

    /// Moves the barrier.
    /// - Parameter settled: The last entry that is committed and on this member's disk. Only decisions up to there
    ///   open the gate, so that a crash at a later command cannot bring an earlier one back.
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

    /// Whether the log holds a decision about an entry that is not in effect yet.
    func isDeciding(_ entry: LogIndex, settled: LogIndex) -> Bool {
        decisions.all.contains { $0.command.index == entry && $0.index > settled }
    }

    /// Records a command that was skipped after its entry had begun.
    mutating func noteSkipped(_ command: CommandPosition) { skipped.append(command) }

    mutating func retry(_ position: CommandPosition) { retried.append(position) }

    /// How to apply the next entry; nil if it is an ordinary one. Call it once, just before applying.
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
