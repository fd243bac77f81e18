// SPDX-License-Identifier: Apache-2.0

/// Reads a file bit by bit, the lowest bit of each byte first, as DEFLATE requires.
struct BitReader {
    private let read: (_ offset: Int) throws -> [UInt8]
    private var buffer: [UInt8] = []
    private var index: Int = 0
    /// The number of bytes before `buffer`.
    private var offset: Int = 0
    /// The next `count` bits.
    private var bits: UInt64 = 0
    private var count: Int = 0

    /// - Parameter read: Returns some bytes from an offset on, and none at the end.
    init(read: @escaping (Int) throws -> [UInt8]) {
        self.read = read
    }

    /// The number of bytes of which any bit has been consumed.
    var position: Int { offset + index - count / 8 }

    mutating func isAtEnd() throws -> Bool {
        _ = try peek(8)
        return count == 0
    }

    /// Returns up to 32 bits without consuming them. Bits past the end of the file are zero.
    mutating func peek(_ width: Int) throws -> Int {
        while count < width {
            if index == buffer.count {
                (offset, index) = (offset + buffer.count, 0)
                buffer = try read(offset)
                if buffer.isEmpty { break }
            }
            bits |= UInt64(buffer[index]) &<< count
            (index, count) = (index + 1, count + 8)
        }
        return Int(bits & (1 &<< width - 1))
    }

    /// Consumes bits that ``peek(_:)`` has returned.
    mutating func drop(_ width: Int) throws {
        guard width <= count else { throw GzipDecoder.Damage("the gzip data ends unexpectedly") }
        bits &>>= width
        count -= width
    }

    mutating func take(_ width: Int) throws -> Int {
        let value: Int = try peek(width)
        try drop(width)
        return value
    }

    mutating func alignToByte() throws {
        try drop(count % 8)
    }
}

/// A canonical Huffman code, decoded with one table lookup per symbol.
struct HuffmanCode {
    /// For each value of the next `width` bits, the symbol times 16 plus the length of its code. Zero marks an unused code.
    private var table: [UInt16]
    private let width: Int

    /// - Parameter lengths: The length of each symbol's code, up to 15. Zero means that the symbol does not occur.
    init(lengths: ArraySlice<Int>) throws {
        width = lengths.max() ?? 0
        table = Array(repeating: 0, count: 1 << width)
        var code: Int = 0
        for length in stride(from: 1, through: width, by: 1) {
            for (symbol, own) in lengths.enumerated() where own == length {
                guard code < 1 << length else { throw GzipDecoder.malformed }
                let reversed: Int = (0..<length).reduce(0) { $0 << 1 | code >> $1 & 1 }
                for slot in stride(from: reversed, to: table.count, by: 1 << length) {
                    table[slot] = UInt16(symbol << 4 | length)
                }
                code += 1
            }
            code <<= 1
        }
    }

    func symbol(from input: inout BitReader) throws -> Int {
        let entry: Int = Int(table[try input.peek(width)])
        guard entry != 0 else { throw GzipDecoder.malformed }
        try input.drop(entry & 15)
        return entry >> 4
    }
}
