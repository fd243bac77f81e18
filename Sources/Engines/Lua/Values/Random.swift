// SPDX-License-Identifier: Apache-2.0

/// The generator behind `math.random`: drand48, which Redis has, too.
struct Random: BitwiseCopyable {
    private var state: UInt64

    /// Uses the low 48 bits of the seed. A seed of 32 bits starts the same sequence as `srand48`.
    init(seed: UInt64) { state = (seed & 0xFFFF_FFFF) << 16 | (0x330E ^ seed >> 32 & 0xFFFF) }

    /// A number from 0 up to, but not including, 1.
    mutating func next() -> Double {
        state = (state &* 0x5_DEEC_E66D &+ 0xB) & 0xFFFF_FFFF_FFFF
        return Double(state >> 17 % 0x7FFF_FFFF) / 0x7FFF_FFFF
    }
}
