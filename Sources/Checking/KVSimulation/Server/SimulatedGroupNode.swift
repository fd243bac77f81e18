// SPDX-License-Identifier: Apache-2.0

import KVGateway
import KVStateMachine
import Raft
import RaftSimulation

/// A state machine that is a store, or contains one.
protocol StoreMachine: StateMachine, ~Copyable where Output == KVReply {
    borrowing func withStore<Value>(_ body: (borrowing KVStore) -> Value) -> Value
}

extension KVStore: StoreMachine {
    borrowing func withStore<Value>(_ body: (borrowing KVStore) -> Value) -> Value { body(self) }
}

extension VersionedStore: StoreMachine {
    borrowing func withStore<Value>(_ body: (borrowing KVStore) -> Value) -> Value { body(store) }
}

extension MemberID {
    /// The host at which clients are told to find the member.
    var clientHost: String { "member-\(self)" }
}

/// Adapts a simulated member to the interface that the gateway's back end calls.
final class SimulatedGroupNode<Machine: StoreMachine & ~Copyable>: GroupNode {
    /// Set at the start of each iteration.
    var clusterTime = ClusterTime.zero
    var refusesGrowth = false
    /// If false, kvd sees no wall clock, and so does not correct its time.
    var hasWallClock: Bool = false
    /// Called before each callback, because the back end has work to flush afterwards.
    var willCallBack: () -> Void = {}
    /// The client addresses of the members in the latest status.
    private(set) var addresses: [MemberPlace] = []
    /// Called before each batch is submitted, and with an empty one before a membership change. It returns a handler for the results that the member really has.
    var onSubmit: (ProposalBatch) -> (ProposalResult<KVReply>) -> Void = { _ in { _ in } }
    let pending: PendingProposals = PendingProposals()
    private let node: SimulatedNode<Machine>

    init(_ node: SimulatedNode<Machine>) { self.node = node }

    func withStore(_ body: (borrowing KVStore) -> Void) { node.glance { $0.withStore(body) } }

    func submit(
        _ batch: ProposalBatch, completion: @escaping ([ProposalResult<KVReply>]) -> Void
    ) {
        guard !batch.isEmpty else { return }
        let (observe, completion) = (onSubmit(batch), announcing(completion))
        var isAnswered: [Bool] = Array(repeating: false, count: batch.count)
        var missingCount: Int = batch.count
        pending.add {
            completion(
                isAnswered.indices.filter { !isAnswered[$0] }.map {
                    ProposalResult(ordinal: $0, result: .failure(.outcomeUnknown))
                })
        } submit: { [unowned node] isAwaited in
            node.submit(batch) { results in
                results.forEach(observe)
                for result in results { isAnswered[result.ordinal] = true }
                missingCount -= results.count
                if isAwaited(missingCount == 0) { completion(results) }
            }
        }
    }

    /// Lets all proposals and membership changes time out in the member's next iteration.
    func timeOut(submitsWithheld: Bool) {
        node.status { [weak pending] _ in pending?.timeOut(submitsWithheld: submitsWithheld) }
        node.wake()
    }

    func submit(
        _ operation: SessionOperation,
        completion: @escaping (Result<SessionID, ProposalError>) -> Void
    ) {
        node.submit(operation, completion: announcing(completion))
    }

    func read(
        _ read: NodeRead, body: @escaping (borrowing KVStore, LogIndex) -> Bool,
        failure: @escaping (ReadError) -> Void
    ) {
        node.readInParts(
            read.consistency, timeout: read.timeout, atOnce: read.mayRunInline,
            body: { [willCallBack] machine, index in
                willCallBack()
                return machine.withStore { body($0, index) }
            }, failure: announcing(failure))
    }

    func status(_ body: @escaping (NodeStatus) -> Void) {
        node.status(
            announcing { [weak self] status in
                self?.addresses = (status.configuration?.members ?? []).map {
                    MemberPlace(id: $0.id, host: $0.id.clientHost, port: 6379)
                }
                body(status)
                self?.continueIndexing()
            })
    }

    /// A real node works on leftovers whenever it is idle, but a simulated member does so only after an entry.
    private func continueIndexing() {
        var isBuilding: Bool = false
        withStore { isBuilding = !IndexHealth(of: $0).builds.isEmpty }
        guard isBuilding else { return }
        node.readInParts(
            .stale, timeout: nil, atOnce: false,
            body: { machine, _ in
                machine.withStore { $0.continueUnloggedWork(1024) }
                return true
            }, failure: { _ in })
    }

    func takeSnapshot() { node.takeSnapshot() }

    func scrub() { node.scrub() }

    func advanceClock(to time: ClusterTime) { node.advanceClock(to: time) }

    var wallTime: Int64 { hasWallClock ? node.wallTime?.milliseconds ?? .max : .max }

    var hasRetryRecords: Bool { hasWallClock && node.hasRetryRecords(at: clusterTime) }

    func setClockLead(milliseconds: Int64) {
        if hasWallClock { node.setClockLead(milliseconds: milliseconds) }
    }

    func limitClockStart(to time: ClusterTime?) { node.limitClockStart(to: time) }

    var standby: StandbyState { node.standby }

    func submit(_ step: StandbyStep, after stepCount: UInt64) {
        node.submit(step, after: stepCount)
    }

    func holdLog(_ hold: LogHold) { node.holdLog(hold) }

    func releaseLog(heldBy name: String) { node.releaseLog(heldBy: name) }

    func ship(
        _ request: ShippingRequest, completion: @escaping (Result<Shipment, ShippingError>) -> Void
    ) { node.ship(request, completion: announcing(completion)) }

    func readSnapshot(
        at index: LogIndex, from offset: Int, count: Int,
        completion: @escaping ([UInt8]?) -> Void
    ) {
        node.readSnapshot(at: index, from: offset, count: count, completion: announcing(completion))
    }

    func transferLeadership(
        to successor: MemberID?, completion: @escaping (Result<MemberID, TransferError>) -> Void
    ) {
        node.transferLeadership(to: successor, completion: announcing(completion))
    }

    func changeMembers(
        _ changes: [MembershipChange], after index: LogIndex?,
        completion: @escaping (Result<MembershipOutcome, MembershipError>) -> Void
    ) {
        let completion: (Result<MembershipOutcome, MembershipError>) -> Void = announcing(
            completion)
        _ = onSubmit(ProposalBatch())
        pending.add {
            completion(.failure(.outcomeUnknown))
        } submit: { [unowned node] isAwaited in
            node.changeMembers(changes, after: index) { if isAwaited(true) { completion($0) } }
        }
    }

    private func announcing<Value>(_ callback: @escaping (Value) -> Void) -> (Value) -> Void {
        { [willCallBack] value in
            willCallBack()
            callback(value)
        }
    }
}
