// SPDX-License-Identifier: Apache-2.0

import SwiftRaftJSON

extension GroupList {
    func render(_ format: Arguments.Format) -> String {
        guard format != .json else { return json.outputLine }
        let hasDatabases: Bool = groups.contains { $0.id != 0 && !$0.databases.isEmpty }
        let rangeWidth: Int = max(12, (format == .table ? 20 : 32) - (hasDatabases ? 13 : 0))
        let rows: [[String]] = groups.map { group in
            let ranges = group.slots.map {
                $0.count == 1 ? "\($0.lowerBound)" : "\($0.lowerBound)-\($0.upperBound)"
            }
            let cells: [String] = [
                "\(group.id)", group.leader.map { "\($0)" } ?? "-",
                Table.list(group.members.map { "\($0)" }, width: 14), group.keys?.grouped ?? "-",
                "\(group.slots.reduce(0) { $0 + $1.count })",
                Table.list(ranges, width: rangeWidth),
            ]
            return cells
                + (hasDatabases ? [Table.list(group.databases.map { "\($0)" }, width: 11)] : [])
        }
        return Table(
            header: ["ID", "LEADER", "MEMBERS", "KEYS", "SLOTS", "RANGES"]
                + (hasDatabases ? ["DATABASES"] : []), rows: rows
        )
        .text(isBoxed: format == .table)
    }

    private var json: JSON {
        .array(
            groups.map { group in
                [
                    "id": .integer(group.id),
                    "slots": .array(group.slots.map { .integers([$0.lowerBound, $0.upperBound]) }),
                    "leader": .integer(group.leader), "members": .integers(group.members),
                    "keys": .integer(group.keys), "databases": .integers(group.databases),
                ]
            })
    }
}

extension JSON {
    static func integers(_ numbers: [Int]) -> JSON { .array(numbers.map { .integer($0) }) }
}
