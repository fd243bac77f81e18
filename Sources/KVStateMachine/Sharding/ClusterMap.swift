// SPDX-License-Identifier: Apache-2.0

package import Raft

/// The directory's record of a sharded cluster: its nodes and groups, the owners of the slots, and the plan.
///
/// It changes only by ``DirectoryChange``s in the directory's log. The names of the properties are part of the snapshot
/// format.
package struct ClusterMap: Codable, Equatable, Sendable {
    /// A kvd process. Its id is its member id in the directory group.
    package struct Node: Codable, Equatable, Sendable {
        package let id: MemberID
        /// Empty if the node has none.
        package var zone: String
        package var isDraining: Bool = false
        /// True while the node is stopping, down or starting, so that clients are not sent to it. Otherwise nil.
        package var isOffline: Bool?
        /// True if self-healing removes or has removed its vote in the directory; otherwise nil.
        ///
        /// The node gets the vote back when it returns.
        package var isOwedVote: Bool?
    }

    /// A group's member on one node.
    package struct Replica: Codable, Equatable, Sendable {
        package enum State: UInt8, Codable, Sendable {
            /// The node has yet to create its data directory.
            case planned
            /// The data directory exists. It must never be created again, because the member may have voted.
            case created
            /// The member is about to be removed, and gets no new requests.
            case leaving
            /// The data directory is missing, or the member cannot start. The replica runs again if that changes.
            case lost
        }

        package let node: MemberID
        /// The id in its group.
        package let member: MemberID
        /// The group's log entry that added the member; 0 for an initial member.
        package let addedAt: UInt64
        /// The encoded `Invitation`; empty for an initial member, and once the data directory exists.
        package var invitation: [UInt8]
        package var state: State = .planned
        /// True once the group's leader has reported that the member votes. Until then it is false
        /// for a member that was added at ``StoreFeature/selfHealing``, and otherwise nil.
        var hasVote: Bool?
        /// A random number that is also stored in an initial member's data directory, to distinguish that directory
        /// from any other with the same name.
        ///
        /// It is nil for members that were added later, or created before ``StoreFeature/replicaTags``.
        package var tag: UInt64?

        /// False if the member may still be catching up as a learner.
        package var isKnownVoter: Bool { addedAt == 0 || hasVote == true }

        /// True if the member was added as a learner, and no leader has reported its vote yet.
        package var isLearner: Bool { hasVote == false }

        package init(
            node: MemberID, member: MemberID, addedAt: UInt64, invitation: [UInt8],
            isLearner: Bool = false
        ) {
            self.node = node
            self.member = member
            self.addedAt = addedAt
            self.invitation = invitation
            hasVote = isLearner ? false : nil
        }
    }

    /// The nodes on which the plan wants a group.
    package struct Placement: Codable, Equatable, Sendable {
        package let group: GroupNumber
        /// The first is the preferred leader. It is empty only until the first plan after a restore.
        package var nodes: [MemberID]
        /// True if the group is deleted once it has no slots.
        package var isRetiring: Bool = false

        package init(group: GroupNumber, nodes: [MemberID]) {
            self.group = group
            self.nodes = nodes
        }
    }

    package struct Group: Codable, Equatable, Sendable {
        package var placement: Placement
        /// The nodes of the initial members, whose member ids count from 1.
        package let initialNodes: [MemberID]
        /// At most one for each node, sorted by node.
        package var replicas: [Replica]
        /// The node of the last leader that has reported; nil until the group can accept slots.
        package var leader: MemberID?
        package var term: UInt64 = 0
        /// The highest id of a member that was added later; 0 if there is none.
        var lastMember: UInt16 = 0
        /// True if the initial members start from a backup's snapshot of the group.
        package var isRestored: Bool = false
        /// The directory's cluster time in milliseconds when it planned the group. The group's clock starts there.
        package var createdAt: Int64 = 0
        /// The directory's machine version at `createdAt`. It is recorded from version 17 on.
        var createdIn: UInt32?
        /// Set in a group that replaces a lost one, until it has a ``leader``.
        package var repair: GroupRepair?

        package var id: GroupNumber { placement.group }

        /// The machine version in which the group starts. It cannot rise while one of its members is down.
        package var initialVersion: MachineVersion {
            createdIn.map { MachineVersion($0) } ?? StoreFeature.sharding.version
        }

        /// True if the group has ever had a member with this id.
        package func hasHad(_ member: MemberID) -> Bool {
            member.rawValue <= max(lastMember, UInt16(initialNodes.count))
        }

        package func replica(on node: MemberID) -> Replica? { replicas.first { $0.node == node } }

        /// True if the group has a leader, and runs on exactly the planned nodes.
        package var isSettled: Bool {
            leader != nil && replicas.map(\.node) == placement.nodes.sorted()
                && replicas.allSatisfy { $0.state == .created }
        }
    }

    /// A slot move that has been started. The source may choose to move only a prefix of the slots.
    package struct Move: Codable, Equatable, Sendable {
        package let id: UInt32
        package let slots: SlotRange
        package let source: GroupNumber
        package let target: GroupNumber
        package var isCancelled: Bool = false
    }

    /// The number of replicas that each group should have.
    package var replicaCount: Int
    /// The number of groups that the first plan is to create, or to place after a restore; 0 once it exists.
    package var initialGroupCount: Int
    /// Sorted by id.
    package var nodes: [Node] = []
    /// The data groups, sorted by id.
    package var groups: [Group] = []
    package var owners: SlotOwners = SlotOwners(.directory)
    /// The owners that the plan wants. Their epochs mean nothing.
    package var goal: SlotOwners = SlotOwners(.directory)
    /// The moves in progress. A group takes part in at most one.
    package var moves: [Move] = []
    package var lastMove: UInt32 = 1
    package var lastGroup: GroupNumber = 0
    /// Counts the plans. A new plan names the one that it replaces.
    package var planNumber: UInt64 = 0
    /// The number of slots that had to move when the goal was set.
    package var plannedSlotCount: Int = 0
    /// The cluster time in milliseconds before which no move starts.
    package var pausedUntil: Int64 = 0
    /// The upper half of the id of the cluster that the nodes belong to. A restored cluster has another id.
    package var cluster: UInt64?
    /// The number of repairs of lost groups; nil before the first.
    var repairCount: UInt32?

    /// The maximum number of data groups.
    package static var maximumGroups: Int { 256 }

    package init(replicaCount: Int, initialGroupCount: Int) {
        self.replicaCount = replicaCount
        self.initialGroupCount = initialGroupCount
    }

    package func group(_ id: GroupNumber) -> Group? { groups.first { $0.id == id } }

    package func node(_ id: MemberID) -> Node? { nodes.first { $0.id == id } }

    package func move(involving group: GroupNumber) -> Move? {
        moves.first { $0.source == group || $0.target == group }
    }

    /// The data groups that a backup must include: those that own slots or take part in a move.
    package var groupsWithData: [Group] {
        groups.filter { owners.includes($0.id) || move(involving: $0.id) != nil }
    }

    /// True if the map came with a backup, and still describes the nodes of the cluster that it was taken from.
    package func isFromOtherCluster(than id: ClusterID?) -> Bool {
        guard let cluster, let id else { return false }
        return cluster != id.high
    }

    /// The number of hash slots that have yet to move.
    package var remainingSlotCount: Int {
        owners.differences(from: goal).reduce(0) {
            $0 + ($1.slots.database == 0 ? $1.slots.count : 0)
        }
    }

    /// True if the plan has been carried out, except perhaps for the choice of leaders.
    package var isSettled: Bool {
        initialGroupCount == 0 && moves.isEmpty && owners.differences(from: goal).isEmpty
            && groups.allSatisfy { $0.isSettled && !$0.placement.isRetiring }
    }
}
