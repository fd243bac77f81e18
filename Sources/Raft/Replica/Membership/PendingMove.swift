// SPDX-License-Identifier: Apache-2.0

/// Excludes a member from every majority while the change of its address is appended but not committed.
///
/// Members without the entry still count the process at the old address. If the members with the entry already counted
/// the process at the new address, there could be two majorities. So they commit the move without the moved member.
///
/// The moved member receives no entries until then. So if its log has the move, which it needs to win their votes, the
/// move is committed.
enum PendingMove {
    /// Whether a peer's address change is not committed yet, so that its votes and replies are
    /// ignored and it gets no entries.
    @inline(__always)
    static func suspends(_ peer: MemberID, _ core: RaftCore) -> Bool {
        core.configurations.newest.index > core.commitIndex && isMoved(peer, core.configurations)
    }

    /// Whether any member is excluded from majorities because the change of its address is not committed yet.
    static func exists(_ core: RaftCore) -> Bool {
        core.configuration.members.contains { suspends($0.id, core) }
    }

    /// Whether a message is a vote or a reply that would count its sender towards a majority.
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
        // Exclude a peer with a new address from majorities only if the other voters form a majority without it. That
        // is not so if a sole voter changes its own address, or for some address changes logged by releases before
        // 0.5.0.
        return moved.contains(peer) && newest.configuration.quorumSatisfies { !moved.contains($0) }
    }
}
