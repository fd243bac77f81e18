// SPDX-License-Identifier: Apache-2.0

// Commands and outputs are often one number or string. These paths produce and accept the same bytes as the
// `Encoder` and the `Decoder`, without their allocations and dynamic dispatch.

extension ByteWriter {
    /// Writes the value if it has one of the common scalar types.
    /// - Returns: Whether it did.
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
}

extension ByteReader {
    /// Reads a value if it has one of the common scalar types, and otherwise returns `nil`.
    @inline(__always)
    mutating func readScalar<Value>(_: Value.Type) throws(DecodingFailure) -> Value? {
        if Value.self == Int.self {
            return unsafe unsafeBitCast(try Int.readItem(from: &self), to: Value.self)
        }
        if Value.self == String.self {
            return unsafe unsafeBitCast(try String.readItem(from: &self), to: Value.self)
        }
        if Value.self == Double.self {
            return unsafe unsafeBitCast(try Double.readItem(from: &self), to: Value.self)
        }
        return nil
    }
}
