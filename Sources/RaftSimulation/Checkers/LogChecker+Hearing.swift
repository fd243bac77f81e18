// SPDX-License-Identifier: Apache-2.0

internal import Raft

// Checks of the term rules for received messages (dissertation §3.3): a member adopts a later term,
// and ignores messages of an earlier one. Breaking these rules does harm only together with further
// faults, so the checker reports the violation itself.
extension LogChecker {
    /// Whether a frame needs checking, because its term differs from the receiver's.
    ///
    /// Most frames have the receiver's term. The term is the first field of a message, so this needs no decoding.
    ///
    /// The method is `mutating` only so that the caller's access does not copy the whole checker.
    mutating func isTelling(_ frame: Frame, to member: Int) -> Bool {
        let start = FrameHeader.length
        guard frame.channel == .control, frame.head.count >= start + 8 else { return false }
        let term = unsafe frame.head.withUnsafeBytes {
            unsafe UInt64(littleEndian: $0.loadUnaligned(fromByteOffset: start, as: UInt64.self))
        }
        return term != ghosts[member].memory.hardState.term.rawValue
    }

    /// Checks how a received message has changed a member's state.
    mutating func heard(
        _ message: WireMessage, from peer: MemberID, by member: Int, before: Replica.Glance,
        after: Replica.Glance
    ) {
        guard let term = message.promisedTerm else { return }
        if case .message(.heartbeat) = message, term < before.hardState.term, before.isTermDurable {
            ghosts[member].uninformed.insert(peer)
        }
        if term > after.hardState.term {
            fail(
                "who hears of a later term follows it",
                found:
                    "\(members[member]), \(after.role) of term \(after.hardState.term), received "
                    + "\(message) by \(peer)", expected: "term \(term)")
        }
        if term < before.hardState.term,
            before.hardState != after.hardState || before.role != after.role
                || before.commitIndex != after.commitIndex
                || !before.progress.elementsEqual(after.progress, by: { $0.match == $1.match })
        {
            fail(
                "what was said in an earlier term counts for nothing",
                found:
                    "\(members[member]), \(after.role) of term \(after.hardState.term), acted on "
                    + "\(message) from \(peer)", expected: "no change")
        }
    }

    /// Checks that a member has replied to every heartbeat of an earlier term. Call it after the
    /// member's frames are sent.
    /// - Parameter isParticipating: False if the member has dropped its state to restart from a snapshot.
    ///   It then owes no replies.
    mutating func hasSpoken(_ member: Int, isParticipating: Bool) {
        guard let peer = ghosts[member].uninformed.min() else { return }
        ghosts[member].uninformed.removeAll()
        guard isParticipating else { return }
        fail(
            "who leads in an earlier term is told of the later one",
            found: "\(members[member]) received a heartbeat from \(peer) and did not reply",
            expected: "a reply in term \(ghosts[member].memory.hardState.term)")
    }
}

extension WireMessage {
    /// The term in this message, if a receiver that is in an earlier term must adopt it; nil if it need not.
    fileprivate var promisedTerm: Term? {
        switch self {
        case .message(.preVoteReply(let reply)): reply.isGranted ? nil : reply.term
        case .message(.voteRefused(let refusal)): refusal.term
        case .message(.appendRejected(let rejection)): rejection.term
        case .message(.heartbeat(let heartbeat)): heartbeat.term
        case .message(.heartbeatReply(let reply)): reply.term
        case .promise(.voteGranted(let grant)): grant.term
        case .promise(.appendAccepted(let acceptance)): acceptance.term
        // A receiver need not adopt the term of a vote request. It may ignore the request while it hears from a live
        // leader, so that a candidate that has merely lost contact does not depose that leader.
        case .promise(.voteRequest): nil
        case .message(.preVoteRequest), .message(.commitNotice), .message(.syncNotice),
            .message(.readIndexRequest),
            .message(.readIndexReply), .message(.transferRequest), .message(.timeoutNow), .entries,
            .forward, .forwardAdmitted, .bootstrap, .versionQuestion, .versionAnswer, .snapshotPart,
            .snapshotReceipt, .snapshotRequest, .stateMark, .haltReport, .value, .membership,
            .difference, .health, .logRepair:
            nil
        }
    }
}
