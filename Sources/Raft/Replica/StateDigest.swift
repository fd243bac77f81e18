// SPDX-License-Identifier: Apache-2.0

/// A checksum of the replicated state, or a closure that computes it.
package enum StateDigest: Sendable {
    case hash(UInt64)
    /// Computes the checksum from a frozen copy of the state. This is slow, so it runs on the reader thread.
    case frozen(@Sendable () -> UInt64)
}

extension Applier where Machine: ~Copyable {
    /// A hash of all replicated state: the state machine, the versions and the sessions.
    ///
    /// It is nil if the state machine maintains no hash, or if an entry is partly applied.
    package var stateHash: UInt64? { hash(withReplies: true) }

    @inline(__always)
    private func hash(withReplies: Bool) -> UInt64? {
        guard !isHalfway, let hash = machine.stateHash else { return nil }
        return SessionDigest(
            hash, holder.hash(withReplies: withReplies),
            UInt64(versions.framework) << 32 | UInt64(versions.machine.rawValue)
        ).value
    }

    /// Returns the state's checksum, or a closure that computes it; nil if none is available, for
    /// example while an entry is partly applied.
    /// - Parameter mayTakeLong: Whether a state machine that maintains no hash may be captured and encoded to compute
    ///   one.
    package mutating func digest(mayTakeLong: Bool) -> StateDigest? {
        let withReplies: Bool = Machine.hasStableOutputs
        if let hash = hash(withReplies: withReplies) { return .hash(hash) }
        guard mayTakeLong, !isHalfway, disk == nil, values == nil, durable == nil else {
            return nil
        }
        let frozen = machine.capture()
        let (sessions, versions) = (holder.hash(withReplies: withReplies), versions)
        return .frozen {
            var writer = ByteWriter()
            Machine.write(frozen, to: &writer)
            versions.write(to: &writer)
            let state = unsafe writer.bytes.withUnsafeBytes { unsafe SessionDigest($0).value }
            return SessionDigest(sessions, state).value
        }
    }

}

extension StateMachine where Self: ~Copyable {
    /// Whether the encoding of an output stays the same across upgrades, so that state checksums may cover cached
    /// replies. A `Codable` output does not qualify, because adding an optional property can change its bytes.
    /// A durable state machine always uses `Codable`.
    static var hasStableOutputs: Bool { Output.self is any WireCodable.Type && _durable == nil }
}
