// SPDX-License-Identifier: Apache-2.0

/// The state of a leadership transfer in progress.
package struct Transfer: Sendable {
    /// The requested successor; nil for the first eligible voter to have the whole log.
    let wanted: MemberID?
    /// The member that was sent `TimeoutNow`; nil if none was, or if that member has since disconnected.
    var successor: MemberID?
    /// From this time on, the next periodic heartbeat makes the leader abandon the transfer and resume appending.
    package let deadline: MonotonicTime
}

// Leadership transfer (dissertation §3.10). The leader stops appending entries, waits until its successor has the
// whole log, and then sends it `TimeoutNow`, which starts an election immediately.
extension RaftCore {
    /// True if this member may append new entries: it is the leader, and is not transferring leadership.
    package var mayAppend: Bool { role == .leader && !isTransferringLeadership }

    /// True while this member is the leader and a leadership transfer is in progress.
    package var isTransferringLeadership: Bool { leadership?.transfer != nil }

    /// Starts a leadership transfer.
    ///
    /// It does nothing if this member is not the leader, or a transfer is already in progress. It also does nothing if
    /// the named successor is not an eligible, responsive voter, or, when none is named, if there is no such voter.
    /// - Parameter successor: The member that should lead; nil for the first eligible voter to have the whole log.
    mutating func transferLeadership(
        to successor: MemberID?, at now: MonotonicTime, into effects: inout Effects
    ) {
        guard let leadership, leadership.transfer == nil else { return }
        let transfer = Transfer(
            wanted: successor, deadline: now + options.electionTimeoutMinimum)
        guard leadership.progress.contains(where: { isTransferTarget($0, by: transfer, at: now) })
        else {
            return
        }
        self.leadership?.transfer = transfer
        sendTimeoutNowIfReady(at: now, into: &effects)
    }

    /// Sends `TimeoutNow` to the successor if it has the whole log.
    ///
    /// Repeating the message is harmless. The first one raises the successor's term, so it ignores the others.
    mutating func sendTimeoutNowIfReady(at now: MonotonicTime, into effects: inout Effects) {
        guard isTransferringLeadership, let leadership, let transfer = leadership.transfer else {
            return
        }
        let successor = leadership.progress.first {
            $0.match == log.lastIndex && isTransferTarget($0, by: transfer, at: now)
        }
        guard let successor else { return }
        assert(
            transfer.successor == nil || transfer.successor == successor.member,
            "a transfer must have one successor at a time")
        self.leadership?.transfer?.successor = successor.member
        // The successor may campaign at any time from now on, and lease promises do not stop votes for a transfer. So
        // the lease is unsafe for the rest of this term, even if the transfer is abandoned.
        self.leadership?.lease.isRevoked = true
        effects.add(.send(.timeoutNow(TimeoutNow(term: term)), to: successor.member))
    }

    private func isTransferTarget(
        _ progress: Progress, by transfer: Transfer, at now: MonotonicTime
    ) -> Bool {
        (transfer.successor ?? transfer.wanted ?? progress.member) == progress.member
            && isEligibleSuccessor(progress, at: now)
    }

    /// True if leadership can be transferred to a follower: it stays a voter, is responsive, and is not degraded, that
    /// is, held back by a slow disk, slow applying or bad links.
    func isEligibleSuccessor(_ progress: Progress, at now: MonotonicTime) -> Bool {
        configuration.mayKeepLeading(progress.member) && isRecentlyActive(progress, at: now)
            && !degradedMembers.contains(progress.member)
    }

    /// Abandons the leadership transfer if its deadline has passed, so that the leader resumes appending.
    mutating func abortTransferIfExpired(at now: MonotonicTime) {
        guard let transfer = leadership?.transfer, now >= transfer.deadline else { return }
        leadership?.transfer = nil
    }

    /// Marks a follower as disconnected.
    ///
    /// If a leadership transfer was requested to this particular follower, the leader abandons the transfer. If the
    /// request named no successor and the leader had picked this follower, the leader picks another one. It abandons
    /// the transfer if no eligible successor is left.
    mutating func followerDisconnected(
        _ member: MemberID, at now: MonotonicTime, into effects: inout Effects
    ) {
        guard var leadership, let position = leadership.position(of: member) else { return }
        leadership.progress[position].isDisconnected = true
        if var transfer = leadership.transfer {
            if transfer.successor == member { transfer.successor = nil }
            let isPossible = leadership.progress.contains {
                isTransferTarget($0, by: transfer, at: now)
            }
            leadership.transfer = isPossible ? transfer : nil
        }
        self.leadership = leadership
        sendTimeoutNowIfReady(at: now, into: &effects)
    }

    /// Starts an election immediately, without a pre-vote, because the leader is transferring leadership to this
    /// member.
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
