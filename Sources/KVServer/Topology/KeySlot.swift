// SPDX-License-Identifier: Apache-2.0

/// The slot of a key in Redis Cluster.
enum KeySlot {
    /// CRC-16 (XMODEM) of the key, or of its hash tag if it has one.
    static func of(_ key: [UInt8]) -> Int {
        var hashed = key[...]
        if let start = key.firstIndex(of: UInt8(ascii: "{")),
            let end = key[(start + 1)...].firstIndex(of: UInt8(ascii: "}")), end > start + 1
        {
            hashed = key[(start + 1)..<end]
        }
        var checksum: UInt16 = 0
        for byte in hashed {
            checksum ^= UInt16(byte) << 8
            for _ in 0..<8 {
                checksum = checksum & 0x8000 == 0 ? checksum << 1 : checksum << 1 ^ 0x1021
            }
        }
        return Int(checksum) % 16_384
    }
}
