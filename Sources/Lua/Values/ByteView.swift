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
    subscript(index: Int) -> UInt8 {
        precondition(UInt(bitPattern: index) < UInt(bitPattern: count), "byte of a view")
        WorkMeter.note(bytes: 1)
        return unsafe base.load(fromByteOffset: index, as: UInt8.self)
    }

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

    static func == (a: ByteView, b: ByteView) -> Bool { a.count == b.count && a.compare(b) == 0 }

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
