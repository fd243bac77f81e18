// SPDX-License-Identifier: Apache-2.0

/// A value with a custom binary encoding that is stable across machines and releases.
///
/// Use this protocol for commands and outputs that occur hundreds of thousands of times per second,
/// and `Codable` otherwise. Encoded values are stored in logs and snapshots and compared between
/// members, so the bytes must depend only on the value.
public protocol WireCodable: Sendable {
    /// Reads a value at the current position of `reader`.
    /// - Throws: If the bytes are not a valid value. The reader's position is then unspecified.
    init(from reader: inout ByteReader) throws(DecodingFailure)

    /// Appends the value's bytes.
    func write(to writer: inout ByteWriter)
}

extension WireCodable where Self: FixedWidthInteger & BitwiseCopyable {
    /// Reads an integer at the full width of its type, in little-endian order.
    public init(from reader: inout ByteReader) throws(DecodingFailure) {
        self = try reader.read(Self.self)
    }

    /// Writes an integer at the full width of its type, in little-endian order.
    public func write(to writer: inout ByteWriter) { writer.write(self) }
}

extension Int64: WireCodable {}
extension Int32: WireCodable {}
extension UInt64: WireCodable {}
extension UInt32: WireCodable {}
extension UInt16: WireCodable {}
extension UInt8: WireCodable {}

extension Bool: WireCodable {
    /// Reads a Boolean from one byte, 0 or 1.
    public init(from reader: inout ByteReader) throws(DecodingFailure) {
        let offset = reader.position
        switch try reader.read(UInt8.self) {
        case 0: self = false
        case 1: self = true
        case let byte: throw DecodingFailure("0 or 1, not \(byte)", at: offset)
        }
    }

    /// Writes the Boolean as one byte, 0 or 1.
    public func write(to writer: inout ByteWriter) { writer.write(UInt8(self ? 1 : 0)) }
}

extension Array: WireCodable where Element: WireCodable {
    /// Reads a 32-bit count followed by the elements.
    public init(from reader: inout ByteReader) throws(DecodingFailure) {
        if Element.self == UInt8.self, let bytes = try reader.readCounted() as? [Element] {
            self = bytes
            return
        }
        let count = try reader.read(UInt32.self)
        self = []
        // The count may be corrupt, so reserve no more elements than there are bytes left.
        reserveCapacity(Swift.min(Int(count), reader.remaining))
        for _ in 0..<count { append(try Element(from: &reader)) }
    }

    /// Writes a 32-bit count followed by the elements.
    public func write(to writer: inout ByteWriter) {
        if let bytes = self as? [UInt8] {
            writer.write(counted: bytes)
            return
        }
        writer.write(UInt32(count))
        for element in self { element.write(to: &writer) }
    }
}

extension String: WireCodable {
    /// Reads a 32-bit length followed by UTF-8 bytes.
    public init(from reader: inout ByteReader) throws(DecodingFailure) {
        let offset = reader.position
        guard let text = String(validating: try reader.readCounted(), as: UTF8.self) else {
            throw DecodingFailure("valid UTF-8", at: offset)
        }
        self = text
    }

    /// Writes a 32-bit length followed by UTF-8 bytes.
    public func write(to writer: inout ByteWriter) { writer.write(counted: Array(utf8)) }
}

extension Optional: WireCodable where Wrapped: WireCodable {
    /// Reads a 0 byte for `nil`, or a 1 byte followed by the value.
    public init(from reader: inout ByteReader) throws(DecodingFailure) {
        self = try Bool(from: &reader) ? Wrapped(from: &reader) : nil
    }

    /// Writes a 0 byte for `nil`, or a 1 byte followed by the value.
    public func write(to writer: inout ByteWriter) {
        writer.write(UInt8(self == nil ? 0 : 1))
        self?.write(to: &writer)
    }
}
