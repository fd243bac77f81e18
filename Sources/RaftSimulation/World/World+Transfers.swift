// SPDX-License-Identifier: Apache-2.0

internal import Raft

// Leadership that is handed over because somebody wants another leader.
extension World {
    /// Somebody asks a member for another leader.
    /// - Parameter successor: Who is wanted; nil for whoever can soonest.
    func transfer(asking member: SimulatedMember, to successor: FaultTarget?) -> Bool {
        guard member.isServing else { return false }
        // A successor without a vote is refused, for example.
        return (try? beginTransfer(asking: member, to: successor.map { resolve($0).id })) != nil
    }

    /// Starts a leadership transfer, and returns its token.
    func beginTransfer(
        asking member: SimulatedMember, to successor: MemberID?
    ) throws(TransferError) -> UInt64 {
        let moment = member.moment(now)
        transferCount += 1
        try member.process.transferLeadership(to: successor, for: transferCount, at: moment)
        let patience = profile.options.core.electionTimeoutMaximum * 2
        member.transfers.append((transferCount, until: moment.monotonic + patience))
        plan(member, after: pace.turn.draw(&member.random))
        return transferCount
    }

    /// Those who wanted another leader are told.
    func hearTransfers(_ output: ReplicaOutput, _ member: SimulatedMember) {
        for (token, result) in output.transfers {
            guard let place = member.transfers.firstIndex(where: { $0.token == token }) else {
                fail(
                    "whoever wants another leader is told once",
                    found: "member \(member.id) completed call \(token) twice",
                    expected: "one result")
                return
            }
            member.transfers.remove(at: place)
            member.nodeCalls?.transfers.removeValue(forKey: token)?(result)
            switch result {
            case .success: mark(.handedOver)
            case .failure: mark(.notHandedOver)
            }
        }
    }

    /// Whoever wants another leader knows in time what has come of it, and a leader whose successor does not take over
    /// goes on.
    func judgeTransfers(
        of member: SimulatedMember, _ glance: Replica.Glance, at moment: Moment
    ) {
        if let end = glance.handOverEnd { judgeHandOver(of: member, until: end, at: moment) }
        guard let call = member.transfers.first, call.until < moment.monotonic else { return }
        fail(
            "whoever wants another leader is told in time",
            found: "member \(member.id) has not completed call \(call.token)",
            expected: "a result \((moment.monotonic - call.until).nanoseconds) ns ago")
    }

    /// A leader whose disk hangs, while those of a majority go on, hands over.
    func judgeSilence(of member: SimulatedMember, _ glance: Replica.Glance) {
        let isCommitting = glance.commitIndex > max(member.silentCommit, glance.durableIndex)
        guard glance.role == .leader, member.isDiskSilent, !glance.isHandingOver else {
            member.silentCommits = 0
            return
        }
        member.silentCommit = glance.commitIndex
        if isCommitting { member.silentCommits += 1 }
        guard member.silentCommits > 24 else { return }
        fail(
            "a leader whose disk hangs hands over",
            found: "\(member.id) still leads, although entries were committed without its disk in "
                + "\(member.silentCommits) event-loop iterations",
            expected: "another leader")
    }

    private func judgeHandOver(
        of member: SimulatedMember, until deadline: MonotonicTime, at moment: Moment
    ) {
        // It looks whenever it sends heartbeats, as long as it does.
        guard member.takesPart,
            deadline + profile.options.core.heartbeatInterval * 2 <= moment.monotonic
        else { return }
        fail(
            "a leader whose successor does not take over goes on",
            found: "\(member.id) is still transferring leadership",
            expected: "the transfer ended \((moment.monotonic - deadline).nanoseconds) ns ago")
    }
}
