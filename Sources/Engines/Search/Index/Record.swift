// SPDX-License-Identifier: Apache-2.0

/// What an index keeps of one document. Conditions are checked against it, so a query needs a document only to return it.
/// It is valid until the index changes.
///
/// | Bytes | Contents |
/// | --- | --- |
/// | 1 | The width of an offset: 1, 2 or 4 |
/// | An offset for each part, and one more | Where each part starts, and where the last one ends |
/// | | The parts: the key, and a ``Section`` for each field |
@safe struct Record {
    @unsafe private let start: UnsafeMutableRawPointer
    var revision: UInt32
    /// The number of words in the document's texts.
    let length: UInt32

    /// Allocates a record, which ``free()`` returns.
    /// - Parameter ends: Where each part ends in `parts`.
    init(parts: RawBytes, ends: [Int], revision: UInt32, length: Int) {
        let least: Int = 2 + ends.count + parts.count
        let width: Int = least < 1 << 8 ? 1 : least + ends.count + 1 < 1 << 16 ? 2 : 4
        let header: Int = 1 + width * (ends.count + 1)
        let bytes: RawBytes = RawBytes(allocating: header + parts.count)
        bytes.store(UInt8(width), at: 0)
        for index in 0...ends.count {
            let offset: Int = header + (index == 0 ? 0 : ends[index - 1])
            switch width {
            case 1: bytes.store(UInt8(offset), at: 1 + index)
            case 2: bytes.store(UInt16(offset), at: 1 + 2 * index)
            default: bytes.store(UInt32(offset), at: 1 + 4 * index)
            }
        }
        bytes.copy(parts, to: header)
        unsafe start = bytes.start
        (self.revision, self.length) = (revision, UInt32(length))
    }

    init(copying other: Record) {
        let bytes: RawBytes = RawBytes(allocating: other.byteCount)
        bytes.copy(unsafe RawBytes(other.start, count: bytes.count), to: 0)
        unsafe start = bytes.start
        (revision, length) = (other.revision, other.length)
    }

    func free() { unsafe start.deallocate() }

    var byteCount: Int { offset((offset(0) - 1) / width - 1) }
    var key: RawBytes { part(0) }

    @inline(__always)
    subscript(field: Int) -> Section { Section(part(field &+ 1)) }

    @inline(__always)
    func prefetch() { unsafe RawBytes(start, count: 128).prefetch() }

    private var width: Int { unsafe Int(start.load(as: UInt8.self)) }

    @inline(__always)
    private func offset(_ index: Int) -> Int {
        switch width {
        case 1: unsafe Int(start.load(fromByteOffset: 1 &+ index, as: UInt8.self))
        case 2: unsafe Int(start.loadUnaligned(fromByteOffset: 1 &+ 2 &* index, as: UInt16.self))
        default: unsafe Int(start.loadUnaligned(fromByteOffset: 1 &+ 4 &* index, as: UInt32.self))
        }
    }

    @inline(__always)
    private func part(_ index: Int) -> RawBytes {
        precondition(index >= 0 && 1 &+ width &* (index &+ 1) < offset(0))
        return unsafe RawBytes(start + offset(index), count: offset(index &+ 1) &- offset(index))
    }
}
