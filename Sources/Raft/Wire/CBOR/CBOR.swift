// SPDX-License-Identifier: Apache-2.0

/// The encoding of `Codable` values: CBOR (RFC 8949), a compact binary format with the data model of JSON.
///
/// Equal values have equal bytes. Every integer has its shortest form, a `Double` is written as its bit pattern, and
/// the elements of a `Dictionary` or a `Set` are sorted.
///
/// The names of properties and cases are encoded, so types can evolve as they can with JSON. You may add an optional
/// property or reorder properties. If you rename a property, its stored value is lost.
enum CBOR {
    /// The major type of a CBOR item, which is in the upper three bits of its first byte.
    enum Major: UInt8 {
        case unsigned, negative, bytes, text, array, map, tag, simple
    }

    /// The head of a CBOR item: its major type and its argument.
    struct Head {
        let major: Major
        /// The lower five bits of the item's first byte, which hold a small argument or the width of a larger one.
        let short: UInt8
        /// The CBOR item's number, length, element count or bit pattern, depending on its major type.
        let argument: UInt64

        /// Whether this is the tag of an integer whose magnitude follows as bytes.
        var isBignum: Bool { major == .tag && (argument == 2 || argument == 3) }
    }

    /// The maximum nesting depth of arrays and maps. It is limited because each level uses stack space.
    static let deepest = 512
    /// The maximum nesting depth of values, including wrappers that have no container of their own.
    static let maximumCalls: Int = 8 * deepest
    /// The null item, which is the only encoding of `nil`.
    static let null: UInt8 = 0xF6

    /// Whether an item with this first byte is an array or a map with more than one entry.
    static func hasSeveralEntries(_ first: UInt8) -> Bool {
        (first >> 5 == Major.array.rawValue || first >> 5 == Major.map.rawValue) && first & 31 > 1
    }
}

extension ByteWriter {
    mutating func writeHead(_ major: CBOR.Major, _ argument: UInt64) {
        let first = major.rawValue << 5
        guard argument > 23 else { return bytes.append(first | UInt8(argument)) }
        let width = argument < 1 << 8 ? 0 : argument < 1 << 16 ? 1 : argument < 1 << 32 ? 2 : 3
        bytes.append(first | UInt8(24 + width))
        writeBigEndian(argument, count: 1 << width)
    }

    mutating func writeBigEndian(_ value: some FixedWidthInteger, count: Int) {
        for place in (0..<count).reversed() {
            bytes.append(UInt8(truncatingIfNeeded: value >> (8 * place)))
        }
    }
}

extension ByteReader {
    /// Reads the head of the next CBOR item: its major type and its argument.
    mutating func readHead() throws(DecodingFailure) -> CBOR.Head {
        if let head = scan({ $0.head() }) { return head }
        let offset = position
        let first = try read(UInt8.self)
        let short = first & 31
        guard let major = CBOR.Major(rawValue: first >> 5), short < 28 else {
            throw DecodingFailure("a CBOR item, not \(first)", at: offset)
        }
        guard short > 23 else {
            return CBOR.Head(major: major, short: short, argument: UInt64(short))
        }
        var argument: UInt64 = 0
        for _ in 0..<1 << (short - 24) { argument = argument << 8 | UInt64(try read(UInt8.self)) }
        return CBOR.Head(major: major, short: short, argument: argument)
    }

    /// Reads the head of a CBOR item that must have the given major type.
    /// - Returns: The item's length or count, which is at most the number of remaining bytes.
    mutating func readCount(
        _ major: CBOR.Major, _ expected: String
    ) throws(DecodingFailure) -> Int {
        let offset = position
        let head = try readHead()
        guard head.major == major, head.argument <= UInt64(remaining) else {
            throw DecodingFailure(expected, at: offset)
        }
        return Int(head.argument)
    }

    /// Skips CBOR items and their contents without decoding them.
    /// - Complexity: O(n) in bytes, at any nesting depth.
    mutating func skipItems(_ count: Int = 1) throws(DecodingFailure) {
        if scan({ $0.skip(count, atMost: .max >> 2) }) != nil { return }
        var due = count
        while due > 0 {
            let offset = position
            let head = try readHead()
            due -= 1
            switch head.major {
            case .unsigned, .negative, .simple: continue
            case .bytes, .text, .array, .map: break
            case .tag:
                guard head.isBignum else { throw DecodingFailure("no tag", at: offset) }
                due += 1
                continue
            }
            // Every item takes at least one byte, so a count above the number of remaining bytes is invalid.
            guard head.argument <= UInt64(remaining) else {
                throw DecodingFailure("\(head.argument) more, \(remaining) bytes left", at: offset)
            }
            switch head.major {
            case .array: due += Int(head.argument)
            case .map: due += 2 * Int(head.argument)
            case .bytes, .text: _ = try skip(Int(head.argument))
            case .unsigned, .negative, .simple, .tag: break
            }
        }
    }
}

/// A scalar value, which is encoded as a single CBOR item that is not a container.
protocol CBORItem {
    static func readItem(from reader: inout ByteReader) throws(DecodingFailure) -> Self
    func writeItem(to writer: inout ByteWriter)
    /// Converts a number that was written as another type. Returns nil if a JSON decoder would refuse it.
    static func converting(_ number: CBORNumber) -> Self?
}

extension CBORItem where Self: FixedWidthInteger {
    static func readItem(from reader: inout ByteReader) throws(DecodingFailure) -> Self {
        let offset = reader.position
        let head = try reader.readHead()
        if bitWidth > 64, head.isBignum { return try readBignum(after: head, from: &reader) }
        let value: Self? =
            switch head.major {
            case .unsigned: Self(exactly: head.argument)
            case .negative: isSigned ? Self(exactly: head.argument).map { ~$0 } : nil
            case .bytes, .text, .array, .map, .tag, .simple: nil
            }
        guard let value else {
            throw DecodingFailure("a number that is an \(Self.self)", at: offset)
        }
        return value
    }

    func writeItem(to writer: inout ByteWriter) {
        if let value = UInt64(exactly: self) {
            writer.writeHead(.unsigned, value)
        } else if self < 0, let value = UInt64(exactly: ~self) {
            writer.writeHead(.negative, value)
        } else {
            let magnitude: Self = self < 0 ? ~self : self
            let count: Int = (Self.bitWidth - magnitude.leadingZeroBitCount + 7) / 8
            writer.writeHead(.tag, self < 0 ? 3 : 2)
            writer.writeHead(.bytes, UInt64(count))
            writer.writeBigEndian(magnitude, count: count)
        }
    }

    private static func readBignum(
        after tag: CBOR.Head, from reader: inout ByteReader
    ) throws(DecodingFailure) -> Self {
        let offset: Int = reader.position
        let count: Int = try reader.readCount(.bytes, "the bytes of a number")
        var magnitude: UInt128 = 0
        for _ in 0..<Swift.min(count, 16) {
            magnitude = magnitude << 8 | UInt128(try reader.read(UInt8.self))
        }
        guard count <= 16, isSigned || tag.argument == 2, let value = Self(exactly: magnitude)
        else {
            throw DecodingFailure("a number that is an \(Self.self)", at: offset)
        }
        return tag.argument == 2 ? value : ~value
    }
}

extension Int: CBORItem {}
extension Int8: CBORItem {}
extension Int16: CBORItem {}
extension Int32: CBORItem {}
extension Int64: CBORItem {}
extension Int128: CBORItem {}
extension UInt128: CBORItem {}
extension UInt: CBORItem {}
extension UInt8: CBORItem {}
extension UInt16: CBORItem {}
extension UInt32: CBORItem {}
extension UInt64: CBORItem {}

extension Bool: CBORItem {
    static func readItem(from reader: inout ByteReader) throws(DecodingFailure) -> Bool {
        let offset = reader.position
        switch try reader.read(UInt8.self) {
        case 0xF4: return false
        case 0xF5: return true
        case let byte: throw DecodingFailure("true or false, not \(byte)", at: offset)
        }
    }

    func writeItem(to writer: inout ByteWriter) { writer.bytes.append(self ? 0xF5 : 0xF4) }
}

extension Double: CBORItem {
    static func readItem(from reader: inout ByteReader) throws(DecodingFailure) -> Double {
        let offset = reader.position
        let head = try reader.readHead()
        guard head.major == .simple, head.short == 27 else {
            throw DecodingFailure("a Double", at: offset)
        }
        return Double(bitPattern: head.argument)
    }

    func writeItem(to writer: inout ByteWriter) {
        writer.bytes.append(0xFB)
        writer.writeBigEndian(bitPattern, count: 8)
    }
}

extension Float: CBORItem {
    static func readItem(from reader: inout ByteReader) throws(DecodingFailure) -> Float {
        let offset = reader.position
        let head = try reader.readHead()
        guard head.major == .simple, head.short == 26 else {
            throw DecodingFailure("a Float", at: offset)
        }
        return Float(bitPattern: UInt32(truncatingIfNeeded: head.argument))
    }

    func writeItem(to writer: inout ByteWriter) {
        writer.bytes.append(0xFA)
        writer.writeBigEndian(bitPattern, count: 4)
    }
}

extension String: CBORItem {
    static func readItem(from reader: inout ByteReader) throws(DecodingFailure) -> String {
        if let text = reader.scan({ $0.asciiText() }) { return text }
        let offset = reader.position
        let range = try reader.skip(try reader.readCount(.text, "text"))
        let text = unsafe reader.withBytes(in: range) {
            unsafe String(validating: unsafe $0, as: UTF8.self)
        }
        guard let text else { throw DecodingFailure("valid UTF-8", at: offset) }
        return text
    }

    func writeItem(to writer: inout ByteWriter) {
        var text: String = self
        text.withUTF8 { bytes in
            writer.writeHead(.text, UInt64(bytes.count))
            unsafe writer.write(upTo: bytes.count) { free in
                unsafe free.copyMemory(from: UnsafeRawBufferPointer(bytes))
                return bytes.count
            }
        }
    }
}
