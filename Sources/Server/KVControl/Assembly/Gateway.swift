// SPDX-License-Identifier: Apache-2.0

package import KVGateway
package import KVRouting
package import KVShipping
package import KVStateMachine
package import Raft

/// Drives the back end of one member, and its front end too if there are no I/O threads.
///
/// kvd and the simulator run this same driver. It does no I/O and reads no clock. One iteration of the node's event loop is:
///
/// ```swift
/// gateway.frontEnds[0].received(connection, bytes)  // without I/O threads
/// gateway.collect(now: now)
/// // The node works. It calls gateway.backEnd.applied(_:at:) after every entry.
/// gateway.flush()
/// // Sleep until gateway.nextDeadline, unless gateway.hasWork.
/// ```
///
/// With I/O threads, each thread owns one of the ``frontEnds`` and calls ``FrontEnd/run(through:)`` in every iteration.
package final class Gateway {
    package let backEnd: BackEnd
    package let frontEnds: [FrontEnd]
    private let counter: ConnectionCounter
    private let queues: (any BatchQueues)?
    /// nil until ``allowSharding(_:_:)``.
    private var agent: NodeAgent?
    /// The front end on this thread; nil if there are I/O threads.
    private let inlineFrontEnd: FrontEnd?
    private var requests: [RequestBatch] = []
    private var replies: [ReplyBatch] = []
    /// True if the last iteration has submitted long commands, which the node copies into its log in this one.
    private var hasSubmittedLongWrites: Bool = false

    /// Creates a gateway that refuses data commands until ``BackEnd/startServing()``.
    /// - Parameters:
    ///   - node: The caller keeps it alive.
    ///   - queues: The queues to the I/O threads, or nil to do everything on one thread.
    package init(
        _ options: GatewayOptions, node: any GroupNode, queues: (any BatchQueues)?,
        now: MonotonicTime
    ) {
        let count = queues?.frontEndCount ?? 1
        let counter = ConnectionCounter()
        let backEnd = BackEnd(options, node: node, frontEnds: count, counter: counter, now: now)
        for change in options.parameters.changes(from: ConfiguredParameters()) {
            backEnd.admin.apply(change)
        }
        self.backEnd = backEnd
        self.queues = queues
        self.counter = counter
        let pool: OverflowPool = OverflowPool(options, frontEnds: count)
        frontEnds = (0..<count).map {
            FrontEnd(number: $0, options, view: backEnd.view, counter: counter, pool, now: now)
        }
        inlineFrontEnd = queues == nil ? frontEnds[0] : nil
    }

    /// Lets the member be a node of a sharded cluster. Call it before the first iteration of any thread.
    /// - Parameter services: The caller keeps it alive.
    package func allowSharding(_ services: any NodeServices, _ options: NodeOptions) {
        let agent = NodeAgent(backEnd, services, options, frontEnds: frontEnds.count)
        for frontEnd in frontEnds { frontEnd.attach(to: agent.switchboard, seed: agent.nextSeed()) }
        self.agent = agent
        // An id from another member's part of CLIENT LIST must not name a client of this one.
        if backEnd.member.options.clientScope == .cluster { counter.useRange(of: options.node) }
    }

    /// Takes a packet from ``NodeServices/send(packet:to:)`` on another node. An iteration has to follow.
    package func receive(packet: [UInt8], from node: MemberID, now: MonotonicTime) {
        backEnd.member.advanceTime(to: now)
        agent?.receive(packet: packet, from: node)
    }

    /// How this node routes requests; nil unless the cluster is sharded.
    package var routing: RoutingTable? { backEnd.view.routing }

    /// See `ClockSetting.skipped`.
    package var skippedTime: Int64 { backEnd.member.clock.skipped }

    /// The state of this node's replicas, the directory's first.
    package var groupReports: [GroupReport] { agent?.switchboard.reports ?? [] }

    /// What this node's replicas of data groups have counted, including those that have stopped.
    package var groupCounters: ReplicaCounters { agent?.switchboard.counters ?? ReplicaCounters() }

    /// The groups whose local replicas have yet to catch up after the start of this process.
    package var startingGroups: [GroupNumber] { agent?.admin.startingGroups ?? [] }

    /// True while a serving node has yet to build indexes that it had before its start.
    package var awaitsIndexes: Bool {
        backEnd.member.indexes.status.isRestoring
            || !startingGroups.isEmpty && backEnd.member.node.inspect { $0.indexCount > 0 }
    }

    /// True while the node refuses data commands because a new or restored cluster is creating its groups.
    package var isCreatingGroups: Bool {
        guard let agent, !backEnd.isServing else { return false }
        return agent.awaitsInitialGroups || agent.awaitsRestoredGroups
    }

    /// nil until ``allowSharding(_:_:)``.
    package var maintenance: Maintenance? { agent?.maintenance }
    package var relay: MemberRelay? { agent?.relay }

    /// Call it before work that arrives between two iterations sets a timer.
    package func advanceTime(to now: MonotonicTime) { backEnd.member.advanceTime(to: now) }

    /// nil unless the cluster is, or has been, one of a pair of regions.
    package var regionStatus: RegionStatus? { agent?.regions.status }

    /// Answers a request of `KV.SHIP` for a receiver in this process. An iteration has to follow.
    /// - Parameter answer: Gets bytes or an error.
    package func ship(
        _ request: ShipRequest, now: MonotonicTime, _ answer: @escaping (KVReply) -> Void
    ) {
        backEnd.member.advanceTime(to: now)
        guard let agent, backEnd.isServing else {
            return answer(.error(KVError(backEnd.view.unavailableError)))
        }
        agent.regions.ship(request, answer)
    }

    /// Has this node's replicas of data groups hand over their leadership, before the process shuts down.
    package func retireGroups() { agent?.retire() }

    /// The agent, unless it has nothing to do because the cluster is not sharded.
    @inline(__always)
    private var activeAgent: NodeAgent? { agent?.isActive == true ? agent : nil }

    /// Takes the requests that have arrived and hands them to the node. Call it before the node works.
    package func collect(now: MonotonicTime) {
        backEnd.beginIteration(now: now)
        inlineFrontEnd?.beginIteration(now: now)
        receiveRequests()
        if activeAgent != nil { inlineFrontEnd?.sendToGroups() }
        agent?.service.receive()
        // Reads that a lease has answered leave at once. So do replies that would wait for a second long copy.
        if backEnd.readInline() || hasSubmittedLongWrites { sendReplies() }
        // Copying long commands has used up this iteration, so the node gets them in the next.
        backEnd.submit(includingWrites: !backEnd.hasLongWrites)
    }

    /// Sends the replies, and starts the requests that waited for them. Call it after the node has worked.
    package func flush() {
        let agent: NodeAgent? = activeAgent
        if let agent {
            agent.resume()
            agent.shareSettings()
            backEnd.serveIfReady()
        }
        backEnd.resumeClients()
        agent?.service.sendReplies()
        sendReplies()
        agent?.transmit()
        hasSubmittedLongWrites = backEnd.hasLongWrites
        backEnd.submit(includingWrites: true)
    }

    /// True if the next iteration must follow without sleeping.
    package var hasWork: Bool {
        backEnd.hasWork || inlineFrontEnd?.hasWork == true || activeAgent?.hasWork == true
    }

    /// The latest time for the next iteration; nil if only I/O can cause work.
    package var nextDeadline: MonotonicTime? {
        var next: MonotonicTime? = backEnd.nextDeadline
        if let other = inlineFrontEnd?.nextDeadline { next = min(other, next ?? other) }
        if let other = agent?.nextDeadline { next = min(other, next ?? other) }
        return next
    }

    private func receiveRequests() {
        if let queues {
            queues.takeRequests(into: &requests)
            for batch in requests { backEnd.receive(batch) }
            requests.removeAll(keepingCapacity: true)
        } else if let inlineFrontEnd, let batch = inlineFrontEnd.takeRequests() {
            backEnd.receive(batch)
            inlineFrontEnd.reuse(batch)
        }
    }

    private func sendReplies() {
        if let queues {
            for number in frontEnds.indices {
                if let batch = backEnd.takeReplies(for: number) { replies.append(batch) }
            }
            guard !replies.isEmpty else { return }
            queues.send(replies)
            replies.removeAll(keepingCapacity: true)
        } else if let inlineFrontEnd {
            if let batch = backEnd.takeReplies(for: 0) {
                inlineFrontEnd.receive(batch)
                backEnd.reuse(batch)
            }
            inlineFrontEnd.flush()
            receiveRequests()
        }
    }
}
