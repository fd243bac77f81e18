// SPDX-License-Identifier: Apache-2.0

import KVControl
import KVGateway
import KVStateMachine
import KVWeb
import Raft
import SwiftRaftPlatform

/// Runs the gateway on the node's event loop, and ends client service in stages at shutdown.
///
/// Confined to that loop.
final class ClientServer: @unchecked Sendable {
    let gateway: Gateway

    private let loop: EventLoop
    private let node: RaftNode<KVStore>
    private let group: TimedNode
    private let clientMemory: Int
    private let residentMemory: ResidentMemory?
    private var spareMemory = SpareMemory()
    private var shutdown: Shutdown?
    private var onServing: (() -> Void)?
    private var turnTakers: [PhaseTaker] = []

    private struct Shutdown {
        enum Stage {
            /// Clients are served while another member takes over the leadership.
            case handingOver
            /// Each connection is closed with its next reply.
            case retiring
            /// All connections are closed once they have their replies.
            case draining
        }

        var stage = Stage.handingOver
        /// The latest end of the stage.
        var stageEnd: UInt64
        let deadline: UInt64
        let onRetire: () -> Void
        let done: () -> Void
    }

    /// A successor normally takes over within milliseconds.
    private static let handOverNanoseconds: UInt64 = 200_000_000
    /// Cluster clients get `MOVED` during this time, and so learn the new masters before their connections close.
    private static let redirectNanoseconds: UInt64 = 1_000_000_000
    /// A client that sends one command after another has had a reply by then.
    private static let retireNanoseconds: UInt64 = 100_000_000
    /// Longer than the node waits for the outcome of any command.
    private static let shutdownNanoseconds: UInt64 = 4_000_000_000

    /// - Parameter queues: The queues to the I/O threads; nil if there are none.
    init(
        _ options: GatewayOptions, node: RaftNode<KVStore>, loop: EventLoop, queues: ThreadQueues?
    ) {
        self.loop = loop
        self.node = node
        clientMemory = options.clientMemory
        residentMemory = options.process.residentMemory
        group = TimedNode(node)
        gateway = Gateway(
            options, node: group, queues: queues, now: MonotonicTime(nanoseconds: loop.now))
    }

    var backEnd: BackEnd { gateway.backEnd }

    /// Starts to take part in the loop's iterations.
    func start() {
        turnTakers = [
            PhaseTaker { [unowned self] now in
                gateway.collect(now: MonotonicTime(nanoseconds: now))
                return .idle
            },
            PhaseTaker { [unowned self] now in flush(now) },
        ]
        node.observeHeldCommands { [unowned self] in backEnd.held($0) }
        loop.add(turnTakers[0], phase: .collect)
        loop.add(turnTakers[1], phase: .flush)
    }

    /// Calls back once every front end accepts data commands, and the member can search.
    func whenServing(_ done: @escaping () -> Void) { onServing = done }

    /// Takes over changed settings. They apply to every command that arrives after this call.
    func change(from old: GatewayOptions, to new: GatewayOptions) {
        backEnd.change(from: old, to: new)
        gateway.flush()
    }

    /// Adds the figures about clients to a report.
    func describe(in report: inout MemberReport) {
        report.gateway = backEnd.statistics
        report.region = gateway.regionStatus
        report.tracking = backEnd.trackingStatistics
        report.clients = backEnd.connectionCount
        report.clientMemory = (backEnd.heldBytes, clientMemory)
        report.datasetLimit = backEnd.datasetLimit
        report.residentMemory.keyLimit = backEnd.keyLimit
        if let residentMemory {
            report.residentMemory.limit = residentMemory.limit
            report.residentMemory.values = residentMemory.budget.statistics
        }
        report.writeTimes = group.writeTimes
        report.readTimes = group.readTimes
        report.sharding = gateway.routing.map {
            ShardingReport($0, gateway.groupReports, skipped: gateway.skippedTime)
        }
        report.groupCounters = gateway.groupCounters
        report.isCreatingGroups = gateway.isCreatingGroups
        report.startingGroups = gateway.startingGroups
        report.startupProblem = gateway.maintenance?.startupProblem
        report.indexes = backEnd.currentIndexStatus()
        report.isServing = backEnd.isServing
    }

    /// Waits briefly for ``handedOver()``, then finishes the pending commands and closes every connection, within a few seconds.
    /// - Parameters:
    ///   - onRetire: Called before the first connection is closed. It has to stop accepting clients.
    ///   - done: Called when all connections are closed.
    func stop(onRetire: @escaping () -> Void, _ done: @escaping () -> Void) {
        guard shutdown == nil else { return }
        let extra: UInt64 =
            gateway.routing != nil && backEnd.connectionCount > 0 ? Self.redirectNanoseconds : 0
        shutdown = Shutdown(
            stageEnd: loop.now + extra + Self.handOverNanoseconds,
            deadline: loop.now + extra + Self.shutdownNanoseconds, onRetire: onRetire, done: done)
        loop.wake()
    }

    /// Call it when the member no longer leads. A node of a sharded cluster still waits for its groups and clients.
    func handedOver() { if gateway.routing == nil { retire() } }

    /// Begins to close connections, after ``stop(onRetire:_:)``.
    private func retire() {
        guard let shutdown, shutdown.stage == .handingOver else { return }
        self.shutdown?.stage = .retiring
        self.shutdown?.stageEnd = loop.now + Self.retireNanoseconds
        shutdown.onRetire()
        backEnd.retire()
        loop.wake()
    }

    private func flush(_ now: UInt64) -> Turn {
        gateway.flush()
        if onServing != nil, backEnd.isServing, !gateway.awaitsIndexes { onServing.take()?() }
        spareMemory.look(at: now) {
            node.assumeOnEventLoop().glance { $0.statistics.allocatedBytes } + backEnd.heldBytes
        }
        var deadline = gateway.nextDeadline?.nanoseconds
        if let stageEnd = advanceShutdown(now) { deadline = min(stageEnd, deadline ?? .max) }
        return Turn(deadline: deadline, again: gateway.hasWork)
    }

    /// - Returns: The end of the current stage; nil if the member is not shutting down.
    private func advanceShutdown(_ now: UInt64) -> UInt64? {
        guard let shutdown else { return nil }
        let isOver = now >= shutdown.stageEnd
        switch shutdown.stage {
        case .handingOver: if isOver { retire() }
        case .retiring:
            guard isOver || backEnd.connectionCount == 0 else { break }
            backEnd.drain()
            self.shutdown?.stage = .draining
            self.shutdown?.stageEnd = shutdown.deadline
        case .draining:
            guard isOver || backEnd.connectionCount == 0 else { break }
            for taker in turnTakers { loop.remove(taker) }
            shutdown.done()
        }
        return self.shutdown?.stageEnd
    }
}

/// A closure that is called in one phase of every iteration.
final class PhaseTaker: TurnTaker {
    private let body: (UInt64) -> Turn

    init(_ body: @escaping (UInt64) -> Turn) { self.body = body }

    func turn(now: UInt64) -> Turn { body(now) }
}
