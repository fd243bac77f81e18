// SPDX-License-Identifier: Apache-2.0

public import Raft

/// One member's view of its cluster. It needs no majority, so it may be out of date.
public struct ClusterStatus: Hashable, Sendable {
    /// A member of the cluster.
    public struct Member: Hashable, Sendable, Codable {
        /// The member's id.
        public let id: MemberID
        /// Whether the member receives the log without voting.
        public let isLearner: Bool
        /// The `host:port` of the member's service, if known.
        public let clientAddress: String?
    }

    /// The cluster status as it is encoded on the wire. Later releases may add optional properties.
    struct Record: Hashable, Codable {
        let member: MemberID
        let term: UInt64
        let leader: MemberID?
        let members: [Member]
        let commitIndex: LogIndex
        let appliedIndex: LogIndex
        let machineVersion: UInt32?
        let highestMachineVersion: UInt32
        let isDiskFull: Bool
        let haltedAt: LogIndex?

        init(_ status: NodeStatus, _ directory: ServiceDirectory?) {
            (member, term, leader) = (status.member, status.term.rawValue, status.leader)
            members = (status.configuration?.members ?? []).map { peer in
                Member(
                    id: peer.id, isLearner: status.learners.contains(peer.id),
                    clientAddress: directory?.members.first { $0.id == peer.id }?.address)
            }
            (commitIndex, appliedIndex) = (status.commitIndex, status.appliedIndex)
            machineVersion = status.machineVersion?.rawValue
            highestMachineVersion = status.machineVersions.upperBound.rawValue
            isDiskFull = status.isDiskFull
            haltedAt = status.halt?.position.index
        }
    }

    let record: Record

    /// The member that answered the status request.
    public var member: MemberID { record.member }
    /// The current term of the member that answered.
    public var term: Term { Term(record.term) }
    /// The leader of the term, if known.
    public var leader: MemberID? { record.leader }
    /// The voters and learners.
    public var members: [Member] { record.members }
    /// The highest index that the member knows to be committed.
    public var commitIndex: LogIndex { record.commitIndex }
    /// The index of the last entry that the member has applied.
    public var appliedIndex: LogIndex { record.appliedIndex }
    /// The machine version that is active at ``appliedIndex``, or `nil` while the member loads its state.
    public var machineVersion: MachineVersion? { record.machineVersion.map { MachineVersion($0) } }
    /// The highest machine version that the member's program supports.
    public var highestMachineVersion: MachineVersion {
        MachineVersion(record.highestMachineVersion)
    }
    /// Whether the member's disk is full or nearly full.
    public var isDiskFull: Bool { record.isDiskFull }
    /// The index of the entry that the member does not apply because it keeps crashing there, if any.
    public var haltedAt: LogIndex? { record.haltedAt }
}
