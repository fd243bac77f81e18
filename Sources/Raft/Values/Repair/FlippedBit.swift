// SPDX-License-Identifier: Apache-2.0

extension ValueAddress {
    /// Whether bytes have this address's length and checksum.
    func matches(_ bytes: [UInt8]) -> Bool {
        bytes.count == length && CRC32C.checksum(bytes, in: bytes.indices) == checksum
    }

    /// Returns the bytes with the one bit flipped that makes them match the address's checksum; nil if there is none.
    ///
    /// The result is only a guess. Other damage looks like a flipped bit with a probability of `8 * length / 2^32`.
    /// For a value above 64 MiB, the search would take seconds and often be wrong, so the result is nil.
    /// - Complexity: O(length).
    func correctingOneBit(of bytes: [UInt8]) -> [UInt8]? {
        guard bytes.count == length, length <= 64 << 20 else { return nil }
        let difference: UInt32 = CRC32C.checksum(bytes, in: bytes.indices) ^ checksum
        // Flipping the last bit changes the checksum by the polynomial. Each earlier bit multiplies that change by x.
        var change: UInt32 = 1
        for distance in 0..<8 * bytes.count {
            change = change &>> 1 ^ (0 &- (change & 1)) & 0x82F6_3B78
            guard change == difference else { continue }
            var corrected: [UInt8] = bytes
            corrected[bytes.count - 1 - distance / 8] ^= 0x80 >> UInt8(distance % 8)
            return corrected
        }
        return nil
    }
}
