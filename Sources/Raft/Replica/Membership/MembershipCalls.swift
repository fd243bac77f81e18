// SPDX-License-Identifier: Apache-2.0

/// Tracks the membership changes that local callers wait for, from the request to the leader until the result is known.
struct MembershipCalls: Sendable {
    /// A membership change whose first entry is committed.
    struct Committed: Sendable {
        let changes: [MembershipChange]
        let entry: LogEnd
        let configuration: Configuration
    }

    private enum Stage: Sendable {
        /// No leader has been known since the membership change was requested.
        case unsent
        /// The membership change has been sent to the leader of this term.
        case sent(Term)
        /// The leader has appended this entry, which begins the membership change.
        case appended(LogEnd)
        case refused(MembershipError)
    }

    private struct Call: Sendable {
        /// Identifies the caller of the membership change in ``ReplicaOutput/memberships``.
        let token: UInt64
        /// Identifies the request to the leader.
        /// It includes the member's incarnation, as a reply can arrive after a restart.
        let id: UInt64
        let changes: [MembershipChange]
        let expected: LogIndex?
        let deadline: MonotonicTime
        var stage = Stage.unsent
    }

    private let incarnation: UInt64
    private var calls: [Call] = []

    static let capacity = 64

    init(incarnation: UInt64) { self.incarnation = incarnation }

    var isEmpty: Bool { calls.isEmpty }

    /// The earliest time at which a requested membership change times out.
    var deadline: MonotonicTime? { calls.isEmpty ? nil : calls.map(\.deadline).min() }

    /// Records a membership change that a local caller has requested.
    /// - Throws: `.overloaded` if ``capacity`` calls are already waiting.
    mutating func add(
        _ changes: [MembershipChange], after expected: LogIndex?, token: UInt64,
        deadline: MonotonicTime
    ) throws(MembershipError) {
        guard calls.count < Self.capacity else { throw .overloaded }
        calls.append(
            Call(
                token: token, id: incarnation << 40 | token, changes: changes, expected: expected,
                deadline: deadline))
    }

    /// Returns the membership requests to send to the leader of a term.
    /// Each is sent only once, as changes are not idempotent.
    mutating func takeUnsent(in term: Term) -> [MembershipRequest] {
        var requests: [MembershipRequest] = []
        for index in calls.indices {
            let call = calls[index]
            guard case .unsent = call.stage else { continue }
            calls[index].stage = .sent(term)
            requests.append(
                MembershipRequest(
                    term: term, id: call.id, changes: call.changes, expected: call.expected))
        }
        return requests
    }

    mutating func receive(_ reply: MembershipReply) {
        for index in calls.indices where calls[index].id == reply.id {
            guard case .sent(reply.term) = calls[index].stage else { continue }
            switch reply.result {
            case .success(let entry): calls[index].stage = .appended(entry)
            case .failure(let error): calls[index].stage = .refused(error)
            }
        }
    }

    /// Removes and returns the requested membership changes whose result is known or whose deadline has passed.
    mutating func takeFinished(
        _ core: borrowing RaftCore, at now: MonotonicTime
    ) -> [(token: UInt64, result: Result<Committed, MembershipError>)] {
        var finished: [(token: UInt64, result: Result<Committed, MembershipError>)] = []
        var waiting: [Call] = []
        for call in calls {
            if let result = Self.result(of: call, core, at: now) {
                finished.append((call.token, result))
            } else {
                waiting.append(call)
            }
        }
        calls = waiting
        return finished
    }

    /// Removes all requested membership changes, and returns the error for each caller.
    /// - Parameter error: The error for requests that no leader has seen.
    mutating func cancelAll(_ error: MembershipError) -> [(token: UInt64, error: MembershipError)] {
        defer { calls.removeAll() }
        return calls.map { call in
            switch call.stage {
            case .unsent: (call.token, error)
            case .sent, .appended: (call.token, Self.inDoubt(.changeClosedInDoubt))
            case .refused(let refusal): (call.token, refusal)
            }
        }
    }

    private static func inDoubt(_ point: RaftCoveragePoint) -> MembershipError {
        cover(point)
        return .outcomeUnknown
    }

    private static func result(
        of call: Call, _ core: borrowing RaftCore, at now: MonotonicTime
    ) -> Result<Committed, MembershipError>? {
        let isOverdue = now >= call.deadline
        switch call.stage {
        case .unsent: return isOverdue ? .failure(.noLeader) : nil
        case .refused(let error): return .failure(error)
        case .sent(let term):
            return term != core.term || isOverdue ? .failure(inDoubt(.changeUnanswered)) : nil
        case .appended(let entry):
            guard core.commitIndex >= entry.index else {
                return isOverdue ? .failure(inDoubt(.changeUncommitted)) : nil
            }
            // The entry's index is committed, but another leader may have overwritten the entry that began the change.
            let step = core.configurations.step(at: entry.index)
            guard step.index == entry.index, core.logContains(entry) else {
                return .failure(inDoubt(.changeOverwritten))
            }
            return .success(
                Committed(changes: call.changes, entry: entry, configuration: step.configuration))
        }
    }
}
