// SPDX-License-Identifier: Apache-2.0

/// The checksum at the end of RDB files and `DUMP` payloads: CRC-64 with the Jones polynomial.
package struct CRC64: Sendable {
    /// The checksum of all bytes so far.
    package private(set) var value: UInt64 = 0

    /// Sixteen tables of 256 remainders, so that one step processes sixteen bytes.
    private static let tables: [UInt64] = {
        var tables: [UInt64] = (0..<UInt64(256)).map { byte in
            (0..<8).reduce(byte) { sum, _ in sum >> 1 ^ (sum & 1) * 0x95AC_9329_AC4B_C9B5 }
        }
        for index in 0..<15 * 256 {
            tables.append(tables[Int(tables[index] & 255)] ^ tables[index] >> 8)
        }
        return tables
    }()

    package init() {}

    package mutating func update(_ bytes: ArraySlice<UInt8>) {
        update(bytes.span)
    }

    package mutating func update(_ bytes: Span<UInt8>) {
        let start: UInt64 = value
        value = unsafe Self.tables.withUnsafeBufferPointer { tables in
            unsafe bytes.withUnsafeBytes { unsafe Self.sum(of: $0, after: start, tables) }
        }
    }

    private static func sum(
        of bytes: UnsafeRawBufferPointer, after start: UInt64, _ tables: UnsafeBufferPointer<UInt64>
    ) -> UInt64 {
        @inline(__always) func word(at offset: Int) -> UInt64 {
            unsafe bytes.loadUnaligned(fromByteOffset: offset, as: UInt64.self).littleEndian
        }
        @inline(__always) func remainder(of word: UInt64, followedBy distance: Int) -> UInt64 {
            @inline(__always) func part(_ byte: Int) -> UInt64 {
                let bits: Int = Int(UInt8(truncatingIfNeeded: word &>> (8 * byte)))
                return unsafe tables[(distance + 7 - byte) * 256 &+ bits]
            }
            return part(0) ^ part(1) ^ part(2) ^ part(3) ^ part(4) ^ part(5) ^ part(6) ^ part(7)
        }
        var (sum, index): (UInt64, Int) = (start, 0)
        while index <= bytes.count - 16 {
            sum =
                remainder(of: word(at: index &+ 8), followedBy: 0)
                ^ remainder(of: sum ^ word(at: index), followedBy: 8)
            index &+= 16
        }
        while index < bytes.count {
            sum = unsafe tables[Int(UInt8(truncatingIfNeeded: sum) ^ bytes[index])] ^ sum >> 8
            index += 1
        }
        return sum
    }
}
