// SPDX-License-Identifier: Apache-2.0

/// The state of a member that has died twice at the same command, and has started without applying it.
///
/// A halted member votes, replicates, and serves its status, stale reads and stale backups. See <doc:CrashingCommands>.
public struct Halt: Hashable, Sendable {
    /// How a member that is halted at a crashing command will get past it, or what it waits for.
    public enum Resolution: Hashable, Sendable {
        /// There is no leader with a majority, so the group cannot decide about the crashing command.
        case noLeader
        /// These members are reachable, but have not reported whether they can apply the crashing command.
        case waiting(for: [MemberID])
        /// The member was restarted, and is about to try the crashing command again.
        case retrying
        /// This other member has applied the crashing command, so the halted member installs its snapshot.
        case installingSnapshot(from: MemberID)
        /// The group is skipping the crashing command.
        case skipping
        /// An operator has to decide whether to skip the crashing command, with ``RaftNode/skipCommand(at:)``.
        case needsOperator(Risks)
        /// The crash is not in a client's command, so it cannot be skipped. Only a corrected program ends the halt.
        case cannotSkip
    }

    /// The reasons why a group does not skip a crashing command without an operator.
    public struct Risks: Hashable, Sendable {
        /// The members that cannot be asked. They may have applied and acknowledged the crashing command.
        public internal(set) var unreachable: [MemberID] = []
        /// The members that crashed at the command, but cannot prove that they never completed it earlier. For example,
        /// a member has no such proof after an upgrade from a release that recorded no crashes.
        public internal(set) var unproven: [MemberID] = []
        /// The members that were killed or ran out of memory at the command, so it may not be at fault.
        public internal(set) var killed: [MemberID] = []
        /// Whether a member was removed after the crashing command was logged. That member may have applied it.
        public internal(set) var hasRemovedMember: Bool = false
    }

    /// The crashing command's position. It is the end of the entry if the crashes were outside the entry's commands.
    public let position: CommandPosition
    /// The command's name, from ``StateMachine/label(of:)``, or `nil` if there is none.
    public let command: String?
    /// How often the member is known to have died at this command.
    public let crashCount: Int
    /// The file with the command's bytes, relative to the data directory, or `nil` if there is no command.
    public let file: String?
    /// How the member will get past the crashing command, or what it waits for.
    public internal(set) var resolution: Resolution
}

extension Halt {
    /// Returns a copy in which the member ids in ``resolution`` are replaced, for example by the ids of the nodes that
    /// host those members.
    /// - Parameter transform: Returns the id to use in place of a member's id.
    public func mapMembers(_ transform: (MemberID) -> MemberID) -> Halt {
        var halt: Halt = self
        switch resolution {
        case .waiting(let members): halt.resolution = .waiting(for: members.map(transform))
        case .installingSnapshot(let member):
            halt.resolution = .installingSnapshot(from: transform(member))
        case .needsOperator(var risks):
            for list in [\Risks.unreachable, \Risks.unproven, \Risks.killed] {
                risks[keyPath: list] = risks[keyPath: list].map(transform).sorted()
            }
            halt.resolution = .needsOperator(risks)
        case .noLeader, .retrying, .skipping, .cannotSkip: break
        }
        return halt
    }
}

extension Halt.Resolution: CustomStringConvertible {
    /// Whether the group cannot get past the crashing command without an operator.
    public var needsIntervention: Bool {
        switch self {
        case .needsOperator, .cannotSkip: true
        case .noLeader, .waiting, .retrying, .installingSnapshot, .skipping: false
        }
    }

    /// A fixed word for programs, such as `needs_operator`.
    public var name: String {
        switch self {
        case .noLeader: "no_leader"
        case .waiting: "waiting"
        case .retrying: "retrying"
        case .installingSnapshot: "installing_snapshot"
        case .skipping: "skipping"
        case .needsOperator: "needs_operator"
        case .cannotSkip: "cannot_skip"
        }
    }

    /// Tells an operator how the halt at the crashing command will end, or what it waits for, in one or more clauses
    /// separated by semicolons.
    public var description: String {
        switch self {
        case .noLeader: "there is no leader; start a majority of the members"
        case .waiting(let members): "waiting for \(listed(members)) to try the command"
        case .retrying: "the member was restarted and tries the command again"
        case .installingSnapshot(let member):
            "member \(member) has applied the command, so the others install its snapshot"
        case .skipping: "the command is being skipped"
        case .needsOperator(let risks): risks.description
        case .cannotSkip:
            "only a client's command can be skipped; restart the members with a corrected program"
        }
    }
}

extension Halt.Risks: CustomStringConvertible {
    /// The reasons why the crashing command is not skipped automatically: one clause for each, separated by semicolons.
    public var description: String {
        let clauses: [String] = [
            (unreachable, "cannot be reached and may have applied the command"),
            (unproven, "cannot rule out that the command completed earlier"),
            (killed, "died there from a kill or a lack of memory, which need not be a bug"),
        ].filter { !$0.0.isEmpty }.map { "\(listed($0)) \($1)" }
        let removal: [String] =
            hasRemovedMember ? ["a member that was removed may have applied the command"] : []
        return (clauses + removal).joined(separator: "; ")
    }
}

private func listed(_ members: [MemberID]) -> String {
    (members.count == 1 ? "member " : "members ")
        + members.map(\.description).joined(separator: ", ")
}

/// The reason why ``RaftNode/skipCommand(at:)`` failed.
public enum SkipError: Error, Hashable, Sendable, CustomStringConvertible {
    /// This member is not halted at a crashing command at that position.
    case notHalted
    /// The group does not need an operator's decision about this command, or cannot skip it. The value says why.
    case refused(Halt.Resolution)
    /// The decision to skip the command was not committed in time, but may still be.
    case outcomeUnknown

    /// A sentence that describes the error.
    public var description: String {
        switch self {
        case .notHalted: "this member is not halted at that command"
        case .refused(let resolution): "the command cannot be skipped now: \(resolution)"
        case .outcomeUnknown: "the decision may or may not have been logged; check the status"
        }
    }
}
