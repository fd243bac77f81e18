// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// The committed commands that crash members, and the checks of what the members do about them.
struct CrashingCommands {
    /// A simulated bug that makes one committed command crash the members that apply it.
    struct Bug {
        let position: CommandPosition
        /// How a member's process ends when it hits the bug: by a trap, a kill or a lack of memory.
        let death: RunEnd.Kind
        /// True if executing the command has the same result as skipping it, so that the reference state machine is
        /// right either way. The simulated operator skips no other command.
        let isInert: Bool
        let immune: [MemberID]
        /// How many executions of the command succeed before it crashes any member, as before a bad upgrade.
        var harmlessRuns: Int
        /// True once the operator has installed a corrected program.
        var isFixed: Bool = false
        var wasRequested: Bool = false
        var isSkipped: Bool = false
        /// The members that have crashed at this command, once for each crash.
        var deaths: [MemberID] = []
        /// The members that have applied the command's entry without skipping the command.
        var completedBy: [MemberID] = []
    }

    /// The simulated bugs so far, in the log order of their commands.
    var bugs: [Bug] = []
    private var random: SplitMix64
    private var remaining: Int
    private var nextTime: MonotonicTime
    private let spacing: UInt64
    private let docket: Docket

    init(_ profile: SimulationProfile, start: MonotonicTime, random: SplitMix64, docket: Docket) {
        (self.random, self.docket, remaining) = (random, docket, profile.crashingCommands)
        spacing = max(1, profile.duration.nanoseconds / UInt64(max(1, remaining)))
        nextTime = start + Interval(nanoseconds: self.random.next(below: spacing))
    }

    /// Makes some commands of a newly committed entry crash members, if the next simulated bug is due.
    mutating func plant(
        in entry: LogEntry, among members: [MemberID], _ inspector: CommandInspector,
        at now: MonotonicTime
    ) {
        guard remaining > 0, now >= nextTime, let records = try? CommandRecord.all(in: entry)
        else { return }
        for (offset, record) in records.enumerated() where remaining > 0 && now >= nextTime {
            guard random.below(2) == 0, let command = record.command else { continue }
            var position: CommandPosition = CommandPosition(
                index: entry.index, offset: UInt32(offset))
            // Commands with a session or an idempotency token must not be skipped, because their
            // checkers cannot model that.
            let maySkip: Bool =
                record.stamp == nil && record.named == nil
                && inspector.label(command, position)?.isSkippable == true
            guard maySkip || random.below(16) == 0 else { continue }
            let isInert: Bool = maySkip && random.below(4) > 0
            let isOutside: Bool = !isInert && offset == records.count - 1 && random.below(4) == 0
            if isOutside { position = CommandPosition(endOf: entry.index) }
            bugs.append(draw(at: position, isInert: isInert, among: members))
            if isInert { docket.skipped.append(position) }
            remaining -= 1
            // One time in three, do not delay the next simulated bug. That models a retrying client, which sends
            // several crashing commands in a row.
            if random.below(3) > 0 {
                nextTime = now + Interval(nanoseconds: random.next(below: 2 * spacing))
            }
        }
    }

    private mutating func draw(
        at position: CommandPosition, isInert: Bool, among members: [MemberID]
    ) -> Bug {
        let kind: Int = random.below(isInert ? 7 : 4)
        let survivor: MemberID? = random.pick(members)
        return Bug(
            position: position,
            death: kind != 2 ? .trapped : random.below(2) == 0 ? .killed : .outOfMemory,
            isInert: isInert,
            immune: kind > 1 ? [] : members.filter { $0 == survivor || random.below(3) == 0 },
            harmlessRuns: kind == 3 ? 1 : 0)
    }

    /// Returns the simulated bug that crashes a member when it applies an entry, and records the crash; nil if the
    /// member survives.
    mutating func strike(_ member: MemberID, in entry: LogIndex, skipping: [UInt32]) -> Bug? {
        for index in executed(in: entry, skipping: skipping) {
            let bug: Bug = bugs[index]
            guard !bug.isFixed, bug.harmlessRuns == 0, !bug.immune.contains(member) else {
                continue
            }
            bugs[index].deaths.append(member)
            return bug
        }
        return nil
    }

    /// Notes that a member has applied an entry.
    /// - Returns: The bugs whose commands the member has executed, as they were before this call.
    mutating func completed(_ entry: LogIndex, on member: MemberID, skipping: [UInt32]) -> [Bug] {
        executed(in: entry, skipping: skipping).map { index in
            let bug: Bug = bugs[index]
            bugs[index].harmlessRuns = 0
            bugs[index].completedBy.append(member)
            if bug.isSkipped, !bug.wasRequested { requireNeverCompleted(bugs[index]) }
            return bug
        }
    }

    /// Checks that a newly committed decision to skip a crashing command is justified.
    /// - Returns: Whether an operator had asked for it.
    mutating func decided(toSkip position: CommandPosition, among members: [MemberID]) -> Bool {
        guard let index = bugs.firstIndex(where: { $0.position == position }), bugs[index].isInert,
            !bugs[index].isSkipped
        else {
            docket.note(
                "a command is skipped only once, and only with proof or by an operator",
                found: "the group skips \(position)", expected: "no such decision")
            return false
        }
        bugs[index].isSkipped = true
        let bug: Bug = bugs[index]
        guard !bug.wasRequested else { return true }
        requireNeverCompleted(bug)
        if bug.death != .trapped || !members.allSatisfy(bug.deaths.contains) {
            docket.note(
                "a group skips by itself only a command at which every member has trapped",
                found: "\(position) ended \(bug.deaths) as \(bug.death)",
                expected: "traps on \(members)")
        }
        return false
    }

    private func requireNeverCompleted(_ bug: Bug) {
        guard !bug.completedBy.isEmpty else { return }
        docket.note(
            "a command that a group skips by itself never completes",
            found: "\(bug.completedBy) completed \(bug.position)", expected: "no member")
    }

    private func executed(in entry: LogIndex, skipping: [UInt32]) -> [Int] {
        bugs.indices.filter {
            bugs[$0].position.index == entry && !skipping.contains(bugs[$0].position.offset)
        }
    }
}
