// SPDX-License-Identifier: Apache-2.0

// Why members can't found a cluster together.
extension Bootstrap {
    var nothingInCommon: RaftError {
        let programs = ([(member: member, abilities: own)] + told)
            .sorted { $0.member < $1.member }.map { "\($0.member) runs \($0.abilities.words)" }
        return RaftError(
            .invalidConfiguration,
            "the members' programs have no machine version in common"
                + (backup.map { " with the backup, which is of \($0.origin.versions)" } ?? "")
                + ": " + programs.joined(separator: ", ") + "; start all with the same program")
    }

    func mismatch(_ theirs: UInt64, _ peer: MemberID) -> RaftError? {
        guard theirs != fingerprint else { return nil }
        guard theirs >> 32 != fingerprint >> 32 else {
            return RaftError(
                .invalidConfiguration,
                "member \(peer) does not begin with the same backup as this one: restore the same for "
                    + "every member of the new cluster, or for none")
        }
        let list = members.map { "\($0.id)=\($0.address)" }.joined(separator: ",")
        return RaftError(
            .invalidConfiguration,
            "member \(peer) was started with another list of initial members than this one's "
                + "\(list): all must be given the same")
    }

    func tooLate(for cluster: ClusterID, _ peer: MemberID) -> RaftError {
        RaftError(
            .foreignCluster,
            "member \(peer) belongs to cluster \(cluster) already, and this member's directory "
                + (backup == nil
                    ? "is empty: if its data was lost, it must not come back under its old id "
                        + "\(member), as nobody knows how that has voted: have the others take in another at the "
                        + "same address (start kvd with --join instead of --id; RaftNode.changeMembers); if most "
                        + "members have lost theirs, keep that of member \(peer) and begin anew with it (kvd recover)"
                    : "was restored to found a new one: restore the same backup for member \(peer), "
                        + "into an empty directory"))
    }

    func foreign(_ cluster: ClusterID, _ peer: MemberID) -> RaftError {
        RaftError(
            .foreignCluster,
            "member \(peer) belongs to cluster \(cluster), this member's directory to another; "
                + "check the addresses and the directory")
    }
}
