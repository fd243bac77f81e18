// SPDX-License-Identifier: Apache-2.0

/// A HyperLogLog, which estimates the number of distinct elements. It is stored in the same format as in Redis.
///
/// An element's hash selects one of 16,384 registers. Each register holds the largest number of trailing zeros, plus
/// one, that it has seen in the remaining bits of a hash.
struct HyperLogLog {
    private var registers = [UInt8](repeating: 0, count: count)

    private static let count = 1 << indexBits
    private static let indexBits = 14
    /// The maximum number of trailing zeros in the hash bits that remain after the register index.
    private static let mostZeros = 64 - indexBits
    private static let headerBytes = 16
    private static let denseBytes = headerBytes + count * 6 / 8
    /// The size limit in bytes of the sparse (run-length) encoding.
    private static let sparseBytes = 3000
    private static let magic = Array("HYLL".utf8)

    /// Creates an empty HyperLogLog.
    init() {}

    /// Decodes the value of a key.
    init(of entry: Entry) throws(KVError) {
        guard entry.isString else { throw .wrongType }
        let value = entry.value
        guard value.count >= Self.headerBytes, unsafe value.buffer.starts(with: Self.magic),
            value[4] == 1 || value[4] == 0 && value.count == Self.denseBytes
        else {
            throw KVError("WRONGTYPE Key is not a valid HyperLogLog string value.")
        }
        let coded = value[Self.headerBytes..<value.count]
        if value[4] == 0 { readDense(coded) } else { try readSparse(coded) }
    }

    /// Decodes the dense encoding: 6 bits for each register, least significant bits first.
    private mutating func readDense(_ coded: ByteView) {
        for index in 0..<Self.count / 4 {
            let four = coded.paddedWord(at: 3 * index)
            for place in 0..<4 {
                registers[4 * index + place] = UInt8(four >> UInt64(6 * place) & 63)
            }
        }
    }

    private mutating func readSparse(_ coded: ByteView) throws(KVError) {
        let damaged = KVError("INVALIDOBJ Corrupted HLL object detected")
        var (at, register) = (0, 0)
        while at < coded.count {
            let code = coded[at]
            at += 1
            var (value, length) = (UInt8(0), Int(code & 0x3F) + 1)
            if code & 0x80 != 0 {
                (value, length) = (code >> 2 & 0x1F + 1, Int(code & 3) + 1)
            } else if code & 0x40 != 0 {
                guard at < coded.count else { throw damaged }
                length = Int(code & 0x3F) << 8 + Int(coded[at]) + 1
                at += 1
            }
            guard length <= Self.count - register else { throw damaged }
            for place in register..<register + length { registers[place] = value }
            register += length
        }
        guard register == Self.count else { throw damaged }
    }

    /// The encoded value, as it is stored in a key.
    var bytes: [UInt8] {
        let sparse = sparseCode
        // The last eight bytes of the header are Redis' cached cardinality. Their highest bit marks the cache as
        // invalid.
        var header = Self.magic + Array(repeating: 0, count: 12)
        header[4] = sparse == nil ? 0 : 1
        header[15] = 0x80
        return header + (sparse ?? denseCode)
    }

    private var denseCode: [UInt8] {
        var code: [UInt8] = []
        code.reserveCapacity(Self.denseBytes)
        for index in 0..<Self.count / 4 {
            let four = (0..<4).reduce(UInt32(0)) {
                $0 | UInt32(registers[4 * index + $1]) << UInt32(6 * $1)
            }
            for shift in [0, 8, 16] {
                code.append(UInt8(truncatingIfNeeded: four >> UInt32(shift)))
            }
        }
        return code
    }

    /// The sparse encoding; nil if it would be too long, or if a register exceeds 32, which it cannot represent.
    private var sparseCode: [UInt8]? {
        var code: [UInt8] = []
        var at = 0
        while at < Self.count {
            let value = registers[at]
            guard value <= 32, code.count < Self.sparseBytes else { return nil }
            var end = at + 1
            while end < Self.count, registers[end] == value, value == 0 || end - at < 4 { end += 1 }
            let length = end - at - 1
            if value > 0 {
                code.append(0x80 | (value - 1) << 2 | UInt8(length))
            } else if length < 64 {
                code.append(UInt8(length))
            } else {
                code += [0x40 | UInt8(length >> 8), UInt8(length & 0xFF)]
            }
            at = end
        }
        return code
    }

    /// - Returns: Whether a register has changed.
    mutating func add(_ element: ByteView) -> Bool {
        let hash = Self.hash(of: element)
        let index = Int(hash % UInt64(Self.count))
        let rest = hash >> UInt64(Self.indexBits) | 1 << UInt64(Self.mostZeros)
        let run = UInt8(rest.trailingZeroBitCount + 1)
        guard run > registers[index] else { return false }
        registers[index] = run
        return true
    }

    mutating func merge(_ other: HyperLogLog) {
        for index in registers.indices {
            registers[index] = max(registers[index], other.registers[index])
        }
    }

    private static func hash(of bytes: ByteView) -> UInt64 { bytes.murmurHash(seed: 0xADC8_3B19) }

    /// The estimated number of distinct elements, with a standard error of 0.8 % (Ertl, arXiv:1702.01284).
    var estimate: Int64 {
        var counts = [Int](repeating: 0, count: 64)
        for register in registers { counts[Int(register)] += 1 }
        let all = Double(Self.count)
        var sum = all * Self.tau((all - Double(counts[Self.mostZeros + 1])) / all)
        for zeros in (1...Self.mostZeros).reversed() { sum = (sum + Double(counts[zeros])) * 0.5 }
        sum += all * Self.sigma(Double(counts[0]) / all)
        let estimate = (0.721347520444481703680 * all * all / sum).rounded()
        // A client can store arbitrary registers, whose estimate may be infinite.
        return estimate < 0x1p63 ? Int64(estimate) : .max
    }

    private static func tau(_ share: Double) -> Double {
        if share == 0 || share == 1 { return 0 }
        var (x, y, z, before) = (share, 1.0, 1 - share, 0.0)
        repeat {
            x = x.squareRoot()
            before = z
            y *= 0.5
            z -= (1 - x) * (1 - x) * y
        } while before != z
        return z / 3
    }

    private static func sigma(_ share: Double) -> Double {
        if share == 1 { return .infinity }
        var (x, y, z, before) = (share, 1.0, share, 0.0)
        repeat {
            x *= x
            before = z
            z += x * y
            y += y
        } while before != z
        return z
    }
}
