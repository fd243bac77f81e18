// SPDX-License-Identifier: Apache-2.0

/// Reads the elements of a collection that is stored as one string.
///
/// | Form | Header | Element | End |
/// | --- | --- | --- | --- |
/// | listpack | size (4), count (2) | encoding, data, length of both | `FF` |
/// | ziplist | size (4), offset of the last element (4), count (2) | length of the previous element, encoding, data | `FF` |
/// | zipmap | count (1) | length, name, length, free bytes (1), value, free bytes | `FF` |
/// | intset | width (4), count (4) | integer | |
struct PackedElements {
    enum Form { case listpack, ziplist, zipmap, intset }

    private let form: Form
    private var input: RDBInput
    /// The width of an intset's integers.
    private var width: Int = 0
    /// The number of elements in the header, or nil if there are too many for it.
    private var declaredCount: Int?
    private var count: Int = 0

    static var malformed: RDBError { RDBError("a packed collection is malformed") }

    init(_ bytes: [UInt8], _ form: Form, limits: RDBLimits) throws(RDBError) {
        self.form = form
        input = RDBInput(bytes, limits: limits)
        switch form {
        case .listpack, .ziplist:
            guard try unsigned(4) == bytes.count else { throw Self.malformed }
            if form == .ziplist { try input.skip(4) }
            let elements: Int = try unsigned(2)
            declaredCount = elements == 0xFFFF ? nil : elements
        case .zipmap:
            let pairs: Int = try unsigned(1)
            declaredCount = pairs < 254 ? 2 * pairs : nil
        case .intset:
            width = try unsigned(4)
            guard [2, 4, 8].contains(width), 8 + width * (try unsigned(4)) == bytes.count
            else { throw Self.malformed }
        }
    }

    /// Returns nil after the last element.
    mutating func next() throws(RDBError) -> [UInt8]? {
        guard let item = try nextItem() else { return nil }
        switch item {
        case .bytes(let bytes): return bytes
        case .integer(let number): return [UInt8](decimal: number)
        }
    }

    /// Reads an element that must exist.
    mutating func element() throws(RDBError) -> [UInt8] {
        guard let element = try next() else { throw Self.malformed }
        return element
    }

    /// Reads an element that must be an integer.
    mutating func integer() throws(RDBError) -> Int64 {
        guard case .integer(let number)? = try nextItem() else { throw Self.malformed }
        return number
    }

    /// Returns the limit that an element has exceeded since the last call. That element was read as empty.
    mutating func takeExcess() -> String? {
        input.takeExcess()
    }

    private enum Item {
        case bytes([UInt8])
        case integer(Int64)
    }

    private mutating func nextItem() throws(RDBError) -> Item? {
        if form == .intset { return input.isAtEnd() ? nil : .integer(try input.integer(width)) }
        let code: UInt8 = try input.byte()
        if code == 0xFF {
            guard input.isAtEnd(), declaredCount ?? count == count else { throw Self.malformed }
            return nil
        }
        count += 1
        if form == .zipmap { return try zipmapItem(code) }
        if form == .ziplist {
            if code == 0xFE { try input.skip(4) }
            return try ziplistItem(try input.byte())
        }
        let start: Int = input.position - 1
        let item: Item = try listpackItem(code)
        try skipTrailingLength(input.position - start)
        return item
    }

    /// The length has seven bits per byte. Redis adds a leading zero to some lengths that fill their bytes exactly.
    private mutating func skipTrailingLength(_ length: Int) throws(RDBError) {
        var stored: Int = Int(try input.byte())
        for _ in 0..<4 where stored < length {
            stored = stored << 7 | Int(try input.byte() & 127)
        }
        guard stored == length else { throw Self.malformed }
    }

    private mutating func zipmapItem(_ code: UInt8) throws(RDBError) -> Item {
        let length: Int = code == 0xFE ? try unsigned(4) : Int(code)
        let free: Int = count.isMultiple(of: 2) ? try unsigned(1) : 0
        let item: Item = try bytes(length)
        try input.skip(free)
        return item
    }

    private mutating func ziplistItem(_ code: UInt8) throws(RDBError) -> Item {
        switch code {
        case ...0x80: try bytes(Int(clamping: try input.number(startingWith: code)))
        case 0xC0, 0xD0, 0xE0: .integer(try input.integer(2 << Int(code >> 4 & 3)))
        case 0xF0: .integer(try input.integer(3))
        case 0xF1...0xFD: .integer(Int64(code - 0xF1))
        case 0xFE: .integer(try input.integer(1))
        default: throw Self.malformed
        }
    }

    private mutating func listpackItem(_ code: UInt8) throws(RDBError) -> Item {
        switch code {
        case ..<0x80: return .integer(Int64(code))
        case ..<0xC0: return try bytes(Int(code & 0x3F))
        case ..<0xE0:
            let high: Int64 = Int64(code & 15) - Int64(code & 16)
            return .integer(high * 256 + Int64(try input.byte()))
        case ..<0xF0: return try bytes(Int(code & 15) << 8 | (try unsigned(1)))
        case 0xF0: return try bytes(try unsigned(4))
        case 0xF1...0xF3: return .integer(try input.integer(Int(code - 0xEF)))
        case 0xF4: return .integer(try input.integer(8))
        default: throw Self.malformed
        }
    }

    private mutating func bytes(_ length: Int) throws(RDBError) -> Item {
        if length <= input.limits.stringBytes { return .bytes(try input.bytes(length)) }
        try input.skip(length)
        input.noteLongString()
        return .bytes([])
    }

    /// Reads an unsigned little-endian integer of 1 to 4 bytes.
    private mutating func unsigned(_ width: Int) throws(RDBError) -> Int {
        Int(try input.bigEndian(width).byteSwapped >> (64 - 8 * width))
    }
}
