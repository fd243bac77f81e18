// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft

/// Drops the keyspace events that a replica sends after another replica of its group has sent them.
struct KeyEventPositions {
    /// The entry of each group's latest events, and the node that has sent them. Only looked up.
    private var latest: [GroupNumber: (index: UInt64, node: MemberID)] = [:]

    private static var name: String { "position" }

    /// The marker that precedes the events of an entry. Like a ``MoveMarker``, it has no type.
    static func marker(for index: LogIndex) -> KeyEvent {
        KeyEvent(name: name, type: [], key: Array("\(index.rawValue)".utf8), database: 0)
    }

    /// Removes the marker from the start of a batch.
    /// - Returns: Its index; nil before machine version 17, and for a ``MoveMarker``.
    static func takeIndex(from events: inout [KeyEvent]) -> UInt64? {
        guard let first = events.first, first.type.isEmpty, first.name == name else { return nil }
        return UInt64(String(decoding: events.removeFirst().key, as: UTF8.self))
    }

    /// Whether a batch is new. One replica may send an entry's events in several batches.
    mutating func admit(_ index: UInt64, of group: GroupNumber, from node: MemberID) -> Bool {
        if let old = latest[group], index < old.index || index == old.index && node != old.node {
            return false
        }
        latest[group] = (index, node)
        return true
    }
}
