// SPDX-License-Identifier: Apache-2.0

import RESP
import Raft

/// What a blocking command waits for at one key.
struct WaitTarget: Hashable {
    enum Kind: Hashable {
        case list, sortedSet
        /// An entry that the consumer group has not been given, or the end of the group.
        case group
        /// An entry after an id; nil for `$`.
        case entry(after: StreamID?)
    }

    static let groupName = "workers"

    let database: UInt8
    let key: String
    var kind: Kind

    /// How many elements a state has for the command. The maximum if the command has to fail.
    func available(_ query: StoreQuery) -> Int {
        switch kind {
        case .list: return Int(query(database, ["LLEN", key]).integer ?? 0)
        case .sortedSet: return Int(query(database, ["ZCARD", key]).integer ?? 0)
        case .group:
            let group = query(database, ["XINFO", "GROUPS", key])[position: 0]
            guard let last = group[field: "last-delivered-id"].text else { return .max }
            return query(database, ["XRANGE", key, "(\(last)", "+"]).elements?.count ?? 0
        case .entry(let id):
            guard let id else { return 0 }
            return query(database, ["XRANGE", key, "(\(id)", "+", "COUNT", "1"]).elements?.count
                ?? 0
        }
    }

    /// Replaces `$` by the id of the last entry in a state.
    mutating func resolve(_ query: StoreQuery) {
        guard kind == .entry(after: nil) else { return }
        let last = query(database, ["XREVRANGE", key, "+", "-", "COUNT", "1"])[position: 0]
        kind = .entry(after: StreamID(last[position: 0].text) ?? StreamID())
    }
}

/// A blocking command that a user sends.
struct Wait: CustomStringConvertible {
    let command: [String]
    var targets: [WaitTarget]
    /// How many elements of a key the member sets aside for it when it is woken.
    let share: Int
    /// nil if it waits forever.
    let timeout: Interval?

    var description: String {
        "'\(command.joined(separator: " "))' in database \(targets[0].database)"
    }
}

/// The highest index that any member has applied.
final class CommittedIndex {
    var value = LogIndex(0)
    /// The member that applied that index first. It is usually the leader.
    var firstMember: MemberID?
}
