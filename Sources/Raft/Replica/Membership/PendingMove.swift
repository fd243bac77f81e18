// SPDX-License-Identifier: Apache-2.0

/// Keeps a member out of every majority while its move is appended but not committed.
///
/// Members without the entry still count the process at the old address. If the others already counted the one at the new
/// address, there could be two majorities. So they commit the move without it. It gets no entries until then, so if it
/// has the move in its log, and can thus win their votes, the move is committed.
enum PendingMove {
    /// Whether a peer's answers are ignored, and it gets no entries.
    @inline(__always)
    static func suspends(_ peer: MemberID, _ core: RaftCore) -> Bool {
        core.configurations.newest.index > core.commitIndex && isMoved(peer, core.configurations)
    }

    /// Whether any member is suspended.
    static func exists(_ core: RaftCore) -> Bool {
        core.configuration.members.contains { suspends($0.id, core) }
    }

    /// Whether a message counts towards a majority.
    static func isAnswer(_ message: WireMessage) -> Bool {
        if case .promise(.voteGranted) = message { return true }
        if case .promise(.appendAccepted) = message { return true }
        if case .message(.preVoteReply) = message { return true }
        if case .message(.heartbeatReply) = message { return true }
        return false
    }

    /// The members to which a configuration gives another address.
    static func members(movedFrom old: Configuration, to new: Configuration) -> [MemberID] {
        new.members.filter { old.contains($0.id) && !old.members.contains($0) }.map(\.id)
    }

    @inline(never)
    private static func isMoved(_ peer: MemberID, _ history: ConfigurationHistory) -> Bool {
        let newest: ConfigurationHistory.Step = history.newest
        let moved: [MemberID] = members(
            movedFrom: history.step(at: newest.index.previous).configuration,
            to: newest.configuration)
        // A sole voter moves itself, and releases before 0.5.0 logged moves that the others cannot commit.
        return moved.contains(peer) && newest.configuration.quorumSatisfies { !moved.contains($0) }
    }
}
