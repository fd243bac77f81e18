// SPDX-License-Identifier: Apache-2.0

/// Finds requests in the bytes that a client sends: HTTP/1.1 and 1.0 (RFC 9112), strictly.
///
/// The parser does no I/O and keeps none of the bytes. Give ``parse(_:)-(Span<UInt8>)`` the unconsumed bytes of the
/// receive buffer, drop what it has consumed, and go on until it is `incomplete`:
///
/// ```swift
/// switch parser.parse(bytes) {
/// case .head(let head, let consumed): // a request begins
/// case .body(let range, let consumed): // a part of its body lies there
/// case .end(let consumed): // it is complete; another may follow
/// case .incomplete: // read more, parse again from the same first byte
/// case .failure(let error): // answer `error.status`, close
/// }
/// ```
///
/// Whatever two readers of the same bytes could understand differently is refused: lines that end in LF alone, folded
/// fields, a space before a colon, two lengths. Only the head is waited for as a whole; the work is linear in the bytes.
public struct HTTPRequestParser: Sendable {
    /// What ``parse(_:)-(Span<UInt8>)`` found at the start of the bytes.
    public enum Result: Equatable, Sendable {
        /// Everything before a body.
        case head(HTTPRequestHead, consumed: Int)
        /// At least one byte of the body, at these offsets.
        case body(Range<Int>, consumed: Int)
        /// The end of the request.
        case end(consumed: Int)
        /// More bytes are needed; none may be dropped.
        case incomplete
        /// The bytes are no request. The parser repeats this answer for good.
        case failure(HTTPError)
    }

    enum State: Sendable, Equatable {
        case head
        /// So many bytes are still to come.
        case body(Int)
        case chunkSize
        case chunk(Int)
        case chunkEnd
        case trailer
        case failed(HTTPError)
    }

    /// A change counts from the next length that is read.
    package var limits: HTTPLimits
    var state = State.head
    /// Where the line begins that is being read, and up to where its end was looked for in vain.
    var lineStart = 0
    var scanned = 0

    // What is known of the head that is being read.
    var requestLine: RequestLine?
    var fields: [HTTPRequestHead.Field] = []
    /// Bytes of the chunks so far.
    var chunkedBytes = 0

    /// Creates a parser for one connection.
    public init(limits: HTTPLimits = HTTPLimits()) { self.limits = limits }

    /// Whether the client owes the rest of a request, of which it has sent something.
    public var isInside: Bool { state != .head || requestLine != nil || scanned > lineStart }

    /// The method of a request whose header fields are incomplete or were refused.
    public var pendingMethod: HTTPMethod? { requestLine?.method }

    /// Reads on, from the start of `bytes`.
    ///
    /// After `.incomplete`, the next call must start with the same bytes and have more behind them.
    /// - Complexity: O(new bytes) for lines, O(1) for the contents of a body.
    public mutating func parse(_ bytes: Span<UInt8>) -> Result {
        do throws(HTTPError) {
            switch state {
            case .head: return try parseHead(bytes)
            case .body(0):
                state = .head
                return .end(consumed: 0)
            case .body(let count):
                guard bytes.count > 0 else { return .incomplete }
                let end = min(count, bytes.count)
                state = .body(count - end)
                return .body(0..<end, consumed: end)
            case .chunkSize, .chunk, .chunkEnd, .trailer: return try parseChunked(bytes)
            case .failed(let error): return .failure(error)
            }
        } catch {
            state = .failed(error)
            return .failure(error)
        }
    }

    /// Reads on, from the start of `bytes`; see ``parse(_:)-(Span<UInt8>)``.
    public mutating func parse(_ bytes: UnsafeRawBufferPointer) -> Result {
        let bytes = unsafe bytes.assumingMemoryBound(to: UInt8.self)
        return parse(unsafe bytes.span)
    }

    /// Where the next line lies, without its end; nil if that has not arrived.
    /// - Parameters:
    ///   - limit: The most bytes it may have.
    ///   - tooLong: What to throw if it has more.
    mutating func nextLine(
        _ bytes: Span<UInt8>, limit: Int, _ tooLong: HTTPError
    ) throws(HTTPError) -> Range<Int>? {
        let start = lineStart
        var index = max(scanned, start)
        while index < bytes.count, bytes[index] != ASCII.lineFeed { index += 1 }
        scanned = index
        // Of a line that fits, all but the line feed may be there.
        guard index - start <= limit + 1 else { throw tooLong }
        guard index < bytes.count else { return nil }
        guard index > start, bytes[index - 1] == ASCII.carriageReturn else {
            throw .bareLineFeed
        }
        lineStart = index + 1
        scanned = lineStart
        return start..<index - 1
    }

    /// Begins with the first byte that is not consumed.
    mutating func consumed() -> Int {
        defer {
            lineStart = 0
            scanned = 0
        }
        return lineStart
    }
}
