// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine

/// One keyspace notification.
struct KeyEvent: Sendable {
    let name: String
    let type: KeyEvents
    let key: [UInt8]
    let database: UInt8

    /// The notifications for the encoded changes of an entry.
    static func all(in changes: [UInt8]) -> [KeyEvent] {
        var events: [KeyEvent] = []
        Change.visit(changes) { change in
            events += change.events.map {
                KeyEvent(name: $0, type: $1, key: change.key, database: change.database)
            }
        }
        return events
    }
}

/// The position of a batch of keyspace events in its group's log.
struct KeyEventPosition {
    let index: UInt64
    /// Increases with each batch of one entry's events.
    var batch: UInt64 = 0
}
