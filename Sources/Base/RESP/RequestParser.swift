// SPDX-License-Identifier: Apache-2.0

/// Finds commands in the bytes that a client sends, in the forms Redis 7 takes: multibulk and
/// inline.
///
/// The parser does no I/O and keeps none of the bytes. Give ``parse(_:)-(Span<UInt8>)`` the
/// unconsumed bytes of the receive buffer:
///
/// ```swift
/// switch parser.parse(bytes) {
/// case .command(_, let consumed):
///     parser.withArguments(in: bytes) { arguments in … }
///     // drop `consumed` bytes, parse again
/// case .empty(let consumed): // drop them, parse again
/// case .incomplete: // read more, parse again from the same first byte
/// case .failure(let error): // answer `-ERR \(error.message)`, close
/// }
/// ```
///
/// Progress inside a command is remembered: the work is linear in the bytes of a command, in
/// however many pieces it arrives. Parsing allocates nothing once the argument array has grown.
public struct RequestParser: Sendable {
    /// What ``parse(_:)-(Span<UInt8>)`` found at the start of the bytes.
    public enum Result: Equatable, Sendable {
        /// A whole command of `argumentCount` ≥ 1 arguments in the first `consumed` bytes.
        case command(argumentCount: Int, consumed: Int)
        /// The first `consumed` bytes ask for nothing (an empty line, `*0`) and get no reply.
        case empty(consumed: Int)
        /// More bytes are needed; none may be dropped.
        case incomplete
        /// The bytes are no command. The parser repeats this answer until ``reset()``.
        case failure(RequestError)
    }

    /// Where an argument lies.
    public struct Argument: Equatable, Sendable {
        // Half as long as two of the usual size: there may be a million.
        @usableFromInline let start: UInt32
        @usableFromInline let count: UInt32

        /// Offset of the first byte.
        @inlinable public var offset: Int { Int(start) }
        /// Number of bytes.
        @inlinable public var length: Int { Int(count) }
        /// Offsets of all bytes.
        @inlinable public var range: Range<Int> { offset..<(offset + length) }

        init(offset: Int, length: Int) {
            start = UInt32(offset)
            count = UInt32(length)
        }
    }

    /// The limits; a change counts from the next length that is read.
    public var limits: RequestLimits

    /// The arguments of the command found last, valid until the next call of `parse`.
    ///
    /// Offsets are into the bytes given to `parse`, unless ``isInline``: then into ``inlineBytes``.
    /// `withArguments(in:_:)` hides the difference.
    public private(set) var arguments: [Argument] = []

    /// Whether the command found last was an inline one, so that its arguments lie in
    /// ``inlineBytes``.
    public private(set) var isInline = false

    /// The arguments of an inline command without quotes and escapes, one after the other.
    public private(set) var inlineBytes: [UInt8] = []

    /// Offset of the line or argument being read.
    private var cursor = 0
    /// Offset up to which the end of that line was searched in vain.
    private var scanned = 0
    /// Arguments still to come; 0 while the command's first line is not complete.
    private var remaining = 0
    /// Length of the argument being read, or -1 while it is not known.
    private var bulkLength = -1
    /// How many arguments the command has.
    private var announcedCount: Int = 0
    private var failure: RequestError?

    /// How many bytes the command that has arrived in part will have at least, as far as it has announced them.
    public var announcedBytes: Int {
        let following = bulkLength < 0 ? remaining : remaining - 1
        return cursor + min(announcedLength, limits.maximumBulkBytes) + 2 + following
            * Self.leastBytes
    }

    /// The length that the current or the refused argument has announced; 0 if there is none.
    package var announcedLength: Int { max(bulkLength, 0) }

    /// What an argument takes at least: its length in a line of its own, and an end.
    private static let leastBytes = 6

    /// Creates a parser for one connection.
    public init(limits: RequestLimits = RequestLimits()) {
        self.limits = limits
    }

    /// Forgets a command read in part, and a failure.
    public mutating func reset() {
        startOver()
        failure = nil
        arguments.removeAll(keepingCapacity: true)
    }

    /// Reads one command from the start of `bytes`.
    ///
    /// After `.incomplete`, the next call must start with the same bytes and have more behind them.
    ///
    /// - Complexity: O(new bytes) for lines, O(1) for the contents of an argument.
    public mutating func parse(_ bytes: Span<UInt8>) -> Result {
        if let failure { return .failure(failure) }
        precondition(
            bytes.count >= cursor,
            "\(bytes.count) bytes given, \(cursor) were there before: some were dropped")
        if remaining == 0 {
            guard bytes.count > 0 else { return .incomplete }
            guard bytes[0] == ASCII.asterisk else { return parseInline(bytes) }
            if let result = parseCount(bytes) { return result }
        }
        return parseArguments(bytes)
    }

    /// Reads the line `*COUNT`; nil if arguments follow.
    private mutating func parseCount(_ bytes: Span<UInt8>) -> Result? {
        if let (count, next) = Self.shortNumber(in: bytes, at: 1), count <= limits.maximumArguments
        {
            beginArguments(count, at: next)
            return nil
        }
        guard let end = lineEnd(in: bytes) else {
            return isLineTooLong(bytes) ? fail(.tooBigMultibulkCount) : .incomplete
        }
        guard bytes[end + 1] == ASCII.lineFeed,
            let count = DecimalInteger.parse(bytes, from: 1, to: end),
            count <= limits.maximumArguments
        else { return fail(.invalidMultibulkLength) }
        if count <= 0 {
            startOver()
            return .empty(consumed: end + 2)
        }
        beginArguments(Int(count), at: end + 2)
        return nil
    }

    @inline(__always)
    private mutating func beginArguments(_ count: Int, at offset: Int) {
        // Commands in a row mostly have as many arguments, and overwriting costs less than emptying the array.
        if arguments.count != count || count > 16 { prepareArguments() }
        isInline = false
        announcedCount = count
        remaining = count
        advance(to: offset)
    }

    @inline(__always)
    private mutating func add(_ argument: Argument) {
        let index: Int = announcedCount &- remaining
        if index < arguments.count {
            arguments[index] = argument
        } else {
            arguments.append(argument)
        }
        remaining &-= 1
    }

    /// A positive number of up to seven digits that ends its line, and the offset of the next line; nil for anything else.
    @inline(__always)
    private static func shortNumber(in bytes: Span<UInt8>, at start: Int) -> (
        value: Int, next: Int
    )? {
        var (value, index): (Int, Int) = (0, start)
        let end: Int = min(bytes.count &- 1, start &+ 8)
        while index < end {
            let digit: UInt8 = bytes[index] &- ASCII.zero
            guard digit <= 9 else {
                let endsLine: Bool =
                    bytes[index] == ASCII.carriageReturn && bytes[index &+ 1] == ASCII.lineFeed
                return endsLine && value > 0 ? (value, index &+ 2) : nil
            }
            value = value &* 10 &+ Int(digit)
            if value == 0 { return nil }
            index &+= 1
        }
        return nil
    }

    /// Takes the arguments that have arrived whole and are valid, which nearly all are.
    @inline(__always)
    private mutating func takeWholeArguments(_ bytes: Span<UInt8>) {
        let limit: Int = min(bytes.count, limits.maximumRequestBytes)
        while remaining > 0, cursor < limit, bytes[cursor] == ASCII.dollar,
            let (length, start) = Self.shortNumber(in: bytes, at: cursor &+ 1),
            length <= limits.maximumBulkBytes
        {
            let end: Int = start &+ length
            guard end &+ 2 <= limit, bytes[end] == ASCII.carriageReturn,
                bytes[end &+ 1] == ASCII.lineFeed
            else { return }
            add(Argument(offset: start, length: length))
            advance(to: end &+ 2)
        }
    }

    /// Reads arguments until none remains or the bytes end.
    private mutating func parseArguments(_ bytes: Span<UInt8>) -> Result {
        if bulkLength < 0 { takeWholeArguments(bytes) }
        while remaining > 0 {
            if bulkLength < 0 {
                guard let end = lineEnd(in: bytes) else {
                    return isLineTooLong(bytes) ? fail(.tooBigBulkCount) : .incomplete
                }
                guard bytes[cursor] == ASCII.dollar else {
                    return fail(.expectedBulk(got: bytes[cursor]))
                }
                guard bytes[end + 1] == ASCII.lineFeed,
                    let length = DecimalInteger.parse(bytes, from: cursor + 1, to: end),
                    length >= 0
                else { return fail(.invalidBulkLength) }
                bulkLength = Int(length)
                guard length <= limits.maximumBulkBytes else { return fail(.invalidBulkLength) }
                advance(to: end + 2)
                // Said before the bytes arrive: nobody buffers what will be refused.
                guard bulkLength <= limits.maximumRequestBytes - cursor - 2 else {
                    return fail(.tooBigRequest)
                }
            }
            let end = cursor + bulkLength
            guard bytes.count >= end + 2 else { return .incomplete }
            guard bytes[end] == ASCII.carriageReturn, bytes[end + 1] == ASCII.lineFeed else {
                return fail(.unterminatedBulk)
            }
            add(Argument(offset: cursor, length: bulkLength))
            bulkLength = -1
            advance(to: end + 2)
        }
        let consumed = cursor
        startOver()
        return .command(argumentCount: arguments.count, consumed: consumed)
    }

    /// Reads a line of words.
    private mutating func parseInline(_ bytes: Span<UInt8>) -> Result {
        var end = scanned
        while end < bytes.count, bytes[end] != ASCII.lineFeed { end += 1 }
        guard end <= limits.maximumInlineBytes else { return fail(.tooBigInlineRequest) }
        guard end < bytes.count else {
            scanned = end
            return .incomplete
        }
        prepareArguments()
        isInline = true
        inlineBytes.removeAll(keepingCapacity: true)
        let lineEnd = end > 0 && bytes[end - 1] == ASCII.carriageReturn ? end - 1 : end
        let isBalanced = InlineArguments.split(
            bytes.extracting(0..<lineEnd), into: &inlineBytes, ranges: &arguments)
        guard isBalanced else { return fail(.unbalancedQuotes) }
        startOver()
        if arguments.isEmpty { return .empty(consumed: end + 1) }
        return .command(argumentCount: arguments.count, consumed: end + 1)
    }

    /// The offset of the CR that ends the line at `cursor`, if the byte behind it is there too.
    private mutating func lineEnd(in bytes: Span<UInt8>) -> Int? {
        var index = scanned
        while index < bytes.count, bytes[index] != ASCII.carriageReturn { index += 1 }
        scanned = index
        return index + 1 < bytes.count ? index : nil
    }

    private func isLineTooLong(_ bytes: Span<UInt8>) -> Bool {
        bytes.count - cursor > limits.maximumInlineBytes
    }

    private mutating func advance(to offset: Int) {
        cursor = offset
        scanned = offset
    }

    private mutating func startOver() {
        advance(to: 0)
        remaining = 0
        bulkLength = -1
    }

    /// Empties the argument array, and returns its memory if one large command blew it up.
    private mutating func prepareArguments() {
        if arguments.capacity > 4096 {
            arguments = []
        } else {
            arguments.removeAll(keepingCapacity: true)
        }
    }

    private mutating func fail(_ error: RequestError) -> Result {
        failure = error
        return .failure(error)
    }
}
