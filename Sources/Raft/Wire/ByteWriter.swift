// SPDX-License-Identifier: Apache-2.0

/// Appends values in the library's byte order (little endian) to a growing array.
public struct ByteWriter: Sendable {
    /// What has been written.
    public var bytes: [UInt8]
    /// Whether something is missing that could not be encoded.
    @usableFromInline var isIncomplete = false

    /// Creates a writer that continues `bytes`.
    @inlinable
    public init(_ bytes: [UInt8] = []) { self.bytes = bytes }

    /// Creates an empty writer with room for `capacity` bytes.
    @inlinable
    public init(capacity: Int) {
        bytes = []
        bytes.reserveCapacity(capacity)
    }

    /// Writes an integer in as many bytes as its type has.
    @inlinable
    public mutating func write(_ value: some FixedWidthInteger) {
        let width = value.bitWidth / 8
        guard width > 1 else { return bytes.append(UInt8(truncatingIfNeeded: value)) }
        unsafe write(upTo: width) { free in
            unsafe withUnsafeBytes(of: value.littleEndian) { unsafe free.copyMemory(from: $0) }
            return width
        }
    }

    /// Writes bytes as they are, without their count.
    @inlinable
    public mutating func write(raw bytes: some Sequence<UInt8>) {
        self.bytes.append(contentsOf: bytes)
    }

    /// Writes a count of 32 bits and that many bytes.
    @inlinable
    public mutating func write(counted bytes: some Collection<UInt8>) {
        precondition(bytes.count <= Int(UInt32.max), "\(bytes.count) bytes in one value")
        write(UInt32(bytes.count))
        self.bytes.append(contentsOf: bytes)
    }

    /// Lets `body` write up to `count` bytes in place; it returns how many it has written.
    ///
    /// For many small values at once, each of which would ask by itself whether there is room.
    @inlinable
    package mutating func write<Failure: Error>(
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

    /// A copy of what has been written, without the room for more.
    ///
    /// An array made of a slice that has all of another one is that one, with its room.
    package var compactBytes: [UInt8] { unsafe bytes.withUnsafeBytes { unsafe Array($0) } }

    /// Replaces an integer written earlier.
    /// - Parameters:
    ///   - value: The integer to stand there now.
    ///   - offset: Where its first byte was written.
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
