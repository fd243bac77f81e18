// SPDX-License-Identifier: Apache-2.0

/// How one run of a member ended, from its start to its stop or crash.
package struct RunEnd: Sendable, Equatable {
    /// The ways in which a member's run, from one start to its stop or crash, can end. The raw values are stored on
    /// disk, and equal those of `CrashNote.Reason`.
    package enum Kind: UInt64, Sendable {
        /// The member died by `SIGKILL` or a power cut, so no signal handler could record where it was. The position
        /// and applied index in the crash file are out of date, unless the member was still catching up after its
        /// start: only then does it keep the file current.
        case killed = 0
        case stopped = 1
        case trapped = 2
        case outOfMemory = 3
        /// The process crashed while this member was not applying an entry, so none of its commands is blamed.
        case idle = 4
        /// Another thread crashed the process while this member was applying an entry.
        case interrupted = 5
    }

    package var kind: Kind = .killed
    /// The command that the member was applying when it stopped or crashed. `CommandPosition(endOf:)` stands for an
    /// entry's work outside its commands.
    package var position: CommandPosition?
    /// An upper bound on the entries that earlier runs have applied (``CrashHistory/horizon``), not counting this run.
    package var horizon: LogIndex?
    /// The highest log index that the member applied between its start and its stop or crash.
    package var applied: LogIndex = .zero

    package init() {}

    /// True if ``applied`` is exact: the member certainly applied no later entry before it stopped or crashed.
    var isExact: Bool { kind != .killed && kind != .interrupted }

    /// The position of the command that may have caused the member to crash, if any.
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
        /// True if the member crashed at this command even though it did not execute it, but only read its name or
        /// skipped it. The member then does neither again.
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

    /// Updates the crash history with how the member's previous run ended: by a clean stop, a crash or a kill.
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

    /// Allows a retry of the crashing commands, because the next run has another executable, which may not have the
    /// bug.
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

    /// True if the member has never trapped at this command, and was only killed there twice (by a signal, a power cut
    /// or lack of memory). That can happen to any long command by chance.
    var mayBeInnocent: Bool { traps == 0 && kills == 2 }

    fileprivate mutating func allowRetry() {
        if halts { (mayRetry, isUntouchable) = (true, false) }
    }

    fileprivate mutating func outlive(_ end: RunEnd) {
        if end.applied >= position.index || !end.isExact && !isAvoided { neverCompleted = false }
        // Restarting a halted member allows it to retry the crashing command. But a kill counts as a restart only while
        // the command has at most three kills on record. Without that bound, two groups in one process could keep
        // killing the process with their retries, and each kill would allow the other group another retry.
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
