// SPDX-License-Identifier: Apache-2.0

/// How one run of a member ended, from its start to its stop or crash.
package struct RunEnd: Sendable, Equatable {
    /// The ways in which a run can end. The raw values are stored on disk, and equal those of `CrashNote.Reason`.
    package enum Kind: UInt64, Sendable {
        /// `SIGKILL` or a power cut. The recorded position and applied index are out of date, unless the member was
        /// still catching up.
        case killed = 0
        case stopped = 1
        case trapped = 2
        case outOfMemory = 3
        /// Other code crashed the process while this member was not applying an entry.
        case idle = 4
        /// Another thread crashed the process while this member was applying an entry.
        case interrupted = 5
    }

    package var kind: Kind = .killed
    /// The command that was being applied when the run ended. `CommandPosition(endOf:)` stands for an entry's work
    /// outside its commands.
    package var position: CommandPosition?
    /// An upper bound on the entries that earlier runs have applied (``CrashHistory/horizon``), not counting this run.
    package var horizon: LogIndex?
    /// The highest index that the run's state reached.
    package var applied: LogIndex = .zero

    package init() {}

    /// True if the run certainly applied nothing after ``applied``.
    var isExact: Bool { kind != .killed && kind != .interrupted }

    /// The position of the command that may have crashed this run, if any.
    var culprit: CommandPosition? {
        switch kind {
        case .killed, .trapped, .outOfMemory: position
        case .stopped, .idle, .interrupted: nil
        }
    }
}

/// What a starting member knows about the commands at which its earlier runs crashed.
package struct CrashHistory: Sendable, Equatable {
    /// A command at which the member has crashed or was killed.
    package struct Suspect: Sendable, Equatable {
        package let position: CommandPosition
        var traps: UInt32 = 0
        /// How often the member died at this command by a signal from outside, a power cut, or lack of memory.
        var kills: UInt32 = 0
        /// True if the command's entry was never fully applied by a run of this member, or by a removed member that
        /// this one replicated to.
        package var neverCompleted: Bool
        /// True if the member was restarted while it was halted at this crashing command. It then tries it once more.
        package var mayRetry: Bool = false
        /// True if the member crashed even when it only read the command's name or skipped it. It then
        /// does neither again.
        var isUntouchable: Bool = false

        package var halts: Bool { traps + kills >= 2 }
    }

    /// The commands at which the member has crashed or was killed, with the most recent last.
    package internal(set) var suspects: [Suspect] = []
    /// An upper bound on the entries that were fully applied by an earlier run, or by a removed member that this one
    /// replicated to; nil if unknown.
    package internal(set) var horizon: LogIndex?

    static let maximumSuspects: Int = 8

    /// - Parameter isNewMember: Whether the member has never applied an entry.
    package init(isNewMember: Bool) { horizon = isNewMember ? .zero : nil }

    /// Updates the crash history with the way in which the last run ended.
    package mutating func record(_ end: RunEnd) {
        horizon = end.isExact ? end.horizon.map { max($0, end.applied) } : nil
        let culprit: CommandPosition? = end.culprit
        suspects.removeAll { $0.position.index <= end.applied && $0.position != culprit }
        for index in suspects.indices { suspects[index].outlive(end) }
        guard let culprit else { return }
        let isProven: Bool =
            horizon.map { $0 < culprit.index } == true
            || suspects.contains { $0.position.index == culprit.index && $0.neverCompleted }
        var suspect: Suspect =
            suspects.first { $0.position == culprit }
            ?? Suspect(position: culprit, neverCompleted: isProven)
        suspect.die(byTrap: end.kind == .trapped)
        suspects = suspects.filter { $0.position != culprit }.suffix(Self.maximumSuspects - 1)
        suspects.append(suspect)
    }

    /// Allows a retry of the crashing commands, because the next run has another executable, which may not have the bug.
    mutating func recordNewProgram() {
        for index in suspects.indices { suspects[index].allowRetry() }
    }

    /// Notes that there were runs without a crash record, such as those of an older release. They may
    /// have applied any entry.
    package mutating func recordUnknownRuns() {
        horizon = nil
        for index in suspects.indices { suspects[index].neverCompleted = false }
    }
}

extension CrashHistory.Suspect {
    /// True if the next run does not execute this command, because it has crashed the member repeatedly.
    package var isAvoided: Bool { halts && !mayRetry && !mayBeInnocent }

    /// True if the only evidence against the command is two kills, which can hit any long command by chance.
    var mayBeInnocent: Bool { traps == 0 && kills == 2 }

    fileprivate mutating func allowRetry() {
        if halts { (mayRetry, isUntouchable) = (true, false) }
    }

    fileprivate mutating func outlive(_ end: RunEnd) {
        if end.applied >= position.index || !end.isExact && !isAvoided { neverCompleted = false }
        // A restart allows a retry of the command, but only up to a number of kills. Without that bound, two groups in
        // one process could keep killing the process, and so keep restarting each other.
        let isRestart: Bool =
            end.kind == .stopped || end.kind == .killed && end.position == nil && kills <= 3
        if isRestart { allowRetry() }
    }

    fileprivate mutating func die(byTrap: Bool) {
        if byTrap, isAvoided { isUntouchable = true }
        if byTrap { traps = min(traps + 1, 1 << 16) } else { kills = min(kills + 1, 1 << 16) }
        mayRetry = false
    }
}
