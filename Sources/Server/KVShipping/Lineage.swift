// SPDX-License-Identifier: Apache-2.0

/// What a ``RegionRecord`` keeps about earlier changes of role. The names are part of the log format.
package struct Lineage: Codable, Equatable, Sendable {
    /// The ``RegionRecord/formerPrimaries`` other than the peer.
    package var earlierPrimaries: [RegionRecord.Peer] = []
    /// The ids of the latest clusters that the primary has replaced, directly or not, whether or not they have stopped.
    package private(set) var predecessors: [String] = []
    /// True if the primary that this cluster has last followed had `--archive`.
    package var primaryHasArchive: Bool = false
    /// True once this cluster has stopped being a primary.
    package var wasPrimary: Bool = false
    /// Former primaries that had yet to stop when this cluster was recovered or restored. As it may be a mere copy, it stops none of them.
    package var unwatchedPrimaries: [String]?
    /// The latest clusters that an operator has declared gone. No log is kept for a merge with them.
    package var forgotten: [String]?

    /// The most predecessors, and the most former primaries that other clusters can add.
    package static var maximumCount: Int { 64 }

    package init() {}

    package mutating func setPredecessors(_ clusters: [String]) {
        var seen: Set<String> = []
        let newestFirst: [String] = clusters.reversed().filter { seen.insert($0).inserted }
        predecessors = newestFirst.prefix(Self.maximumCount).reversed()
    }
}
