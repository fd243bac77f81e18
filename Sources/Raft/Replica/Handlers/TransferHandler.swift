// SPDX-License-Identifier: Apache-2.0

/// Tracks the leadership transfers that were requested on this member.
///
/// It asks the leader once per term. The leader sends no reply: a transfer has succeeded when another member leads.
struct TransferHandler: Sendable {
    struct Call: Sendable {
        /// Identifies the caller in ``ReplicaOutput/transfers``; nil if the member itself has
        /// started the leadership transfer.
        let token: UInt64?
        /// The member that should become leader; nil for the follower that can take over soonest.
        let successor: MemberID?
        let deadline: MonotonicTime
        /// The leader that was first asked to transfer its leadership.
        var former: MemberID?
        /// The term in which the leader was last asked to transfer its leadership.
        var term: Term?
    }

    private static let maximumCalls: Int = 64

    /// How long a leadership transfer may take. It is long enough for one unplanned election as well.
    private let timeout: Interval
    private(set) var calls: [Call] = []

    init(_ options: ReplicaOptions) { timeout = options.core.electionTimeoutMaximum * 2 }

    /// Whether the member itself, and not a caller, has requested a leadership transfer.
    var hasOwnCall: Bool { calls.contains { $0.token == nil } }

    mutating func accept(
        to successor: MemberID?, for token: UInt64, _ configuration: Configuration,
        at now: MonotonicTime
    ) throws(TransferError) {
        guard calls.count < Self.maximumCalls else { throw .overloaded }
        if let successor {
            if configuration.learners.contains(successor) { throw .learner(successor) }
            guard configuration.hasVote(successor) else {
                throw .unknownMember(successor, among: configuration.voters)
            }
        }
        calls.append(Call(token: token, successor: successor, deadline: now + timeout))
    }

    /// Starts a leadership transfer that no caller waits for.
    mutating func start(to successor: MemberID?, at now: MonotonicTime) {
        calls.append(Call(token: nil, successor: successor, deadline: now + timeout))
    }

    /// Removes and returns all pending requests for a leadership transfer. Pass each to ``ask(_:_:at:into:)``, perform
    /// the replica actions that this requests, and then pass it to ``settle(_:_:at:into:)``.
    mutating func takeCalls() -> [Call] { exchange(&calls, with: []) }

    static func ask(
        _ call: inout Call, _ core: RaftCore, at now: MonotonicTime,
        into output: inout ReplicaOutput
    ) {
        guard outcome(of: call, core, at: now) == nil, let leader = core.leader,
            call.term != core.term
        else { return }
        call.former = call.former ?? leader
        call.term = core.term
        if leader == core.id {
            output.request(.step(.transferLeadership(to: call.successor)))
        } else {
            // Send the transfer request at once, because it depends on nothing that must be durable.
            let request: TransferRequest = TransferRequest(
                term: core.term, successor: call.successor)
            output.send(.message(.transferRequest(request)), to: leader)
        }
    }

    /// Reports the outcome of a requested leadership transfer, or keeps the request if it has no outcome yet.
    mutating func settle(
        _ call: Call, _ core: RaftCore, at now: MonotonicTime, into output: inout ReplicaOutput
    ) {
        guard let outcome = Self.outcome(of: call, core, at: now) else { return calls.append(call) }
        if let token = call.token { output.transfers.append((token, outcome)) }
    }

    /// Fails all pending leadership transfers.
    /// - Parameter error: The error for requests that were never sent to a leader; nil to report
    ///   `notTakenOver` for those too.
    mutating func close(
        _ error: TransferError?, leader: MemberID?, into output: inout ReplicaOutput
    ) {
        for call in takeCalls() {
            guard let token = call.token else { continue }
            let doubt: TransferError = .notTakenOver(by: call.successor, leader: leader)
            output.transfers.append((token, .failure(call.term == nil ? error ?? doubt : doubt)))
        }
    }

    private static func outcome(
        of call: Call, _ core: RaftCore, at now: MonotonicTime
    ) -> Result<MemberID, TransferError>? {
        if let leader = core.leader,
            call.successor.map({ $0 == leader }) ?? (call.former ?? leader != leader)
        {
            return .success(leader)
        }
        let hasGivenUp: Bool =
            core.role == .leader && call.term == core.term && !core.isTransferringLeadership
        guard hasGivenUp || now >= call.deadline else { return nil }
        return .failure(.notTakenOver(by: call.successor, leader: core.leader))
    }
}
