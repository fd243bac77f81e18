// SPDX-License-Identifier: Apache-2.0

package import RESP

/// The reply to `KV.GROUP LIST`.
package struct GroupList: Sendable {
    package struct Group: Sendable {
        package let id: Int
        package let slots: [ClosedRange<Int>]
        /// Nil if the group has no leader.
        package let leader: Int?
        package let members: [Int]
        /// Nil if the group did not answer.
        package let keys: Int?
        /// Those of the databases 1 to 15 that it has.
        package let databases: [Int]
    }

    package let groups: [Group]

    /// Returns nil if the reply is not a list.
    package init?(_ reply: Value) {
        guard let rows = reply.elements else { return nil }
        groups = rows.map(ReplyFields.init).map { row in
            let slots: [ClosedRange<Int>] = row.list("slots").compactMap { range in
                let bounds = (range.elements ?? []).compactMap(\.integer).map { Int($0) }
                return bounds.count == 2 && bounds[0] <= bounds[1] ? bounds[0]...bounds[1] : nil
            }
            return Group(
                id: row.number("id") ?? 0, slots: slots, leader: row.number("leader"),
                members: row.numbers("members"), keys: row.number("keys"),
                databases: row.numbers("databases"))
        }
    }
}

/// The fields of a map reply, in either protocol version.
package struct ReplyFields: Sendable {
    private var values: [String: Value] = [:]

    package init(_ reply: Value) {
        if case .map(let entries) = reply {
            for entry in entries { values[entry.key.text ?? ""] = entry.value }
        } else if let parts = reply.elements {
            for index in stride(from: 0, to: parts.count - 1, by: 2) {
                values[parts[index].text ?? ""] = parts[index + 1]
            }
        }
    }

    package func text(_ name: String) -> String { values[name]?.text ?? "" }
    package func number(_ name: String) -> Int? { values[name]?.integer.map { Int($0) } }
    package func list(_ name: String) -> [Value] { values[name]?.elements ?? [] }
    package func numbers(_ name: String) -> [Int] {
        list(name).compactMap(\.integer).map { Int($0) }
    }
}
