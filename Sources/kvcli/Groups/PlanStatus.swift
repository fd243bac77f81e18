// SPDX-License-Identifier: Apache-2.0

import RESP
import SwiftRaftJSON

/// The reply to `KV.GROUP STATUS`: the nodes, what is left of the plan, and the open transactions.
struct PlanStatus: Equatable {
    struct Node: Equatable {
        let id: Int
        let zone: String
        let isDraining: Bool
        let groups: [Int]
        let leads: [Int]
    }

    private struct Database: Equatable {
        let number: Int
        let group: Int
    }

    let isSharded: Bool
    /// True if the slots and replicas are where the plan wants them. Leaders may still have to change.
    let isSettled: Bool
    let steps: [String]
    let nodes: [Node]
    let warnings: [String]
    private let transactions: TransactionStatus
    private let databases: [Database]
    private let isPaused: Bool
    private let replicas: Int
    private let plannedSlots: Int
    private let remainingSlots: Int

    /// Returns nil if the reply is not a status.
    init?(_ reply: Value) {
        let fields = ReplyFields(reply)
        guard let sharded = fields.number("sharded") else { return nil }
        isSharded = sharded == 1
        isSettled = fields.number("settled") == 1
        isPaused = fields.number("paused") == 1
        replicas = fields.number("replicas") ?? 0
        remainingSlots = fields.number("slots_remaining") ?? 0
        plannedSlots = max(remainingSlots, fields.number("slots_planned") ?? 0)
        steps = fields.list("steps").compactMap(\.text)
        warnings = fields.list("warnings").compactMap(\.text)
        transactions = TransactionStatus(fields.list("transactions"))
        databases = fields.list("databases").map(ReplyFields.init).map {
            Database(number: $0.number("db") ?? 0, group: $0.number("group") ?? 0)
        }
        nodes = fields.list("nodes").map(ReplyFields.init).map {
            Node(
                id: $0.number("id") ?? 0, zone: $0.text("zone"),
                isDraining: $0.number("draining") == 1, groups: $0.numbers("groups"),
                leads: $0.numbers("leads"))
        }
    }

    var isDone: Bool { isSettled && steps.isEmpty }

    /// One line that says how far the plan has come.
    var progress: String {
        var parts = [steps.count == 1 ? "1 step left" : "\(steps.count) steps left"]
        if remainingSlots > 0 {
            let moved = plannedSlots - remainingSlots
            parts.append(
                "\(moved.grouped) of \(plannedSlots.grouped) slots moved (\(moved * 100 / plannedSlots) %)"
            )
        }
        if isPaused { parts.append("moves are paused") }
        return parts.joined(separator: ", ")
    }

    /// The failures that the cluster reports; empty if there are none.
    var warningText: String { warnings.isEmpty ? "" : "Warnings:\n" + Self.text(of: warnings) }

    /// Steps as an indented list.
    static func text(of steps: [String]) -> String {
        steps.map { "  " + $0.wrapped(to: 76).joined(separator: "\n    ") + "\n" }.joined()
    }

    func render(_ format: Arguments.Format) -> String {
        guard format != .json else { return json.outputLine }
        guard isSharded else { return "The cluster is not sharded. To shard it: kvcli group add\n" }
        let rows: [[String]] = nodes.map { node in
            [
                "\(node.id)", node.zone.isEmpty ? "-" : node.zone, node.isDraining ? "yes" : "no",
                Table.list(node.groups.map { "\($0)" }, width: 22),
                Table.list(node.leads.map { "\($0)" }, width: 14),
            ]
        }
        let table = Table(header: ["NODE", "ZONE", "DRAINING", "GROUPS", "LEADER OF"], rows: rows)
        return table.text(isBoxed: format == .table)
            + "\nReplicas per group: \(replicas)\n\(databaseText)"
            + (isDone ? "No change is in progress.\n" : "\(progress):\n" + Self.text(of: steps))
            + idleText + warningText + transactions.text(isBoxed: format == .table)
    }

    private var databaseText: String {
        Set(databases.map(\.group)).sorted().map { group in
            let numbers: [String] = databases.filter { $0.group == group }.map { "\($0.number)" }
            return "Databases in group \(group): \(numbers.joined(separator: ", "))\n"
        }.joined()
    }

    /// Names the nodes that a rebalance would give their first replicas.
    private var idleText: String {
        guard isDone, nodes.contains(where: { $0.groups.count > 1 }) else { return "" }
        return nodes.filter { node in
            node.groups.isEmpty && !node.isDraining
                && !warnings.contains { $0.hasPrefix("node \(node.id) ") }
        }
        .map { "Node \($0.id) has no replicas. To give it some: kvcli rebalance\n" }.joined()
    }

    private var json: JSON {
        let rows: [JSON] = nodes.map {
            [
                "id": .integer($0.id), "zone": .string($0.zone), "draining": .bool($0.isDraining),
                "groups": .integers($0.groups), "leads": .integers($0.leads),
            ]
        }
        return [
            "sharded": .bool(isSharded), "settled": .bool(isSettled), "paused": .bool(isPaused),
            "replicas": .integer(replicas), "slotsPlanned": .integer(plannedSlots),
            "slotsRemaining": .integer(remainingSlots),
            "steps": .array(steps.map { .string($0) }), "nodes": .array(rows),
            "warnings": .array(warnings.map { .string($0) }), "transactions": transactions.json,
            "databases": .array(
                databases.map { ["db": .integer($0.number), "group": .integer($0.group)] }),
        ]
    }
}
