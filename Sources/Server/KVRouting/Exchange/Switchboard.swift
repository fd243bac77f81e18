// SPDX-License-Identifier: Apache-2.0

package import KVGateway
package import KVStateMachine
package import Raft
package import Synchronization

/// Delivers messages between the threads of one node, and holds the little that they share. It is thread-safe.
package final class Switchboard: Sendable {
    package let node: MemberID
    let frontEnds: [Inbox<FrontEndMessage>]
    package let agent: Inbox<AgentMessage>
    /// True while clients of this node listen to keyspace notifications.
    package let wantsKeyEvents: Atomic<Bool> = Atomic(false)
    /// True while some of them want those of all groups.
    package let wantsAllKeyEvents: Atomic<Bool> = Atomic(false)
    /// The directory's machine version, which every node supports.
    package let machineVersion: Mutex<MachineVersion> = Mutex(.first)
    package let memory: NodeMemory
    package let clock: OrderClock = OrderClock()
    package let directoryClock: DirectoryClock = DirectoryClock()
    /// The clusters for which the directory holds its log.
    package let logHolders: Mutex<[String]> = Mutex([])
    /// The directory's ``Lineage/forgotten``.
    package let forgottenClusters: Mutex<[String]> = Mutex([])
    /// The latest ``LedSlots/lastReturn`` for which a flush has been refused.
    let reportedReturn: Atomic<UInt32> = Atomic(0)
    /// The earliest ``LedSlots/generation`` from which a cluster client has begun a scan.
    ///
    /// It is signed, because `Atomic.min` of Swift 6.3 compares unsigned numbers as signed ones.
    let firstScan: Atomic<Int> = Atomic(.max)
    /// The directory's log index up to which ``definitions`` are current.
    package let directoryIndex: Atomic<UInt64> = Atomic(0)
    package let definitions: Mutex<Definitions?> = Mutex(nil)
    /// The directory's subscriber counts.
    package let subscribers: Mutex<SubscriberTable> = Mutex(SubscriberTable())
    private let groups: Mutex<[GroupNumber: Inbox<GroupMessage>]> = Mutex([:])
    /// Sorted by group, so that readers share the array instead of copying each report.
    private let latestReports: Mutex<[GroupReport]> = Mutex([])
    /// What the replicas that have stopped had counted. It is locked after ``latestReports``.
    private let stopped: Mutex<ReplicaCounters> = Mutex(ReplicaCounters())

    package init(node: MemberID, frontEnds: [Inbox<FrontEndMessage>], agent: Inbox<AgentMessage>) {
        self.node = node
        self.frontEnds = frontEnds
        self.agent = agent
        memory = NodeMemory(node: node)
    }

    // MARK: Local replicas

    package func register(_ inbox: Inbox<GroupMessage>, for group: GroupNumber) {
        groups.withLock { $0[group] = inbox }
        latestReports.withLock { reports in
            reports.removeAll { $0.group == group }
            let position: Int = reports.partitionPoint { $0.group < group }
            reports.insert(GroupReport(group: group), at: position)
        }
    }

    /// Nothing is added to the group's inbox after this returns.
    package func unregister(_ group: GroupNumber) {
        groups.withLock { $0[group] = nil }
        latestReports.withLock { reports in
            guard let position = reports.firstIndex(where: { $0.group == group }) else { return }
            let report: GroupReport = reports.remove(at: position)
            stopped.withLock { $0.add(report) }
        }
    }

    /// The highest version of the users in ``reports``.
    package var newestUsersVersion: UInt64 {
        latestReports.withLock { reports in
            reports.indices.reduce(0) { max($0, reports[$1].users.version) }
        }
    }

    package func publish(_ report: GroupReport) {
        latestReports.withLock { reports in
            let position: Int = reports.partitionPoint { $0.group < report.group }
            guard position < reports.count, reports[position].group == report.group else { return }
            reports[position] = report
        }
    }

    /// Sorted by group.
    package var reports: [GroupReport] { latestReports.withLock { $0 } }

    /// What the replicas of data groups have counted in this process. The sums do not fall when a replica stops.
    package var counters: ReplicaCounters {
        latestReports.withLock { reports in
            var sum: ReplicaCounters = stopped.withLock { $0 }
            for report in reports where report.group != .directory { sum.add(report) }
            return sum
        }
    }

    /// Makes the keyspace hits and misses of ``counters`` start at zero again.
    package func resetLookups() {
        let current: ReplicaCounters = counters
        stopped.withLock {
            $0.keyspaceHits &-= current.keyspaceHits
            $0.keyspaceMisses &-= current.keyspaceMisses
        }
    }

    /// - Returns: False if the group has no replica on this node.
    @discardableResult
    package func tell(_ group: GroupNumber, _ message: GroupMessage, isUrgent: Bool = true) -> Bool
    {
        groups.withLock { $0[group]?.add(message, isUrgent: isUrgent) != nil }
    }

    package func tellAllGroups(_ message: GroupMessage, isUrgent: Bool = true) {
        groups.withLock { groups in
            for group in groups.keys.sorted() {
                groups[group]?.add(message, isUrgent: isUrgent)
            }
        }
    }

    // MARK: Messages

    package func send(_ message: NodeMessage, to node: MemberID) {
        guard node != self.node else { return deliver(message) }
        var writer: ByteWriter = ByteWriter()
        if clock.time > 0 { writer.write(tag: NodeMessage.clockTag, clock.time) }
        message.write(to: &writer)
        agent.add(.transmit(writer.bytes, to: node))
    }

    /// Hands a message to its receiver on this node. A request for a group that is not here is refused.
    package func deliver(_ message: NodeMessage) {
        switch message {
        case .requests(let link, let group, let batch):
            let isFirst: Bool = batch.header.number == 1
            if !tell(group, .requests(link, batch), isUrgent: batch.isUrgent) {
                send(.broken(link, wasRefused: isFirst), to: link.node)
            }
        case .close(let link, let group): tell(group, .close(link))
        case .replies(let link, let batch): frontEnd(of: link)?.add(.replies(link, batch))
        case .broken(let link, let wasRefused):
            frontEnd(of: link)?.add(.broken(link, wasRefused: wasRefused))
        case .call(let id, let group, let command):
            if !tell(group, .call(id, command)) { send(.result(id, nil), to: id.node) }
        case .result(let id, let reply): tell(id.caller, .result(id, reply))
        case .question(let id, let group, let question):
            if !tell(group, .question(id, question)) { send(.result(id, nil), to: id.node) }
        case .memory(let report): memory.change { $0.receive(report) }
        case .keyEvents(let events, let group, let node):
            agent.add(.keyEvents(events, of: group, from: node, isLed: false))
        }
    }

    package func announceLoss(of node: MemberID) {
        for inbox in frontEnds { inbox.add(.nodeLost(node)) }
        tellAllGroups(.nodeLost(node))
    }

    /// nil if the link is from an earlier run of this node, which had more threads.
    private func frontEnd(of link: LinkID) -> Inbox<FrontEndMessage>? {
        link.frontEnd < frontEnds.count ? frontEnds[Int(link.frontEnd)] : nil
    }
}
