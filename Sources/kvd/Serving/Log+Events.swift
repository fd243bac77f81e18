// SPDX-License-Identifier: Apache-2.0

import Raft

extension NodeEvent {
    var level: Log.Level { Log.Level(rawValue: logLevel.rawValue) ?? .error }
}

extension ContainmentEvent {
    var level: Log.Level {
        Log.Level(rawValue: logLevel.rawValue) ?? .error
    }
}

extension LogRecord {
    init(_ event: NodeEvent) { self.init(event.message, of: event.fields) }

    init(_ event: ContainmentEvent) { self.init(event.message, of: event.fields) }

    private init(_ message: String, of fields: [NodeEvent.Field]) {
        let fields = fields.map {
            Field(name: $0.name, value: $0.value, isNumber: $0.isNumber)
        }
        self.init(message, formatted: fields)
    }
}
