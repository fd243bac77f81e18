// SPDX-License-Identifier: Apache-2.0

import KVGateway
import Raft
import SwiftRaftPlatform

/// Formats the lines of the audit log as bytes. A `LogRecord` would take far longer than the command.
enum AuditLines {
    /// The most bytes that a pipe takes without mixing them with other lines.
    private static var pieceBytes: Int { 4096 }

    /// Passes a line for each command to `write`, in pieces of whole lines.
    static func format(_ records: [AuditRecord], as format: Log.Format, to write: ([UInt8]) -> Void)
    {
        let time: String = Timestamp(milliseconds: SystemClock.wallMilliseconds()).description
        let isJSON: Bool = format == .json
        var piece: [UInt8] = []
        piece.reserveCapacity(256)
        for record in records {
            let opening: [UInt8] = opening(of: record, at: time, isJSON: isJSON)
            record.commands.withUnsafeBufferPointer { commands in
                var start: Int = 0
                for end in commands.indices where commands[end] == UInt8(ascii: "\n") {
                    let mostBytes: Int = opening.count + 2 * (end - start) + 4
                    if !piece.isEmpty, piece.count + mostBytes > pieceBytes {
                        write(piece)
                        piece.removeAll(keepingCapacity: true)
                    }
                    piece += opening
                    append(
                        UnsafeBufferPointer(rebasing: commands[start..<end]), isJSON: isJSON,
                        to: &piece)
                    if isJSON { piece.append(UInt8(ascii: "}")) }
                    piece.append(UInt8(ascii: "\n"))
                    start = end + 1
                }
            }
        }
        write(piece)
    }

    /// Returns the start of a record's lines, up to the value of the last field.
    private static func opening(of record: AuditRecord, at time: String, isJSON: Bool) -> [UInt8] {
        var out: [UInt8] = []
        out.reserveCapacity(160)
        func add(text: StaticString, json: StaticString) {
            (isJSON ? json : text).withUTF8Buffer { out.append(contentsOf: $0) }
        }
        add(text: "", json: #"{"time":""#)
        out += time.utf8
        add(text: " info audit user=", json: #"","level":"info","message":"audit","user":"#)
        record.user.withUnsafeBufferPointer { append($0, isJSON: isJSON, to: &out) }
        add(text: " client=", json: #","client":"#)
        let isPrintable: Bool = record.client.utf8.allSatisfy { 0x20...0x7E ~= $0 }
        var client: String = isPrintable ? record.client : LogRecord.printable(record.client)
        client.withUTF8 { append($0, isJSON: isJSON, to: &out) }
        if record.isRefused {
            add(text: " result=refused command=", json: #","result":"refused","command":"#)
        } else {
            add(text: " result=accepted command=", json: #","result":"accepted","command":"#)
        }
        return out
    }

    /// Appends a value without control characters, quoted as in a `LogRecord`.
    private static func append(
        _ value: UnsafeBufferPointer<UInt8>, isJSON: Bool, to out: inout [UInt8]
    ) {
        let (quote, backslash): (UInt8, UInt8) = (UInt8(ascii: "\""), UInt8(ascii: "\\"))
        let needsEscapes: Bool = value.contains { $0 == quote || $0 == backslash }
        guard isJSON || needsEscapes || value.isEmpty || value.contains(UInt8(ascii: " ")) else {
            return out.append(contentsOf: value)
        }
        out.append(quote)
        if needsEscapes {
            out += value.flatMap { $0 == quote || $0 == backslash ? [backslash, $0] : [$0] }
        } else {
            out.append(contentsOf: value)
        }
        out.append(quote)
    }
}
