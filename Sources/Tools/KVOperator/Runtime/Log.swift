// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform
internal import SwiftRaftSupport

/// Writes lines to standard error in the format of kvd.
enum Log {
    static func info(_ message: String, _ fields: LogRecord.Fields = [:]) {
        write("info", LogRecord(message, fields))
    }

    static func warning(_ message: String, _ fields: LogRecord.Fields) {
        write("warning", LogRecord(message, fields))
    }

    private static func write(_ level: String, _ record: LogRecord) {
        Console.write("\(Clock.timestamp) \(level) \(record)\n", to: .standardError)
    }
}
