// SPDX-License-Identifier: Apache-2.0

/// Detects from peer handshakes that this member was started with the data directory of another cluster.
///
/// All peers refuse such a member, so it would wait for a leader forever. A voter that reports another cluster id
/// will never vote with this member. When the remaining voters, including this member, are not a majority, the member
/// fails.
///
/// The check applies only until the member is first ready. A member that has been ready has the right directory, and
/// an unknown peer must not be able to stop it.
package struct ForeignMembers: Sendable {
    private var foreign: [(member: MemberID, cluster: ClusterID)] = []
    private var familiar: [MemberID] = []

    /// Creates a tracker of peers from other clusters that has seen no handshakes.
    package init() {}

    /// Records that a peer reported another cluster id, on an incoming or outgoing connection.
    ///
    /// The report is ignored if the member with that id has already accepted a connection. It then comes from another
    /// process that uses the same id.
    package mutating func refused(_ member: MemberID, of cluster: ClusterID) {
        guard !familiar.contains(member) else { return }
        foreign.removeAll { $0.member == member }
        foreign.append((member, cluster))
    }

    /// Records that a peer accepted a connection, which shows that it belongs to this member's cluster.
    package mutating func accepted(by member: MemberID) {
        foreign.removeAll { $0.member == member }
        if !familiar.contains(member) { familiar.append(member) }
    }

    /// Returns an error if so many voters belong to other clusters that this member can never reach a majority.
    /// - Parameters:
    ///   - member: This member's id.
    ///   - cluster: The cluster that its data directory belongs to.
    ///   - voters: The voters in its configuration, which normally include this member.
    ///   - location: The path of its data directory, for the message.
    package func verdict(
        on member: MemberID, of cluster: ClusterID, voters: [MemberID], location: String
    ) -> RaftError? {
        let strangers = foreign.filter { stranger in
            stranger.member != member && voters.contains(stranger.member)
        }
        guard !strangers.isEmpty, voters.count - strangers.count <= voters.count / 2 else {
            return nil
        }
        return RaftError(
            .foreignCluster,
            "the data directory \(location) belongs to member \(member) of cluster \(cluster), but "
                + "\(Self.describe(strangers)), so a majority of the \(voters.count) voters "
                + "cannot be reached; check the directory and the members' addresses")
    }

    /// Returns an error if members of another cluster treat this member as their peer.
    ///
    /// It is for a member that has just bootstrapped a cluster by itself, and so has probably lost its data.
    package func claim(on member: MemberID, location: String) -> RaftError? {
        guard !foreign.isEmpty else { return nil }
        return RaftError(
            .foreignCluster,
            "the data directory \(location) was empty, but member \(member) already exists: "
                + "\(Self.describe(foreign)). If its data was lost, add it as a new member at the same "
                + "address (start with TCPTransport.join instead of an id)")
    }

    /// Describes the members grouped by cluster, as in `members 2, 3 belong to cluster …`.
    private static func describe(_ strangers: [(member: MemberID, cluster: ClusterID)]) -> String {
        var groups: [(cluster: ClusterID, members: [MemberID])] = []
        for (member, cluster) in strangers.sorted(by: { $0.member < $1.member }) {
            if let index = groups.firstIndex(where: { $0.cluster == cluster }) {
                groups[index].members.append(member)
            } else {
                groups.append((cluster, [member]))
            }
        }
        return groups.map { group in
            let names = group.members.map(\.description).joined(separator: ", ")
            return group.members.count == 1
                ? "member \(names) belongs to cluster \(group.cluster)"
                : "members \(names) belong to cluster \(group.cluster)"
        }.joined(separator: " and ")
    }
}
