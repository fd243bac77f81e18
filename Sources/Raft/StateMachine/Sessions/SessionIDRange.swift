// SPDX-License-Identifier: Apache-2.0

/// Chooses the range of session ids for a cluster that is bootstrapped from a backup.
///
/// A client may outlive its cluster. Its session id must then mean nothing to the next cluster, even one restored from
/// the same backup, or its commands would be taken for another client's. So each cluster skips a number of ids that is
/// derived from its random cluster id, which all members know before they write their first snapshot.
enum SessionIDRange {
    /// Changes the bootstrap fingerprint of a backup. Members of releases that always skip ``leastSkip`` ids would
    /// write a different first snapshot, so they must not bootstrap together with these.
    static let fingerprintMask: UInt32 = 0x5E55_1D02

    /// More than the old cluster can have issued since the backup.
    private static let leastSkip: UInt64 = 1 << 32
    /// Leaves ids below 2^53, which JavaScript and Lua can represent, for 127 generations of restores at least.
    private static let randomBits: UInt64 = 46

    /// Draws the id of a cluster that is bootstrapped from a backup.
    static func drawCluster(_ random: inout SplitMix64) -> ClusterID {
        let high = random.next()
        return ClusterID(high: high, low: random.next() << 32 | tag(high))
    }

    /// How many ids a cluster skips after those in its backup.
    static func skip(in cluster: ClusterID) -> UInt64 {
        // An id without the tag was drawn by an older release, whose members may have finished bootstrapping.
        guard cluster.low & 0xFFFF_FFFF == tag(cluster.high) else { return leastSkip }
        return leastSkip + cluster.high >> (64 - randomBits)
    }

    private static func tag(_ high: UInt64) -> UInt64 { SessionDigest(high).value & 0xFFFF_FFFF }
}
