// SPDX-License-Identifier: Apache-2.0

package import Raft

/// A ``SimulatedServer`` that shares an event loop with its node, and calls it through ``SimulatedServer/node``.
///
/// In each iteration, the simulator calls `beginTurn`, delivers client input, calls ``collect()``, runs the member, and
/// then calls `flush()`.
package protocol EventLoopServer: AnyObject {
    /// Lets the server submit its requests to the node. It is called in each event-loop iteration after the client
    /// input, before the member runs.
    func collect()

    /// Called for each event that a `RaftNode` would report.
    func observe(_ event: NodeEvent)

    /// The time on the member's clock by which the next event-loop iteration must run, or nil.
    ///
    /// A time in the past requests an iteration at once.
    var nextDeadline: MonotonicTime? { get }
}

/// An administrative request from a server to its member, which neither proposes commands nor reads the state.
enum AdminCall {
    case status((NodeStatus) -> Void)
    case takeSnapshot
    case scrub
    case advanceClock(ClusterTime)
    case ship(ShippingRequest, (ShippingWork.Answer) -> Void)
    case hold(LogHoldChange)
    case step(StandbyStep, after: UInt64)
    case readSnapshot(LogReader.SnapshotJob, ([UInt8]?) -> Void)
    case transfer(MemberID?, (Result<MemberID, TransferError>) -> Void)
    case changeMembers(
        [MembershipChange], after: LogIndex?, (Result<MembershipOutcome, MembershipError>) -> Void)
}

/// Holds the pending calls of a ``SimulatedNode`` that do not depend on the state machine type.
///
/// The dictionaries are never iterated, so their order cannot affect a run.
final class NodeCalls {
    /// The callbacks of a server's read. The body returns true when the read has finished, and
    /// false to be called again.
    struct Reader {
        let body: () -> Bool
        let failure: (ReadError) -> Void
    }

    weak var server: (any EventLoopServer)?
    /// Schedules an iteration of the event loop.
    var wake: () -> Void = {}
    unowned var member: SimulatedMember?
    /// Requests from the simulated application server to its Raft member, which wait until the server has next collected its input.
    var queued: [ServerRound] = []
    /// The server's requests that the member takes in this event-loop iteration.
    var due = Queue<ServerRound>()
    /// Hands a read to the member at once, instead of queueing it. It is set only during the server's `collect()`, and
    /// only if the member can take a read.
    var runInline: ((ServerRound) -> Void)?
    var readers: [UInt64: Reader] = [:]
    /// A read that needs several event-loop iterations, and the reads queued behind it. The state machine does not
    /// change until they are done.
    var reading = Queue<Reader>()
    var operations: [UInt64: (Result<SessionID, ProposalError>) -> Void] = [:]
    /// Status requests that wait until no entry is partly applied.
    var statuses: [(NodeStatus) -> Void] = []
    /// The pending reads of snapshot parts. Only the first is in progress.
    var snapshotReads = Queue<(job: LogReader.SnapshotJob, completion: ([UInt8]?) -> Void)>()
    var transfers: [UInt64: (Result<MemberID, TransferError>) -> Void] = [:]
    var memberships: [UInt64: (Result<MembershipOutcome, MembershipError>) -> Void] = [:]

    /// True while the member reads or writes its value files. The completion will cause another event-loop iteration.
    var awaitsValues = false

    var isEmpty: Bool {
        !awaitsValues && queued.isEmpty && due.isEmpty && readers.isEmpty && reading.isEmpty
            && operations.isEmpty
            && statuses.isEmpty && snapshotReads.isEmpty && transfers.isEmpty && memberships.isEmpty
    }

    /// Runs a read that the member has allowed to proceed, or queues it behind a read that needs several event-loop
    /// iterations. With an error, it fails the read instead.
    func finishRead(_ token: UInt64, _ error: ReadError?) {
        guard let reader = readers.removeValue(forKey: token) else { return }
        if let error { return reader.failure(error) }
        if !reading.isEmpty || !reader.body() { reading.append(reader) }
    }

    /// Continues the reads that need several event-loop iterations, in order, until one is still unfinished.
    func continueReading() {
        while let reader = reading.first, reader.body() { reading.removeFirst(1) }
    }
}
