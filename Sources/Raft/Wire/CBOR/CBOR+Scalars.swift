// SPDX-License-Identifier: Apache-2.0

// Fast paths for commands and outputs that are one number or string, as many are. They produce and accept the same
// bytes as the `Encoder` and the `Decoder`, without their allocations and dynamic dispatch.

extension ByteWriter {
    /// Writes the value as CBOR if it is an `Int`, a `String` or a `Double`.
    /// - Returns: Whether the value was written.
    mutating func writeScalar<Value>(_ value: Value) -> Bool {
        if Value.self == Int.self {
            unsafe unsafeBitCast(value, to: Int.self).writeItem(to: &self)
        } else if Value.self == String.self {
            unsafe unsafeBitCast(value, to: String.self).writeItem(to: &self)
        } else if Value.self == Double.self {
            unsafe unsafeBitCast(value, to: Double.self).writeItem(to: &self)
        } else {
            return false
        }
        return true
    }

    /// Writes the value if it is an array of strings or integers, and returns whether it did.
    mutating func writeScalars<Value>(_ value: Value) -> Bool {
        if Value.self == [String].self {
            unsafe writeItems(unsafeBitCast(value, to: [String].self))
        } else if Value.self == [Int].self {
            unsafe writeItems(unsafeBitCast(value, to: [Int].self))
        } else {
            return false
        }
        return true
    }

    private mutating func writeItems(_ items: [some CBORItem]) {
        writeHead(.array, UInt64(items.count))
        for item in items { item.writeItem(to: &self) }
    }
}

extension CBORSource {
    static func isCommon(_ type: Any.Type) -> Bool {
        type == String.self || type == Int.self || type == [String].self || type == [Int].self
    }

    /// Decodes a `String`, an `Int` or an array of either directly, without calling its `init(from:)`.
    func commonValue<Value>(at offset: Int, in level: Int) throws -> Value {
        if Value.self == String.self {
            return unsafe unsafeBitCast(try item(at: offset) as String, to: Value.self)
        }
        if Value.self == Int.self {
            return unsafe unsafeBitCast(try item(at: offset) as Int, to: Value.self)
        }
        if Value.self == [String].self {
            return unsafe unsafeBitCast(
                try items(at: offset, in: level) as [String], to: Value.self)
        }
        return unsafe unsafeBitCast(try items(at: offset, in: level) as [Int], to: Value.self)
    }

    private func items<Item: CBORItem>(at offset: Int, in level: Int) throws -> [Item] {
        try (0..<begin(.array, at: offset, in: level).count).map { _ in
            try item(at: reader.position)
        }
    }
}
