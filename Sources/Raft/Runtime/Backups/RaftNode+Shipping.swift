// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

extension RaftNode where Machine: ~Copyable {
    /// Reads applied entries, or finds a snapshot, for a receiver outside the cluster. Any member can answer.
    ///
    /// The node never waits for a receiver. See <doc:LogShipping>.
    /// - Parameters:
    ///   - request: What the receiver needs next.
    ///   - completion: Called once, on the event loop unless the node has stopped.
    public func ship(
        _ request: ShippingRequest,
        completion: @escaping @Sendable (Result<Shipment, ShippingError>) -> Void
    ) {
        lane.request(.ship(request, completion))
    }

    /// Reads applied entries, or finds a snapshot, for a receiver outside the cluster, and waits for the result.
    /// - Throws: ``ShippingError``.
    public func ship(_ request: ShippingRequest) async throws(ShippingError) -> Shipment {
        let result: Result<Shipment, ShippingError> = await withCheckedContinuation {
            continuation in
            ship(request) { continuation.resume(returning: $0) }
        }
        return try result.get()
    }

    /// Keeps the entries that a log-shipping receiver needs on this member's disk, within
    /// ``NodeConfiguration/logRetentionBudget``.
    ///
    /// A hold survives restarts, but is not replicated: call this on every member. Call it again as the receiver advances.
    /// A hold never moves back. ``NodeStatus/retention`` shows it once it has taken effect.
    /// - Parameter hold: The receiver's name and position.
    public func holdLog(_ hold: LogHold) { lane.request(.hold(.advance(hold))) }

    /// Stops retaining log entries for a log-shipping receiver on this member, and deletes the
    /// files that only it needed.
    /// - Parameter name: The ``LogHold/name``.
    public func releaseLog(heldBy name: String) { lane.request(.hold(.release(name))) }

    /// Returns the group's progress in following another cluster as a standby, as of this member's last applied entry.
    /// - Throws: ``ReadError`` if the member has no state, for example while it loads the other cluster's snapshot.
    public func standbyState() async throws(ReadError) -> StandbyState {
        try await read(.stale) { [lane] _ in lane.applier.standby }
    }

    /// Appends a step, which is a change of the standby state, to the log.
    ///
    /// Nothing happens unless this member leads and no other step has been appended since the state from which you
    /// derived this one. So you can repeat the call. ``StandbyState/stepCount`` rises when a step is applied. All
    /// members must run release 0.3.0 or later.
    /// - Parameters:
    ///   - step: The change of the standby state.
    ///   - stepCount: The ``StandbyState/stepCount`` of the state from which you derived the step.
    public func submit(_ step: StandbyStep, after stepCount: UInt64) {
        lane.request(.step(step, after: stepCount))
    }
}

extension NodeLane where Machine: ~Copyable {
    func ship(
        _ request: ShippingRequest, _ completion: @escaping @Sendable (ShippingWork.Answer) -> Void,
        at now: Moment
    ) {
        let hasInitialState: Bool = Applier<Machine>.allowsSecondInstance
        if case .snapshot = request, !hasInitialState, member.isParticipating, member.isReady,
            member.replica?.snapshotIndex == .zero
        {
            if member.replica?.isTakingSnapshot == false { member.replica?.wantSnapshot() }
            return waitingShipments.append((request, completion))
        }
        switch member.ship(
            request, at: now,
            initialState: {
                hasInitialState ? Applier<Machine>.initialState(slot.environment, at: $0) : nil
            })
        {
        case .done(let answer): completion(answer)
        case .read(let job, let finish):
            disk.submit(
                SnapshotRead(job: job) { completion(finish($0)) }, isServing: member.isParticipating
            )
        }
    }

    /// Answers the log-shipping requests that wait for the member's first snapshot, once it is written or has failed.
    @inline(never)
    func retryShipments(at now: Moment) {
        let hasSnapshot: Bool = member.replica?.snapshotIndex ?? .zero > .zero
        guard hasSnapshot || !member.isParticipating || member.replica?.isTakingSnapshot == false
        else {
            return
        }
        for (request, completion) in exchange(&waitingShipments, with: []) {
            if hasSnapshot {
                ship(request, completion, at: now)
            } else {
                completion(.failure(.unavailable))
            }
        }
    }
}
