// SPDX-License-Identifier: Apache-2.0

/// The source from which a streaming ``ByteReader`` fills its buffer.
@usableFromInline
final class ByteStream: Sendable {
    /// The total number of bytes in the stream.
    let count: Int
    /// The maximum number of bytes that a reader buffers. It is large enough for any integer.
    let bufferSize: Int
    private let load: @Sendable (Range<Int>) -> [UInt8]?

    /// - Parameter load: Returns the bytes of a range, or nil if they cannot be read.
    init(
        count: Int, bufferSize: Int = 256 << 10, load: @escaping @Sendable (Range<Int>) -> [UInt8]?
    ) {
        precondition(bufferSize >= 16, "a buffer of \(bufferSize) bytes")
        self.count = count
        self.bufferSize = bufferSize
        self.load = load
    }

    func read(_ range: Range<Int>) throws(DecodingFailure) -> [UInt8] {
        guard let bytes = load(range) else {
            throw DecodingFailure("\(range.count) readable bytes", at: range.lowerBound)
        }
        return bytes
    }
}

/// The position of a streaming ``ByteReader``'s buffer in its stream.
@usableFromInline
final class StreamWindow: Sendable {
    let stream: ByteStream
    /// The offset of the buffer's first byte.
    @usableFromInline let base: Int
    /// The length of the stream.
    @usableFromInline let end: Int

    init(_ stream: ByteStream, base: Int) {
        self.stream = stream
        self.base = base
        end = stream.count
    }
}
