// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Owns the requests for membership changes, and admits the members that they add.
final class MembershipCalls: GroupPart {
    private var membershipCount: UInt64 = 0

    /// Asks a member for a membership change, and returns whether the change was started.
    /// - Parameters:
    ///   - count: The number of members to add. It is limited by the spares: simulated members that have not been added
    ///     to the group yet.
    ///   - isLearning: Whether to add them as learners.
    ///   - removed: The members to remove.
    ///   - turned: The learners to promote and the voters to demote.
    func changeMembers(
        asking member: SimulatedMember, adding count: UInt64, learning isLearning: Bool,
        removing removed: [MemberID], turning turned: [MemberID]
    ) -> Bool {
        guard member.isServing, let known = member.replica?.core.configuration else { return false }
        // A change in progress on another member may have used spares too, so take the highest id on any member.
        let used = members.compactMap { $0.replica?.core.configuration.highestID }.max() ?? 0
        let spare = UInt64(max(0, ids.count - Int(used)))
        var changes = (0..<min(count, spare)).map { number in
            MembershipChange.add(
                address: "member-\(UInt64(used) + number + 1)", isLearner: isLearning)
        }
        changes += removed.filter(known.contains).map { .remove($0) }
        changes += turned.filter { known.contains($0) && !removed.contains($0) }.map {
            known.hasVote($0) ? .demote($0) : .promote($0)
        }
        guard !changes.isEmpty else { return false }
        let isConditional = profile.drills && membershipCount % 3 == 2
        let expected = isConditional ? member.replica?.glance().configuredAt : nil
        return (try? beginChange(changes, after: expected, asking: member)) != nil
    }

    /// Starts a membership change, and returns the token that identifies the request in its result.
    func beginChange(
        _ changes: [MembershipChange], after expected: LogIndex? = nil,
        asking member: SimulatedMember
    ) throws(MembershipError) -> UInt64 {
        let moment = member.moment(now)
        membershipCount += 1
        try member.process.changeMembers(changes, after: expected, for: membershipCount, at: moment)
        group.checks.memberships.called(changes, after: expected, token: membershipCount)
        let patience = profile.options.proposalTimeout
        member.membershipCalls.append((membershipCount, until: moment.monotonic + patience))
        group.loops.wake(member)
        return membershipCount
    }

    /// Completes the membership calls that have a result in an output, and checks those results.
    func hearMemberships(_ output: ReplicaOutput, _ member: SimulatedMember) {
        for (token, result) in output.memberships {
            guard let place = member.membershipCalls.firstIndex(where: { $0.token == token }) else {
                return fail(
                    "whoever wants other members is told once",
                    found: "member \(member.id) completed call \(token) twice",
                    expected: "one result")
            }
            member.membershipCalls.remove(at: place)
            group.checks.memberships.answered(token, with: try? result.get())
            member.nodeCalls?.memberships.removeValue(forKey: token)?(result)
            switch result {
            case .success(let outcome):
                guard outcome.index > group.checks.logs.lastCommitted else { continue }
                fail(
                    "whoever wanted other members is told when that is certain",
                    found: "member \(member.id) reported entry \(outcome.index)",
                    expected: "a committed entry, at most \(group.checks.logs.lastCommitted)")
            case .failure(.outcomeUnknown), .failure(.noLeader), .failure(.stopped): break
            case .failure: mark(.changeRefused)
            }
        }
    }

    /// Checks that no membership call on a member is overdue.
    func checkMemberships(of member: SimulatedMember, at moment: Moment) {
        guard let call = member.membershipCalls.first, call.until < moment.monotonic else { return }
        fail(
            "whoever wants other members is told in time",
            found: "member \(member.id) has not completed call \(call.token)",
            expected: "a result \((moment.monotonic - call.until).nanoseconds) ns ago")
    }

    /// Handles a committed configuration entry: creates a data directory for each new member, and starts that member.
    func admit(by entry: LogEntry) {
        guard let configuration = try? entry.configuration(),
            let cluster = members.lazy.compactMap({ $0.replica?.cluster }).first
        else { return }
        group.checks.memberships.committed(configuration, at: entry.index)
        let origin = Origin(
            last: LogEnd(term: entry.term, index: entry.index), time: entry.time,
            configuration: configuration, configuredAt: entry.index, versions: Versions())
        if group.isHosted { return admitToHostedGroup(at: origin) }
        for member in members where member.isSpare && configuration.contains(member.id) {
            let identity = Identity(
                cluster: cluster, group: profile.options.group, member: member.id)
            do throws(RaftError) {
                try Invitation(identity: identity, origin: origin).accept(in: member.disk)
            } catch {
                return fail(
                    "who is invited finds a directory to begin in", found: "\(error)",
                    expected: "a data directory for the new member")
            }
            member.isSpare = false
            group.checks.logs.joined(member.position, at: origin)
            mark(.memberAdded)
            group.supervisor.planRestart(
                member, after: Interval(nanoseconds: 1 + world.nemesis.next(below: 100_000_000)))
        }
        if configuration.change?.isJoint == true { mark(.votersReplaced) }
    }

    /// Registers the members that were added to a hosted group, an additional Raft group that runs in the same host
    /// processes as the primary one. Those processes create the new members' directories and start them.
    private func admitToHostedGroup(at origin: Origin) {
        for peer in origin.members where !ids.contains(peer.id) {
            guard let host = world.hosts.first(where: { "\($0.id)" == peer.address }) else {
                return fail(
                    "a hosted member's address is a host", found: peer.address,
                    expected: "a host id")
            }
            group.addMember(peer.id, on: host)
            members.last?.isSpare = false
            group.checks.logs.joined(members.count - 1, at: origin)
            mark(.memberAdded)
        }
    }

    /// Decides whether a member that exits as removed had a reason to. It did only if the removal is committed.
    func verdictOnRemoval(_ member: SimulatedMember) -> LossLedger.Verdict {
        guard !group.isMember(member) else { return .unexcused }
        mark(.memberRemoved)
        return .lost
    }
}
