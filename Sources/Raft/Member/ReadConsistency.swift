// SPDX-License-Identifier: Apache-2.0

/// The consistency level of a read.
public enum ReadConsistency: Sendable, Hashable {
    /// The read sees every command that any member acknowledged before the read began (Herlihy and
    /// Wing, 1990).
    case linearizable
    /// The read sees a state that was up to date at most the given time ago (bounded staleness).
    ///
    /// The member serves its local state if another read confirmed it within that time. Otherwise
    /// it confirms the state as for a linearizable read.
    case recent(within: Interval)
    /// The read sees the member's local state, which may be arbitrarily old.
    case stale
}

/// Information about the state that a read sees.
public struct ReadContext: Sendable, Hashable {
    /// The index of the last applied entry.
    public let appliedIndex: LogIndex
    /// The cluster time of the last applied entry.
    ///
    /// In a `RaftQuery` and in a node's `query` methods, it is the member's estimate of the current cluster time, if
    /// that is later.
    public let now: ClusterTime

    package init(appliedIndex: LogIndex, now: ClusterTime) {
        (self.appliedIndex, self.now) = (appliedIndex, now)
    }
}
