// SPDX-License-Identifier: Apache-2.0

/// The checksum at the end of RDB files and `DUMP` payloads: CRC-64 with the Jones polynomial.
package struct CRC64: Sendable {
    /// The checksum of all bytes so far.
    package private(set) var value: UInt64 = 0

    /// Eight tables of 256 remainders, so that one step processes eight bytes.
    private static let tables: [UInt64] = {
        var tables: [UInt64] = (0..<UInt64(256)).map { byte in
            (0..<8).reduce(byte) { sum, _ in sum >> 1 ^ (sum & 1) * 0x95AC_9329_AC4B_C9B5 }
        }
        for index in 0..<7 * 256 {
            tables.append(tables[Int(tables[index] & 255)] ^ tables[index] >> 8)
        }
        return tables
    }()

    package init() {}

    package mutating func update(_ bytes: ArraySlice<UInt8>) {
        update(bytes.span)
    }

    package mutating func update(_ bytes: Span<UInt8>) {
        let tables: [UInt64] = Self.tables
        var sum: UInt64 = value
        var index: Int = 0
        while index + 8 <= bytes.count {
            var next: UInt64 = 0
            var offset: Int = 0
            while offset < 8 {
                let byte: UInt8 =
                    UInt8(truncatingIfNeeded: sum &>> (8 * offset)) ^ bytes[index + offset]
                next ^= tables[(7 - offset) * 256 + Int(byte)]
                offset += 1
            }
            sum = next
            index += 8
        }
        while index < bytes.count {
            sum = tables[Int(UInt8(truncatingIfNeeded: sum) ^ bytes[index])] ^ sum >> 8
            index += 1
        }
        value = sum
    }
}
