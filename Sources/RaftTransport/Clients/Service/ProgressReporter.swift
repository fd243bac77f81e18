// SPDX-License-Identifier: Apache-2.0

internal import Raft
internal import SwiftRaftPlatform

/// Tells clients that their queries are running, so that they do not repeat a slow query on another member.
///
/// A query that has not started is not reported. So a client still leaves a member whose state machine hangs.
struct ProgressReporter {
    /// The query that runs on the state machine itself. Any thread may use it.
    struct MachineQuery: Sendable {
        fileprivate let request: Locked<ServiceWork.RequestID?> = Locked(nil)

        func run(_ ticket: ServiceWork.Ticket, _ body: () -> ServiceReply) -> ServiceReply {
            request.withLock { $0 = ticket.request }
            defer { request.withLock { $0 = nil } }
            return body()
        }
    }

    private static let interval: Interval = .milliseconds(100)

    let machineQuery: MachineQuery = MachineQuery()
    /// The time of the next report; nil while the node has no query.
    private(set) var deadline: MonotonicTime?

    /// Stops reporting a query that its client has cancelled. If the query goes on, it must not keep the client here.
    func forget(_ cancelled: ServiceWork.RequestID) {
        machineQuery.request.withLock { if $0 == cancelled { $0 = nil } }
    }

    /// Reports the running queries, if that is due.
    mutating func report<Machine: StateMachine & ~Copyable>(
        _ queries: QueryScheduler<Machine>, to engine: inout ServiceEngine, at now: MonotonicTime
    ) {
        guard queries.awaitsNode else { return deadline = nil }
        guard let due = deadline else { return deadline = now + Self.interval }
        guard due <= now else { return }
        deadline = now + Self.interval
        if let request = machineQuery.request.withLock({ $0 }) { engine.reportRunning(request) }
        for request in queries.views.running { engine.reportRunning(request) }
    }
}
