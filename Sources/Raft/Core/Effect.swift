// SPDX-License-Identifier: Apache-2.0

/// An input to the core.
package enum Event: Sendable {
    case received(Message, from: MemberID)
    /// A vote request, granted vote or append acceptance arrived. Its sender had persisted the state behind it.
    case receivedPromise(Promise, from: MemberID)
    /// An AppendEntries message arrived. A probe may have no entries.
    case receivedEntries(AppendHeader, [EntryStub], from: MemberID)
    /// The core's timer has expired: the election timeout, or on a leader the heartbeat or read round timer.
    case deadlinePassed
    /// All requested disk writes through this sequence number have completed.
    case persisted(through: UInt64)
    /// Append new entries to the log. Only a leader that is not transferring leadership may get this event.
    case append([EntryStub])
    /// A local read needs a read index. Its id comes back in ``Effect/readable(_:at:)`` or
    /// ``Effect/readRefused(_:)``. If the leader steps down first, there is only ``Effect/readsLost``.
    case read(UInt64)
    /// Entries for a follower were read back from disk.
    case fetched(MemberID, from: LogIndex, through: LogIndex, byteCount: Int)
    /// A snapshot that covers the log through this entry has been delivered to a member.
    case snapshotSent(MemberID, through: LogEnd)
    /// The log was compacted through this committed entry.
    case compacted(LogEnd)
    /// Entries up to this index are no longer in memory.
    case evicted(through: LogIndex)
    /// Transfer leadership to a member. With nil, the successor is the first eligible voter to have the whole log.
    case transferLeadership(to: MemberID?)
    /// Stop leading, so that the others elect a leader.
    case resign
    /// Asks the core, if it is the leader, to send a follower a ``CommitNotice`` with the current commit index, so that
    /// the follower need not wait for the next heartbeat.
    case announceCommit(to: MemberID)
    /// Asks the core to tell a follower, whose client waits for a commit, how far the leader has synced its log. The
    /// follower can then commit by itself. The event has no effect unless the leader and that follower are a majority.
    case announceSync(to: MemberID, through: LogIndex)
    /// A new connection to a member is open. Messages that were sent on the previous one may have been lost.
    case connected(MemberID)
    /// A member's connection to this one broke. That member may have crashed.
    case disconnected(MemberID)
}

/// What the core knows about a log entry, apart from its index. The core never sees the commands.
package struct EntryStub: Sendable, Hashable {
    package let term: Term
    package let byteCount: Int
    /// The configuration in a configuration entry; nil for all other entries.
    package let meaning: EntryMeaning?

    package init(term: Term, byteCount: Int, meaning: EntryMeaning? = nil) {
        self.term = term
        self.byteCount = byteCount
        self.meaning = meaning
    }
}

/// The contents of an entry that affect consensus.
///
/// The enum is indirect to keep `EntryStub` small: every stub has this field, and it is almost always nil.
package indirect enum EntryMeaning: Sendable, Hashable {
    case configuration(Configuration)
}

/// An output of the core. The caller must perform effects in the order in which the core emits them.
package enum Effect: Sendable, Hashable {
    /// Send a message at once.
    case send(Message, to: MemberID)
    /// Send a vote request, granted vote or append acceptance. The state that it reports is already on disk.
    case release(Promise, to: MemberID)
    /// Send the entries after `header.previous` up to `through`. They are in memory, or have just been fetched.
    case sendEntries(AppendHeader, through: LogIndex, to: MemberID)
    /// Read entries from disk for a follower, starting at this index. Report the result with
    /// ``Event/fetched(_:from:through:byteCount:)``.
    case fetch(from: LogIndex, for: MemberID)
    /// Send a snapshot, because the member needs entries that have been compacted.
    ///
    /// Report the delivery with ``Event/snapshotSent(_:through:)``. Until then, the core repeats this effect within a
    /// term only if the member reconnects or acknowledges more entries, and still needs compacted entries.
    case sendSnapshot(to: MemberID)
    /// Write and sync the hard state and log changes. Report the completion with ``Event/persisted(through:)``.
    case persist(PersistRequest)
    /// Build the new leader's first (no-op) entry at this index. The next persist request includes that entry.
    case startTerm(Term, at: LogIndex)
    /// Everything up to this index is committed.
    case commit(LogIndex)
    /// The local read with this id may be answered once the state machine has applied this index.
    case readable(UInt64, at: LogIndex)
    /// The local read with this id is refused, because this member is not the leader or too many reads are waiting.
    case readRefused(UInt64)
    /// This member has stepped down, so it will not confirm the local reads that are still waiting.
    case readsLost
    /// Role, term or leader changed.
    case roleChanged(RoleState)
}

/// A request to write the term, the vote and changes of the log to disk as one unit.
package struct PersistRequest: Sendable, Hashable {
    /// The sequence number of this disk write. Pass it to ``Event/persisted(through:)`` once the write is synced.
    package let token: UInt64
    package let hardState: HardState
    /// The first index to delete from the log before appending; nil if nothing is deleted.
    package let truncateFrom: LogIndex?
    /// The indexes of the entries to append to the log on disk; empty if there are none. The caller holds the entries.
    package let appended: Range<LogIndex>
}

/// A buffer for the effects that the core emits while it handles an event. It is reused to avoid allocations.
package struct Effects: Sendable {
    package var list: [Effect] = []

    package init() {}

    mutating func add(_ effect: Effect) { list.append(effect) }

    /// Removes and returns the effects collected so far.
    package mutating func drain() -> [Effect] {
        var taken: [Effect] = []
        swap(&taken, &list)
        return taken
    }
}
