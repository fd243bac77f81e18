// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Owns the requests for leadership transfers, and checks that each gets one timely result.
final class TransferCalls: GroupPart {
    private var transferCount: UInt64 = 0

    /// Asks a member for a leadership transfer, and returns whether the transfer was started.
    /// - Parameter successor: The target of the transfer; nil for the member that can take over soonest.
    func transfer(asking member: SimulatedMember, to successor: FaultTarget?) -> Bool {
        guard member.isServing else { return false }
        // The request may be refused, for example if the successor is not a voter.
        return (try? beginTransfer(asking: member, to: successor.map { group.resolve($0).id }))
            != nil
    }

    /// Starts a leadership transfer, and returns the token that identifies the request in its result.
    func beginTransfer(
        asking member: SimulatedMember, to successor: MemberID?
    ) throws(TransferError) -> UInt64 {
        let moment = member.moment(now)
        transferCount += 1
        try member.process.transferLeadership(to: successor, for: transferCount, at: moment)
        let patience = profile.options.core.electionTimeoutMaximum * 2
        member.transfers.append((transferCount, until: moment.monotonic + patience))
        group.loops.wake(member)
        return transferCount
    }

    /// Completes the transfer calls that have a result in an output.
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

    /// Checks that no transfer call is overdue, and that a leader abandons a transfer whose target
    /// does not take over.
    func checkTransfers(
        of member: SimulatedMember, _ glance: Replica.Glance, at moment: Moment
    ) {
        if let end = glance.transferDeadline { checkHandOver(of: member, until: end, at: moment) }
        guard let call = member.transfers.first, call.until < moment.monotonic else { return }
        fail(
            "whoever wants another leader is told in time",
            found: "member \(member.id) has not completed call \(call.token)",
            expected: "a result \((moment.monotonic - call.until).nanoseconds) ns ago")
    }

    private func checkHandOver(
        of member: SimulatedMember, until deadline: MonotonicTime, at moment: Moment
    ) {
        // A leader checks the transfer's deadline only when it sends heartbeats, so allow two heartbeat intervals. A
        // member that no longer takes part in consensus sends none.
        guard member.isParticipating,
            deadline + profile.options.core.heartbeatInterval * 2 <= moment.monotonic
        else { return }
        fail(
            "a leader whose successor does not take over goes on",
            found: "\(member.id) is still transferring leadership",
            expected: "the transfer ended \((moment.monotonic - deadline).nanoseconds) ns ago")
    }
}
