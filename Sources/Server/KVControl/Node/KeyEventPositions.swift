// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVStateMachine
internal import Raft

/// Drops keyspace events that were sent before: by another replica of the group, or by one that now applies its log again.
struct KeyEventPositions {
    /// The position of each group's latest events, and the node that has sent them. Only looked up.
    private var latest: [GroupNumber: (position: KeyEventPosition, node: MemberID)] = [:]

    private static var name: String { "position" }

    /// The marker that precedes a batch. Like a ``MoveMarker``, it has no type.
    static func marker(for position: KeyEventPosition) -> KeyEvent {
        let text: String = "\(position.index) \(position.batch)"
        return KeyEvent(name: name, type: [], key: Array(text.utf8), database: 0)
    }

    /// Removes the marker from the start of a batch.
    /// - Returns: nil before machine version 17, and for a ``MoveMarker``.
    static func take(from events: inout [KeyEvent]) -> KeyEventPosition? {
        guard let first = events.first, first.type.isEmpty, first.name == name else { return nil }
        let text: String = String(decoding: events.removeFirst().key, as: UTF8.self)
        let numbers: [UInt64] = text.split(separator: " ").compactMap { UInt64($0) }
        return numbers.count == 2 ? KeyEventPosition(index: numbers[0], batch: numbers[1]) : nil
    }

    /// Whether a batch is new. Another replica may divide an entry differently, so it cannot continue one.
    mutating func admit(_ position: KeyEventPosition, of group: GroupNumber, from node: MemberID)
        -> Bool
    {
        if let (old, sender) = latest[group], position.index <= old.index {
            guard position.index == old.index, position.batch > old.batch, node == sender else {
                return false
            }
        }
        latest[group] = (position, node)
        return true
    }
}
