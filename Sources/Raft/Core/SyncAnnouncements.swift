// SPDX-License-Identifier: Apache-2.0

/// Tells a voter that the leader has synced its log through an index. Once the voter has synced that far too, those
/// entries are on the disks of a majority.
package struct SyncNotice: Sendable, Hashable {
    package var term: Term
    package var index: LogIndex
    /// The id of the ``ReadIndexRequest`` that this notice answers with `index` as the read index; 0 for none.
    package var readID: UInt64 = 0
}

/// The ``SyncNotice``s with which a leader has told followers how far its log is on disk.
///
/// A receiver may commit the announced entries and answer its clients before the leader knows of the commit. So the
/// read index has to cover those entries, unless heartbeat replies prove that no receiver has committed them.
struct SyncAnnouncements: Sendable {
    /// The highest index that the leader has announced to any member as synced to its disk.
    private(set) var highest: LogIndex = .zero
    private var receivers: [(member: MemberID, index: LogIndex)] = []

    subscript(member: MemberID) -> LogIndex {
        receivers.first { $0.member == member }?.index ?? .zero
    }

    mutating func add(_ index: LogIndex, for member: MemberID) {
        highest = max(highest, index)
        guard let position = receivers.firstIndex(where: { $0.member == member }) else {
            return receivers.append((member, index))
        }
        receivers[position].index = max(receivers[position].index, index)
    }

    /// True if no follower can have committed entries beyond `commit` by itself when a heartbeat round began.
    ///
    /// Only a follower that was sent a sync notice beyond `commit` could have done so. The replies of each such
    /// follower must prove that it had not synced beyond `commit` at that time. Then `commit` is a valid read index.
    /// This keeps reads available while the followers' disks are stalled.
    func areUnused(beyond commit: LogIndex, in round: UInt64, _ progress: [Progress]) -> Bool {
        receivers.allSatisfy { receiver in
            guard receiver.index > commit else { return true }
            guard let position = progress.position(of: receiver.member) else { return false }
            return progress[position].unsyncedRound >= round && progress[position].match <= commit
        }
    }
}

// Sync notices, which let a follower commit entries without waiting for the leader's commit index. With three voters,
// the leader and one other voter are a majority. So once the leader has announced that an entry of its term is on its
// disk, a voter that has synced that entry too knows that it is committed. That saves a round trip.
//
// Tests/Models/follower_commit.pml is a Spin model of these rules.
extension RaftCore {
    /// The most uncommitted bytes at which the leader still announces to followers that it has synced more entries.
    ///
    /// A read may have to wait until all announced entries are committed. With a larger backlog, that wait costs more
    /// than the round trip that an announcement saves. The limit does not apply to a sync notice that answers a request
    /// for a read index, because that notice only repeats an index that the leader has already announced.
    private static var maximumAnnouncedBytes: Int { 4 << 20 }

    /// The highest index that any member may have committed, unless a later leader exists. It is valid on a leader that
    /// has committed an entry of its term.
    var readIndex: LogIndex { max(commitIndex, leadership?.announcements.highest ?? .zero) }

    /// True if this leader may tell a member how far its log is synced, so that the member can commit by itself.
    ///
    /// The two must be voters in a committed configuration of three voters, so that they are a majority. The
    /// configuration must have no pending change. Also, the leader must have committed an entry of its term, leases
    /// must be off, and no member may be known to run a release without sync notices.
    func mayAnnounceSync(to member: MemberID) -> Bool {
        role == .leader && !usesLeases && configuration.voters.count == 3
            && configuration.change == nil && configurations.newest.index <= commitIndex
            && configuration.hasVote(id) && configuration.hasVote(member) && hasCommittedInTerm
            && !olderPeers.contains { configuration.contains($0) }
    }

    /// True if a follower can commit through `index` by itself, so that the leader need not send it a commit notice.
    ///
    /// That is the case if the leader has sent it a sync notice that covers `index`, and the follower has synced that
    /// far too. Sync notices go only to a follower that forms a majority with the leader.
    func commitsByItself(_ member: MemberID, through index: LogIndex) -> Bool {
        guard leadership?.announcements[member] ?? .zero >= index,
            let position = leadership?.position(of: member)
        else { return false }
        return leadership?.progress[position].match ?? .zero >= index
    }

    /// Tells a follower how far this leader has synced its log, so that the follower can commit by itself.
    /// - Parameter awaited: The index of the latest commands that the follower has forwarded for its clients. No later
    ///   entry is announced, because those clients do not need it, and reads may have to wait for announced entries.
    mutating func announceSync(
        to member: MemberID, through awaited: LogIndex, into effects: inout Effects
    ) {
        let index: LogIndex = min(awaited, durability.durableIndex)
        guard index > commitIndex, mayAnnounceSync(to: member),
            index > leadership?.announcements[member] ?? index, commitIndex.next >= sizes.first,
            sizes.byteCount(after: commitIndex) <= Self.maximumAnnouncedBytes
        else { return }
        announce(SyncNotice(term: term, index: index), to: member, into: &effects)
    }

    mutating func announce(_ notice: SyncNotice, to member: MemberID, into effects: inout Effects) {
        assert(notice.index <= durability.durableIndex, "announced entries must be on disk")
        assert(log.term(at: notice.index) == .term(term), "only this term's entries are announced")
        leadership?.announcements.add(notice.index, for: member)
        effects.add(.send(.syncNotice(notice), to: member))
    }

    mutating func receive(_ notice: SyncNotice, from sender: MemberID, into effects: inout Effects)
    {
        // As in `follow(commit:into:)`, ignore an index far beyond the log. A corrupt one would cover all later
        // entries.
        guard notice.term == term, leader == sender, notice.index <= log.lastIndex + (1 << 20)
        else { return }
        leaderSynced = max(leaderSynced, notice.index)
        commitSyncedEntries(into: &effects)
    }

    /// Commits the entries of this term that both this follower and its leader have synced.
    mutating func commitSyncedEntries(into effects: inout Effects) {
        let index: LogIndex = min(leaderSynced, min(matched, durability.durableIndex))
        guard index > commitIndex, log.term(at: index) == .term(term) else { return }
        assert(role == .follower, "only a follower may commit on a sync notice")
        commit(through: index, into: &effects)
    }

    /// Records whether a peer's release supports sync notices, with which followers commit by themselves.
    ///
    /// While any member of the configuration is known to lack that support, this member sends no sync notices.
    @inline(__always)
    mutating func note(_ peer: MemberID, takesSyncNotices: Bool) {
        guard takesSyncNotices == olderPeers.contains(peer) else { return }
        if takesSyncNotices { olderPeers.removeAll { $0 == peer } } else { olderPeers.append(peer) }
    }
}
