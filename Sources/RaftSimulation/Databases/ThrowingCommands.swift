// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// The committed commands at which databases throw, and the checks of what the members conclude from that.
final class ThrowingCommands: GroupPart {
    enum Cause: Equatable {
        /// The command is at fault, and throws on every member until the group skips it.
        case command
        /// The command throws on one member, with an error that does not say whose fault it is.
        case member(MemberID)
        /// Every member throws a `RaftError` at this command three times, as when all disks fill together.
        case allMembers
    }

    private struct Bug {
        let position: CommandPosition
        let cause: Cause
        /// The members that have thrown, once for each error.
        var throwers: [MemberID] = []
        var isFixed: Bool = false
    }

    /// The cause that the next suitable committed command gets.
    var planned: Cause?
    private var bugs: [Bug] = []
    private unowned let databases: DatabaseGroup

    init(_ databases: DatabaseGroup) {
        self.databases = databases
        super.init(databases.group)
    }

    func cause(at position: CommandPosition) -> Cause? {
        bugs.first { $0.position == position }?.cause
    }

    /// Checks a decision to skip a command, or chooses a command that throws. Call it before the reference machine
    /// applies the entry.
    func committed(_ entry: LogEntry) {
        if let position = entry.skippedCommand {
            databases.reach(.commandSkipped)
            guard cause(at: position) != .command else { return }
            return fail(
                "only a command that throws on every member by its own fault is skipped",
                found: "the group skips \(position)", expected: "no such decision")
        }
        guard let cause = planned, entry.kind == .commands,
            let records = try? CommandRecord.all(in: entry)
        else { return }
        // The checkers of sessions and idempotency tokens cannot model a skipped command.
        let offsets: [Int] = records.indices.filter {
            records[$0].command != nil && records[$0].stamp == nil && records[$0].named == nil
        }
        guard let offset = databases.random.pick(offsets) else { return }
        let position: CommandPosition = CommandPosition(index: entry.index, offset: UInt32(offset))
        planned = nil
        bugs.append(Bug(position: position, cause: cause))
        if cause == .command { docket.skipped.append(position) }
    }

    /// Returns the error that a member's database throws at a command, if any.
    func error(at position: CommandPosition, on member: MemberID) -> (any Error)? {
        guard let place = bugs.firstIndex(where: { $0.position == position && !$0.isFixed }) else {
            return nil
        }
        switch bugs[place].cause {
        case .command: return DatabaseSite.PlainError()
        case .member(let id):
            guard id == member else { return nil }
            databases.reach(.commandThrewOnOneMember)
            return DatabaseSite.PlainError()
        case .allMembers:
            guard bugs[place].throwers.count(where: { $0 == member }) < 3 else { return nil }
            bugs[place].throwers.append(member)
            databases.reach(.allMembersThrew)
            return RaftError(.inputOutput, "the database has reached its size limit")
        }
    }

    /// Ends the error that a command throws on one member.
    func fix(_ position: CommandPosition) {
        for place in bugs.indices where bugs[place].position == position {
            bugs[place].isFixed = true
        }
    }
}
