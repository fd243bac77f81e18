// SPDX-License-Identifier: Apache-2.0

/// Scans buffered CBOR bytes quickly, without reference counting or thrown errors.
///
/// Where it returns nil, the caller takes the general path, which loads more bytes or reports what is malformed.
@safe struct CBORCursor {
    private let bytes: UnsafeRawBufferPointer
    var index: Int

    fileprivate init(_ bytes: UnsafeRawBufferPointer, at index: Int) {
        unsafe self.bytes = bytes
        self.index = index
    }

    private var remaining: Int { unsafe bytes.count &- index }

    @inline(__always)
    mutating func head() -> CBOR.Head? {
        guard index >= 0, remaining > 0 else { return nil }
        let first: UInt8 = unsafe bytes[index]
        let short: UInt8 = first & 31
        let width: Int = short < 24 ? 0 : 1 &<< Int(short &- 24)
        guard short < 28, width < remaining, let major = CBOR.Major(rawValue: first >> 5) else {
            return nil
        }
        var argument: UInt64 = width == 0 ? UInt64(short) : 0
        for offset in 0..<width {
            argument = unsafe argument &<< 8 | UInt64(bytes[index &+ 1 &+ offset])
        }
        index &+= 1 &+ width
        return CBOR.Head(major: major, short: short, argument: argument)
    }

    /// Skips CBOR items with their contents, and returns the total number of items skipped, including nested ones.
    @inline(__always)
    mutating func skip(_ count: Int, atMost limit: Int) -> Int? {
        var (visited, total): (Int, Int) = (0, count)
        while visited < total {
            guard total <= limit, let head = head(), head.major != .tag else { return nil }
            visited += 1
            if head.major == .unsigned || head.major == .negative || head.major == .simple {
                continue
            }
            guard head.argument <= UInt64(remaining) else { return nil }
            if head.major == .bytes || head.major == .text {
                index += Int(head.argument)
            } else {
                total += Int(head.argument) * (head.major == .map ? 2 : 1)
            }
        }
        return total
    }

    @inline(__always)
    private mutating func text() -> UnsafeRawBufferPointer? {
        guard let head = head(), head.major == .text, head.argument <= UInt64(remaining) else {
            return nil
        }
        index += Int(head.argument)
        return unsafe UnsafeRawBufferPointer(rebasing: bytes[index - Int(head.argument)..<index])
    }

    @inline(__always)
    mutating func asciiText() -> String? {
        guard let text = unsafe text(), unsafe text.reduce(0, |) < 0x80 else { return nil }
        return unsafe String(decoding: text, as: UTF8.self)
    }

    /// Reads a text item, and returns whether it equals `name`.
    @inline(__always)
    mutating func text(equals name: UnsafeBufferPointer<UInt8>) -> Bool? {
        guard let text = unsafe text() else { return nil }
        return unsafe text.count == name.count && text.elementsEqual(name)
    }
}

extension ByteReader {
    /// Runs a fast scan of the buffered CBOR bytes, and advances the reader past what was scanned
    /// unless the result is nil.
    @inline(__always)
    mutating func scan<Value>(_ body: (inout CBORCursor) -> Value?) -> Value? {
        let (start, end): (Int, Int) = (next, max(0, limit))
        let (value, index): (Value?, Int) = unsafe bytes.withUnsafeBytes {
            var cursor: CBORCursor = unsafe CBORCursor(
                UnsafeRawBufferPointer(start: $0.baseAddress, count: min(end, $0.count)), at: start)
            return (body(&cursor), cursor.index)
        }
        if value != nil { next = index }
        return value
    }
}
