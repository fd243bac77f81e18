// SPDX-License-Identifier: Apache-2.0

// The errors with which a bootstrap can fail.
extension Bootstrap {
    var nothingInCommon: RaftError {
        let programs = ([(member: member, abilities: own)] + told)
            .sorted { $0.member < $1.member }.map { "\($0.member) runs \($0.abilities.words)" }
        return RaftError(
            .invalidConfiguration,
            "the members have no machine version in common"
                + (backup.map { " with the backup, which has \($0.origin.versions)" } ?? "")
                + ": " + programs.joined(separator: ", ")
                + "; start all members with the same release")
    }

    func mismatch(_ theirs: UInt64, _ peer: MemberID) -> RaftError? {
        guard theirs != fingerprint else { return nil }
        if backup != nil, theirs ^ fingerprint == UInt64(SessionIDRange.fingerprintMask) {
            return RaftError(
                .invalidConfiguration,
                "member \(peer) runs an older release, which restores a backup differently. Use the same "
                    + "release on all members for the first start after a restore")
        }
        guard theirs >> 32 != fingerprint >> 32 else {
            return RaftError(
                .invalidConfiguration,
                "member \(peer) and this member were not restored from the same backup. Restore one backup "
                    + "on every member of the new cluster, or on none")
        }
        let list = members.map { "\($0.id)=\($0.address)" }.joined(separator: ",")
        return RaftError(
            .invalidConfiguration,
            "member \(peer) was started with another list of initial members than this member "
                + "(\(list)). Give all members the same list")
    }

    func tooLate(for cluster: ClusterID, _ peer: MemberID) -> RaftError {
        RaftError(
            .foreignCluster,
            "member \(peer) already belongs to cluster \(cluster), but this member's data directory "
                + (backup == nil
                    ? "is empty. A member that has lost its data cannot reuse its id \(member), because it "
                        + "could vote twice. Start with TCPTransport.join instead of an id to replace it."
                        + " If a majority of the members have lost "
                        + "their data, run DisasterRecovery on member \(peer). "
                        + "To start a new cluster, stop all members of the old one first"
                    : "was restored from a backup to start a new cluster. Restore the same backup into an "
                        + "empty directory for member \(peer) too"))
    }

    func foreign(_ cluster: ClusterID, _ peer: MemberID) -> RaftError {
        RaftError(
            .foreignCluster,
            "member \(peer) belongs to cluster \(cluster), but this member's data directory belongs to "
                + "another cluster. Check the peer addresses and the directory")
    }
}
