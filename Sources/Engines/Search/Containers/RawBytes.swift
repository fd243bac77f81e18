// SPDX-License-Identifier: Apache-2.0

internal import CSwiftRaftChecksum
internal import SwiftRaftDocuments

/// Bytes without reference counting. Accesses are checked against the count, but the owner has to keep the memory alive.
@safe struct RawBytes {
    @unsafe let start: UnsafeMutableRawPointer
    let count: Int

    @inline(__always)
    init(_ start: UnsafeMutableRawPointer, count: Int) {
        unsafe self.start = start
        self.count = count
    }

    @inline(__always)
    init(_ buffer: UnsafeRawBufferPointer) {
        guard let base = buffer.baseAddress else {
            self = .empty
            return
        }
        unsafe self.init(UnsafeMutableRawPointer(mutating: base), count: buffer.count)
    }

    init(_ span: ByteSpan) { unsafe self.init(span.buffer) }

    /// Allocates memory, which ``free()`` returns.
    init(allocating count: Int) {
        unsafe self.init(.allocate(byteCount: count, alignment: 1), count: count)
    }

    /// Its address is never read.
    @inline(__always)
    static var empty: RawBytes {
        guard let start = unsafe UnsafeMutableRawPointer(bitPattern: 1 << 12) else {
            preconditionFailure("a null pointer")
        }
        return unsafe RawBytes(start, count: 0)
    }

    func free() { if count > 0 { unsafe start.deallocate() } }

    var isEmpty: Bool { count == 0 }
    @unsafe var buffer: UnsafeRawBufferPointer { unsafe .init(start: start, count: count) }
    var array: [UInt8] { unsafe Array(buffer) }

    @inline(__always)
    subscript(range: Range<Int>) -> RawBytes {
        precondition(range.lowerBound >= 0 && range.upperBound <= count)
        return unsafe RawBytes(
            start + range.lowerBound, count: range.upperBound &- range.lowerBound)
    }

    @inline(__always)
    func load<Number: BitwiseCopyable>(_: Number.Type, at offset: Int) -> Number {
        precondition(offset >= 0 && offset <= count &- MemoryLayout<Number>.size)
        return unsafe start.loadUnaligned(fromByteOffset: offset, as: Number.self)
    }

    @inline(__always)
    func store<Number: BitwiseCopyable>(_ number: Number, at offset: Int) {
        precondition(offset >= 0 && offset <= count &- MemoryLayout<Number>.size)
        unsafe start.storeBytes(of: number, toByteOffset: offset, as: Number.self)
    }

    /// The source may overlap the target.
    func copy(_ source: RawBytes, to offset: Int) {
        unsafe self[offset..<offset + source.count].start.copyMemory(
            from: source.start, byteCount: source.count)
    }

    /// Up to eight bytes, padded with zeros.
    @inline(__always)
    func word(at offset: Int) -> UInt64 {
        let length: Int = count &- offset
        if length >= 8 { return load(UInt64.self, at: offset) }
        if length >= 4 {
            return UInt64(load(UInt32.self, at: offset))
                | UInt64(load(UInt32.self, at: count &- 4)) &<< (8 &* (length &- 4))
        }
        guard length > 0 else { return 0 }
        let middle: Int = length >> 1
        return UInt64(load(UInt8.self, at: offset))
            | UInt64(load(UInt8.self, at: offset &+ middle)) &<< (8 &* middle)
            | UInt64(load(UInt8.self, at: count &- 1)) &<< (8 &* (length &- 1))
    }

    func starts(with other: RawBytes) -> Bool {
        guard other.count <= count else { return false }
        let own: RawBytes = self[0..<other.count]
        var offset: Int = 0
        while offset < other.count, own.word(at: offset) == other.word(at: offset) { offset &+= 8 }
        return offset >= other.count
    }

    func equals(_ other: RawBytes) -> Bool { count == other.count && starts(with: other) }

    @inline(__always)
    func prefetch() { unsafe cchecksum_prefetch(start, count) }

    // MARK: Varints, with seven bits in each byte and the low bits first

    @inline(__always)
    func varint(at offset: inout Int) -> Int {
        var (number, shift): (Int, Int) = (0, 0)
        while true {
            let byte: UInt8 = load(UInt8.self, at: offset)
            offset &+= 1
            number |= Int(byte & 0x7F) &<< shift
            if byte < 0x80 { return number }
            shift &+= 7
        }
    }

    @inline(__always)
    func store(varint number: Int, at offset: inout Int) {
        number.forEachVarintByte {
            store($0, at: offset)
            offset &+= 1
        }
    }

    /// The bytes that follow their count.
    @inline(__always)
    func counted(at offset: inout Int) -> RawBytes {
        let length: Int = varint(at: &offset)
        offset &+= length
        return self[offset &- length..<offset]
    }
}

extension Int {
    @inline(__always)
    func forEachVarintByte(_ body: (UInt8) -> Void) {
        var rest: Int = self
        while rest >= 0x80 {
            body(UInt8(truncatingIfNeeded: rest) | 0x80)
            rest >>= 7
        }
        body(UInt8(truncatingIfNeeded: rest))
    }

    @inline(__always)
    var varintLength: Int { (70 &- (self | 1).leadingZeroBitCount) / 7 }
}

extension [UInt8] {
    @inline(__always)
    func withRaw<Result>(_ body: (RawBytes) throws -> Result) rethrows -> Result {
        try unsafe withUnsafeBytes { try body(unsafe RawBytes($0)) }
    }

    mutating func append(raw bytes: RawBytes) { unsafe append(contentsOf: bytes.buffer) }

    @inline(__always)
    mutating func append(varint number: Int) { number.forEachVarintByte { append($0) } }

    mutating func append(counted bytes: [UInt8]) {
        append(varint: bytes.count)
        self += bytes
    }

    mutating func append(bitsOf number: some BitwiseCopyable) {
        unsafe Swift.withUnsafeBytes(of: number) { unsafe append(contentsOf: $0) }
    }
}
