// SPDX-License-Identifier: Apache-2.0

/// Tracks which members' disks are full and whether this member's disk is stalled.
///
/// From that, it decides when to refuse writes and when to transfer leadership.
struct MemberDisks: Sendable {
    /// True while this member's disk has not responded for a long time.
    var isStalled: Bool = false
    /// True while this member's disk is full.
    var isFull: Bool = false
    /// How many times since this member's last disk sync the commit index has advanced to an entry that is not durable
    /// here. A high count shows that the other members' disks are faster.
    private var commitsWithoutSync: Int = 0
    /// The peers whose last frame reported a full disk. A leader's frame reports the state of the whole group.
    private var fullMembers: [MemberID] = []

    /// The peers with full disks that report a ``LogSpace`` level worse than sufficient, with that level and the time
    /// at which their shortage began.
    /// Never iterated, so hash order does not matter.
    private var shortMembers: [MemberID: (space: LogSpace, since: MonotonicTime)] = [:]
    var logBudget: LogBudget = LogBudget()

    /// How long a group with full disks restricts writes so that one member can take a snapshot before its log runs out
    /// of space, if the group has a majority without that member.
    static var snapshotWait: Interval { .seconds(30) }

    var isAnyFull: Bool { isFull || !fullMembers.isEmpty }

    mutating func committedWithoutSync() { commitsWithoutSync += 1 }

    mutating func synced() { commitsWithoutSync = 0 }

    /// Returns whether to transfer leadership because this disk is stalled while a majority's disks work.
    ///
    /// If all disks are slow, entries are rarely committed before this member has synced them. No transfer is requested
    /// then, because another leader would be no faster.
    mutating func takeTransferRequest() -> Bool {
        guard isStalled, commitsWithoutSync >= 8 else { return false }
        commitsWithoutSync = 0
        return true
    }

    /// Records whether a frame's sender has a full disk, and how much more log it can store.
    /// - Returns: Whether the sender was full and has free space again.
    mutating func heard(from peer: MemberID, isFull: Bool, _ space: LogSpace, at now: MonotonicTime)
        -> Bool
    {
        if isFull {
            shortMembers[peer] =
                space == .sufficient ? nil : (space, shortMembers[peer]?.since ?? now)
        } else if !shortMembers.isEmpty {
            shortMembers[peer] = nil
        }
        guard isFull != fullMembers.contains(peer) else { return false }
        if isFull { fullMembers.append(peer) } else { fullMembers.removeAll { $0 == peer } }
        return !isFull
    }

    /// Whether commands that add data are refused for lack of disk space. See ``Replica/refusesGrowth(at:)``.
    func refusesGrowth(_ core: RaftCore, at now: MonotonicTime) -> Bool {
        guard core.leadership != nil else {
            return core.leader.map { fullMembers.contains($0) } ?? false
        }
        guard !isFull, !fullMembers.isEmpty else { return isFull }
        return !core.configuration.quorumSatisfies { $0 == core.id || hasSpace($0, core, at: now) }
    }

    /// Returns how much more log the group can store: the best level that both the leader and a majority have.
    ///
    /// While the group refuses commands that add data, any other responsive member can lower the level too, because a
    /// member whose log has used the space for its next snapshot cannot recover by itself. It can do so only for
    /// `snapshotWait`, so the group waits for a slow snapshot but not for one that keeps failing. A follower returns
    /// the level that its leader has reported.
    func logSpace(_ core: RaftCore, at now: MonotonicTime) -> LogSpace {
        func space(of id: MemberID) -> LogSpace {
            if id == core.id { return isFull ? logBudget.space : .sufficient }
            return shortMembers[id]?.space ?? .sufficient
        }
        guard let leadership = core.leadership else { return core.leader.map(space) ?? .sufficient }
        var required: [MemberID] = [core.id]
        if refusesGrowth(core, at: now) {
            for progress in leadership.progress where core.isRecentlyActive(progress, at: now) {
                guard let since = shortMembers[progress.member]?.since else { continue }
                if now - since < Self.snapshotWait { required.append(progress.member) }
            }
        }
        return [LogSpace.sufficient, .low].first { level in
            required.allSatisfy { space(of: $0).rawValue <= level.rawValue }
                && core.configuration.quorumSatisfies { space(of: $0).rawValue <= level.rawValue }
        } ?? .critical
    }

    /// The most up-to-date healthy voter with free space; nil unless this member leads and a majority has free space.
    func successor(_ core: RaftCore, at now: MonotonicTime) -> MemberID? {
        let voters: [MemberID] = core.configuration.voters.filter { hasSpace($0, core, at: now) }
        guard core.configuration.quorumSatisfies({ voters.contains($0) }) else { return nil }
        return core.leadership?.progress
            .filter { voters.contains($0.member) && core.isEligibleSuccessor($0, at: now) }
            .max { $0.match < $1.match }?.member
    }

    /// Whether a follower has responded recently and has free space.
    private func hasSpace(_ voter: MemberID, _ core: RaftCore, at now: MonotonicTime) -> Bool {
        guard !fullMembers.contains(voter), let leadership = core.leadership,
            let index = leadership.position(of: voter)
        else { return false }
        return now - leadership.progress[index].lastContact < core.options.electionTimeoutMaximum
    }
}
