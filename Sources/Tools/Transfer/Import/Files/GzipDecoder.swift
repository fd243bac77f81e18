// SPDX-License-Identifier: Apache-2.0

/// Decompresses a gzip file (RFC 1952, with DEFLATE of RFC 1951) in constant memory.
struct GzipDecoder {
    struct Damage: Error {
        let reason: String
        init(_ reason: String) { self.reason = reason }
    }

    static let magic: [UInt8] = [0x1F, 0x8B]
    static let malformed: Damage = Damage("the gzip data is malformed")

    private var input: BitReader
    private let write: ([UInt8]) throws -> Void
    /// The latest output of the current member. References reach back up to 32 KiB.
    private var window: [UInt8] = []
    /// The number of bytes at the start of `window` that have been written.
    private var written: Int = 0
    private var checksum: UInt32 = 0
    private var length: UInt32 = 0

    private static let remainders: [UInt32] = (0..<UInt32(256)).map { byte in
        (0..<8).reduce(byte) { sum, _ in sum >> 1 ^ (sum & 1) * 0xEDB8_8320 }
    }
    private static let fixedLengths: [Int] = (0..<288).map { (symbol: Int) in
        144..<256 ~= symbol ? 9 : 256..<280 ~= symbol ? 7 : 8
    }
    private static let lengthOrder: [Int] = [
        16, 17, 18, 0, 8, 7, 9, 6, 10, 5, 11, 4, 12, 3, 13, 2, 14, 1, 15,
    ]

    /// - Parameters:
    ///   - read: Returns some bytes from an offset on, and none at the end.
    ///   - write: Takes the next piece of output.
    init(read: @escaping (Int) throws -> [UInt8], write: @escaping ([UInt8]) throws -> Void) {
        input = BitReader(read: read)
        self.write = write
    }

    /// The number of compressed bytes that have been read.
    var position: Int { input.position }

    /// Decompresses all members. A file has several if it was made by concatenation.
    mutating func run() throws {
        repeat {
            try readMember()
            // Some tools pad a file with zeros.
            while try !input.isAtEnd(), try input.peek(8) == 0 { try input.drop(8) }
        } while try !input.isAtEnd()
    }

    private mutating func readMember() throws {
        try skipHeader()
        (window, written, checksum, length) = ([], 0, .max, 0)
        var isLast: Bool = false
        while !isLast {
            isLast = try input.take(1) == 1
            try readBlock()
        }
        try flush()
        try input.alignToByte()
        guard try input.take(32) == Int(~checksum), try input.take(32) == Int(length) else {
            throw Damage("the gzip checksum does not match the data before it")
        }
    }

    private mutating func skipHeader() throws {
        guard try input.take(24) == 0x08_8B1F else { throw Damage("a gzip header is malformed") }
        let flags: Int = try input.take(8)
        for _ in 0..<6 { _ = try input.take(8) }  // The time, the level and the operating system.
        if flags & 4 != 0 {
            for _ in 0..<(try input.take(16)) { _ = try input.take(8) }
        }
        // The file name and the comment.
        for flag in [8, 16] where flags & flag != 0 {
            while try input.take(8) != 0 {}
        }
        if flags & 2 != 0 { _ = try input.take(16) }
    }

    private mutating func readBlock() throws {
        switch try input.take(2) {
        case 0:
            try input.alignToByte()
            let count: Int = try input.take(16)
            guard try input.take(16) == count ^ 0xFFFF else { throw Self.malformed }
            for _ in 0..<count { window.append(UInt8(try input.take(8))) }
            if window.count >= 256 << 10 { try flush() }
        case 1:
            try readSymbols(
                try HuffmanCode(lengths: Self.fixedLengths[...]),
                distances: try HuffmanCode(lengths: ArraySlice(repeating: 5, count: 30)))
        case 2:
            let literalCount: Int = try input.take(5) + 257
            let lengths: [Int] = try readCodeLengths(literalCount + (try input.take(5)) + 1)
            try readSymbols(
                try HuffmanCode(lengths: lengths[..<literalCount]),
                distances: try HuffmanCode(lengths: lengths[literalCount...]))
        default: throw Self.malformed
        }
    }

    /// Reads the code lengths of a block, which are themselves Huffman-coded.
    private mutating func readCodeLengths(_ count: Int) throws -> [Int] {
        var ownLengths: [Int] = Array(repeating: 0, count: 19)
        for symbol in Self.lengthOrder.prefix(try input.take(4) + 4) {
            ownLengths[symbol] = try input.take(3)
        }
        let code: HuffmanCode = try HuffmanCode(lengths: ownLengths[...])
        var lengths: [Int] = []
        while lengths.count < count {
            switch try code.symbol(from: &input) {
            case 16:
                guard let last = lengths.last else { throw Self.malformed }
                lengths += repeatElement(last, count: try input.take(2) + 3)
            case 17: lengths += repeatElement(0, count: try input.take(3) + 3)
            case 18: lengths += repeatElement(0, count: try input.take(7) + 11)
            case let length: lengths.append(length)
            }
        }
        guard lengths.count == count else { throw Self.malformed }
        return lengths
    }

    private mutating func readSymbols(_ literals: HuffmanCode, distances: HuffmanCode) throws {
        while case let symbol = try literals.symbol(from: &input), symbol != 256 {
            if symbol < 256 {
                window.append(UInt8(symbol))
            } else {
                var run: Int = symbol == 285 ? 258 : try value(of: symbol - 257, step: 4) + 3
                let code: Int = try distances.symbol(from: &input)
                let distance: Int = try value(of: code, step: 2) + 1
                guard symbol <= 285, code < 30, distance <= window.count else {
                    throw Self.malformed
                }
                while run > 0 {
                    window.append(window[window.count - distance])
                    run -= 1
                }
            }
            if window.count >= 256 << 10 { try flush() }
        }
    }

    /// Decodes a length or distance. After the first `2 * step` codes, each `step` codes have one more extra bit.
    private mutating func value(of code: Int, step: Int) throws -> Int {
        guard code >= 2 * step else { return code }
        let extraBits: Int = code / step - 1
        return (step + code % step) << extraBits + (try input.take(extraBits))
    }

    private mutating func flush() throws {
        let bytes: [UInt8] = Array(window[written...])
        let table: [UInt32] = Self.remainders
        for byte in bytes {
            checksum = table[Int(UInt8(truncatingIfNeeded: checksum) ^ byte)] ^ checksum >> 8
        }
        length &+= UInt32(bytes.count)
        try write(bytes)
        window.removeFirst(max(0, window.count - (32 << 10)))
        written = window.count
    }
}
