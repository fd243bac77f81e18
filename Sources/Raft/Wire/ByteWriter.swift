// SPDX-License-Identifier: Apache-2.0

/// A writer that appends values to a byte array, in little-endian order.
public struct ByteWriter: Sendable {
    /// The bytes written so far.
    public var bytes: [UInt8]
    /// The first failure to encode a value, which is therefore missing from ``bytes``.
    @usableFromInline package var failure: EncodingFailure? = nil
    /// True if the bytes become a snapshot. A `Codable` state is then decoded again right after it is encoded, to check
    /// that the snapshot can be loaded.
    @usableFromInline var verifiesState: Bool = false

    /// Why ``encode(_:)`` could not write a value, or `nil` if ``bytes`` is complete.
    public var encodingFailure: String? { failure?.description }

    /// Creates a writer that appends to `bytes`.
    @inlinable
    public init(_ bytes: [UInt8] = []) { self.bytes = bytes }

    /// Creates an empty writer and reserves `capacity` bytes.
    @inlinable
    public init(capacity: Int) {
        bytes = []
        bytes.reserveCapacity(capacity)
    }

    /// Writes an integer at the full width of its type, in little-endian order.
    @inlinable
    public mutating func write(_ value: some FixedWidthInteger) {
        let width = value.bitWidth / 8
        guard width > 1 else { return bytes.append(UInt8(truncatingIfNeeded: value)) }
        unsafe write(upTo: width) { free in
            unsafe withUnsafeBytes(of: value.littleEndian) { unsafe free.copyMemory(from: $0) }
            return width
        }
    }

    /// Writes bytes without a length prefix.
    @inlinable
    public mutating func write(raw bytes: some Sequence<UInt8>) {
        self.bytes.append(contentsOf: bytes)
    }

    /// Writes a 32-bit length followed by the bytes.
    @inlinable
    public mutating func write(counted bytes: some Collection<UInt8>) {
        precondition(bytes.count <= Int(UInt32.max), "\(bytes.count) bytes in one value")
        write(UInt32(bytes.count))
        self.bytes.append(contentsOf: bytes)
    }

    /// Writes directly into uninitialized memory, with one capacity check for many small values.
    /// - Parameters:
    ///   - count: The maximum number of bytes to write.
    ///   - body: Initializes a prefix of the buffer and returns the length of that prefix. The
    ///     buffer has at least `count` bytes, and is valid only during the call.
    /// - Throws: The error that `body` throws. Nothing is written in that case.
    @inlinable
    public mutating func write<Failure: Error>(
        upTo count: Int, _ body: (UnsafeMutableRawBufferPointer) throws(Failure) -> Int
    ) throws(Failure) {
        try bytes.append(addingCapacity: count) { (span: inout OutputSpan<UInt8>) throws(Failure) in
            try unsafe span.withUnsafeMutableBufferPointer {
                (free, written) throws(Failure) in
                written = try unsafe body(UnsafeMutableRawBufferPointer(free))
                precondition(written <= count, "\(written) bytes written of \(count)")
            }
        }
    }

    /// Overwrites an integer that was written earlier.
    /// - Parameters:
    ///   - value: The new value.
    ///   - offset: The offset of the integer's first byte.
    @inlinable
    public mutating func overwrite<Value: FixedWidthInteger>(_ value: Value, at offset: Int) {
        let width = value.bitWidth / 8
        precondition(
            offset >= 0 && offset + width <= bytes.count,
            "overwriting \(width) bytes at \(offset) of \(bytes.count)")
        unsafe bytes.withUnsafeMutableBytes {
            unsafe $0.storeBytes(of: value.littleEndian, toByteOffset: offset, as: Value.self)
        }
    }
}
