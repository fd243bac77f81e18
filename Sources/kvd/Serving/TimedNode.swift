// SPDX-License-Identifier: Apache-2.0

import KVGateway
import KVStateMachine
import Raft
import SwiftRaftPlatform

/// Presents a `RaftNode` to the back end, and measures the latency of the clients' reads and writes.
///
/// Confined to the node's event loop, which is also where the node calls back.
final class TimedNode: GroupNode, @unchecked Sendable {
    private(set) var writeTimes = DurationHistogram()
    private(set) var readTimes = DurationHistogram()
    private let node: RaftNode<KVStore>

    init(_ node: RaftNode<KVStore>) { self.node = node }

    var clusterTime: ClusterTime { node.assumeOnEventLoop().clusterTime }

    var refusesGrowth: Bool { node.assumeOnEventLoop().refusesGrowth }

    func withStore(_ body: (borrowing KVStore) -> Void) { node.assumeOnEventLoop().glance(body) }

    func submit(_ batch: ProposalBatch, completion: @escaping ([ProposalResult<KVReply>]) -> Void) {
        nonisolated(unsafe) let completion = completion
        let start = SystemClock.monotonicNanoseconds()
        node.submit(unvalidated: batch) { [self] results in
            writeTimes.add(Self.time(since: start), count: results.count)
            completion(results)
        }
    }

    func submit(
        _ operation: SessionOperation,
        completion: @escaping (Result<SessionID, ProposalError>) -> Void
    ) {
        nonisolated(unsafe) let completion = completion
        node.submit(operation) { completion($0) }
    }

    func read(
        _ read: NodeRead, body: @escaping (borrowing KVStore, LogIndex) -> Bool,
        failure: @escaping (ReadError) -> Void
    ) {
        nonisolated(unsafe) let body = body
        nonisolated(unsafe) let failure = failure
        let (start, count) = (SystemClock.monotonicNanoseconds(), read.count)
        let timed: @Sendable (borrowing KVStore, ReadContext) -> Bool = { [self] store, context in
            let isDone = body(store, context.appliedIndex)
            if isDone, count > 0 { readTimes.add(Self.time(since: start), count: count) }
            return isDone
        }
        if read.mayRunInline {
            node.readInline(read.consistency, body: timed) { failure($0) }
        } else {
            node.readInParts(read.consistency, timeout: read.timeout, body: timed) { failure($0) }
        }
    }

    func status(_ body: @escaping (NodeStatus) -> Void) {
        nonisolated(unsafe) let body = body
        node.status { body($0) }
    }

    func takeSnapshot() { node.takeSnapshot() }

    func scrub() { node.scrub() }

    var logSpace: LogSpace { node.assumeOnEventLoop().logSpace }

    var wallTime: Int64 { SystemClock.wallMilliseconds() }

    var hasRetryRecords: Bool { node.assumeOnEventLoop().hasRetryRecords }

    func advanceClock(to time: ClusterTime) { node.advanceClock(to: time) }

    func correctClock() { node.correctClock() }

    func stopCorrectingClock() { node.stopCorrectingClock() }

    func setClockLead(milliseconds: Int64) { node.setClockLead(milliseconds: milliseconds) }

    func limitClockStart(to time: ClusterTime?) { node.limitClockStart(to: time) }

    var standby: StandbyState { node.assumeOnEventLoop().standby }

    func submit(_ step: StandbyStep, after stepCount: UInt64) {
        node.submit(step, after: stepCount)
    }

    func holdLog(_ hold: LogHold) { node.holdLog(hold) }

    func releaseLog(heldBy name: String) { node.releaseLog(heldBy: name) }

    func ship(
        _ request: ShippingRequest, completion: @escaping (Result<Shipment, ShippingError>) -> Void
    ) {
        nonisolated(unsafe) let completion = completion
        node.ship(request) { completion($0) }
    }

    func readSnapshot(
        at index: LogIndex, from offset: Int, count: Int, completion: @escaping ([UInt8]?) -> Void
    ) {
        nonisolated(unsafe) let completion = completion
        node.readSnapshot(at: index, from: offset, count: count) { completion($0) }
    }

    func transferLeadership(
        to successor: MemberID?, completion: @escaping (Result<MemberID, TransferError>) -> Void
    ) {
        nonisolated(unsafe) let completion = completion
        node.transferLeadership(to: successor) { completion($0) }
    }

    func skipCommand(
        at position: CommandPosition, completion: @escaping (Result<Void, SkipError>) -> Void
    ) {
        nonisolated(unsafe) let completion = completion
        node.skipCommand(at: position) { completion($0) }
    }

    func changeMembers(
        _ changes: [MembershipChange], after index: LogIndex?,
        completion: @escaping (Result<MembershipOutcome, MembershipError>) -> Void
    ) {
        nonisolated(unsafe) let completion = completion
        node.changeMembers(changes, after: index) { completion($0) }
    }

    private static func time(since start: UInt64) -> Interval {
        Interval(nanoseconds: SystemClock.monotonicNanoseconds() - start)
    }
}
