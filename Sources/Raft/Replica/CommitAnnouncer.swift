// SPDX-License-Identifier: Apache-2.0

/// Decides when a leader sends its commit index to all followers.
///
/// Followers normally learn of a commit with the next entry. If none comes, their watchers must not wait for a heartbeat.
struct CommitAnnouncer: Sendable {
    private var urgentEntry: LogIndex?
    /// When to tell the followers that the last entry is committed; nil if they know, or will learn
    /// it with a newer entry.
    private(set) var deadline: MonotonicTime?

    /// How long a leader delays announcing a commit.
    /// A client that writes sequentially sends its next command within this time, so it causes no extra message.
    private static var delay: Interval { .milliseconds(2) }

    /// Requests that an entry's commit be announced to the followers without delay.
    ///
    /// Use it for entries that followers wait for. Their reads may wait for a tick (an empty entry that fires timers),
    /// and their commands may wait for the first entry of a term.
    mutating func expedite(_ index: LogIndex) { urgentEntry = index }

    /// Cancels the delayed announcement of the commit index, because the new entry carries that index to the followers.
    mutating func entryAppended() { deadline = nil }

    /// Returns whether to announce a new commit index now.
    /// - Parameter isLast: Whether this member leads, and has no later entry.
    mutating func committed(through index: LogIndex, isLast: Bool, at now: MonotonicTime) -> Bool {
        guard let urgent = urgentEntry, urgent <= index else {
            if isLast { deadline = now + Self.delay }
            return false
        }
        (urgentEntry, deadline) = (nil, nil)
        return true
    }

    /// Returns true once, when it is time for the delayed announcement of the commit index.
    mutating func takeDue(at now: MonotonicTime) -> Bool {
        guard let due = deadline, now >= due else { return false }
        deadline = nil
        return true
    }
}
