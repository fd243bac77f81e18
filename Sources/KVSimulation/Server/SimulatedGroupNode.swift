// SPDX-License-Identifier: Apache-2.0

import KVServer
import KVStateMachine
import Raft
import RaftSimulation

/// Adapts a simulated member to the interface that the gateway's back end calls.
final class SimulatedGroupNode: GroupNode {
    /// Set at the start of each iteration.
    var clusterTime = ClusterTime.zero
    var refusesGrowth = false
    /// Called before each callback, because the back end has work to flush afterwards.
    var willCallBack: () -> Void = {}
    /// The client addresses of the members in the latest status.
    private(set) var addresses: [MemberPlace] = []
    private let node: SimulatedNode<VersionedStore>

    init(_ node: SimulatedNode<VersionedStore>) { self.node = node }

    /// The host at which clients are told to find a member.
    static func host(of member: MemberID) -> String { "member-\(member)" }

    func withStore(_ body: (borrowing KVStore) -> Void) { node.glance { body($0.store) } }

    func submit(
        _ batch: ProposalBatch, completion: @escaping ([ProposalResult<KVReply>]) -> Void
    ) {
        node.submit(batch, completion: announcing(completion))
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
                return body(machine.store, index)
            }, failure: announcing(failure))
    }

    func status(_ body: @escaping (NodeStatus) -> Void) {
        node.status(
            announcing { [weak self] status in
                self?.addresses = (status.configuration?.members ?? []).map {
                    MemberPlace(id: $0.id, host: Self.host(of: $0.id), port: 6379)
                }
                body(status)
            })
    }

    func takeSnapshot() { node.takeSnapshot() }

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
        _ changes: [MembershipChange],
        completion: @escaping (Result<MembershipOutcome, MembershipError>) -> Void
    ) {
        node.changeMembers(changes, completion: announcing(completion))
    }

    private func announcing<Value>(_ callback: @escaping (Value) -> Void) -> (Value) -> Void {
        { [willCallBack] value in
            willCallBack()
            callback(value)
        }
    }
}
