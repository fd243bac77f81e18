// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
package import KVStateMachine
package import Raft

/// Holds a session's first write to a group until the directory has confirmed the session, and renews it in the background afterwards.
///
/// `NOSESSION` promises that no attempt of a write is ever executed. So for a session that has existed, only the store gives
/// that reply, after the group has logged the end.
package final class SessionGate {
    private let member: MemberState
    private let writes: WriteBatcher
    private let calls: GroupCalls
    private var renewed: RenewedSessions = RenewedSessions()
    /// The time in milliseconds until which first uses fail at once, so that a pipeline does not wait once for each write.
    private var unavailableUntil: UInt64 = 0

    private static var unavailable: String {
        "TRYAGAIN the session is new to this group, and the directory or the group has no leader to validate it: retry; not executed"
    }

    init(_ member: MemberState, _ writes: WriteBatcher, _ calls: GroupCalls) {
        (self.member, self.writes, self.calls) = (member, writes, calls)
    }

    /// - Returns: nil if a routed request may start.
    @inline(never)
    func admit(
        _ request: Request, _ details: RequestDetails?, _ bytes: UnsafeRawBufferPointer,
        _ ticket: Ticket
    ) -> Step? {
        if let (reply, check) = ticket.client.sessionCheck, reply == ticket.reply {
            switch check {
            case .pending: return .wait
            case .passed: return nil
            case .failed(let text):
                ticket.client.sessionCheck = nil
                ticket.refuse(text)
                return .done
            }
        }
        guard case .session(let stamp) = unsafe Self.identity(of: request, details, bytes),
            !renewed.contains(stamp.session, at: member.now), let table = calls.table,
            table.supportsDatabases
        else { return nil }
        guard knows(stamp.session) else { return validate(stamp.session, on: table.node, ticket) }
        renewed.insert(stamp.session)
        calls.ask(
            .session(stamp.session.rawValue, isFirstUse: false), of: .directory, on: table.node
        ) { [weak self] in
            if SessionState($0) == .ended { self?.logEnd(of: stamp.session) { _ in } }
        }
        return nil
    }

    /// Logs the end of a session, if it has written to this group.
    package func close(_ session: SessionID, _ answer: @escaping (KVReply?) -> Void) {
        member.node.read(NodeRead(consistency: .linearizable)) { [weak self] store, _ in
            if store.knows(session) { self?.logEnd(of: session, answer) } else { answer(.ok) }
            return true
        } failure: { _ in
            answer(nil)
        }
    }

    private func knows(_ session: SessionID) -> Bool { member.node.inspect { $0.knows(session) } }

    private func validate(_ session: SessionID, on node: MemberID, _ ticket: Ticket) -> Step {
        guard member.now >= unavailableUntil else {
            ticket.refuse(Self.unavailable)
            return .done
        }
        ticket.client.sessionCheck = (ticket.reply, .pending)
        calls.ask(.session(session.rawValue, isFirstUse: true), of: .directory, on: node) {
            [weak self] answer in
            self?.conclude(SessionState(answer), of: session) { check in
                guard ticket.client.sessionCheck?.reply == ticket.reply else { return }
                ticket.client.sessionCheck = (ticket.reply, check)
                ticket.client.schedule()
            }
        }
        return .wait
    }

    private func conclude(
        _ state: SessionState?, of session: SessionID, _ finish: @escaping (SessionCheck) -> Void
    ) {
        switch state {
        case .open:
            renewed.insert(session)
            finish(.passed)
        case .ended: logEnd(of: session) { finish($0 == nil ? .failed(Self.unavailable) : .passed) }
        case .neverIssued: finish(.failed(KVError.noSession.message))
        case nil:
            cover(.sessionCheckInDoubt)
            unavailableUntil = member.now + 100
            finish(knows(session) ? .passed : .failed(Self.unavailable))
        }
    }

    private func logEnd(of session: SessionID, _ completion: @escaping (KVReply?) -> Void) {
        // A group that has yet to follow the directory's version finds out at a later renewal.
        guard member.view.supports(StoreFeature.shardedGuarantees.version) else {
            return completion(.ok)
        }
        cover(.sessionEndProposed)
        writes.append(own: KVCommand(ending: session)) { reply in
            if reply == nil { cover(.sessionEndInDoubt) }
            completion(reply)
        }
    }

    private static func identity(
        of request: Request, _ details: RequestDetails?, _ bytes: UnsafeRawBufferPointer
    ) -> RetryIdentity {
        if case .log(let extra) = details { return extra.identity.retryIdentity }
        if case .other(.blocking(_, let extra?, _, _)) = details {
            return extra.identity.retryIdentity
        }
        guard request.isTransactionStep,
            case .decide(let step) = unsafe TransactionStep(
                UnsafeRawBufferPointer(rebasing: bytes.dropFirst(LogCommand.headerBytes)))
        else { return .none }
        return step.identity
    }
}

extension Request {
    @inline(__always)
    var isTransactionStep: Bool { body.commandID?.spec.number == TransactionStep.number }
}
