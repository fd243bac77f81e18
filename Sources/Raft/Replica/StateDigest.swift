// SPDX-License-Identifier: Apache-2.0

/// What tells a state from others.
package enum StateDigest: Sendable {
    case hash(UInt64)
    /// Not worked out yet, as it takes long.
    case frozen(@Sendable () -> UInt64)
}

extension Applier where Machine: ~Copyable {
    /// A hash of all that is replicated: the machine's state, the version, and the sessions; nil if the machine has
    /// none at hand, or stands between two entries.
    package var stateHash: UInt64? { hash(withReplies: true) }

    @inline(__always)
    private func hash(withReplies: Bool) -> UInt64? {
        guard !isHalfway, let hash = machine.stateHash else { return nil }
        return SessionDigest(
            hash, holder.hash(withReplies: withReplies),
            UInt64(versions.framework) << 32 | UInt64(versions.machine.rawValue)
        ).value
    }

    /// What tells the state from others, between two entries.
    /// - Parameter mayTakeLong: Whether the machine may be frozen and written for it, if it has no hash at hand.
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
    /// False if an upgrade can change the bytes of an output, for example by adding an optional property to a `Codable` type.
    static var hasStableOutputs: Bool { Output.self is any WireCodable.Type }
}
