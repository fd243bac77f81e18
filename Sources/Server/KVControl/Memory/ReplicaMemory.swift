// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVRouting
internal import KVStateMachine
internal import Raft
internal import Synchronization

/// Records one replica's size in its node's ledger, and knows how full the nodes of its group are.
final class ReplicaMemory: SharedMemory {
    private(set) var data: MemoryLevel?
    private(set) var keys: MemoryLevel?
    private(set) var usage: ReplicaUsage
    var growth: Int = 0 { didSet { shareGrowth() } }
    /// The part of the node's sum that is from this replica.
    private var sharedGrowth: Int = 0
    private let member: MemberState
    private let node: NodeMemory
    /// False until a node has had a limit. Nothing is measured before.
    private var isActive: Bool = false
    /// nil until the store has been measured.
    private var owners: SlotOwners?
    private var version: Int = -1
    /// The reads that have lost their weight, and when the others are next halved in milliseconds.
    private var oldReads: UInt64 = 0
    private var nextDecay: UInt64 = 0

    private static var halfLifeMilliseconds: UInt64 { 30_000 }

    init(_ group: GroupNumber, _ member: MemberState, _ node: NodeMemory) {
        usage = ReplicaUsage(group: group)
        (self.member, self.node) = (member, node)
    }

    var group: GroupNumber { usage.group }

    var datasetLimit: Int? {
        guard let data else { return nil }
        let size: Int = max(usage.size.data, node.read { $0.newestSize(of: usage.group).data })
        return max(1, min(data.free, data.limit - size) + size)
    }

    /// Returns what the node's other replicas may add, and updates the levels, which then show what they have added.
    func readGrowthOfOthers() -> Int {
        defer { readLevels() }
        return node.growth.load(ordering: .acquiring) - sharedGrowth
    }

    /// The commands of a group without a leader must not hold up the other groups.
    private func shareGrowth() {
        let bytes: Int = isActive && usage.role != .leaderless ? growth : 0
        guard bytes != sharedGrowth else { return }
        node.growth.wrappingAdd(bytes - exchange(&sharedGrowth, with: bytes), ordering: .releasing)
    }

    func activate() {
        if !exchange(&isActive, with: true) { member.node.withStore { measure($0) } }
    }

    /// Call it between entries. Within one, a move may have changed the slots but not yet their keys.
    func measure(_ store: borrowing KVStore) {
        guard isActive, let slots = store.slots else { return }
        if slots.owners != owners {
            owners = slots.owners
            usage.layout = (0..<UInt8(KVStore.databaseCount)).reduce(UInt32(0)) {
                $0 &* 0x9E37_79B1 &+ slots.owners.digest(of: slots.group, in: $1)
            }
        }
        let (all, staged): (KVStore.Statistics, (data: Int, keys: Int)) = (
            store.statistics, store.stagedBytes
        )
        usage.size = MemorySize(
            data: all.datasetBytes - staged.data, keys: all.keyBytes - staged.keys)
        (usage.hasKeys, usage.hasKeysWithTTL) = (all.keys > 0, all.keysWithDeadline > 0)
        usage.index = member.appliedIndex.rawValue
        publish()
    }

    /// Records the latest measurement with the replica's current role.
    func publish() {
        guard let owners else { return }
        let reads: UInt64 = member.statistics.keyspaceHits
        oldReads = min(oldReads, reads)
        if member.now >= nextDecay {
            (oldReads, nextDecay) = (
                reads - (reads - oldReads) / 2, member.now + Self.halfLifeMilliseconds
            )
        }
        usage.reads = UInt8(UInt64.bitWidth - (reads - oldReads).leadingZeroBitCount)
        usage.role = role
        node.change { $0.record(usage, owners: owners) }
        shareGrowth()
        readLevels()
    }

    private var role: ReplicaUsage.Role {
        guard member.view.isServing else { return .starting }
        guard member.status?.leader != nil, !member.isHalted else { return .leaderless }
        return member.view.isLeader ? .leader : .follower
    }

    @inline(__always)
    func beginIteration() {
        guard isActive else { return }
        member.node.withStore { $0.recordReads(atMilliseconds: member.clusterTime) }
        readLevels()
    }

    private func readLevels() {
        guard version != node.version else { return }
        (version, data, keys) = node.read {
            (node.version, $0.level(.data, for: usage.group), $0.level(.keys, for: usage.group))
        }
    }

    func close() {
        (isActive, owners) = (false, nil)
        shareGrowth()
        node.change { $0.remove(usage.group) }
    }
}
