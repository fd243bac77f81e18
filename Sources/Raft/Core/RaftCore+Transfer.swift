// SPDX-License-Identifier: Apache-2.0

/// A leadership on its way to another member.
package struct Transfer: Sendable {
    /// Who is wanted; nil for whoever has all of the log first.
    let wanted: MemberID?
    /// Who was told to campaign.
    var successor: MemberID?
    /// When the leader gives it up and goes on.
    package let deadline: MonotonicTime
}

// Handing leadership over (dissertation §3.10): the leader appends nothing more, waits until its successor has all
// of its log, and has it campaign at once.
extension RaftCore {
    /// Whether the next entry may be appended: by a leader, unless it is handing over.
    package var mayAppend: Bool { role == .leader && !isHandingOver }

    /// Whether this member leads, and wants another one to.
    package var isHandingOver: Bool { leadership?.transfer != nil }

    /// Begins to hand over; does nothing if this member does not lead, is at it already, or hears nobody who
    /// could take over.
    /// - Parameter successor: Who is to lead; nil for whoever has all of the log first.
    mutating func transferLeadership(
        to successor: MemberID?, at now: MonotonicTime, into effects: inout Effects
    ) {
        guard let leadership, leadership.transfer == nil else { return }
        let transfer = Transfer(
            wanted: successor, deadline: now + options.electionTimeoutMinimum)
        guard leadership.progress.contains(where: { mayFollow($0, by: transfer, at: now) }) else {
            return
        }
        self.leadership?.transfer = transfer
        tellSuccessor(at: now, into: &effects)
    }

    /// Has the successor campaign, if it has all of the log by now. Told twice, it campaigns once.
    mutating func tellSuccessor(at now: MonotonicTime, into effects: inout Effects) {
        guard isHandingOver, let leadership, let transfer = leadership.transfer else { return }
        let successor = leadership.progress.first {
            $0.match == log.lastIndex && mayFollow($0, by: transfer, at: now)
        }
        guard let successor else { return }
        self.leadership?.transfer?.successor = successor.member
        // Whenever it campaigns, others may follow.
        self.leadership?.lease.isVoid = true
        effects.add(.send(.timeoutNow(TimeoutNow(term: term)), to: successor.member))
    }

    private func mayFollow(
        _ progress: Progress, by transfer: Transfer, at now: MonotonicTime
    ) -> Bool {
        (transfer.successor ?? transfer.wanted ?? progress.member) == progress.member
            && maySucceed(progress, at: now)
    }

    /// True if leadership can be transferred to a follower: it stays a voter, is responsive, and is not degraded.
    func maySucceed(_ progress: Progress, at now: MonotonicTime) -> Bool {
        configuration.mayKeepLeading(progress.member) && isHeard(progress, at: now)
            && !degradedMembers.contains(progress.member)
    }

    /// Goes on leading if the successor has not taken over in time.
    mutating func giveUpTransfer(at now: MonotonicTime) {
        guard let transfer = leadership?.transfer, now >= transfer.deadline else { return }
        leadership?.transfer = nil
    }

    /// A member's connection to this leader broke: if it was to lead, somebody else has to, or nobody.
    mutating func lost(
        _ member: MemberID, at now: MonotonicTime, into effects: inout Effects
    ) {
        guard var leadership, let position = leadership.position(of: member) else { return }
        leadership.progress[position].isDisconnected = true
        if var transfer = leadership.transfer {
            if transfer.successor == member { transfer.successor = nil }
            let isPossible = leadership.progress.contains { mayFollow($0, by: transfer, at: now) }
            leadership.transfer = isPossible ? transfer : nil
        }
        self.leadership = leadership
        tellSuccessor(at: now, into: &effects)
    }

    /// The leader wants this member to lead.
    mutating func receive(
        _ order: TimeoutNow, from sender: MemberID, at now: MonotonicTime,
        into effects: inout Effects
    ) {
        guard order.term == term, sender == leader, configuration.hasVote(id) else {
            return
        }
        startCampaign(forTransfer: true, at: now, into: &effects)
    }
}
