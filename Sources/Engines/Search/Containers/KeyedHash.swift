// SPDX-License-Identifier: Apache-2.0

/// A fast hash whose collisions depend on a secret, so that clients cannot choose them.
struct KeyedHash {
    let secret: UInt64
    private let mask: UInt64

    init(secret: UInt64) {
        self.secret = secret
        mask = Self.fold(secret ^ 0x9E37_79B9_7F4A_7C15, 0xBF58_476D_1CE4_E5B9)
    }

    /// - Parameter state: The hash of what precedes the bytes.
    @inline(__always)
    func callAsFunction(_ bytes: RawBytes, after state: UInt64 = 0) -> UInt64 {
        var (hash, offset): (UInt64, Int) = (self(UInt64(bytes.count), after: state), 0)
        while offset < bytes.count {
            hash = Self.fold(bytes.word(at: offset) ^ mask, bytes.word(at: offset &+ 8) ^ hash)
            offset &+= 16
        }
        return hash
    }

    @inline(__always)
    func callAsFunction(_ word: UInt64, after state: UInt64) -> UInt64 {
        Self.fold(word ^ mask, state ^ secret ^ 0x94D0_49BB_1331_11EB)
    }

    @inline(__always)
    private static func fold(_ a: UInt64, _ b: UInt64) -> UInt64 {
        let product: (high: UInt64, low: UInt64) = a.multipliedFullWidth(by: b)
        return product.high ^ product.low
    }
}
