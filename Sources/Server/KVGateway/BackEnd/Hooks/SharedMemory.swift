// SPDX-License-Identifier: Apache-2.0

package import KVStateMachine
package import Raft

/// How full one node is.
package struct MemoryLevel: Equatable, Sendable {
    package let node: MemberID
    package let kind: MemoryKind
    package let limit: Int
    package let used: Int

    package init(node: MemberID, kind: MemoryKind, limit: Int, used: Int) {
        self.node = node
        self.kind = kind
        self.limit = limit
        self.used = used
    }

    /// Negative above the limit.
    package var free: Int { limit - used }

    /// What an eviction frees beyond the need, so that many writes share it.
    package var margin: Int { min(limit / (kind == .data ? 20 : 32), 1 << 20) }

    /// What has to be evicted for a write; 0 if it fits with half of the margin to spare.
    package func shortage(for bytes: Int) -> Int {
        free - bytes >= margin / 2 ? 0 : bytes + margin - free
    }
}

/// The memory that a replica shares with the other replicas on its group's nodes.
package protocol SharedMemory: AnyObject {
    var group: GroupNumber { get }
    /// The levels of the group's fullest nodes; nil if no node has such a limit.
    var data: MemoryLevel? { get }
    var keys: MemoryLevel? { get }
    /// The bytes that the replica's commands in flight may add.
    var growth: Int { get set }
    /// The size to which the group can grow now; nil if there is no limit.
    var datasetLimit: Int? { get }

    /// Returns what the node's other replicas may add, and updates the levels.
    func readGrowthOfOthers() -> Int
}

/// Has a node evict keys of any of its groups for one replica's writes.
package protocol SharedEviction: AnyObject {
    /// True if writes have needed an eviction just now.
    var isBusy: Bool { get }

    /// - Returns: True if the write can expect free space soon.
    func ask(for bytes: Int, at level: MemoryLevel, by policy: EvictionPolicy) -> Bool
}
