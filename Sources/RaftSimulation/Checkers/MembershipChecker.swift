// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Checks the configurations that members append, store and report against the committed ones.
struct MembershipChecker {
    private struct Call {
        let changes: [MembershipChange]
        let expected: LogIndex?
    }

    private let docket: Docket
    /// The committed configurations in log order, beginning with the initial one.
    private var steps: [ConfigurationHistory.Step]
    /// The unanswered membership change requests, by request token. Never iterated.
    private var calls: [UInt64: Call] = [:]

    init(initialMembers: [Peer], docket: Docket) {
        self.docket = docket
        steps = [.init(index: .zero, configuration: Configuration(initialMembers: initialMembers))]
    }

    /// The last committed configuration.
    var configuration: Configuration { steps[steps.count - 1].configuration }

    /// The members of the last committed configuration.
    var members: [MemberID] { steps.last?.configuration.members.map(\.id) ?? [] }

    /// The committed configuration that is in force at an index.
    private func step(at index: LogIndex) -> ConfigurationHistory.Step {
        steps.last { $0.index <= index } ?? steps[0]
    }

    mutating func committed(_ next: Configuration, at index: LogIndex) {
        let last = step(at: index).configuration
        steps.append(.init(index: index, configuration: next))
        let isReused = next.members.contains {
            !last.contains($0.id) && $0.id.rawValue <= last.highestID
        }
        if isReused || next.highestID < last.highestID {
            docket.note(
                "a member id is never given out twice", found: "\(next) after \(last)",
                expected: "new ids above \(last.highestID)")
        }
        guard let change = last.change, change.isJoint else { return }
        if next.change != nil || next.members.map(\.id) != change.members
            || next.voters != change.voters || next.joining != last.joining
        {
            docket.note(
                "a joint configuration is followed by the one that it names",
                found: "\(next) in entry \(index)", expected: "the result of \(last)")
        }
    }

    /// Checks a configuration that a leader has just appended.
    func appended(by core: borrowing RaftCore, at now: MonotonicTime) {
        let newest = core.configurations.newest
        let last = step(at: newest.index.previous).configuration
        if core.leaseEnd(at: now) != nil {
            docket.note(
                "a lease ends when the configuration changes",
                found: "\(core.id) has a lease after entry \(newest.index)", expected: "no lease")
        }
        if last.change?.isJoint == true, !newest.configuration.hasVote(core.id) {
            docket.note(
                "a leader hands over before it loses its vote",
                found: "\(core.id) appended \(newest.configuration)",
                expected: "a leadership transfer")
        }
        for progress in core.leadership?.progress ?? []
        where newest.configuration.hasVote(progress.member) && !last.hasVote(progress.member) {
            let silence = now - progress.lastContact
            guard progress.match == .zero || silence >= core.options.electionTimeoutMinimum else {
                continue
            }
            docket.note(
                "a member gets a vote only when it is reachable and has caught up",
                found: "\(progress.member) becomes a voter with match index \(progress.match), "
                    + "\(silence.nanoseconds) ns after its last message",
                expected: "the leader waits")
        }
    }

    /// Checks the configuration that a member has for a committed index, in its log or in a snapshot.
    func check(_ found: ConfigurationHistory.Step, at index: LogIndex, on member: MemberID) {
        let expected = step(at: index)
        guard found != expected else { return }
        docket.note(
            "a member knows the configuration that was in force at a committed entry",
            found: "\(member) has \(found.configuration) of entry \(found.index) at \(index)",
            expected: "\(expected.configuration) of entry \(expected.index)")
    }

    func dismissed(_ peer: MemberID, since index: LogIndex, by member: MemberID) {
        let committed = step(at: index)
        guard committed.index != index || committed.configuration.contains(peer) else { return }
        docket.note(
            "a member is told of its removal only when that is committed",
            found: "\(member) dismissed \(peer) as of entry \(index)",
            expected: "a committed configuration without \(peer)")
    }

    // MARK: Calls

    mutating func called(_ changes: [MembershipChange], after expected: LogIndex?, token: UInt64) {
        calls[token] = Call(changes: changes, expected: expected)
    }

    mutating func answered(_ token: UInt64, with outcome: MembershipOutcome?) {
        guard let call = calls.removeValue(forKey: token), let outcome else { return }
        let (before, after) = (step(at: outcome.index.previous), step(at: outcome.index))
        if let expected = call.expected, expected != before.index {
            docket.note(
                "a conditional membership change follows the configuration that it names",
                found: "the change follows entry \(before.index)", expected: "entry \(expected)")
        }
        var goal = Goal(before.configuration)
        for change in call.changes { goal.apply(change) }
        guard
            after != .init(index: outcome.index, configuration: outcome.configuration)
                || goal != Goal(after.configuration)
        else { return }
        docket.note(
            "an acknowledged membership change does what was asked, and nothing else",
            found: "\(outcome.configuration) in entry \(outcome.index)",
            expected: "\(call.changes) applied to \(before.configuration)")
    }
}

/// The members and voters that a configuration will have once its pending change is complete and all joining members
/// have caught up.
private struct Goal: Equatable {
    /// Each member's address. The dictionary is only compared and searched for a unique address, so
    /// its order never matters.
    private var addresses: [MemberID: String] = [:]
    private var voters: Set<MemberID>
    private var highestID: UInt16

    init(_ configuration: Configuration) {
        for peer in configuration.members
        where configuration.change?.members.contains(peer.id) ?? true {
            addresses[peer.id] = peer.address
        }
        voters = Set((configuration.change?.voters ?? configuration.voters) + configuration.joining)
        highestID = configuration.highestID
    }

    mutating func apply(_ change: MembershipChange) {
        switch change {
        case .add(let address, let isLearner):
            let replaced = addresses.first { $0.value == address }?.key  // unordered: unique
            let votes = !isLearner && replaced.map(voters.contains) ?? true
            if let replaced { apply(.remove(replaced)) }
            highestID += 1
            guard let id = MemberID(UInt64(highestID)) else { return }
            addresses[id] = address
            if votes { voters.insert(id) }
        case .remove(let id):
            addresses[id] = nil
            voters.remove(id)
        case .promote(let id): voters.insert(id)
        case .demote(let id): voters.remove(id)
        case .move(let id, let address): addresses[id] = address
        }
    }
}
