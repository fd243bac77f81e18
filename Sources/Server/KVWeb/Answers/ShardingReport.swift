// SPDX-License-Identifier: Apache-2.0

internal import KVControl
package import KVGateway
package import KVRouting
internal import KVStateMachine
internal import Raft
internal import SwiftRaftJSON

/// What a node knows about its sharded cluster: the map, and the state of its own replicas.
package struct ShardingReport: Sendable {
    let table: RoutingTable
    /// How far the log's time is ahead of that of the directory's store, in milliseconds.
    private let skipped: Int64
    /// The replicas on this node that have reported a status, the directory's first.
    let replicas: [(report: GroupReport, status: NodeStatus)]

    package init(_ table: RoutingTable, _ reports: [GroupReport], skipped: Int64) {
        (self.table, self.skipped) = (table, skipped)
        replicas = reports.compactMap { report in report.status.map { (report, $0) } }
    }

    /// The replicas of data groups.
    var dataReplicas: [(report: GroupReport, status: NodeStatus)] {
        replicas.filter { $0.report.group != .directory }
    }

    /// True if clients can use a data group through this node, which they can without the directory.
    var servesKeys: Bool {
        table.groups.contains { group in
            let own: GroupReport? = replicas.first { $0.report.group == group.id }?.report
            return group.id != .directory && table.isServing(group)
                && (own == nil || own?.leader != nil)
        }
    }

    /// The body of `GET /v1/groups`.
    /// - Parameter time: The cluster time.
    func json(at time: Int64) -> JSON {
        let map: ClusterMap = table.map
        let moves: [JSON] = map.moves.filter { $0.slots.database == 0 }.map {
            Self.move($0.slots, $0.source, $0.target)
        }
        let planned: [JSON] = map.owners.differences(from: map.goal).filter {
            $0.slots.database == 0
        }.map(Self.move)
        let steps: [JSON] = ClusterPlan(of: map).steps(from: map).map { .string($0) }
        return .object([
            ("sharded", .bool(true)), ("settled", .bool(map.isSettled)),
            ("paused", .bool(map.pausedUntil > time - skipped)),
            ("replicas", .integer(map.replicaCount)),
            ("slotsPlanned", .integer(map.plannedSlotCount)),
            ("slotsRemaining", .integer(map.remainingSlotCount)),
            ("groups", .array(directory + map.groups.map(group))),
            ("moves", .array(moves)), ("plannedMoves", .array(planned)),
            ("nodes", .array(map.nodes.map(Self.node))), ("steps", .array(steps)),
            ("databaseMoves", .array(databaseMoves)),
        ])
    }

    /// The field `replicas` of `GET /v1/cluster`.
    var replicasJSON: JSON {
        .array(
            replicas.map { report, status in
                .object([
                    ("group", .integer(report.group)), ("serving", .bool(report.isServing)),
                    ("voter", .bool(status.voters.contains(status.member))),
                    ("leader", .integer(report.leader?.rawValue)),
                    ("term", .integer(status.term.rawValue)),
                    ("commitIndex", .integer(status.commitIndex.rawValue)),
                    ("appliedIndex", .integer(status.appliedIndex.rawValue)),
                    ("keys", .integer(report.keyCount)),
                    ("databases", .array(report.databases.map(Self.database))),
                    ("datasetBytes", .integer(report.statistics.datasetBytes)),
                    ("datasetLimit", .integer(report.datasetLimit)),
                    ("transactions", Self.transactions(report.transactions)),
                ])
            })
    }

    private var databaseMoves: [JSON] {
        table.map.owners.differences(from: table.map.goal).filter { $0.slots.database != 0 }.map {
            slots, source, target in
            [
                "db": .integer(slots.database), "source": .integer(source),
                "target": .integer(target),
                "started": .bool(
                    table.map.moves.contains { $0.slots == slots && $0.target == target }),
            ]
        }
    }

    private static func database(_ figures: DatabaseFigures) -> JSON {
        ["db": .integer(figures.database), "keys": .integer(figures.keys)]
    }

    /// The directory is listed only while it owns slots or databases.
    private var directory: [JSON] {
        guard table.mayHaveKeys(.directory) else { return [] }
        return [group(.directory, table.map.nodes.map { Self.replica($0.id, .created) })]
    }

    private func group(_ entry: ClusterMap.Group) -> JSON {
        group(entry.id, entry.replicas.map { Self.replica($0.node, $0.state) })
    }

    private func group(_ id: GroupNumber, _ replicas: [JSON]) -> JSON {
        let leader: MemberID? = table[id]?.leader
        let isReachable: Bool = table.place(of: leader)?.isDown != true
        return .object([
            ("id", .integer(id)), ("slots", .array(table.map.owners.slots(of: id).map(Self.range))),
            ("leader", .integer(isReachable ? leader?.rawValue : nil)),
            ("replicas", .array(replicas)),
            ("retiring", .bool(table.map.group(id)?.placement.isRetiring == true)),
            ("databases", .array(table.databases(of: id).map { .integer($0) })),
        ])
    }

    private static func replica(_ node: MemberID, _ state: ClusterMap.Replica.State) -> JSON {
        let name: String =
            switch state {
            case .planned: "planned"
            case .created: "created"
            case .leaving: "leaving"
            case .lost: "lost"
            }
        return .object([("node", .integer(node.rawValue)), ("state", .string(name))])
    }

    private static func transactions(_ figures: TransactionStatistics) -> JSON {
        .object([
            ("open", .integer(figures.openCount)),
            ("oldestMs", .integer(figures.oldestMilliseconds)),
            ("lockedKeys", .integer(figures.lockedKeyCount)),
            ("waiting", .integer(figures.waitingCount)), ("waits", .integer(figures.waitCount)),
            ("timeouts", .integer(figures.timeoutCount)),
        ])
    }

    private static func node(_ node: ClusterMap.Node) -> JSON {
        .object([
            ("id", .integer(node.id.rawValue)),
            ("zone", .string(node.zone.isEmpty ? nil : node.zone)),
            ("draining", .bool(node.isDraining)),
        ])
    }

    private static func move(_ slots: SlotRange, _ source: GroupNumber, _ target: GroupNumber)
        -> JSON
    {
        ["slots": range(slots), "source": .integer(source), "target": .integer(target)]
    }

    private static func range(_ slots: SlotRange) -> JSON {
        .array([.integer(slots.lowerBound), .integer(slots.upperBound)])
    }
}
