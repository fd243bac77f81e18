// SPDX-License-Identifier: Apache-2.0

/// Reads one multibulk command that is too large to be buffered first and copied afterwards.
///
/// It consumes the input as it arrives, and appends each argument to a buffer, after its length in 32 bits. The command's
/// name goes to the start of that buffer instead, so that the arguments can directly follow an earlier command.
package struct StreamingRequestParser {
    package enum Result: Equatable {
        case incomplete, complete
        case failure(RequestError)
    }

    private enum State {
        /// In the line `*COUNT`.
        case count
        /// In the line `$LENGTH`.
        case length
        /// In an argument, with its number of missing bytes.
        case contents(Int)
        /// In the line end after an argument.
        case end
    }

    /// The bytes at the start of the buffer that are overwritten with the name. A longer name is truncated.
    package static var nameBytes: Int { 128 }

    /// The length that the current or the refused argument has announced.
    package private(set) var announcedLength: Int = 0
    private let limits: RequestLimits
    private var state: State = .count
    private var line: [UInt8] = []
    private var count: Int = 0
    private var ranges: [RequestParser.Argument] = []

    private static var longestLine: Int { 32 }

    /// - Parameter limits: Their `maximumRequestBytes` limits the size of the whole buffer.
    package init(limits: RequestLimits) { self.limits = limits }

    /// True once the whole command has arrived.
    package var isComplete: Bool {
        if case .length = state { ranges.count == count } else { false }
    }

    /// Consumes input until it ends or the command is complete.
    /// - Parameter buffer: The same in every call, with at least ``nameBytes`` bytes.
    package mutating func parse(_ input: UnsafeRawBufferPointer, into buffer: inout [UInt8]) -> (
        consumed: Int, result: Result
    ) {
        var offset: Int = 0
        while offset < input.count, !isComplete {
            if case .contents(let missing) = state {
                let end: Int = min(input.count, offset + missing)
                unsafe store(
                    UnsafeRawBufferPointer(rebasing: input[offset..<end]), of: missing, in: &buffer)
                offset = end
                continue
            }
            unsafe line.append(input[offset])
            offset += 1
            guard line.last == ASCII.lineFeed || line.count > Self.longestLine else { continue }
            if let error = endLine(&buffer) { return (offset, .failure(error)) }
            line.removeAll(keepingCapacity: true)
        }
        return (offset, isComplete ? .complete : .incomplete)
    }

    /// Calls `body` with the arguments of the complete command.
    package func withArguments<Success>(in buffer: [UInt8], _ body: (RequestArguments) -> Success)
        -> Success
    {
        unsafe buffer.withUnsafeBytes { body(unsafe RequestArguments(source: $0, ranges: ranges)) }
    }

    private mutating func store(
        _ part: UnsafeRawBufferPointer, of missing: Int, in buffer: inout [UInt8]
    ) {
        state = part.count < missing ? .contents(missing - part.count) : .end
        guard ranges.count == 1 else { return unsafe buffer.append(contentsOf: part) }
        let start: Int = announcedLength - missing
        for index in 0..<max(0, min(part.count, Self.nameBytes - start)) {
            buffer[start + index] = unsafe part[index]
        }
    }

    private mutating func endLine(_ buffer: inout [UInt8]) -> RequestError? {
        switch state {
        case .count:
            guard let number = number(after: ASCII.asterisk), number > 0,
                number <= limits.maximumArguments
            else { return .invalidMultibulkLength }
            (count, state) = (number, .length)
        case .length: return beginArgument(in: &buffer)
        case .contents, .end:
            guard line == [ASCII.carriageReturn, ASCII.lineFeed] else { return .unterminatedBulk }
            state = .length
        }
        return nil
    }

    private mutating func beginArgument(in buffer: inout [UInt8]) -> RequestError? {
        announcedLength = 0
        guard line[0] == ASCII.dollar else { return .expectedBulk(got: line[0]) }
        guard let length = number(after: ASCII.dollar), length >= 0 else {
            return .invalidBulkLength
        }
        announcedLength = length
        guard length <= limits.maximumBulkBytes else { return .invalidBulkLength }
        guard length <= limits.maximumRequestBytes - buffer.count - 4 else { return .tooBigRequest }
        if ranges.isEmpty {
            ranges.append(RequestParser.Argument(offset: 0, length: min(length, Self.nameBytes)))
        } else {
            unsafe withUnsafeBytes(of: UInt32(length).littleEndian) {
                unsafe buffer.append(contentsOf: $0)
            }
            ranges.append(RequestParser.Argument(offset: buffer.count, length: length))
        }
        state = length > 0 ? .contents(length) : .end
        return nil
    }

    /// The number in the current line; nil unless the line has this type and a proper end.
    private func number(after type: UInt8) -> Int? {
        guard line.first == type, line.suffix(2) == [ASCII.carriageReturn, ASCII.lineFeed] else {
            return nil
        }
        return DecimalInteger.parse(line.span, from: 1, to: line.count - 2).map { Int($0) }
    }
}
