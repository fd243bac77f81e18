// SPDX-License-Identifier: Apache-2.0

import RESP
import SwiftRaftRDB

/// Splits an append-only file into commands.
struct AOFReader {
    /// The offset of the first byte that ``next()`` has not consumed.
    private(set) var position: Int
    private let read: (_ offset: Int) throws -> [UInt8]
    private var parser: RequestParser = RequestParser(
        limits: RequestLimits(maximumArguments: 1 << 26))
    private var buffer: [UInt8] = []
    private var start: Int = 0

    /// - Parameter read: Returns some bytes from an offset on, and none at the end.
    init(from position: Int, read: @escaping (Int) throws -> [UInt8]) {
        self.position = position
        self.read = read
    }

    /// After the last command, the number of bytes of an incomplete command.
    var incompleteBytes: Int { buffer.count - start }

    /// Returns nil at the end of the file. Throws `RDBError` if the bytes at ``position`` are not a command.
    mutating func next() throws -> [[UInt8]]? {
        while true {
            if let (command, length) = try Self.parse(buffer, from: start, with: &parser) {
                (start, position) = (start + length, position + length)
                if command.isEmpty { continue }
                return command
            }
            let more: [UInt8] = try read(position + incompleteBytes)
            if more.isEmpty { return nil }
            buffer.removeFirst(start)
            start = 0
            buffer += more
        }
    }

    /// Returns nil if more bytes are needed, and an empty command for an annotation such as `#TS:1700000000`.
    private static func parse(_ buffer: [UInt8], from start: Int, with parser: inout RequestParser)
        throws -> (command: [[UInt8]], length: Int)?
    {
        guard start < buffer.count else { return nil }
        if buffer[start] == UInt8(ascii: "#") {
            let line: ArraySlice<UInt8> = buffer[start...].prefix(1024)
            if let end = line.firstIndex(of: 10) { return ([], end + 1 - start) }
            if line.count < 1024 { return nil }
        }
        guard buffer[start] == UInt8(ascii: "*") else {
            throw RDBError("expected a command, found \(Array(buffer[start...].prefix(8)).quoted)")
        }
        let bytes: Span<UInt8> = buffer.span.extracting(droppingFirst: start)
        switch parser.parse(bytes) {
        case .command(let count, let length):
            let command: [[UInt8]] = parser.withArguments(in: bytes) { arguments in
                (0..<count).map { arguments.bytes(at: $0) }
            }
            return (command, length)
        case .empty: throw RDBError("a command has no name")
        case .incomplete: return nil
        case .failure(let error):
            throw RDBError("a command is malformed (\(error.message.word.printable(atMost: 80)))")
        }
    }
}
