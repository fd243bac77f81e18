// SPDX-License-Identifier: Apache-2.0

import RESP
import SwiftRaftJSON

/// The part of `KV.GROUP STATUS` about transactions across groups. It is empty for an older server.
struct TransactionStatus: Equatable {
    /// The figures are nil if no replica of the group has answered.
    private struct Group: Equatable {
        let id: Int
        let open: Int?
        let oldestMilliseconds: Int?
        let lockedKeys: Int?
        let waiting: Int?
        let waits: Int?
        let timeouts: Int?

        var isIdle: Bool { [open, waits, timeouts].allSatisfy { $0 == 0 } }

        var age: String {
            guard let time = oldestMilliseconds, open != 0 else { return "-" }
            if time < 1000 { return "\(time) ms" }
            return time < 120_000 ? "\(time / 1000) s" : "\(time / 60_000) min"
        }
    }

    private let groups: [Group]

    init(_ rows: [Value]) {
        groups = rows.map(ReplyFields.init).map {
            Group(
                id: $0.number("group") ?? 0, open: $0.number("open"),
                oldestMilliseconds: $0.number("oldest_ms"), lockedKeys: $0.number("locked_keys"),
                waiting: $0.number("waiting"), waits: $0.number("waits"),
                timeouts: $0.number("timeouts"))
        }
    }

    func text(isBoxed: Bool) -> String {
        guard !groups.isEmpty else { return "" }
        guard !groups.allSatisfy(\.isIdle) else { return "No transaction across groups is open.\n" }
        let rows: [[String]] = groups.map { group in
            let locks: [Int?] = [group.lockedKeys, group.waiting, group.waits, group.timeouts]
            let cells: [String] = ["\(group.id)", group.open?.grouped ?? "-", group.age]
            return cells + locks.map { $0?.grouped ?? "-" }
        }
        let header: [String] = [
            "GROUP", "OPEN", "OLDEST", "LOCKED KEYS", "WAITING", "TOTAL WAITS", "TIMEOUTS",
        ]
        return "\nTransactions across groups:\n"
            + Table(header: header, rows: rows).text(isBoxed: isBoxed)
    }

    var json: JSON {
        .array(
            groups.map { group -> JSON in
                [
                    "group": .integer(group.id), "open": .integer(group.open),
                    "oldestMs": .integer(group.oldestMilliseconds),
                    "lockedKeys": .integer(group.lockedKeys), "waiting": .integer(group.waiting),
                    "waits": .integer(group.waits), "timeouts": .integer(group.timeouts),
                ]
            })
    }
}
