// SPDX-License-Identifier: Apache-2.0

package import KVStateMachine

/// One keyspace notification.
package struct KeyEvent: Sendable {
    package let name: String
    package let type: KeyEvents
    package let key: [UInt8]
    package let database: UInt8

    package init(name: String, type: KeyEvents, key: [UInt8], database: UInt8) {
        self.name = name
        self.type = type
        self.key = key
        self.database = database
    }

    /// The notifications for the encoded changes of an entry.
    package static func all(in changes: [UInt8]) -> [KeyEvent] {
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
package struct KeyEventPosition {
    package let index: UInt64
    /// Increases with each batch of one entry's events.
    package var batch: UInt64 = 0

    package init(index: UInt64, batch: UInt64 = 0) {
        self.index = index
        self.batch = batch
    }
}
