// SPDX-License-Identifier: Apache-2.0

extension ByteView {
    /// MurmurHash64A, which Redis uses for HyperLogLogs and Bloom filters.
    func murmurHash(seed: UInt64) -> UInt64 {
        let factor: UInt64 = 0xC6A4_A793_5BD1_E995
        var hash: UInt64 = seed ^ UInt64(count) &* factor
        for at in stride(from: 0, to: count, by: 8) {
            var word: UInt64 = paddedWord(at: at)
            if at + 8 <= count {
                word = word &* factor
                word = (word ^ word >> 47) &* factor
            }
            hash = (hash ^ word) &* factor
        }
        hash = (hash ^ hash >> 47) &* factor
        return hash ^ hash >> 47
    }
}
