// SPDX-License-Identifier: Apache-2.0

/// A structured log event from ``RaftNode/logEvents``: a level, a fixed message and named values.
public struct RaftLogEvent: Hashable, Sendable, CustomStringConvertible {
    /// How much the event matters. Its raw value is also that of a level of swift-log.
    public let level: NodeEvent.LogLevel
    /// The log message, which contains none of the event's values. The wording may change in any release.
    public let message: String
    /// The named values that describe the event, in a fixed order.
    public let fields: [NodeEvent.Field]

    package init(_ level: NodeEvent.LogLevel, _ record: LogRecord) {
        self.init(
            level, record.message,
            record.fields.map {
                NodeEvent.Field(name: $0.name, value: $0.value, isNumber: $0.isNumber)
            })
    }

    init(_ level: NodeEvent.LogLevel, _ message: String, _ fields: [NodeEvent.Field]) {
        self.level = level
        self.message = message
        self.fields = fields
    }

    /// The values of ``fields`` by name. They are not escaped, and may come from a peer or a client.
    public var metadata: [String: String] {
        Dictionary(fields.map { ($0.name, $0.value) }) { first, _ in first }
    }

    /// One line for a log: the message, followed by escaped `name=value` fields.
    public var description: String {
        let formatted: [LogRecord.Field] = fields.map {
            LogRecord.Field(name: $0.name, value: $0.value, isNumber: $0.isNumber)
        }
        return LogRecord(message, formatted: formatted).description
    }
}
