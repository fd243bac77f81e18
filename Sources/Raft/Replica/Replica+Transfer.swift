// SPDX-License-Identifier: Apache-2.0

/// Somebody here who wants another leader.
struct TransferCall: Sendable {
    /// Names the call in ``ReplicaOutput/transfers``; nil if it is the member's own.
    let token: UInt64?
    /// Who is to lead; nil for whoever can soonest.
    let successor: MemberID?
    let deadline: MonotonicTime
    /// Who led when somebody was first asked.
    var former: MemberID?
    /// In which term the leader was last asked.
    var term: Term?
}

// Leadership transfer, for whoever asks for it on any member. A leader is asked once a term and answers by handing
// over, or not at all: that somebody else leads is seen here as anywhere.
extension Replica {
    /// How many callers may wait for another leader.
    private static let waitingTransfers = 64

    /// Hands leadership over to whoever can take it soonest; this member goes on if nobody can, or if it does not
    /// lead anyway.
    ///
    /// Commands wait meanwhile, for an election timeout at most: whoever calls this again because nobody could take over
    /// lets some time pass before.
    package mutating func handOver(at now: Moment) {
        guard core.role == .leader, !transfers.contains(where: { $0.token == nil }) else { return }
        wantLeader(nil, for: nil, at: now)
    }

    /// Has another member lead; what comes of it is told in ``ReplicaOutput/transfers``.
    /// - Parameters:
    ///   - successor: Who is to lead; nil for whoever can soonest.
    ///   - token: Names the call.
    /// - Throws: If it can't be done at all.
    package mutating func transferLeadership(
        to successor: MemberID?, for token: UInt64, at now: Moment
    ) throws(TransferError) {
        guard transfers.count < Self.waitingTransfers else { throw .overloaded }
        if let successor {
            if core.configuration.learners.contains(successor) { throw .learner(successor) }
            guard core.configuration.hasVote(successor) else {
                throw .unknownMember(successor, among: core.configuration.voters)
            }
        }
        wantLeader(successor, for: token, at: now)
    }

    mutating func wantLeader(
        _ successor: MemberID?, for token: UInt64?, at now: Moment
    ) {
        // Time for one election that nobody wanted, besides.
        let deadline = now.monotonic + options.core.electionTimeoutMaximum * 2
        transfers.append(TransferCall(token: token, successor: successor, deadline: deadline))
    }

    /// Asks the leader for those who want another one, and tells them what has come of it.
    mutating func settleTransfers(at now: Moment) {
        guard !transfers.isEmpty else { return }
        var calls: [TransferCall] = []
        swap(&calls, &transfers)
        for var call in calls {
            if outcome(of: call, at: now) == nil { ask(&call, at: now) }
            guard let outcome = outcome(of: call, at: now) else {
                transfers.append(call)
                continue
            }
            if let token = call.token { output.transfers.append((token, outcome)) }
        }
    }

    /// Gives up all calls.
    /// - Parameter error: Why, for those of whom no leader has heard; nil if for no other reason than that nobody has taken over yet.
    mutating func closeTransfers(_ error: TransferError?) {
        for call in transfers {
            guard let token = call.token else { continue }
            let doubt = TransferError.notTakenOver(by: call.successor, leader: core.leader)
            output.transfers.append((token, .failure(call.term == nil ? error ?? doubt : doubt)))
        }
        transfers.removeAll()
    }

    private func outcome(
        of call: TransferCall, at now: Moment
    ) -> Result<MemberID, TransferError>? {
        if let leader = core.leader,
            call.successor.map({ $0 == leader }) ?? (call.former ?? leader != leader)
        {
            return .success(leader)
        }
        let hasGivenUp = core.role == .leader && call.term == core.term && !core.isHandingOver
        guard hasGivenUp || now.monotonic >= call.deadline else { return nil }
        return .failure(.notTakenOver(by: call.successor, leader: core.leader))
    }

    private mutating func ask(_ call: inout TransferCall, at now: Moment) {
        guard let leader = core.leader, call.term != core.term else { return }
        call.former = call.former ?? leader
        call.term = core.term
        if leader == member {
            step(.transferLeadership(to: call.successor), at: now)
        } else {
            // Rests on nothing that this member could forget.
            let request = TransferRequest(term: core.term, successor: call.successor)
            send(.message(.transferRequest(request)), to: leader, at: now)
        }
    }
}
