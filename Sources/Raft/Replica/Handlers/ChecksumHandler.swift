// SPDX-License-Identifier: Apache-2.0

/// Exchanges state checksums with the other members. ``StateMarks`` compares them.
enum ChecksumHandler {
    /// Takes a checksum of the state if one is due after an entry.
    /// - Parameter digest: Returns the state's checksum; nil if the state machine maintains no hash and its state
    ///   cannot be encoded instead. `mayTakeLong` tells whether that slow encoding is allowed.
    /// - Returns: The checksum; nil if none is taken, or if the reader thread has to compute it.
    @inline(__always)
    static func take(
        after entry: LogEntry, _ marks: inout StateMarks, _ versions: VersionTracker,
        _ containment: ContainmentHandler, _ digest: (_ mayTakeLong: Bool) -> StateDigest?,
        into output: inout ReplicaOutput
    ) -> StateMark? {
        // Take no checksum between a skipped command and the later entry that records the decision to skip it. In that
        // range, the state differs on a member that has executed the command, and that member rebuilds its state
        // anyway.
        guard let mayTakeLong = marks.isDue(at: entry.time), containment.gate.skipped.isEmpty,
            let digest = digest(mayTakeLong)
        else { return nil }
        switch digest {
        case .hash(let hash): return StateMark(index: entry.index, hash: hash)
        case .frozen(let hash):
            // Do not compare encoded states until this program's newest version is active.
            // Before that, other members may run a program whose types encode differently.
            guard !versions.hasNewerMachine else { return nil }
            marks.comparesEncodings = true
            output.readerJobs.append(.digest(entry.index, hash))
            return nil
        }
    }

    static func announce(
        _ mark: StateMark, _ core: RaftCore, comparesReplies: Bool, into output: inout ReplicaOutput
    ) {
        for peer in core.configuration.members where peer.id != core.id {
            output.send(.stateMark(translate(mark, comparesReplies: comparesReplies)), to: peer.id)
        }
    }

    /// Converts a state checksum to or from its form in a message.
    ///
    /// A checksum that omits cached replies is sent with a high bit set in its index. So it is never compared with a
    /// checksum from release 0.3.0, which includes those replies.
    static func translate(_ mark: StateMark, comparesReplies: Bool) -> StateMark {
        guard !comparesReplies else { return mark }
        return StateMark(
            index: LogIndex(mark.index.rawValue ^ (endOfCounting / 2)), hash: mark.hash)
    }
}
