// SPDX-License-Identifier: Apache-2.0

import KVGateway
import Raft
import SwiftRaftPlatform

/// Lines on standard error about what happens.
final class Log: Sendable {
    /// How much a line matters.
    enum Level: String, CaseIterable, Sendable, Comparable {
        case debug, info, warning, error

        /// The names that Redis and other programs have for the levels.
        static let synonyms: [String: Level] = [
            "verbose": .debug, "notice": .info, "warn": .warning,
        ]

        private var rank: Int {
            switch self {
            case .debug: 0
            case .info: 1
            case .warning: 2
            case .error: 3
            }
        }

        static func < (a: Level, b: Level) -> Bool { a.rank < b.rank }
    }

    /// What a line looks like.
    enum Format: String, CaseIterable, Sendable {
        case text, json
    }

    /// The log of this process.
    static let shared = Log(level: .info, format: .text)

    private let style: Locked<(level: Level, format: Format)>

    init(level: Level, format: Format) { style = Locked((level, format)) }

    /// Writes other lines from now on, or writes them in another way.
    func change(to level: Level, _ format: Format) { style.withLock { $0 = (level, format) } }

    /// Writes a line, unless its level is too low. Values belong in `fields`, so that the message can be searched for.
    func write(_ level: Level, _ message: String, _ fields: LogRecord.Fields = [:]) {
        write(level, LogRecord(message, fields))
    }

    /// Writes a line, unless its level is too low.
    func write(_ level: Level, _ record: LogRecord) {
        let (least, format) = style.withLock { $0 }
        guard level >= least else { return }
        let time = Timestamp(milliseconds: SystemClock.wallMilliseconds()).description
        let line =
            switch format {
            case .text: "\(time) \(level.rawValue) \(record)\n"
            case .json:
                "{\"time\":\"\(time)\",\"level\":\"\(level.rawValue)\",\(record.jsonMembers)}\n"
            }
        Console.write(level >= .warning ? OperatorTerms.translate(line) : line, to: .standardError)
    }

    /// Writes a line for each command of the records, in few system calls.
    func write(audit records: [AuditRecord]) {
        let (least, format): (Level, Format) = style.withLock { $0 }
        guard Level.info >= least else { return }
        AuditLines.format(records, as: format) { Console.write($0, to: .standardError) }
    }

    /// Writes the one line that says why the process exits.
    func writeExit(_ code: Int32, _ reason: String) {
        switch style.withLock({ $0.format }) {
        case .text:
            Console.write(
                "kvd: \(LogRecord.printable(OperatorTerms.translate(reason)))\n", to: .standardError
            )
        case .json: write(.error, "exiting", ["error": reason, "exit_code": code])
        }
    }
}
