// SPDX-License-Identifier: Apache-2.0

internal import CSwiftRaftChecksum

/// A borrowed view of bytes, which is valid for the duration of one call.
///
/// Every access is bounds-checked, but the owner's lifetime is not. A view must not outlive the call that it was made
/// for. That is why the type is not public.
@safe package struct ByteView {
    private let base: UnsafeRawPointer?
    package let count: Int

    init(_ bytes: UnsafeRawBufferPointer) {
        unsafe base = bytes.baseAddress
        count = bytes.count
    }

    init(_ base: UnsafeRawPointer, count: Int) {
        assert(count >= 0, "a view of \(count) bytes")
        unsafe self.base = base
        self.count = count
    }

    /// The same bytes as a raw buffer.
    @unsafe package var buffer: UnsafeRawBufferPointer {
        unsafe UnsafeRawBufferPointer(start: base, count: count)
    }

    subscript(index: Int) -> UInt8 {
        precondition(index >= 0 && index < count, "byte \(index) of \(count)")
        return unsafe buffer[index]
    }

    subscript(range: Range<Int>) -> ByteView {
        precondition(
            range.lowerBound >= 0 && range.upperBound <= count, "bytes \(range) of \(count)")
        return unsafe ByteView(UnsafeRawBufferPointer(rebasing: buffer[range]))
    }

    /// A faster form of the range subscript, for hot paths.
    @inline(__always)
    func view(at offset: Int, count: Int) -> ByteView {
        guard let base = unsafe base, offset >= 0, count >= 0, offset <= self.count - count else {
            preconditionFailure("\(count) bytes at \(offset) of \(self.count)")
        }
        return unsafe ByteView(base + offset, count: count)
    }

    /// The integer whose little-endian bytes start at `offset`.
    @inline(__always)
    func load<T: FixedWidthInteger & BitwiseCopyable>(_: T.Type, at offset: Int) -> T {
        precondition(
            offset >= 0 && offset <= count - T.bitWidth / 8,
            "\(T.bitWidth) bits at \(offset) of \(count) bytes")
        return unsafe T(littleEndian: buffer.loadUnaligned(fromByteOffset: offset, as: T.self))
    }

    /// The up to eight bytes that start at `offset` as a little-endian number, zeros after the end.
    @inline(__always)
    func paddedWord(at offset: Int) -> UInt64 {
        if offset <= count - 8 { return load(UInt64.self, at: offset) }
        let left = count - offset
        guard left > 0 else { return 0 }
        precondition(offset >= 0, "bytes from \(offset) on")
        // Two loads, or three, which may overlap.
        func part<T: FixedWidthInteger & BitwiseCopyable>(_: T.Type, _ at: Int) -> UInt64 {
            let bytes = unsafe buffer.loadUnaligned(fromByteOffset: offset &+ at, as: T.self)
            return UInt64(truncatingIfNeeded: bytes.littleEndian) &<< (8 &* at)
        }
        if left >= 4 { return part(UInt32.self, 0) | part(UInt32.self, left - 4) }
        return part(UInt8.self, 0) | part(UInt8.self, left / 2) | part(UInt8.self, left - 1)
    }

    /// Prefetches the first KiB. Fetching many cache lines in parallel takes about as long as fetching one.
    @inline(__always)
    func prefetch() { unsafe cchecksum_prefetch(base, min(count, 1024)) }

    /// An owned copy of the bytes.
    var bytes: [UInt8] {
        assert(WorkProbe.note(bytes: count))
        return unsafe Array(buffer)
    }

    /// The bytes as text; what is not UTF-8 becomes U+FFFD.
    var text: String { unsafe String(decoding: buffer, as: UTF8.self) }

    /// True if the bytes equal `word`, ignoring case. `word` must be in uppercase ASCII.
    func matches(_ word: StaticString) -> Bool {
        guard count == word.utf8CodeUnitCount else { return false }
        for index in 0..<count {
            let byte = self[index]
            let isSmall = byte >= UInt8(ascii: "a") && byte <= UInt8(ascii: "z")
            guard unsafe (isSmall ? byte & 0xDF : byte) == word.utf8Start[index] else {
                return false
            }
        }
        return true
    }

    static func == (a: ByteView, b: ByteView) -> Bool {
        let count = a.count
        guard count == b.count else { return false }
        guard count >= 8 else { return a.paddedWord(at: 0) == b.paddedWord(at: 0) }
        assert(count < WorkProbe.elementBytes || WorkProbe.note(bytes: count))
        var offset = 0
        while offset < count - 8 {
            guard a.load(UInt64.self, at: offset) == b.load(UInt64.self, at: offset) else {
                return false
            }
            offset += 8
        }
        // The last eight bytes may overlap those already compared.
        return a.load(UInt64.self, at: count - 8) == b.load(UInt64.self, at: count - 8)
    }

    /// Lexicographic order of the bytes as unsigned numbers; a prefix comes first.
    static func < (a: ByteView, b: ByteView) -> Bool {
        let shared = min(a.count, b.count)
        assert(shared < WorkProbe.elementBytes || WorkProbe.note(bytes: shared))
        var offset = 0
        // Whole words need no bounds checks. Keys of a stream have long common prefixes.
        while offset <= shared &- 8 {
            let left = unsafe a.buffer.loadUnaligned(fromByteOffset: offset, as: UInt64.self)
            let right = unsafe b.buffer.loadUnaligned(fromByteOffset: offset, as: UInt64.self)
            if left != right { return left.bigEndian < right.bigEndian }
            offset &+= 8
        }
        if offset < shared {
            // The last word may overlap those already compared.
            let last: Int = max(0, shared &- 8)
            let left = a.paddedWord(at: last).byteSwapped
            let right = b.paddedWord(at: last).byteSwapped
            if left != right { return left < right }
        }
        return a.count < b.count
    }
}

extension UnsafeMutableRawPointer {
    @inline(__always)
    @unsafe func copyMemory(from view: ByteView) {
        guard let source = unsafe view.buffer.baseAddress else { return }
        unsafe copyMemory(from: source, byteCount: view.count)
    }
}
