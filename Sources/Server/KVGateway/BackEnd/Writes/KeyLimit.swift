// SPDX-License-Identifier: Apache-2.0

/// Owns the limit on the memory of keys, which follows from `--resident-memory`, and decides which writes it allows.
///
/// The smallest limit of all members applies, because every member holds all keys in memory.
package struct KeyLimit {
    enum Verdict {
        case admit
        /// The commands in flight may take the keys well beyond the limit.
        case wait
        case refuseNewKeys
        /// Existing keys can take more memory too, so far beyond the limit nothing may grow.
        case refuseGrowth
    }

    /// This member's limit in bytes; nil for none.
    var own: Int?
    /// The smallest limit of the other members.
    var others: Int?
    /// Whether the eviction policy applies at this limit too.
    var evicts: Bool = false
    /// The store's `keyBytes` after the latest entry. It is current only while there is a limit.
    var usedBytes: Int = 0

    /// About how many bytes short keys take for each byte of the commands that create them.
    private static var bytesPerCommandByte: Int { 4 }

    /// The cluster's limit in bytes; nil if there is none.
    @inline(__always)
    package var configured: Int? { own.map { min($0, others ?? .max) } ?? others }

    /// What happens to a command that makes the data grow.
    /// - Parameter isEvicting: Whether an eviction is on its way through the log.
    @inline(__always)
    func verdict(inFlightBytes: Int, isEvicting: Bool = false) -> Verdict {
        guard let limit = configured else { return .admit }
        let excess: Int = usedBytes - limit
        if excess > 0, isEvicting { return .wait }
        guard excess <= 0 else { return excess > limit / 8 ? .refuseGrowth : .refuseNewKeys }
        return excess + Self.bytesPerCommandByte * inFlightBytes > limit / 32 ? .wait : .admit
    }
}
