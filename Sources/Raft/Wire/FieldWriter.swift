// SPDX-License-Identifier: Apache-2.0

/// Writes the integers of a header into space that has been reserved, in little-endian order.
@safe struct FieldWriter {
    private let buffer: UnsafeMutableRawBufferPointer
    fileprivate private(set) var count: Int = 0

    fileprivate init(_ buffer: UnsafeMutableRawBufferPointer) { unsafe self.buffer = buffer }

    @inline(__always)
    mutating func write<Value: FixedWidthInteger & BitwiseCopyable>(_ value: Value) {
        let end: Int = count &+ MemoryLayout<Value>.size
        precondition(unsafe end <= buffer.count, "a header is longer than its reserved space")
        unsafe buffer.storeBytes(of: value.littleEndian, toByteOffset: count, as: Value.self)
        count = end
    }
}

extension ByteWriter {
    /// Reserves `byteCount` bytes once, and lets `body` write integers into them. Calling ``write(_:)`` for each
    /// integer would take ten times as long.
    @inline(__always)
    mutating func write(fields byteCount: Int, _ body: (inout FieldWriter) -> Void) {
        unsafe write(upTo: byteCount) { free in
            var fields: FieldWriter = unsafe FieldWriter(free)
            body(&fields)
            return fields.count
        }
    }
}
