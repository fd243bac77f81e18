// SPDX-License-Identifier: Apache-2.0

/// How one run of a member ended, from its start to its stop or crash.
package struct RunEnd: Sendable, Equatable {
    /// The raw values are stored. They equal those of `CrashNote.Reason`.
    package enum Kind: UInt64, Sendable {
        /// `SIGKILL` or a power cut. The other fields are out of date unless the member was still catching up.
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
    /// What was being applied. `CommandPosition(endOf:)` stands for an entry's work outside its commands.
    package var position: CommandPosition?
    /// The member's ``CrashHistory/horizon``, not counting what this run applied.
    package var horizon: LogIndex?
    /// The highest index that the run's state reached.
    package var applied: LogIndex = .zero

    package init() {}

    /// True if the run certainly applied nothing after ``applied``.
    var isExact: Bool { kind != .killed && kind != .interrupted }

    /// The position that may have caused the run to end, if any.
    var culprit: CommandPosition? {
        switch kind {
        case .killed, .trapped, .outOfMemory: position
        case .stopped, .idle, .interrupted: nil
        }
    }
}

/// What a starting member knows about the commands at which its earlier runs crashed.
package struct CrashHistory: Sendable, Equatable {
    /// A position at which the member has crashed or was killed.
    package struct Suspect: Sendable, Equatable {
        package let position: CommandPosition
        var traps: UInt32 = 0
        /// Deaths by a signal from outside, a power cut, or lack of memory.
        var kills: UInt32 = 0
        /// True if no run of this member, and no removed member that it served, has completed the entry.
        package var neverCompleted: Bool
        /// True if the member was restarted while it was halted. It then tries the command once more.
        package var mayRetry: Bool = false
        /// True if the member trapped even when it only labeled or skipped the command. It then does neither again.
        var isUntouchable: Bool = false

        package var halts: Bool { traps + kills >= 2 }
    }

    /// The suspects, with the most recent last.
    package internal(set) var suspects: [Suspect] = []
    /// No later entry was completed by an earlier run, or by a removed member that this one served; nil if unknown.
    package internal(set) var horizon: LogIndex?

    static let maximumSuspects: Int = 8

    /// - Parameter isNewMember: Whether the member has never applied an entry.
    package init(isNewMember: Bool) { horizon = isNewMember ? .zero : nil }

    /// Adds the end of the run that began with this history.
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

    /// Notes that the next run has another executable, which may not have the bug.
    mutating func recordNewProgram() {
        for index in suspects.indices { suspects[index].allowRetry() }
    }

    /// Adds runs that left no record, such as those of an older release.
    package mutating func recordUnknownRuns() {
        horizon = nil
        for index in suspects.indices { suspects[index].neverCompleted = false }
    }
}

extension CrashHistory.Suspect {
    /// True if a run that starts with this value does not execute the command.
    package var isAvoided: Bool { halts && !mayRetry && !mayBeInnocent }

    /// True if the only evidence against the command is two kills, which can hit any long command by chance.
    var mayBeInnocent: Bool { traps == 0 && kills == 2 }

    fileprivate mutating func allowRetry() {
        if halts { (mayRetry, isUntouchable) = (true, false) }
    }

    fileprivate mutating func outlive(_ end: RunEnd) {
        if end.applied >= position.index || !end.isExact && !isAvoided { neverCompleted = false }
        // Without a bound, two groups in one process could keep killing it, and so keep restarting each other.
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
