// SPDX-License-Identifier: Apache-2.0

/// A replica's three roles for snapshots: it takes its own, sends them as a leader, and receives them as a follower.
struct SnapshotState: Sendable {
    var local: LocalSnapshots
    var sender: SnapshotSender
    var receiver = SnapshotReceiver()
}
