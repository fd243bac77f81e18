// SPDX-License-Identifier: Apache-2.0

internal import CSwiftRaftChecksum

/// The CRC-32C (Castagnoli) checksum, as specified in RFC 3720 §B.4.
///
/// It uses the CPU's CRC instruction where available, and otherwise slicing-by-8 table lookups.
@_documentation(visibility: internal)
public enum CRC32C {
    /// Returns the checksum of some bytes, optionally continuing an earlier checksum.
    /// - Parameters:
    ///   - bytes: The data to checksum.
    ///   - previous: The checksum of the preceding data, or a salt.
    /// - Complexity: O(n).
    public static func checksum(_ bytes: RawSpan, continuing previous: UInt32 = 0) -> UInt32 {
        unsafe bytes.withUnsafeBytes { unsafe checksum($0, continuing: previous) }
    }

    /// Returns the checksum of part of an array.
    /// - Parameters:
    ///   - bytes: The whole array.
    ///   - range: The range to checksum.
    ///   - previous: The checksum of the preceding data, or a salt.
    public static func checksum(
        _ bytes: [UInt8], in range: Range<Int>, continuing previous: UInt32 = 0
    ) -> UInt32 {
        unsafe bytes.withUnsafeBytes {
            unsafe checksum(UnsafeRawBufferPointer(rebasing: $0[range]), continuing: previous)
        }
    }

    /// Combines the checksums of two byte sequences into the checksum of their concatenation, without reading them.
    /// - Parameters:
    ///   - first: The checksum of the first sequence.
    ///   - second: The checksum of the second sequence alone.
    ///   - count: The length of the second sequence, which must be less than 2³².
    /// - Complexity: O(log n)
    static func checksum(_ first: UInt32, followedBy second: UInt32, count: Int) -> UInt32 {
        precondition(count >= 0 && count < 1 << 32, "\(count) bytes")
        // Appending `count` zero bytes multiplies the first checksum by x^(8 · count), modulo the CRC polynomial.
        var product: UInt32 = first
        var (rest, table): (Int, Int) = (count, 0)
        while rest > 0 {
            if rest & 255 != 0 { product = multiply(product, powers[table + rest & 255]) }
            (rest, table) = (rest >> 8, table + 256)
        }
        return product ^ second
    }

    /// The factors for appending zero bytes: entry `256 · i + b` is x^(8 · b · 256^i) modulo the CRC polynomial.
    private static let powers: [UInt32] = {
        var powers: [UInt32] = []
        var unit: UInt32 = 1 << 23
        for _ in 0..<4 {
            var power: UInt32 = 1 << 31
            for _ in 0..<256 {
                powers.append(power)
                power = multiply(power, unit)
            }
            unit = power
        }
        return powers
    }()

    /// Multiplies two polynomials modulo the CRC polynomial. The highest bit is the coefficient of x⁰.
    private static func multiply(_ a: UInt32, _ b: UInt32) -> UInt32 {
        // This emulates a carry-less multiplication with integer products. Each factor keeps only every fourth bit, so
        // the carries fall into the gaps and are masked out.
        let mask: UInt64 = 0x1111_1111_1111_1111
        var wide: UInt64 = 0
        for sum in 0..<4 {
            var part: UInt64 = 0
            for shift in 0..<4 {
                let otherShift: Int = (sum &- shift) & 3
                let left: UInt64 = UInt64(a) & mask &<< shift
                part ^= left &* (UInt64(b) & mask &<< otherShift)
            }
            wide |= part & mask &<< sum
        }
        // The low half holds the coefficients of x³² and above, which the tables reduce modulo the polynomial.
        let low: Int = Int(UInt32(truncatingIfNeeded: wide &<< 1))
        return UInt32(truncatingIfNeeded: wide &>> 31) ^ tables[0x300 + low & 0xFF]
            ^ tables[0x200 + low >> 8 & 0xFF] ^ tables[0x100 + low >> 16 & 0xFF] ^ tables[low >> 24]
    }

    private static let isAccelerated = cchecksum_has_crc32c()

    static func checksum(
        _ bytes: UnsafeRawBufferPointer, continuing previous: UInt32
    ) -> UInt32 {
        guard isAccelerated, let base = bytes.baseAddress else {
            return unsafe byTables(bytes, continuing: previous)
        }
        return unsafe ~cchecksum_crc32c(~previous, base, bytes.count)
    }

    /// Computes the checksum with slicing-by-8 tables, which works on any processor.
    static func byTables(
        _ bytes: UnsafeRawBufferPointer, continuing previous: UInt32
    ) -> UInt32 {
        var crc = ~previous
        var at = 0
        let count = bytes.count
        unsafe tables.withUnsafeBufferPointer { table in
            while at + 8 <= count {
                let low =
                    unsafe UInt32(
                        littleEndian: bytes.loadUnaligned(fromByteOffset: at, as: UInt32.self))
                    ^ crc
                let high = unsafe UInt32(
                    littleEndian: bytes.loadUnaligned(fromByteOffset: at + 4, as: UInt32.self))
                crc =
                    unsafe table[0x700 + Int(low & 0xFF)] ^ table[0x600 + Int(low >> 8 & 0xFF)]
                    ^ table[0x500 + Int(low >> 16 & 0xFF)] ^ table[0x400 + Int(low >> 24)]
                crc =
                    unsafe crc ^ table[0x300 + Int(high & 0xFF)]
                    ^ table[0x200 + Int(high >> 8 & 0xFF)]
                crc =
                    unsafe crc ^ table[0x100 + Int(high >> 16 & 0xFF)] ^ table[Int(high >> 24)]
                at += 8
            }
            while at < count {
                crc = unsafe crc >> 8 ^ table[Int(UInt8(truncatingIfNeeded: crc) ^ bytes[at])]
                at += 1
            }
        }
        return ~crc
    }

    private static let tables: [UInt32] = {
        var table = [UInt32](repeating: 0, count: 8 * 256)
        for byte in 0..<256 {
            var crc = UInt32(byte)
            for _ in 0..<8 { crc = crc & 1 == 1 ? crc >> 1 ^ 0x82F6_3B78 : crc >> 1 }
            table[byte] = crc
        }
        for byte in 0..<256 {
            for slice in 1..<8 {
                let crc = table[(slice - 1) * 256 + byte]
                table[slice * 256 + byte] = crc >> 8 ^ table[Int(crc & 0xFF)]
            }
        }
        return table
    }()
}
