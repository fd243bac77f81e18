// SPDX-License-Identifier: Apache-2.0

import RESP
import SwiftRaftJSON

/// The reply to `KV.GROUP LIST`.
struct GroupList {
    struct Group {
        let id: Int
        let slots: [ClosedRange<Int>]
        /// Nil if the group has no leader.
        let leader: Int?
        let members: [Int]
        /// Nil if the group did not answer.
        let keys: Int?
    }

    let groups: [Group]

    /// Returns nil if the reply is not a list.
    init?(_ reply: Value) {
        guard let rows = reply.elements else { return nil }
        groups = rows.map(ReplyFields.init).map { row in
            let slots: [ClosedRange<Int>] = row.list("slots").compactMap { range in
                let bounds = (range.elements ?? []).compactMap(\.integer).map { Int($0) }
                return bounds.count == 2 && bounds[0] <= bounds[1] ? bounds[0]...bounds[1] : nil
            }
            return Group(
                id: row.number("id") ?? 0, slots: slots, leader: row.number("leader"),
                members: row.numbers("members"), keys: row.number("keys"))
        }
    }

    func render(_ format: Arguments.Format) -> String {
        guard format != .json else { return json.outputLine }
        let rows: [[String]] = groups.map { group in
            let ranges = group.slots.map {
                $0.count == 1 ? "\($0.lowerBound)" : "\($0.lowerBound)-\($0.upperBound)"
            }
            return [
                "\(group.id)", group.leader.map { "\($0)" } ?? "-",
                Table.list(group.members.map { "\($0)" }, width: 14), group.keys?.grouped ?? "-",
                "\(group.slots.reduce(0) { $0 + $1.count })",
                Table.list(ranges, width: format == .table ? 20 : 32),
            ]
        }
        return Table(header: ["ID", "LEADER", "MEMBERS", "KEYS", "SLOTS", "RANGES"], rows: rows)
            .text(isBoxed: format == .table)
    }

    private var json: JSON {
        .array(
            groups.map { group in
                [
                    "id": .integer(group.id),
                    "slots": .array(group.slots.map { .integers([$0.lowerBound, $0.upperBound]) }),
                    "leader": .integer(group.leader), "members": .integers(group.members),
                    "keys": .integer(group.keys),
                ]
            })
    }
}

/// The fields of a map reply, in either protocol version.
struct ReplyFields {
    private var values: [String: Value] = [:]

    init(_ reply: Value) {
        if case .map(let entries) = reply {
            for entry in entries { values[entry.key.text ?? ""] = entry.value }
        } else if let parts = reply.elements {
            for index in stride(from: 0, to: parts.count - 1, by: 2) {
                values[parts[index].text ?? ""] = parts[index + 1]
            }
        }
    }

    func text(_ name: String) -> String { values[name]?.text ?? "" }
    func number(_ name: String) -> Int? { values[name]?.integer.map { Int($0) } }
    func list(_ name: String) -> [Value] { values[name]?.elements ?? [] }
    func numbers(_ name: String) -> [Int] { list(name).compactMap(\.integer).map { Int($0) } }
}

extension JSON {
    static func integers(_ numbers: [Int]) -> JSON { .array(numbers.map { .integer($0) }) }
}
