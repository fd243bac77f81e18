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

    /// Writes a line for each record, in few system calls.
    func write(audit records: [AuditRecord]) {
        let (least, format): (Level, Format) = style.withLock { $0 }
        guard Level.info >= least else { return }
        Self.format(records, as: format) { Console.write($0, to: .standardError) }
    }

    /// Passes the lines for records to `write`, in pieces that a pipe takes without mixing them with other lines.
    static func format(_ records: [AuditRecord], as format: Format, to write: ([UInt8]) -> Void) {
        let time: String = Timestamp(milliseconds: SystemClock.wallMilliseconds()).description
        var (piece, opening): ([UInt8], [UInt8]) = ([], [])
        for (index, record) in records.enumerated() {
            if index == 0 || !record.differsOnlyInCommand(from: records[index - 1]) {
                opening = Self.opening(of: record, at: time, format)
            }
            if !piece.isEmpty, piece.count + opening.count + 2 * record.command.count + 4 > 4096 {
                write(piece)
                piece.removeAll(keepingCapacity: true)
            }
            piece += opening
            append(record.command, isAlwaysQuoted: format == .json, to: &piece)
            if format == .json { piece.append(UInt8(ascii: "}")) }
            piece.append(UInt8(ascii: "\n"))
        }
        write(piece)
    }

    /// Appends a value without control characters, quoted as in a `LogRecord`.
    private static func append(_ value: [UInt8], isAlwaysQuoted: Bool, to out: inout [UInt8]) {
        let (quote, backslash): (UInt8, UInt8) = (UInt8(ascii: "\""), UInt8(ascii: "\\"))
        let needsEscapes: Bool = value.contains { $0 == quote || $0 == backslash }
        guard isAlwaysQuoted || needsEscapes || value.contains(UInt8(ascii: " ")) else {
            return out += value
        }
        out.append(quote)
        out +=
            needsEscapes
            ? value.flatMap { $0 == quote || $0 == backslash ? [backslash, $0] : [$0] } : value
        out.append(quote)
    }

    /// The line for a record up to the value of its last field. A `LogRecord` would take far longer than the command.
    private static func opening(of record: AuditRecord, at time: String, _ format: Format)
        -> [UInt8]
    {
        let isJSON: Bool = format == .json
        let isPrintable: Bool = record.client.utf8.allSatisfy { 0x20...0x7E ~= $0 }
        let client: String = isPrintable ? record.client : LogRecord.printable(record.client)
        var out: [UInt8] = Array(
            (isJSON
                ? "{\"time\":\"\(time)\",\"level\":\"info\",\"message\":\"audit\""
                : "\(time) info audit").utf8)
        func begin(_ name: String) { out += (isJSON ? ",\"\(name)\":" : " \(name)=").utf8 }
        let result: String = record.isRefused ? "refused" : "accepted"
        for (name, value) in [("user", record.user), ("client", client), ("result", result)] {
            begin(name)
            append(Array(value.utf8), isAlwaysQuoted: isJSON || value.isEmpty, to: &out)
        }
        begin("command")
        return out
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

extension AuditRecord {
    fileprivate func differsOnlyInCommand(from other: AuditRecord) -> Bool {
        user == other.user && client == other.client && isRefused == other.isRefused
    }
}
