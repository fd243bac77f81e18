// SPDX-License-Identifier: Apache-2.0

/// A small, fast, seeded random number generator that gives the same results on every platform.
///
/// This is Sebastiano Vigna's SplitMix64. It is not cryptographically secure. Split off a labeled
/// stream for each purpose, so that drawing from one stream never affects another.
public struct SplitMix64: RandomNumberGenerator, Sendable {
    private var state: UInt64

    /// Creates a generator. Equal seeds produce equal sequences.
    public init(seed: UInt64) { state = seed }

    /// Returns the next 64 random bits.
    public mutating func next() -> UInt64 {
        state &+= 0x9E37_79B9_7F4A_7C15
        var z = state
        z = (z ^ (z >> 30)) &* 0xBF58_476D_1CE4_E5B9
        z = (z ^ (z >> 27)) &* 0x94D0_49BB_1331_11EB
        return z ^ (z >> 31)
    }

    /// Returns an independent generator for one purpose, without advancing this one.
    /// - Parameters:
    ///   - label: The stream's purpose, such as `"network"`.
    ///   - number: A value that distinguishes streams with the same label, such as a member id.
    public func split(_ label: String, _ number: UInt64 = 0) -> SplitMix64 {
        var hash: UInt64 = 0xCBF2_9CE4_8422_2325
        for byte in label.utf8 { hash = (hash ^ UInt64(byte)) &* 0x100_0000_01B3 }
        var child = SplitMix64(seed: state ^ hash ^ (number &* 0xD6E8_FEB8_6659_FD93))
        return SplitMix64(seed: child.next())
    }

    /// Returns a random number less than `bound`, uniformly distributed to within 2^-64.
    /// - Parameter bound: The exclusive upper bound. If it is zero, the result is zero.
    public mutating func next(below bound: UInt64) -> UInt64 {
        next().multipliedFullWidth(by: bound).high
    }
}
