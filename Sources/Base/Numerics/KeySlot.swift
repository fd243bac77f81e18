// SPDX-License-Identifier: Apache-2.0

/// The hash slot of a key, as Redis Cluster computes it.
public enum KeySlot {
    /// The number of slots.
    public static var count: Int { 16_384 }

    /// All slots.
    public static var all: ClosedRange<UInt16> { 0...16_383 }

    private static let table: [UInt16] = (0..<256).map { byte in
        (0..<8).reduce(UInt16(byte) << 8) { sum, _ in
            sum & 0x8000 == 0 ? sum << 1 : sum << 1 ^ 0x1021
        }
    }

    /// CRC-16 (XMODEM) of the key, or of its hash tag if it has one.
    public static func of(_ key: UnsafeRawBufferPointer) -> UInt16 {
        let table: [UInt16] = table
        var sum: UInt16 = 0
        for index in unsafe tag(in: key) ?? 0..<key.count {
            sum = unsafe sum &<< 8 ^ table[Int(UInt8(truncatingIfNeeded: sum &>> 8) ^ key[index])]
        }
        return sum & 0x3FFF
    }

    /// CRC-16 (XMODEM) of the key, or of its hash tag if it has one.
    public static func of(_ key: [UInt8]) -> UInt16 { unsafe key.withUnsafeBytes { unsafe of($0) } }

    /// The range of the hash tag: the bytes between the first `{` and the next `}`, unless there are none.
    public static func tag(in key: UnsafeRawBufferPointer) -> Range<Int>? {
        guard let open = unsafe key.firstIndex(of: UInt8(ascii: "{")),
            let close = unsafe key[(open + 1)...].firstIndex(of: UInt8(ascii: "}")),
            close > open + 1
        else { return nil }
        return open + 1..<close
    }
}
