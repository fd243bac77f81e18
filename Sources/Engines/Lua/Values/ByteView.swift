// SPDX-License-Identifier: Apache-2.0

/// Bytes that somebody else owns, looked at for the length of one call.
///
/// Every access is checked against the count. A string's bytes stay where they are until the next
/// collection, which comes only between two instructions of a script.
@safe struct ByteView {
    @unsafe let base: UnsafeRawPointer
    let count: Int

    @inline(__always)
    init(_ base: UnsafeRawPointer, count: Int) {
        unsafe self.base = base
        self.count = count
    }

    @inline(__always)
    init(_ buffer: UnsafeRawBufferPointer) {
        let empty: StaticString = ""
        unsafe self.init(
            buffer.baseAddress ?? UnsafeRawPointer(empty.utf8Start), count: buffer.count)
    }

    @inline(__always)
    subscript(index: Int) -> UInt8 {
        precondition(UInt(bitPattern: index) < UInt(bitPattern: count), "byte of a view")
        WorkMeter.note(bytes: 1)
        return unsafe base.load(fromByteOffset: index, as: UInt8.self)
    }

    @inline(__always)
    subscript(range: Range<Int>) -> ByteView {
        precondition(range.lowerBound >= 0 && range.upperBound <= count, "bytes of a view")
        return unsafe ByteView(base + range.lowerBound, count: range.count)
    }

    /// The up to eight bytes that start at `offset` as a little-endian number, zeros after the end.
    @inline(__always)
    func word(at offset: Int) -> UInt64 {
        if offset <= count - 8 {
            precondition(offset >= 0, "byte of a view")
            WorkMeter.note(bytes: 8)
            return unsafe UInt64(
                littleEndian: base.loadUnaligned(fromByteOffset: offset, as: UInt64.self))
        }
        if count >= 8, offset < count {
            WorkMeter.note(bytes: count - offset)
            let last: UInt64 = unsafe base.loadUnaligned(
                fromByteOffset: count &- 8, as: UInt64.self)
            return UInt64(littleEndian: last)
                &>> UInt64(truncatingIfNeeded: 8 &* (offset &+ 8 &- count))
        }
        var word: UInt64 = 0
        var index = count - 1
        while index >= offset {
            word = word << 8 | UInt64(self[index])
            index -= 1
        }
        return word
    }

    var array: [UInt8] {
        WorkMeter.note(bytes: count)
        return unsafe Array(UnsafeRawBufferPointer(start: base, count: count))
    }

    /// The bytes as text; what is not UTF-8 becomes U+FFFD.
    var text: String {
        WorkMeter.note(bytes: count)
        return unsafe String(
            decoding: UnsafeRawBufferPointer(start: base, count: count), as: UTF8.self)
    }

    /// Negative, zero or positive as the bytes come before, are, or come after the others.
    func compare(_ other: ByteView) -> Int {
        let shared = min(count, other.count)
        var offset = 0
        while offset < shared {
            let left = word(at: offset).byteSwapped
            let right = other.word(at: offset).byteSwapped
            if left != right { return left < right ? -1 : 1 }
            offset += 8
        }
        return count - other.count
    }

    @inline(__always)
    static func == (a: ByteView, b: ByteView) -> Bool {
        guard a.count == b.count else { return false }
        var offset: Int = 0
        while offset < a.count &- 8 {
            guard unsafe a.uncheckedWord(at: offset) == b.uncheckedWord(at: offset) else {
                return false
            }
            offset &+= 8
        }
        return a.tail == b.tail
    }

    /// The eight bytes at an offset, which must all lie in the view.
    @unsafe @inline(__always)
    func uncheckedWord(at offset: Int) -> UInt64 {
        assert(offset >= 0 && offset <= count - 8, "a word at \(offset) of \(count) bytes")
        WorkMeter.note(bytes: 8)
        return unsafe base.loadUnaligned(fromByteOffset: offset, as: UInt64.self)
    }

    /// The last eight bytes, for hashing and equality. A shorter view gives all of its bytes, some of them repeatedly.
    @inline(__always)
    var tail: UInt64 {
        if count >= 8 { return unsafe uncheckedWord(at: count &- 8) }
        WorkMeter.note(bytes: count)
        if count >= 4 {
            let first: UInt32 = unsafe base.loadUnaligned(as: UInt32.self)
            let last: UInt32 = unsafe base.loadUnaligned(
                fromByteOffset: count &- 4, as: UInt32.self)
            return UInt64(first) << 32 | UInt64(last)
        }
        guard count > 0 else { return 0 }
        let first: UInt8 = unsafe base.load(as: UInt8.self)
        let middle: UInt8 = unsafe base.load(fromByteOffset: count >> 1, as: UInt8.self)
        let last: UInt8 = unsafe base.load(fromByteOffset: count &- 1, as: UInt8.self)
        return UInt64(first) << 16 | UInt64(middle) << 8 | UInt64(last)
    }

    /// Where `other` begins from `start` on; `start` may be the count.
    /// - Complexity: O(*n*), whatever the bytes are: somebody may have chosen them with care.
    func find(_ other: ByteView, from start: Int) -> Int? {
        guard other.count > 0 else { return start }
        if other.count > 16 { return findLong(other, from: start) }
        let first = other[0]
        var index = start
        while index <= count - other.count {
            if self[index] == first, self[index..<index + other.count] == other { return index }
            index += 1
        }
        return nil
    }

    /// The algorithm of Knuth, Morris and Pratt.
    private func findLong(_ other: ByteView, from start: Int) -> Int? {
        guard count - start >= other.count else { return nil }
        // How much of the beginning is at the end, too, of what is found so far.
        var borders: [UInt32] = [0]
        borders.reserveCapacity(other.count)
        var matched = 0
        for index in 1..<other.count {
            while matched > 0, other[index] != other[matched] {
                matched = Int(borders[matched - 1])
            }
            if other[index] == other[matched] { matched += 1 }
            borders.append(UInt32(truncatingIfNeeded: matched))
        }
        matched = 0
        for index in start..<count {
            while matched > 0, self[index] != other[matched] { matched = Int(borders[matched - 1]) }
            if self[index] == other[matched] { matched += 1 }
            if matched == other.count { return index + 1 - matched }
        }
        return nil
    }
}
