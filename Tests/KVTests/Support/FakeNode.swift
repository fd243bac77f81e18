// SPDX-License-Identifier: Apache-2.0

import KVStateMachine

@testable import KVGateway
@testable import Raft

/// A node that only records what it is asked, so that a test decides when and how each call ends.
final class FakeNode: GroupNode {
    struct Write {
        let batch: ProposalBatch
        let finish: ([ProposalResult<KVReply>]) -> Void
    }

    struct Operation {
        let operation: SessionOperation
        let finish: (Result<SessionID, ProposalError>) -> Void
    }

    struct Read {
        let consistency: ReadConsistency
        let count: Int
        let answer: (borrowing KVStore, LogIndex) -> Bool
        let fail: (ReadError) -> Void
    }

    struct SnapshotPart {
        let index: LogIndex
        let offset: Int
        let count: Int
        let finish: ([UInt8]?) -> Void
    }

    struct Transfer {
        let successor: MemberID?
        let finish: (Result<MemberID, TransferError>) -> Void
    }

    struct MemberChange {
        let changes: [MembershipChange]
        let finish: (Result<MembershipOutcome, MembershipError>) -> Void
    }

    var applier = Applier<KVStore>(())
    var wall: Int64 = 1_000_000
    var refusesGrowth = false
    var writes: [Write] = []
    var operations: [Operation] = []
    var reads: [Read] = []
    /// Reads that only look for a leader.
    var probes: [Read] = []
    var statusRequests: [(NodeStatus) -> Void] = []
    var snapshotCount = 0
    var snapshotParts: [SnapshotPart] = []
    var transfers: [Transfer] = []
    var memberChanges: [MemberChange] = []

    var clusterTime: ClusterTime { ClusterTime(milliseconds: wall) }

    func withStore(_ body: (borrowing KVStore) -> Void) { body(applier.machine) }

    func submit(_ batch: ProposalBatch, completion: @escaping ([ProposalResult<KVReply>]) -> Void) {
        writes.append(Write(batch: batch, finish: completion))
    }

    func submit(
        _ operation: SessionOperation,
        completion: @escaping (Result<SessionID, ProposalError>) -> Void
    ) {
        operations.append(Operation(operation: operation, finish: completion))
    }

    func read(
        _ read: NodeRead, body: @escaping (borrowing KVStore, LogIndex) -> Bool,
        failure: @escaping (ReadError) -> Void
    ) {
        let call = Read(
            consistency: read.consistency, count: read.count, answer: body, fail: failure)
        let isProbe: Bool = read.count == 0 && read.consistency != .stale
        if isProbe { probes.append(call) } else { reads.append(call) }
    }

    func status(_ body: @escaping (NodeStatus) -> Void) { statusRequests.append(body) }

    func takeSnapshot() { snapshotCount += 1 }

    func scrub() {}

    func readSnapshot(
        at index: LogIndex, from offset: Int, count: Int, completion: @escaping ([UInt8]?) -> Void
    ) {
        snapshotParts.append(
            SnapshotPart(index: index, offset: offset, count: count, finish: completion))
    }

    func transferLeadership(
        to successor: MemberID?, completion: @escaping (Result<MemberID, TransferError>) -> Void
    ) {
        transfers.append(Transfer(successor: successor, finish: completion))
    }

    func changeMembers(
        _ changes: [MembershipChange], after index: LogIndex?,
        completion: @escaping (Result<MembershipOutcome, MembershipError>) -> Void
    ) {
        memberChanges.append(MemberChange(changes: changes, finish: completion))
    }
}

/// Queues between threads that a test can stop in either direction.
final class FakeQueues: BatchQueues {
    let frontEndCount: Int
    /// While false, request batches stay in the queue.
    var deliversRequests = true
    /// The front ends whose reply batches stay in the queue.
    var stoppedFrontEnds: Set<Int> = []
    private(set) var requests: [RequestBatch] = []
    private(set) var replies: [ReplyBatch] = []

    init(frontEnds: Int) { frontEndCount = frontEnds }

    /// True if a batch would wake a thread.
    var wakesSomebody: Bool {
        deliversRequests && requests.contains(where: \.isUrgent)
            || replies.contains { !stoppedFrontEnds.contains($0.frontEnd) }
    }

    func send(_ batch: RequestBatch) { requests.append(batch) }

    func takeRequests(into batches: inout [RequestBatch]) {
        batches = deliversRequests ? requests : []
        if deliversRequests { requests = [] }
    }

    func send(_ batches: [ReplyBatch]) { replies += batches }

    func takeReplies(for frontEnd: Int, into batches: inout [ReplyBatch]) {
        batches = []
        guard !stoppedFrontEnds.contains(frontEnd) else { return }
        batches = replies.filter { $0.frontEnd == frontEnd }
        replies.removeAll { $0.frontEnd == frontEnd }
    }
}
