// SPDX-License-Identifier: Apache-2.0

/// Reads the numbers and strings of the RDB format. Memory is allocated for bytes that have arrived, never for a declared length.
package struct RDBInput {
    let limits: RDBLimits
    /// The number of bytes that decompression has produced.
    private(set) var expandedBytes: Int = 0
    private let more: (() -> [UInt8])?
    private var buffer: [UInt8]
    private var index: Int = 0
    private var end: Int
    /// The length and checksum of the buffers before the current one.
    private var earlierBytes: Int = 0
    private var earlierChecksum: CRC64 = CRC64()
    /// The first limit that was exceeded since the last call of ``takeExcess()``.
    private var excess: String?
    /// The caller decodes an ``element()`` above this length. Only for input from memory.
    var longBytes: Int = .max
    /// The long string that the caller has to ``supply(_:)``.
    private(set) var awaited: RDBStoredString?
    /// The long strings of the current element, each with the offset of its stored bytes.
    private var supplied: [(start: Int, bytes: [UInt8])] = []

    /// Reads from memory, up to the offset `end`.
    package init(_ bytes: [UInt8], end: Int = .max, limits: RDBLimits) {
        self.limits = limits
        self.more = nil
        self.buffer = bytes
        self.end = max(0, min(end, bytes.count))
    }

    /// Reads from `more`, which returns the next bytes, or none at the end.
    package init(limits: RDBLimits, more: @escaping () -> [UInt8]) {
        self.limits = limits
        self.more = more
        self.buffer = []
        self.end = 0
    }

    /// The number of bytes that have been read.
    package var position: Int { earlierBytes + index }

    /// The checksum of the bytes that have been read.
    var checksum: UInt64 {
        var sum: CRC64 = earlierChecksum
        sum.update(buffer[..<index])
        return sum.value
    }

    package mutating func isAtEnd() -> Bool {
        guard index == end else { return false }
        guard let next = more?(), !next.isEmpty else { return true }
        earlierChecksum.update(buffer[..<index])
        (earlierBytes, buffer, index, end) = (position, next, 0, next.count)
        return false
    }

    mutating func byte() throws(RDBError) -> UInt8 {
        if index == end, isAtEnd() { throw Self.truncated }
        index += 1
        return buffer[index - 1]
    }

    mutating func bytes(_ count: Int) throws(RDBError) -> [UInt8] {
        if count > 0, count <= end - index {
            let range: Range<Int> = index..<index + count
            index = range.upperBound
            return unsafe buffer.withUnsafeBufferPointer {
                unsafe Array(UnsafeBufferPointer(rebasing: $0[range]))
            }
        }
        var bytes: [UInt8] = []
        while bytes.count < count { bytes += try take(atMost: count - bytes.count) }
        return bytes
    }

    mutating func skip(_ count: Int) throws(RDBError) {
        var left: Int = count
        while left > 0 { left -= try take(atMost: left).count }
    }

    /// Reads an unsigned integer of 1 to 8 bytes.
    mutating func bigEndian(_ width: Int) throws(RDBError) -> UInt64 {
        var value: UInt64 = 0
        for _ in 0..<width { value = value << 8 | UInt64(try byte()) }
        return value
    }

    /// Reads a signed little-endian integer of 1 to 8 bytes.
    mutating func integer(_ width: Int) throws(RDBError) -> Int64 {
        Int64(bitPattern: try bigEndian(width).byteSwapped) >> (64 - 8 * width)
    }

    /// Reads a number whose first bits give its width.
    mutating func number() throws(RDBError) -> UInt64 {
        try number(startingWith: try byte())
    }

    mutating func number(startingWith first: UInt8) throws(RDBError) -> UInt64 {
        switch first {
        case ..<0x40: UInt64(first)
        case ..<0x80: UInt64(first & 0x3F) << 8 | UInt64(try byte())
        case 0x80: try bigEndian(4)
        case 0x81: try bigEndian(8)
        default: throw RDBError("a length is malformed")
        }
    }

    mutating func count() throws(RDBError) -> Int {
        Int(clamping: try number())
    }

    /// Reads a key or an element. A string over the limit is skipped, read as empty, and reported by ``takeExcess()``.
    mutating func string() throws(RDBError) -> [UInt8] {
        if let string = try string(atMost: limits.stringBytes) { return string }
        noteLongString()
        return []
    }

    /// Like ``string()``, but a long string may become ``awaited``. Call ``endElement(from:)`` after the element's last string.
    mutating func element() throws(RDBError) -> [UInt8] {
        if let string = try string(atMost: limits.stringBytes, pausingAbove: longBytes) {
            return string
        }
        noteLongString()
        return []
    }

    /// The state to which ``endElement(from:)`` may return.
    var mark: (index: Int, expandedBytes: Int) { (index, expandedBytes) }

    /// - Returns: False if the element lacks a long string. The input is then at the element's start again.
    mutating func endElement(from mark: (index: Int, expandedBytes: Int)) -> Bool {
        guard awaited == nil else {
            (index, expandedBytes) = mark
            return false
        }
        if !supplied.isEmpty { supplied = [] }
        return true
    }

    /// Takes the decoded bytes of the ``awaited`` string.
    mutating func supply(_ bytes: [UInt8]) {
        if let string = awaited.take() { supplied.append((string.rest.lowerBound, bytes)) }
    }

    /// Reads a packed collection. One over the limit is skipped, read as nil, and reported by ``takeExcess()``.
    mutating func packed(_ form: PackedElements.Form) throws(RDBError) -> PackedElements? {
        guard let bytes = try string(atMost: limits.packedBytes) else {
            let limit: String = RDBLimits.describe(bytes: limits.packedBytes)
            noteExcess("it has a packed collection of more than \(limit)")
            return nil
        }
        return try PackedElements(bytes, form, limits: limits)
    }

    /// Returns nil, and skips the string, if it is longer than `limit`.
    mutating func string(atMost limit: Int, pausingAbove longBytes: Int = .max) throws(RDBError)
        -> [UInt8]?
    {
        let code: UInt8 = try byte()
        if 0xC0...0xC2 ~= code { return [UInt8](decimal: try integer(1 << Int(code & 3))) }
        let isCompressed: Bool = code == 0xC3
        let stored: Int = Int(clamping: try isCompressed ? number() : number(startingWith: code))
        let length: Int = isCompressed ? try count() : stored
        guard max(stored, length) <= limit else {
            try skip(stored)
            return nil
        }
        guard length <= longBytes else {
            return try longString(stored: stored, length: length, isCompressed: isCompressed)
        }
        guard isCompressed else { return try bytes(stored) }
        var string: RDBStoredString = try RDBStoredString(
            0..<stored, of: try bytes(stored), length: length, isCompressed: true)
        var text: [UInt8] = []
        text.reserveCapacity(length)
        _ = try string.decode(into: &text, until: .max)
        expandedBytes += length
        return text
    }

    mutating func skipString() throws(RDBError) {
        _ = try string(atMost: 0)
    }

    /// Skips the tagged values that a module has written, and their end marker.
    mutating func skipModuleData() throws(RDBError) {
        while true {
            switch try number() {
            case 0: return
            case 1, 2: _ = try number()
            case 3: try skip(4)
            case 4: try skip(8)
            case 5: try skipString()
            default: throw RDBError("the data of a module is malformed")
            }
        }
    }

    /// Reads a module's ID and returns the nine characters that name its type.
    mutating func moduleName() throws(RDBError) -> String {
        RDBModuleID(rawValue: try number()).name
    }

    mutating func noteLongString() {
        noteExcess("it has a string of more than \(RDBLimits.describe(bytes: limits.stringBytes))")
    }

    mutating func noteExcess(_ reason: String) {
        excess = excess ?? reason
    }

    mutating func takeExcess() -> String? {
        excess.take()
    }

    private static var truncated: RDBError { RDBError("the data ends unexpectedly") }

    private mutating func take(atMost count: Int) throws(RDBError) -> ArraySlice<UInt8> {
        if isAtEnd() { throw Self.truncated }
        let start: Int = index
        index += min(count, end - index)
        return buffer[start..<index]
    }

    /// Skips a long string. It reads as empty, and becomes the ``awaited`` one, unless it has been supplied.
    private mutating func longString(stored: Int, length: Int, isCompressed: Bool) throws(RDBError)
        -> [UInt8]
    {
        let start: Int = index
        try skip(stored)
        if isCompressed { expandedBytes += length }
        if let known = supplied.first(where: { $0.start == start }) { return known.bytes }
        guard awaited == nil else { return [] }
        awaited = try RDBStoredString(
            start..<index, of: buffer, length: length, isCompressed: isCompressed)
        return []
    }
}
