// SPDX-License-Identifier: Apache-2.0

/// The hash by which Redis names scripts and WebSockets begin (FIPS 180-4). No protection against anybody.
package enum SHA1 {
    /// The hash in 40 lower-case hexadecimal digits.
    package static func hex(_ bytes: [UInt8]) -> String {
        var message = bytes + [0x80]
        while message.count % 64 != 56 { message.append(0) }
        let bits = UInt64(bytes.count) * 8
        for shift in stride(from: 56, through: 0, by: -8) {
            message.append(UInt8(truncatingIfNeeded: bits >> UInt64(shift)))
        }
        var state = State()
        var words = [UInt32](repeating: 0, count: 80)
        unsafe message.withUnsafeBytes { message in
            unsafe words.withUnsafeMutableBufferPointer { words in
                for block in stride(from: 0, to: message.count, by: 64) {
                    for index in 0..<16 {
                        unsafe words[index] = UInt32(
                            bigEndian: message.loadUnaligned(
                                fromByteOffset: block + index * 4, as: UInt32.self))
                    }
                    for index in 16..<80 {
                        unsafe words[index] = rotate(
                            words[index - 3] ^ words[index - 8] ^ words[index - 14]
                                ^ words[index - 16], 1)
                    }
                    unsafe state.add(words)
                }
            }
        }
        return [state.a, state.b, state.c, state.d, state.e].map { word in
            let digits = String(word, radix: 16)
            return String(repeating: "0", count: 8 - digits.utf8.count) + digits
        }.joined()
    }

    private struct State {
        var a: UInt32 = 0x6745_2301
        var b: UInt32 = 0xEFCD_AB89
        var c: UInt32 = 0x98BA_DCFE
        var d: UInt32 = 0x1032_5476
        var e: UInt32 = 0xC3D2_E1F0

        mutating func add(_ words: UnsafeMutableBufferPointer<UInt32>) {
            let before = self
            for index in 0..<20 { unsafe mix(b & c | ~b & d, 0x5A82_7999 &+ words[index]) }
            for index in 20..<40 { unsafe mix(b ^ c ^ d, 0x6ED9_EBA1 &+ words[index]) }
            for index in 40..<60 { unsafe mix(b & c | b & d | c & d, 0x8F1B_BCDC &+ words[index]) }
            for index in 60..<80 { unsafe mix(b ^ c ^ d, 0xCA62_C1D6 &+ words[index]) }
            a &+= before.a
            b &+= before.b
            c &+= before.c
            d &+= before.d
            e &+= before.e
        }

        @inline(__always)
        private mutating func mix(_ function: UInt32, _ word: UInt32) {
            let next = rotate(a, 5) &+ function &+ e &+ word
            (a, b, c, d, e) = (next, a, rotate(b, 30), c, d)
        }
    }

    @inline(__always)
    private static func rotate(_ word: UInt32, _ count: UInt32) -> UInt32 {
        word << count | word >> (32 - count)
    }
}
