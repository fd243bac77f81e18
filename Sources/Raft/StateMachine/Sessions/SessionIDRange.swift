// SPDX-License-Identifier: Apache-2.0

/// Chooses the range of session ids for a cluster that is bootstrapped from a backup.
///
/// A client may outlive its cluster. Its session id must then mean nothing to the next cluster, even one restored from
/// the same backup, or its commands would be taken for another client's. So each cluster skips a number of ids that is
/// derived from its random cluster id, which all members know before they write their first snapshot.
enum SessionIDRange {
    /// XORed into the backup's checksum in the fingerprint that members compare when they bootstrap from a backup.
    /// Members of older releases lack this mask, so they cannot bootstrap together with members of this release. They
    /// must not: they always skip ``leastSkip`` session ids, and would write a different first snapshot.
    static let fingerprintMask: UInt32 = 0x5E55_1D02

    /// The fewest session ids that a restored cluster skips. It is more than the old cluster can
    /// have issued since the backup.
    private static let leastSkip: UInt64 = 1 << 32
    /// The random bits in the number of session ids that a restored cluster skips. This keeps ids below 2^53, which
    /// JavaScript and Lua can represent, for at least 127 generations of restores.
    private static let randomBits: UInt64 = 46

    /// Generates the random id of a cluster that is bootstrapped from a backup. A tag in its low 32
    /// bits says that the cluster skips a random number of session ids.
    static func drawCluster(_ random: inout SplitMix64) -> ClusterID {
        let high = random.next()
        return ClusterID(high: high, low: random.next() << 32 | tag(high))
    }

    /// Returns how many session ids a restored cluster skips after those in its backup.
    static func skip(in cluster: ClusterID) -> UInt64 {
        // A cluster id whose low 32 bits are not the tag from `drawCluster` comes from an older release. Members of
        // that release may have finished bootstrapping, so skip the same fixed number of session ids as they do.
        guard cluster.low & 0xFFFF_FFFF == tag(cluster.high) else { return leastSkip }
        return leastSkip + cluster.high >> (64 - randomBits)
    }

    private static func tag(_ high: UInt64) -> UInt64 { SessionDigest(high).value & 0xFFFF_FFFF }
}
