// SPDX-License-Identifier: Apache-2.0

/// A replica's three roles for snapshots: it takes its own, sends them as a leader, and receives them as a follower.
struct SnapshotState: Sendable {
    var local: LocalSnapshots
    var sender: SnapshotSender
    var receiver = SnapshotReceiver()
    var lending: LendingLimit = LendingLimit()
    /// The last entry that the member could not apply because it has lost a value that the entry needs, and the
    /// progress of its request for a snapshot that covers that entry.
    var stall: Stall?
    /// The disk space that a member with value files needs to compact them, besides a snapshot.
    /// See ``ValueSpace/Reserve``.
    var valueReserve: Int = 0
    /// The disk space that the other nodes on this disk need for their next snapshots. See ``LogRetentionBudget``.
    var sharedReserve: Int = 0

    /// The disk space that the log must leave free.
    var reserve: Int { local.nextSizeBound + valueReserve + sharedReserve }

    /// Returns the entry that the member cannot apply because it has lost a value, so that it needs a snapshot. Returns
    /// nil if there is no such entry after `applied`.
    func stall(after applied: LogIndex) -> Stall? {
        stall.flatMap { $0.index > applied ? $0 : nil }
    }
}
