// SPDX-License-Identifier: Apache-2.0

/// Bytes that belong to a page of the store or to a ``ByteBuffer``. Accesses are checked against the count, but the caller
/// has to keep the owner alive.
@safe package struct ByteSpan: RandomAccessCollection, Hashable {
    @unsafe package let buffer: UnsafeRawBufferPointer

    package init(_ buffer: UnsafeRawBufferPointer) { unsafe self.buffer = buffer }

    package static var empty: ByteSpan {
        unsafe ByteSpan(UnsafeRawBufferPointer(start: nil, count: 0))
    }

    package var startIndex: Int { 0 }
    package var endIndex: Int { unsafe buffer.count }

    package subscript(index: Int) -> UInt8 {
        precondition(index >= 0 && index < endIndex, "byte \(index) of \(endIndex)")
        return unsafe buffer[index]
    }

    /// Some of the bytes, counted from 0 again.
    package func part(_ range: Range<Int>) -> ByteSpan {
        precondition(
            range.lowerBound >= 0 && range.upperBound <= endIndex, "bytes \(range) of \(endIndex)")
        return unsafe ByteSpan(UnsafeRawBufferPointer(rebasing: buffer[range]))
    }

    /// The little-endian number of four bytes at an offset.
    func number(at offset: Int) -> Int {
        let bytes: ByteSpan = part(offset..<offset + 4)
        return unsafe Int(UInt32(littleEndian: bytes.buffer.loadUnaligned(as: UInt32.self)))
    }

    /// The bytes whose length stands at an offset: one byte, or 255 and four more. Nil if they are cut off.
    func counted(at offset: Int) -> Range<Int>? {
        guard offset < endIndex else { return nil }
        var (start, length): (Int, Int) = (offset + 1, Int(self[offset]))
        if length == 255 {
            guard start + 4 <= endIndex else { return nil }
            (start, length) = (start + 4, number(at: start))
        }
        return start + length <= endIndex ? start..<start + length : nil
    }

    package static func == (a: ByteSpan, b: ByteSpan) -> Bool {
        guard a.endIndex == b.endIndex else { return false }
        var offset: Int = 0
        while offset + 4 <= a.endIndex, a.number(at: offset) == b.number(at: offset) { offset += 4 }
        while offset < a.endIndex, a[offset] == b[offset] { offset += 1 }
        return offset == a.endIndex
    }

    package func hash(into hasher: inout Hasher) { unsafe hasher.combine(bytes: buffer) }
}

/// Memory of a fixed capacity that never moves, so that spans of it stay valid while it lives.
@safe package final class ByteBuffer {
    private let memory: UnsafeMutableRawBufferPointer
    private(set) var count: Int = 0

    init(capacity: Int) { unsafe memory = .allocate(byteCount: capacity, alignment: 1) }

    /// Creates a copy.
    package init(_ bytes: ByteSpan) {
        unsafe memory = .allocate(byteCount: bytes.count, alignment: 1)
        unsafe memory.copyMemory(from: bytes.buffer)
        count = bytes.count
    }

    package convenience init(_ bytes: [UInt8]) {
        self.init(capacity: bytes.count)
        unsafe memory.copyBytes(from: bytes)
        count = bytes.count
    }

    deinit { unsafe memory.deallocate() }

    package var bytes: ByteSpan {
        unsafe ByteSpan(UnsafeRawBufferPointer(rebasing: memory[..<count]))
    }

    func append(_ byte: UInt8) throws { set(byte, at: try extend(by: 1)) }

    func append(_ span: ByteSpan) throws { copy(span, to: try extend(by: span.count)) }

    /// - Returns: The offset of the new bytes, which the caller has to set.
    func extend(by length: Int) throws -> Int {
        guard unsafe length <= memory.count - count else { throw DocumentError.tooLarge }
        count += length
        return count - length
    }

    func truncate(to length: Int) { count = min(count, length) }

    func set(_ byte: UInt8, at offset: Int) {
        precondition(offset >= 0 && offset < count, "byte \(offset) of \(count)")
        unsafe memory[offset] = byte
    }

    /// Writes a little-endian number of four bytes.
    func set(number: Int, at offset: Int) {
        for index in 0..<4 {
            set(UInt8(truncatingIfNeeded: number >> (8 * index)), at: offset + index)
        }
    }

    /// The source may overlap the target.
    func copy(_ span: ByteSpan, to offset: Int) {
        precondition(
            offset >= 0 && offset + span.count <= count, "bytes from \(offset) of \(count)")
        unsafe UnsafeMutableRawBufferPointer(rebasing: memory[offset...]).copyMemory(
            from: span.buffer)
    }

    /// Writes the length of all bytes after an offset into the byte at that offset: see ``ByteSpan/counted(at:)``.
    func setLength(at offset: Int) throws {
        let contents: ByteSpan = bytes.part(offset + 1..<count)
        set(UInt8(min(contents.count, 255)), at: offset)
        guard contents.count >= 255 else { return }
        _ = try extend(by: 4)
        copy(contents, to: offset + 5)
        set(number: contents.count, at: offset + 1)
    }
}

extension [UInt8] {
    package init(span: ByteSpan) { unsafe self.init(span.buffer) }

    package mutating func append(span: ByteSpan) { unsafe append(contentsOf: span.buffer) }

    package func withSpan<Result>(_ body: (ByteSpan) throws -> Result) rethrows -> Result {
        try unsafe withUnsafeBytes { try unsafe body(ByteSpan($0)) }
    }

    /// Appends a little-endian number of four bytes.
    mutating func append(number: Int) {
        for index in 0..<4 { append(UInt8(truncatingIfNeeded: number >> (8 * index))) }
    }

    /// Appends a length: see ``ByteSpan/counted(at:)``.
    mutating func append(length: Int) {
        append(UInt8(Swift.min(length, 255)))
        if length >= 255 { append(number: length) }
    }
}
