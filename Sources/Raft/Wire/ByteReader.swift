// SPDX-License-Identifier: Apache-2.0

/// A cursor that reads values from a range of bytes, with bounds checking.
///
/// The reader that ``StateMachine/init(restoring:_:)`` receives streams the snapshot file through a
/// small buffer. It behaves like a reader over an array of the whole state.
public struct ByteReader: Sendable {
    // A `ByteReader` has only four words, so that it is passed in registers. That matters because one is used to decode
    // every command.

    /// The whole array that is being read, or the buffered part of a stream.
    @usableFromInline var bytes: [UInt8]
    /// The index in ``bytes`` of the next value. A streaming reader may have moved outside its buffer.
    @usableFromInline var next: Int
    /// The elements of ``bytes`` from ``next`` up to this index can be read.
    @usableFromInline var limit: Int
    /// Where the buffer ``bytes`` lies in the stream that is being read; nil for a reader over an array.
    @usableFromInline var window: StreamWindow?

    /// The stream offset of the buffer's first byte; 0 for a reader over an array.
    @inlinable var base: Int { window?.base ?? 0 }
    /// The byte offset of the next value to read.
    @inlinable public var position: Int { base &+ next }
    /// The offset at which the readable range ends.
    @inlinable public var end: Int { window?.end ?? limit }

    /// Creates a reader over a whole array.
    @inlinable
    public init(_ bytes: [UInt8]) {
        self.init(bytes, in: 0..<bytes.count)
    }

    /// Creates a reader over part of an array, without copying it.
    /// - Parameters:
    ///   - bytes: The whole array.
    ///   - range: The range to read. If it does not lie within the array, every read throws.
    public init(_ bytes: [UInt8], in range: Range<Int>) {
        let range: Range<Int> =
            range.lowerBound >= 0 && range.upperBound <= bytes.count ? range : 0..<0
        self.bytes = bytes
        next = range.lowerBound
        limit = range.upperBound
    }

    /// Creates a reader that loads its bytes on demand.
    init(streaming stream: ByteStream) {
        bytes = []
        next = 0
        limit = 0
        window = StreamWindow(stream, base: 0)
    }

    /// The number of unread bytes.
    @inlinable public var remaining: Int { end - position }

    /// Reads a little-endian integer.
    ///
    /// This method is inlinable because all data from disk and the network passes through it.
    /// - Throws: If fewer bytes remain than the integer needs.
    @inlinable
    public mutating func read<T: FixedWidthInteger & BitwiseCopyable>(
        _: T.Type = T.self
    ) throws(DecodingFailure) -> T {
        let width = T.bitWidth / 8
        if width > limit &- next { self = try buffering(width, "an integer of ") }
        let at = next
        next += width
        return unsafe bytes.withUnsafeBytes {
            unsafe T(littleEndian: $0.loadUnaligned(fromByteOffset: at, as: T.self))
        }
    }

    /// Skips `count` bytes and returns their range in the underlying array.
    /// - Throws: If fewer than `count` bytes remain.
    @inlinable
    public mutating func skip(_ count: Int) throws(DecodingFailure) -> Range<Int> {
        if count < 0 || count > limit &- next { self = try buffering(count, "") }
        defer { next += count }
        return position..<position + count
    }

    /// Returns a reader at the same position that has buffered the next `count` bytes, if they fit its buffer.
    ///
    /// It is not inlined and not mutating, so that a reader over an array can stay in registers.
    /// - Throws: If fewer than `count` bytes remain, or if the stream cannot be read.
    @usableFromInline @inline(never)
    func buffering(_ count: Int, _ what: String) throws(DecodingFailure) -> ByteReader {
        guard let stream = window?.stream, count >= 0, count <= remaining else {
            throw DecodingFailure("\(what)\(count) bytes, \(remaining) left", at: position)
        }
        guard count <= stream.bufferSize else { return self }
        var reader = self
        reader.bytes = try stream.read(position..<min(end, position + stream.bufferSize))
        reader.window = StreamWindow(stream, base: position)
        reader.next = 0
        reader.limit = reader.bytes.count
        return reader
    }

    /// Moves to an offset that this reader has reported before.
    mutating func seek(to offset: Int) {
        next = offset - base
        guard window != nil else { return }
        limit = next < 0 ? next : bytes.count
    }

    /// Reads `count` bytes into a new array.
    /// - Throws: If fewer than `count` bytes remain.
    public mutating func read(count: Int) throws(DecodingFailure) -> [UInt8] {
        let range = try skip(count)
        return try load(range)
    }

    /// Reads a 32-bit length, skips that many bytes and returns their range in the underlying
    /// array.
    /// - Throws: If too few bytes remain.
    public mutating func readCountedRange() throws(DecodingFailure) -> Range<Int> {
        let count = try read(UInt32.self)
        return try skip(Int(count))
    }

    /// Reads a 32-bit length and returns that many bytes in a new array.
    /// - Throws: If too few bytes remain.
    public mutating func readCounted() throws(DecodingFailure) -> [UInt8] {
        let range = try readCountedRange()
        return try load(range)
    }

    /// Whether a range can be accessed without reading from a stream.
    @inlinable
    func isBuffered(_ range: Range<Int>) -> Bool {
        window == nil || range.lowerBound >= base && range.upperBound <= base + bytes.count
    }

    private func load(_ range: Range<Int>) throws(DecodingFailure) -> [UInt8] {
        if let stream = window?.stream, !isBuffered(range) { return try stream.read(range) }
        return Array(bytes[range.lowerBound - base..<range.upperBound - base])
    }

    /// Returns the bytes of a range that this reader returned, as a new array.
    ///
    /// If a stream cannot be read, the bytes are zeros. The stream's owner then discards what was decoded.
    @usableFromInline
    func copy(_ range: Range<Int>) -> [UInt8] {
        (try? load(range)) ?? [UInt8](repeating: 0, count: range.count)
    }

    /// Returns a separate reader over a range that this reader returned.
    func sub(_ range: Range<Int>) -> ByteReader {
        window == nil ? ByteReader(bytes, in: range) : ByteReader(copy(range))
    }

    /// Calls `body` with the bytes of a range that this reader returned.
    ///
    /// If the reader streams a snapshot, a range that is large or was not the last one returned may
    /// be read from the file into a temporary array. Take large values in parts of up to 64 KiB.
    /// - Parameters:
    ///   - range: A range of bytes that have been read.
    ///   - body: Receives the bytes. It must not keep the pointer.
    @inlinable
    public func withBytes<Result>(
        in range: Range<Int>, _ body: (UnsafeRawBufferPointer) -> Result
    ) -> Result {
        guard isBuffered(range) else { return unsafe withCopy(of: range, body) }
        let start = range.lowerBound &- base
        return unsafe bytes.withUnsafeBytes {
            unsafe body(UnsafeRawBufferPointer(rebasing: $0[start..<range.upperBound &- base]))
        }
    }

    @inlinable @inline(never)
    func withCopy<Result>(
        of range: Range<Int>, _ body: (UnsafeRawBufferPointer) -> Result
    ) -> Result {
        unsafe copy(range).withUnsafeBytes { unsafe body($0) }
    }

    /// Checks that all bytes have been read.
    /// - Throws: If bytes remain, which means that the data was not written by the matching
    ///   encoder.
    @inlinable
    public func finish() throws(DecodingFailure) {
        guard remaining == 0 else { throw leftOver }
    }

    @usableFromInline
    var leftOver: DecodingFailure {
        DecodingFailure("the end of the data (\(remaining) bytes left)", at: position)
    }
}

/// A decoding error, with the expected value and its offset.
public struct DecodingFailure: Error, Hashable, Sendable, CustomStringConvertible {
    /// A description of what was expected.
    public let expected: String
    /// The offset in the array that was read.
    public let offset: Int

    /// Creates a decoding error from a description of what was expected at an offset.
    public init(_ expected: String, at offset: Int) {
        self.expected = expected
        self.offset = offset
    }

    /// A one-line description for logging.
    public var description: String { "expected \(expected) at byte \(offset)" }
}
