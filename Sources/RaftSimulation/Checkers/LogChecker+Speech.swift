// SPDX-License-Identifier: Apache-2.0

internal import Raft

// Checks of the messages that a member sends.
extension LogChecker {
    /// Checks persist-before-send: whatever a frame promises must be on the sender's disk.
    /// - Parameter knowsTime: Whether the member has heard from a leader in this incarnation.
    /// - Returns: The decoded message, or nil if the frame is not on the control channel.
    @discardableResult
    mutating func spoke(_ frame: Frame, by member: Int, knowsTime: Bool) -> WireMessage? {
        guard frame.channel == .control else { return nil }
        let message: WireMessage
        do throws(DecodingFailure) {
            message = try WireMessage.decode(frame.bytes).1
        } catch {
            fail("a member's own frames decode", found: "\(error)", expected: "a message")
            return nil
        }
        let durable = ghosts[member].durable
        if !ghosts[member].uninformed.isEmpty { ghosts[member].uninformed.remove(frame.peer) }
        var isKept = true
        switch message {
        case .promise(.voteGranted(let grant)):
            isKept = durable.hardState == HardState(term: grant.term, vote: frame.peer)
            checkVote(in: grant.term, of: member, for: frame.peer)
            if !knowsTime { ignorantVotes.insert(voteKey(grant.term, member)) }
        case .promise(.voteRequest(let request)):
            isKept = durable.hardState == HardState(term: request.term, vote: members[member])
            requests[LogEnd(term: request.term, index: LogIndex(UInt64(member)))] = request.logEnd
        case .promise(.appendAccepted(let acceptance)):
            isKept =
                durable.hardState.term >= acceptance.term
                && isDurable(acceptance, as: durable.mark(at: acceptance.match), member)
        // These requests promise nothing to the receiver, so nothing has to be durable.
        case .message(.preVoteRequest), .message(.transferRequest): break
        case .message(.readIndexRequest(let request)): checkQuestion(request.id, of: member)
        case .message(.timeoutNow(let order)):
            isKept = durable.hardState.term >= order.term
            told(frame.peer, by: member, in: order.term)
        case .message(.syncNotice(let notice)):
            isKept = durable.mark(at: notice.index)?.term == notice.term
            if let receiver = members.firstIndex(of: frame.peer) {
                let key: LogEnd = voteKey(notice.term, receiver)
                syncNotices[key] = max(syncNotices[key] ?? .zero, notice.index)
            }
        case .message(.preVoteReply(let reply)):
            isKept = reply.isGranted || durable.hardState.term >= reply.term
        case .message(let other):
            isKept = durable.hardState.term >= other.term
            checkCommit(saidIn: other, by: member)
        case .entries, .forward, .forwardAdmitted, .bootstrap, .versionQuestion, .versionAnswer,
            .snapshotPart, .snapshotReceipt, .snapshotRequest, .stateMark, .haltReport, .value,
            .membership, .difference, .health, .logRepair:
            break
        }
        if !isKept {
            fail(
                "what a member says is on its disk", found: "\(members[member]) sent \(message)",
                expected: "\(durable.hardState), log to \(durable.lastIndex)")
        }
        return message
    }

    /// Checks that a member does not reuse a read request id of an earlier incarnation.
    ///
    /// Otherwise a delayed reply to the old request could be taken for the reply to the new one.
    private mutating func checkQuestion(_ id: UInt64, of member: Int) {
        ghosts[member].lastQuestion = max(ghosts[member].lastQuestion, id)
        guard id <= ghosts[member].lastQuestionOfEarlierLives else { return }
        fail(
            "no two lives of a member ask by the same name",
            found: "\(members[member]) uses request id \(id)",
            expected: "more than \(ghosts[member].lastQuestionOfEarlierLives)")
    }

    /// Whether the entry that an acknowledgment refers to is on the member's disk.
    ///
    /// A later leader may have replaced the entry in memory in the same iteration, after the acknowledgment was
    /// created. The old entry must then still be on disk, and the acknowledgment must be of an earlier term.
    private func isDurable(_ acceptance: AppendAccepted, as mark: Mark?, _ member: Int) -> Bool {
        let ghost = ghosts[member]
        if mark?.chain == ghost.memory.mark(at: acceptance.match)?.chain { return true }
        let position = Int(acceptance.match.rawValue)
        return acceptance.term < ghost.memory.hardState.term
            && ghost.replaced.indices.contains(position)
            && ghost.replaced[position] == mark
    }

    /// Checks that a leader announces no commit index beyond its own.
    private mutating func checkCommit(saidIn message: Message, by member: Int) {
        let said: LogIndex
        switch message {
        case .heartbeat(let heartbeat): said = heartbeat.commit
        case .commitNotice(let notice): said = notice.commit
        case .readIndexReply(let reply): said = reply.index
        case .preVoteRequest, .preVoteReply, .voteRefused, .appendRejected, .heartbeatReply,
            .syncNotice, .readIndexRequest, .transferRequest, .timeoutNow:
            return
        }
        if said > ghosts[member].commit {
            fail(
                "a leader speaks of no commit index that it has not reached",
                found: "\(members[member]) announced commit index \(said)",
                expected: "at most \(ghosts[member].commit)")
        }
    }

    /// A dictionary key for a term and a member. The member's position is stored as the index.
    func voteKey(_ term: Term, _ member: Int) -> LogEnd {
        LogEnd(term: term, index: LogIndex(UInt64(member)))
    }

    /// Whether a leader was elected by members that did not know the cluster time: itself and voters that had heard
    /// from no leader since they started must form a quorum.
    func isElectedByIgnorance(_ leader: MemberID, in term: Term) -> Bool {
        guard let place = members.firstIndex(of: leader) else { return false }
        return decides(place) { member in
            let key = voteKey(term, member)
            return member == place || votes[key] == leader && ignorantVotes.contains(key)
        }
    }

    private mutating func checkVote(in term: Term, of member: Int, for candidate: MemberID) {
        let key = voteKey(term, member)
        if let earlier = votes[key], earlier != candidate {
            fail(
                "a member votes once in a term",
                found: "\(members[member]) votes for \(candidate) in term \(term)",
                expected: "\(earlier)")
        }
        votes[key] = candidate
    }
}
