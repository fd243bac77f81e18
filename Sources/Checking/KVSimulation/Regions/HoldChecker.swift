// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVRouting
internal import KVStateMachine
internal import Raft
internal import RaftSimulation

/// Checks the holds of a settled primary and standby, on every replica.
struct HoldChecker {
    let primary: Region
    let standby: Region

    /// - Parameter ends: For each group, an index that the standby has applied.
    /// - Returns: The first hold that is missing, unneeded or at the wrong index.
    func problem(_ ends: [(group: GroupNumber, index: Int)]) -> String? {
        for (group, end) in ends {
            let applied: UInt64 = standby.cluster.group(group)?.standby.appliedIndex?.rawValue ?? 0
            for replica in voters(of: group, in: primary) {
                let holds: [LogHold] = replica.status.retention.holds
                guard holds.map(\.name) == [standby.id], holds[0].needsState,
                    holds[0].index.rawValue >= end, holds[0].index.rawValue <= applied
                else {
                    return "\(replica) has \(holds), and the standby has applied entry \(applied)"
                }
            }
            for replica in voters(of: group, in: standby)
            where !replica.status.retention.holds.isEmpty {
                return "the standby's \(replica) has \(replica.status.retention.holds)"
            }
        }
        return nil
    }

    private func voters(of group: GroupNumber, in region: Region) -> [ReplicaServer] {
        let members: [MemberID] = region.cluster.group(group)?.configuration.voters ?? []
        return region.cluster.replicas(of: group).filter { members.contains($0.name.member) }
    }
}
