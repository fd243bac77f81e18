// SPDX-License-Identifier: Apache-2.0

import RESP
import SwiftRaftPlatform

/// Standard input, read as a whole, line by line, or command by command.
struct StandardInput {
    /// The most bytes a line or value may have; a server takes no larger argument.
    static let maximumBytes = 512 * 1024 * 1024

    /// The line at which the last line or command that was returned begins, from 1.
    private(set) var line = 0
    private var finishedLines = 0
    private let descriptor: FileDescriptor
    private var parser = RequestParser()
    private var buffer: [UInt8] = []
    private var start = 0
    private var hasEnded = false

    private static let lineFeed = UInt8(ascii: "\n")
    private static let carriageReturn = UInt8(ascii: "\r")
    private static let byteOrderMark: [UInt8] = [0xEF, 0xBB, 0xBF]

    init(_ descriptor: FileDescriptor = .standardInput) { self.descriptor = descriptor }

    /// Whether more input, or its end, is there without waiting for the writer.
    var isReady: Bool {
        hasEnded || buffer[start...].contains(Self.lineFeed)
            || (try? descriptor.wait(for: .read, timeoutMilliseconds: 10))?.isEmpty != true
    }

    /// Everything up to the end, unchanged.
    mutating func all() throws(Complaint) -> [UInt8] {
        while try readMore() {}
        return buffer
    }

    /// The next line without its end, or nil after the last.
    mutating func nextLine() throws(Complaint) -> [UInt8]? {
        guard try beginLine() else { return nil }
        var end = buffer[start...].firstIndex(of: Self.lineFeed)
        while end == nil {
            let searched = buffer.count - start
            guard try readMore() else { break }
            end = buffer[searched...].firstIndex(of: Self.lineFeed)
        }
        var text = buffer[start..<(end ?? buffer.count)]
        if text.last == Self.carriageReturn { text.removeLast() }
        start = end.map { $0 + 1 } ?? buffer.count
        finishedLines += 1
        // All commands of such a file would become arguments of its first one.
        if end == nil, line == 1, text.contains(Self.carriageReturn) {
            throw Complaint("lines end in CR alone; convert them to LF or CR LF", .invalidInput)
        }
        return Array(text)
    }

    /// The next command, written as a line or in RESP; nil after the last.
    mutating func nextCommand() throws(Complaint) -> [[UInt8]]? {
        while try beginLine() {
            let isRESP = buffer[start] == UInt8(ascii: "*")
            let command = isRESP ? try nextRequest() : try Self.words(of: try nextLine() ?? [])
            if !command.isEmpty { return command }
        }
        return nil
    }

    /// Splits a line as redis-cli does.
    static func words(of line: [UInt8]) throws(Complaint) -> [[UInt8]] {
        guard let words = InlineArguments.split(line) else {
            throw Complaint("unbalanced quotes in \(ReplyFormatter.excerpt(line))", .invalidInput)
        }
        return words
    }

    private mutating func nextRequest() throws(Complaint) -> [[UInt8]] {
        while true {
            if let (command, length) = try Self.parse(buffer, from: start, with: &parser) {
                finishedLines += buffer[start..<start + length].count { $0 == Self.lineFeed }
                start += length
                return command
            }
            guard try readMore() else {
                throw Complaint(
                    "the input ends in the middle of a command. RESP lines must end in CR LF",
                    .invalidInput)
            }
        }
    }

    /// - Returns: Nil until the request is complete.
    private static func parse(
        _ buffer: [UInt8], from start: Int, with parser: inout RequestParser
    ) throws(Complaint) -> (command: [[UInt8]], length: Int)? {
        let bytes = buffer.span.extracting(droppingFirst: start)
        switch parser.parse(bytes) {
        case .command(let count, let consumed):
            let command = parser.withArguments(in: bytes) { arguments in
                (0..<count).map { arguments.bytes(at: $0) }
            }
            return (command, consumed)
        case .empty(let consumed): return ([], consumed)
        case .incomplete: return nil
        case .failure(let error):
            throw Complaint("\(error.message). RESP lines must end in CR LF", .invalidInput)
        }
    }

    /// Moves past a byte-order mark, which concatenated files can have on any line.
    /// - Returns: False at the end of the input.
    private mutating func beginLine() throws(Complaint) -> Bool {
        line = finishedLines + 1
        if start == buffer.count, try !readMore() { return false }
        guard buffer[start] >= 0xEF else { return true }
        while buffer.count - start < 3, try readMore() {}
        if line == 1, [[0xFF, 0xFE], [0xFE, 0xFF]].contains(buffer[start...].prefix(2)) {
            // UTF-16, as Windows PowerShell writes it.
            buffer = Array(TextFile.decode(try all()).text.utf8)
        } else if buffer[start...].starts(with: Self.byteOrderMark) {
            start += Self.byteOrderMark.count
        }
        return start < buffer.count ? true : try readMore()
    }

    /// Drops what was consumed and reads once; false at the end.
    private mutating func readMore() throws(Complaint) -> Bool {
        guard !hasEnded else { return false }
        buffer.removeFirst(start)
        start = 0
        guard buffer.count <= Self.maximumBytes else {
            throw Complaint("a line or value is larger than the limit of 512 MiB", .invalidInput)
        }
        do throws(SystemError) {
            while true {
                switch try descriptor.read(appendingTo: &buffer) {
                case .bytes: return true
                case .endOfFile, .bufferFull:
                    hasEnded = true
                    return false
                case .wouldBlock: _ = try descriptor.wait(for: .read, timeoutMilliseconds: -1)
                }
            }
        } catch {
            throw Complaint("cannot read standard input: \(error)", .inputOutput)
        }
    }
}

extension StandardInput {
    /// Asks a question on the terminal, and throws unless the answer is yes.
    /// - Parameter advice: Completes "add --yes" in the error for an input that is not a terminal.
    static func confirm(_ question: String, orAddYes advice: String) throws(Complaint) {
        guard FileDescriptor.standardInput.isTerminal else {
            throw Complaint("nothing was changed: add --yes \(advice)", .failure)
        }
        Console.show("\(question) [y/N] ", to: .standardError)
        var input: StandardInput = StandardInput()
        let answer: String? = try input.nextLine()?.text.lowercased().trimmed
        guard answer == "y" || answer == "yes", !Task.isCancelled else {
            throw Complaint("not confirmed; nothing was changed", .failure)
        }
    }
}
