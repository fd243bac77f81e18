// SPDX-License-Identifier: Apache-2.0

/// Decides what a standby group does next to follow its source cluster, such as copying a snapshot
/// or receiving entries.
struct StandbyDriver {
    let source: any ShippingSource
    /// The source cluster's snapshot that this ``StandbyDriver`` is copying.
    ///
    /// A new driver, such as a new leader's, starts the copy over. The earlier driver may have read from another member
    /// of the source cluster, whose snapshot file may have different bytes.
    var snapshot: Shipment?

    private static var partBytes: Int { 1 << 20 }

    /// Returns the next change that the standby must log to follow its source cluster.
    /// - Returns: nil if there is nothing to do now.
    mutating func step(after state: StandbyState) async throws -> StandbyStep? {
        guard state.isStandby else { return nil }
        if state.failure != nil { return .discard }
        if state.copiedBytes != nil, state.position != nil { return .install }
        if state.hasEnded { return nil }
        guard let cluster = try await source.clusterID() else { throw ShippingError.unavailable }
        let note: [UInt8] = Array("\(cluster)".utf8)
        guard state.note.isEmpty && state.position == nil || state.note == note else {
            throw RaftError(
                .foreignCluster,
                "the source belongs to cluster \(cluster), but this standby follows another or an unknown one. To replace its state, call becomeStandby() again"
            )
        }
        guard let position = state.position else {
            var step: StandbyStep = try await copy(from: state.copiedBytes)
            step.note = note
            return step
        }
        do {
            let shipment: Shipment = try await source.ship(
                .entries(after: position.index, offset: position.offset, count: Self.partBytes))
            return shipment.bytes.isEmpty ? nil : .receive(shipment.bytes)
        } catch ShippingError.compacted {
            return .discard
        }
    }

    private mutating func copy(from offset: Int?) async throws -> StandbyStep {
        if offset == nil { snapshot = try await source.ship(.snapshot(notAfter: LogIndex(.max))) }
        guard let snapshot else { return .discard }
        let part: [UInt8]? =
            snapshot.index == .zero
            ? Array(snapshot.bytes.dropFirst(offset ?? 0).prefix(Self.partBytes))
            : try await source.readSnapshot(
                at: snapshot.index, from: offset ?? 0, count: Self.partBytes)
        return part.map { .copy($0, isLast: $0.count < Self.partBytes) } ?? .discard
    }
}

extension RaftNode where Machine: ~Copyable {
    /// Makes the group a standby: it rejects commands, and ``follow(_:retryDelay:onError:)`` replaces its state.
    ///
    /// Call it on the leader, once. A group that is already a standby forgets its source cluster,
    /// and copies the state anew.
    /// - Throws: ``ProposalError/Rejection/noLeader`` if this member is not the leader,
    ///   ``ProposalError/outcomeUnknown`` if it loses the leadership during the call, or
    ///   ``ReadError``.
    public func becomeStandby() async throws {
        try await change { state in
            guard
                !state.isStandby || !state.note.isEmpty || state.position != nil
                    || state.copiedBytes != nil
            else { return nil }
            var step: StandbyStep = state.isStandby ? .discard : .stop()
            step.note = []
            return step
        }
    }

    /// Makes a standby execute commands again, from the state that it has now. Call it on the leader.
    /// - Throws: As ``becomeStandby()``.
    public func promote() async throws { try await change { $0.isStandby ? .promote() : nil } }

    /// Copies the source cluster's state and log while this member leads a standby. Call it on every member.
    ///
    /// It returns when the node stops or the task is cancelled. It keeps the source's cluster id in ``StandbyState/note``.
    /// - Parameters:
    ///   - source: A member of the cluster to follow.
    ///   - retryDelay: How long to wait after an error.
    ///   - onError: Called with each error.
    public func follow(
        _ source: any ShippingSource, retryDelay: Duration = .seconds(1),
        onError: @escaping @Sendable (any Error) -> Void = { _ in }
    ) async {
        await whileLeading(retryDelay, onError) { _ in
            var driver: StandbyDriver = StandbyDriver(source: source)
            while true {
                let state: StandbyState = try await self.standbyState()
                guard let step = try await driver.step(after: state) else {
                    try await Task.sleep(for: .milliseconds(20))
                    continue
                }
                repeat {
                    self.submit(step, after: state.stepCount)
                    try await Task.sleep(for: .milliseconds(5))
                } while (try? await self.standbyState())?.stepCount ?? 0 <= state.stepCount
                if let failure = state.failure { throw RaftError(.undecodableEntry, failure) }
            }
        }
    }

    /// Submits the changes of the standby state that `next` returns, until it returns nil.
    private func change(_ next: (StandbyState) -> StandbyStep?) async throws {
        try await read { _ in }
        var failure: ProposalError = .rejected(.noLeader)
        while case let state = try await standbyState(), let step = next(state) {
            guard await status().role == .leader else { throw failure }
            submit(step, after: state.stepCount)
            failure = .outcomeUnknown
            try await Task.sleep(for: .milliseconds(1))
        }
    }
}
