// SPDX-License-Identifier: Apache-2.0

internal import KVControl
internal import KVGateway
internal import KVShipping
internal import KVStateMachine
internal import Raft
internal import RaftSimulation

/// Owns one cluster among regions, and the ghost state of its logs.
final class Region: CustomStringConvertible {
    /// A group after one committed entry.
    struct State {
        var hash: UInt64?
        var orderTime: Int64 = 0
        var slots: GroupSlots?
        var map: ClusterMap?
        /// True if the entry is the last of a history.
        var isLast: Bool = false
    }

    let description: String
    let cluster: ShardedCluster
    /// The directory's committed record.
    private(set) var record: RegionRecord = RegionRecord()
    /// By index. Only looked up.
    private var history: [GroupNumber: [State]] = [:]
    private var knownID: String?

    init(_ name: String, _ cluster: ShardedCluster) {
        (description, self.cluster) = ("cluster " + name, cluster)
    }

    /// The cluster's id; empty until it has had a leader.
    var id: String {
        knownID = knownID ?? cluster.leader(of: .directory)?.status.cluster.map { "\($0)" }
        return knownID ?? ""
    }

    /// What the directory's leader tells operators.
    var status: RegionStatus? {
        cluster.directory.leader.flatMap { cluster.processes[$0]?.directory.gateway.regionStatus }
    }

    var summary: String {
        "\(self) is \(record.phase) in epoch \(record.epoch) (\(status?.problem ?? "no problem"))"
    }

    /// The directory, and the groups that have data according to its map.
    static func groupsWithData(by map: ClusterMap?) -> [GroupNumber] {
        [.directory] + (map?.groupsWithData.map(\.id) ?? [])
    }

    func states(of group: GroupNumber) -> [State] { history[group] ?? [State()] }

    func state(of group: GroupNumber, at index: UInt64) -> State? {
        states(of: group).dropFirst(Int(index)).first
    }

    func follows(_ other: Region) -> Bool {
        record.phase == .following
            && record.parent == History(cluster: other.id, epoch: other.record.epoch)
    }

    /// Takes a committed entry.
    func observe(_ entry: LogEntry, of number: GroupNumber) {
        guard let group = cluster.group(number) else { return }
        var state: State = group.peekAtReference {
            State(
                hash: $0.stateHash, orderTime: $0.orderTime, slots: $0.slots, map: $0.sourceMap,
                isLast: entry.standbyAction == .stop)
        }
        if !group.standby.isStandby {
            // A stamp counts even if its member's stream has ended, so that the store has not executed it.
            state.orderTime = max(
                state.orderTime,
                EntryOrder(ShippedEntry(entry), after: states(of: number).last?.orderTime ?? 0).time
            )
        }
        history[number, default: [State()]].append(state)
        if number == .directory, let action = entry.standbyAction, action != .receive {
            record = GroupNote(group.standby).record ?? record
        }
    }
}
