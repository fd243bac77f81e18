// SPDX-License-Identifier: Apache-2.0

package import KVGateway
package import KVStateMachine
package import Raft

/// What the directory knows about a session.
enum SessionState: Int64 {
    case open, ended, neverIssued

    init?(_ answer: KVReply?) {
        guard case .integer(let number) = answer else { return nil }
        self.init(rawValue: number)
    }
}

/// The sessions that have been renewed in the current interval.
struct RenewedSessions {
    /// Only looked up.
    private var sessions: Set<SessionID> = []
    private var intervalEnd: UInt64 = 0

    private static var seconds: UInt64 { 5 }
    /// What a session's lifetime needs in addition, because a group and then its node each skip renewals for an interval.
    static var allowance: Interval { .seconds(3 * seconds) }

    mutating func contains(_ session: SessionID, at now: UInt64) -> Bool {
        if now >= intervalEnd { (sessions, intervalEnd) = ([], now + 1000 * Self.seconds) }
        return sessions.contains(session)
    }

    mutating func insert(_ session: SessionID) { sessions.insert(session) }

    mutating func remove(_ session: SessionID) { sessions.remove(session) }
}

/// Looks sessions up in the directory for this node's replicas, and renews them.
package final class SessionDirectory {
    private let member: MemberState
    private var renewed: RenewedSessions = RenewedSessions()

    package init(_ member: MemberState) { self.member = member }

    /// - Parameter answer: Gets a ``SessionState``; nil if the directory has not been asked or has not answered.
    package func renew(
        _ session: SessionID, isFirstUse: Bool, _ answer: @escaping (KVReply?) -> Void
    ) {
        guard !renewed.contains(session, at: member.now) || isFirstUse else { return answer(nil) }
        renewed.insert(session)
        // A command with the number 0 is never executed. Unlike a keep-alive, its refusal tells all three states apart.
        var batch: ProposalBatch = ProposalBatch(chunkBytes: member.options.chunkBytes)
        batch.append(
            KVCommand(ending: SessionID(0)),
            as: SessionStamp(session: session, sequence: 0, acknowledgedThrough: 0))
        member.node.submit(batch) { [weak self] results in
            guard case .failure(let error) = results.first?.result else { return answer(nil) }
            let state: SessionState? =
                if error == .acknowledged { .open } else if error == .sessionEnded {
                    .ended
                } else if error == .rejected(.sessionEnded) { .neverIssued } else { nil }
            if state != .open { self?.renewed.remove(session) }
            answer(state.map { .integer($0.rawValue) })
        }
    }

    /// Tells the groups that a session has been closed. One that misses this finds out at its next renewal.
    package static func announceClose(
        of session: SessionID, _ calls: GroupCalls, then body: @escaping () -> Void
    ) {
        guard let table = calls.table, table.supportsDatabases else { return body() }
        let all: Countdown = Countdown(body)
        for group in table.groups where table.isServing(group) {
            guard let leader = group.leader else { continue }
            all.enter()
            calls.ask(.sessionClosed(session.rawValue), of: group.id, on: leader, timeout: 1000) {
                _ in all.leave()
            }
        }
        all.leave()
    }
}
