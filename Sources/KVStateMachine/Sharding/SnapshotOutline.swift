// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftRDB

/// The sharding metadata and key counts in a snapshot file of a sharded store.
package struct SnapshotOutline: Sendable {
    package let slots: GroupSlots
    /// The cluster map; nil except in the directory.
    package let map: ClusterMap?
    /// The number of keys that the group serves.
    package let keyCount: UInt64
    /// The databases that have keys.
    package let usedDatabases: [UInt8]
    /// The number of keys that an incoming move has staged.
    package let stagedKeyCount: UInt64

    /// Reads a snapshot file in parts.
    /// - Parameter read: Returns a range of the file; fewer bytes only at its end.
    /// - Returns: nil unless the file is a readable snapshot of a sharded store.
    package static func read<Failure: Error>(_ read: (Range<Int>) throws(Failure) -> [UInt8])
        throws(Failure) -> SnapshotOutline?
    {
        var transcoder: SnapshotTranscoder = SnapshotTranscoder(.outline, partBytes: 1 << 20)
        var unused: RDBOutput = RDBOutput(.redis)
        while let range = try? transcoder.proceed(to: &unused) {
            transcoder.receive(try read(range))
        }
        return transcoder.outline
    }
}
