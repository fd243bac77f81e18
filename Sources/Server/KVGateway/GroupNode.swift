// SPDX-License-Identifier: Apache-2.0

package import KVStateMachine
package import Raft

/// The local member of a Raft group, as a ``BackEnd`` uses it: a `RaftNode` in kvd, a simulated member in `raftsim`.
///
/// All calls and callbacks are on the back end's thread. A callback never runs inside the call that was given it, except
/// for a read with ``NodeRead/mayRunInline``. The methods mean what those of `RaftNode` mean.
package protocol GroupNode: AnyObject {
    var clusterTime: ClusterTime { get }
    var refusesGrowth: Bool { get }
    var logSpace: LogSpace { get }
    /// This machine's wall clock in milliseconds, or the largest number if it is unknown.
    var wallTime: Int64 { get }
    /// True if the library keeps sessions or tokens for this group.
    var hasRetryRecords: Bool { get }

    /// The latencies of the clients' writes and reads. They are empty unless the node measures them.
    var writeTimes: DurationHistogram { get }
    var readTimes: DurationHistogram { get }

    /// Reads the local state synchronously, however stale it is.
    func withStore(_ body: (borrowing KVStore) -> Void)

    /// Proposes commands that were validated when they were encoded. Results may arrive in several calls.
    func submit(
        _ batch: ProposalBatch, completion: @escaping ([ProposalResult<KVReply>]) -> Void)

    func submit(
        _ operation: SessionOperation,
        completion: @escaping (Result<SessionID, ProposalError>) -> Void)

    /// - Parameter body: Gets the state and its index. It is called again, with the same state, until it returns true.
    func read(
        _ read: NodeRead, body: @escaping (borrowing KVStore, LogIndex) -> Bool,
        failure: @escaping (ReadError) -> Void)

    func status(_ body: @escaping (NodeStatus) -> Void)

    func takeSnapshot()

    func scrub()

    func advanceClock(to time: ClusterTime)

    func correctClock()

    func stopCorrectingClock()

    func setClockLead(milliseconds: Int64)

    func limitClockStart(to time: ClusterTime?)
    var standby: StandbyState { get }
    func submit(_ step: StandbyStep, after stepCount: UInt64)
    func ship(
        _ request: ShippingRequest, completion: @escaping (Result<Shipment, ShippingError>) -> Void)
    func holdLog(_ hold: LogHold)
    func releaseLog(heldBy name: String)

    func readSnapshot(
        at index: LogIndex, from offset: Int, count: Int,
        completion: @escaping ([UInt8]?) -> Void)

    func transferLeadership(
        to successor: MemberID?, completion: @escaping (Result<MemberID, TransferError>) -> Void)

    func skipCommand(
        at position: CommandPosition, completion: @escaping (Result<Void, SkipError>) -> Void)

    func changeMembers(
        _ changes: [MembershipChange], after index: LogIndex?,
        completion: @escaping (Result<MembershipOutcome, MembershipError>) -> Void)
}

/// The parameters of one read of a ``GroupNode``.
package struct NodeRead {
    package let consistency: ReadConsistency
    /// The number of client commands that the read answers; 0 if it only probes for a leader.
    package var count = 0
    /// nil for the node's default.
    package var timeout: Interval?
    /// True if the node may run the read before the call returns, provided that it need not wait.
    package var mayRunInline = false

    package init(
        consistency: ReadConsistency, count: Int = 0, timeout: Interval? = nil,
        mayRunInline: Bool = false
    ) {
        self.consistency = consistency
        self.count = count
        self.timeout = timeout
        self.mayRunInline = mayRunInline
    }
}

extension GroupNode {
    package var writeTimes: DurationHistogram { DurationHistogram() }
    package var readTimes: DurationHistogram { DurationHistogram() }

    // A node without a real disk and clock.

    package var logSpace: LogSpace { .sufficient }

    package var wallTime: Int64 { .max }

    package var hasRetryRecords: Bool { false }

    package func advanceClock(to time: ClusterTime) {}

    package func correctClock() {}

    package func stopCorrectingClock() {}

    package func setClockLead(milliseconds: Int64) {}

    package func limitClockStart(to time: ClusterTime?) {}

    // A node without log shipping.
    package var standby: StandbyState { StandbyState() }
    package func submit(_ step: StandbyStep, after stepCount: UInt64) {}
    package func holdLog(_ hold: LogHold) {}
    package func releaseLog(heldBy name: String) {}
    package func ship(
        _ request: ShippingRequest, completion: @escaping (Result<Shipment, ShippingError>) -> Void
    ) {
        status { _ in completion(.failure(.unavailable)) }
    }

    /// Refuses, as a node does that records no crashes.
    package func skipCommand(
        at position: CommandPosition, completion: @escaping (Result<Void, SkipError>) -> Void
    ) {
        status { _ in completion(.failure(.notHalted)) }
    }

    /// Returns a value that `body` computes from the local state.
    @inline(__always)
    package func inspect<Value>(_ body: (borrowing KVStore) -> Value) -> Value {
        var value: Value?
        withStore { value = body($0) }
        guard let value else { preconditionFailure("withStore did not call its closure") }
        return value
    }
}
