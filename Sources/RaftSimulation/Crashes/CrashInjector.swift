// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Crashes members at ``CrashingCommands``, and simulates their crash recorders, their supervisor and their operator.
final class CrashInjector {
    /// The simulated contents of one member's crash file, and of the recorder that tracks which command it is applying.
    private struct Record {
        var history: CrashHistory = CrashHistory(isNewMember: true)
        var run: RunEnd = RunEnd()
        /// What the crash file holds if the process gets `SIGKILL` and so cannot update it: a copy of `run` from when
        /// the member first became ready. Nil until then.
        var mapped: RunEnd?
        /// The commands that the member skips in the entry that it is applying.
        var skipping: [UInt32] = []
        /// True if the member's process is killed at the end of the current event-loop iteration.
        var isDying: Bool = false
        /// How often the simulated operator has found this incarnation halted at a crashing command.
        var visits: Int = 0
    }

    static let visitInterval: Interval = .milliseconds(400)

    private(set) var marks: [Int] = CrashMark.allCases.map { _ in 0 }
    private unowned let group: SimulatedGroup
    private var commands: CrashingCommands
    private var records: [Record]
    private var random: SplitMix64

    init(_ group: SimulatedGroup, random: SplitMix64) {
        (self.group, self.random) = (group, random)
        records = group.members.map { _ in Record() }
        commands = CrashingCommands(
            group.profile, start: group.scheduler.start, random: random.split("bugs"),
            docket: group.docket)
    }

    private func mark(_ mark: CrashMark) { marks[mark.rawValue] += 1 }

    // MARK: Runs

    func start(_ member: SimulatedMember) {
        let history: CrashHistory = records[member.position].history
        records[member.position] = Record(history: history)
        records[member.position].run.horizon = history.horizon
        member.process.crashes = history
    }

    /// Adds how this incarnation ended to the member's crash history. Call it while the member still has its process.
    func end(_ member: SimulatedMember) {
        let record: Record = records[member.position]
        var run: RunEnd = record.run
        if case .ended = member.process.phase { run.kind = .stopped }
        if run.kind == .killed { run = record.mapped ?? run }
        records[member.position].history.record(run)
        records[member.position].isDying = false
    }

    func began(_ member: SimulatedMember, at index: LogIndex) {
        records[member.position].run.position = nil
        records[member.position].run.applied = max(records[member.position].run.applied, index)
    }

    func finishIteration(of member: SimulatedMember) {
        let record: Record = records[member.position]
        if record.isDying {
            group.supervisor.takeDown(
                member, .kill, for: .milliseconds(1 + random.next(below: 200)))
        } else if record.mapped == nil, record.run.position == nil, member.process.isReady {
            records[member.position].mapped = record.run
        }
    }

    func perform(_ outputs: [ContainmentOutput], of member: SimulatedMember) {
        for output in outputs {
            switch output {
            case .horizon(let index): records[member.position].run.horizon = index
            case .event(let event): if let point = CrashMark(event) { mark(point) }
            case .skipEnded, .held: break
            }
        }
    }

    // MARK: Entries

    /// Checks a committed decision to skip a command, or may make a command of the entry crash members. Call it before
    /// the reference state machine applies the entry.
    func committed(_ entry: LogEntry) {
        let members: [MemberID] = group.checks.memberships.members
        if let command = entry.skippedCommand {
            let wasRequested: Bool = commands.decided(toSkip: command, among: members)
            mark(wasRequested ? .skippedByOperator : .skippedByItself)
        } else if !group.world.isSettling {
            commands.plant(in: entry, among: members, group.machines.inspector, at: group.now)
        }
    }

    /// Whether a member survives applying the next part of an entry. If a command crashes it, this records the crash.
    func survives(_ entry: LogEntry, _ member: SimulatedMember) -> Bool {
        var record: Record = records[member.position]
        guard !record.isDying, record.run.position == nil else { return !record.isDying }
        defer { records[member.position] = record }
        if let command = entry.skippedCommand,
            !group.machines.skipped(on: member.position).contains(command)
        {
            group.fail(
                "a member that has executed a skipped command rebuilds its state",
                found: "\(member.id) applies the decision about \(command)", expected: "a rebuild")
        }
        record.skipping = member.replica?.precautions(for: entry.index)?.skipped ?? []
        // Record the position of the command being applied even if it has no simulated bug, because another fault can
        // kill the member in the middle of it.
        let first: UInt32? = (0..<entry.commandCount).first { !record.skipping.contains($0) }
        record.run.position = CommandPosition(index: entry.index, offset: first ?? .max)
        guard let bug = commands.strike(member.id, in: entry.index, skipping: record.skipping)
        else { return true }
        if record.history.suspects.contains(where: {
            $0.position == bug.position && $0.isAvoided
        }) {
            group.fail(
                "a member that has died twice at a command does not apply it",
                found: "\(member.id) applies \(bug.position)", expected: "a halt")
        }
        mark(.diedAtCommand)
        (record.run.kind, record.run.position, record.isDying) = (bug.death, bug.position, true)
        return false
    }

    func applied(_ entry: LogEntry, on member: SimulatedMember) {
        began(member, at: entry.index)
        let skipping: [UInt32] = records[member.position].skipping
        for bug in commands.completed(entry.index, on: member.id, skipping: skipping) {
            if bug.isInert { group.machines.forgetSkip(of: bug.position, on: member.position) }
            guard !bug.isFixed, bug.completedBy.isEmpty, !group.world.isSettling else { continue }
            if bug.harmlessRuns > 0 {
                // This bug spares the command's first execution. Restart the one member that has executed the command,
                // so that it then crashes at it like the other members.
                records[member.position].isDying = true
                records[member.position].run.kind = random.pick([.killed, .idle]) ?? .killed
            } else if random.below(2) == 0 {
                // Pause the member that has survived the crashing command, so that the simulated operator must decide
                // whether to skip the command while that member is unreachable.
                member.host.pausedUntil = group.now + .seconds(4)
                group.world.network.pause(member.position, until: member.host.pausedUntil)
            }
        }
    }

    // MARK: The operator

    func visit() {
        for (index, bug) in commands.bugs.enumerated() where group.world.isSettling {
            if !bug.isInert || bug.isSkipped || !bug.completedBy.isEmpty {
                commands.bugs[index].isFixed = true
            }
        }
        for member in group.members where member.isServing && member.breakage == nil {
            guard member.host.pausedUntil <= group.now, let halt = member.replica?.halt else {
                continue
            }
            records[member.position].visits += 1
            attend(to: halt, of: member)
        }
    }

    private func attend(to halt: Halt, of member: SimulatedMember) {
        let index: Int? = commands.bugs.firstIndex { $0.position == halt.position }
        let isOverdue: Bool = records[member.position].visits > 2
        switch halt.resolution {
        case .needsOperator:
            guard isOverdue else { return }
            guard let index, commands.bugs[index].isInert, random.below(8) > 0 else { break }
            commands.bugs[index].wasRequested = true
            try? member.process.skipCommand(at: halt.position, at: member.moment(group.now))
            if !group.world.isSettling, random.below(4) == 0 {
                // Isolate the member, so that the operator gets no outcome of the request to skip the command.
                group.faults.strike(
                    .partition(.isolate(.member(member.id)), lasting: .seconds(4)), for: group)
            }
            return group.loops.plan(member, after: Interval(nanoseconds: 0))
        case .cannotSkip: guard isOverdue else { return }
        case .noLeader, .waiting, .retrying, .installingSnapshot, .skipping:
            // In these states the member resumes by itself after halting at a crashing command. Sometimes the simulated
            // operator restarts it anyway, to test a badly timed intervention.
            guard !group.world.isSettling, random.below(8) == 0 else { return }
        }
        if let index, random.below(3) > 0 { commands.bugs[index].isFixed = true }
        group.supervisor.takeDown(member, .stop, for: .milliseconds(1 + random.next(below: 20)))
    }
}
