// SPDX-License-Identifier: Apache-2.0

/// Turns the bytes that a server sends into ``Value``s, of RESP2 and RESP3 alike.
///
/// Bytes go in with `append`, replies come out of ``next()``, in order and each once. The parser
/// owns the bytes it waits with and remembers its progress inside a reply: the work is linear in
/// the bytes received. RESP3 attributes are read and dropped; streamed strings and aggregates are
/// refused.
public struct ReplyParser: Sendable {
    /// The limits that every reply is held to.
    public let limits: ReplyLimits

    private var reader: ReplyReader
    private var buffer: [UInt8] = []
    /// The offset of the first byte that the reader has not taken.
    private var cursor = 0
    /// The contents of the bulk string being read.
    private var bulk: [UInt8] = []
    /// Aggregates begun, the innermost last.
    private var open: [Aggregate] = []
    /// Bytes of the current reply that are out of the buffer's way already.
    private var replyBytes = 0
    private var failure: ReplyError?

    private struct Aggregate: Sendable {
        let type: UInt8
        /// Replies still to come; a map's entry is two.
        var remaining: Int
        var elements: [Value] = []
    }

    /// Creates a parser for one connection.
    public init(limits: ReplyLimits = ReplyLimits()) {
        self.limits = limits
        reader = ReplyReader(limits: limits)
    }

    /// The number of bytes received that belong to no reply given out yet, as far as they are kept.
    public var bufferedBytes: Int { buffer.count - cursor + reader.partialLine.count }

    /// Takes bytes from the server.
    public mutating func append(_ bytes: Span<UInt8>) {
        compact()
        unsafe bytes.withUnsafeBufferPointer { unsafe buffer.append(contentsOf: $0) }
    }

    /// Takes bytes from the server.
    public mutating func append(_ bytes: [UInt8]) {
        compact()
        buffer.append(contentsOf: bytes)
    }

    /// The next reply, or nil until more bytes arrive.
    ///
    /// - Throws: ``ReplyError`` if the bytes are no reply; from then on at every call.
    public mutating func next() throws(ReplyError) -> Value? {
        if let failure { throw failure }
        do throws(ReplyError) {
            while let part = try nextPart() {
                guard let value = try value(of: part), let whole = close(value) else { continue }
                replyBytes = 0
                return whole
            }
            return nil
        } catch {
            failure = error
            throw error
        }
    }

    /// Adds `value` to the innermost aggregate and closes those that it completes.
    ///
    /// - Returns: the reply, if it is whole.
    private mutating func close(_ value: Value) -> Value? {
        var value = value
        while let last = open.indices.last {
            open[last].elements.append(value)
            open[last].remaining -= 1
            if open[last].remaining > 0 { return nil }
            let aggregate = open.removeLast()
            // An attribute describes the reply that follows it; that one takes its place.
            if aggregate.type == UInt8(ascii: "|") { return nil }
            value = Self.value(of: aggregate.type, aggregate.elements)
        }
        return value
    }

    private static func value(of type: UInt8, _ elements: [Value]) -> Value {
        switch type {
        case UInt8(ascii: "~"): .set(elements)
        case UInt8(ascii: ">"): .push(elements)
        case UInt8(ascii: "%"):
            .map(
                stride(from: 0, to: elements.count, by: 2).map {
                    Value.Entry(key: elements[$0], value: elements[$0 + 1])
                })
        default: .array(elements)
        }
    }

    /// The next part, or nil until more bytes arrive. A bulk string is read only when all of it is there.
    private mutating func nextPart() throws(ReplyError) -> ReplyReader.Part? {
        guard buffer.count - cursor >= reader.bulkBytesLeft else { return nil }
        let bytes: [UInt8] = buffer
        let (part, taken) = try reader.next(in: bytes.span.extracting(droppingFirst: cursor))
        if case .bytes(let range) = part { bulk = Array(bytes[cursor..<cursor + range.count]) }
        cursor += taken
        replyBytes += taken
        let size: Int = replyBytes + min(reader.bulkBytesLeft, .max - replyBytes)
        guard size <= limits.maximumReplyBytes else {
            throw .tooLarge(what: "reply", size: Int64(size), limit: limits.maximumReplyBytes)
        }
        return part
    }

    /// The value that a part completes, if any.
    private mutating func value(of part: ReplyReader.Part) throws(ReplyError) -> Value? {
        let type: UInt8 = reader.type
        switch part {
        case .status(let text):
            switch type {
            case UInt8(ascii: "#"): return .boolean(text == "t")
            case UInt8(ascii: ","): return .double(Double(text) ?? .nan)
            case UInt8(ascii: "("): return .bigNumber(text)
            default: return .simpleString(text)
            }
        case .error(let text): return .error(text)
        case .integer(let number): return .integer(number)
        case .null: return .null
        case .list(0): return type == UInt8(ascii: "|") ? nil : Self.value(of: type, [])
        case .list(let count):
            guard open.count < limits.maximumDepth else {
                throw .tooDeep(limit: limits.maximumDepth)
            }
            // No memory is set aside for what was only announced.
            open.append(Aggregate(type: type, remaining: count))
            return nil
        case .value, .bytes: return nil
        case .valueEnd:
            defer { bulk = [] }
            return try Self.value(ofBulk: type, bulk)
        }
    }

    private static func value(ofBulk type: UInt8, _ bytes: [UInt8]) throws(ReplyError) -> Value {
        switch type {
        case UInt8(ascii: "!"): return .error(String(decoding: bytes, as: UTF8.self))
        case UInt8(ascii: "="):
            guard bytes.count >= 4, bytes[3] == UInt8(ascii: ":") else {
                throw .malformed(bytes.span)
            }
            return .verbatim(
                format: String(decoding: bytes[..<3], as: UTF8.self), text: Array(bytes[4...]))
        default: return .bulk(bytes)
        }
    }

    /// Drops bytes that were read, when they are the larger part: each byte moves at most twice.
    private mutating func compact() {
        guard cursor > 0, cursor >= buffer.count - cursor else { return }
        buffer.removeFirst(cursor)
        cursor = 0
        if buffer.isEmpty, buffer.capacity > 1024 * 1024 { buffer = [] }
    }
}
