// SPDX-License-Identifier: Apache-2.0

/// Maps the other members of one Raft group to the hosts (``RaftHost`` processes) on which they run.
struct GroupRoutes {
    struct Route {
        let member: MemberID
        let host: MemberID
        /// Whether the group's configuration lists the member. An unlisted member has a route only so that its messages
        /// can be answered.
        var isListed: Bool
        /// False until a message from the member arrives, and again after the member reports that it has stopped.
        var isRunning = false
    }

    /// The most members outside the configuration whose hosts are remembered. The oldest is forgotten first.
    private static let maximumUnlisted = 16

    private(set) var routes: [Route] = []

    /// Parses a member's address as the id of its host. Returns `nil` if the address is not a host id in decimal.
    static func host(at address: String) -> MemberID? {
        UInt64(address).flatMap { MemberID($0) }.flatMap { $0.description == address ? $0 : nil }
    }

    /// Returns the error message for a member whose address is not a host id.
    static func invalidAddress(of peer: Peer) -> String {
        "invalid address '\(peer.address)' of member \(peer.id): "
            + "expected the id of its host, a number from 1 to 65535"
    }

    func host(of member: MemberID) -> MemberID? { routes.first { $0.member == member }?.host }

    /// Replaces the routes to the configuration's members. Former members keep their routes, so
    /// that they can still be answered.
    /// - Returns: The peers whose addresses are not host ids.
    mutating func list(_ peers: [Peer]) -> [Peer] {
        for index in routes.indices { routes[index].isListed = false }
        var invalid: [Peer] = []
        for peer in peers {
            guard let host = Self.host(at: peer.address) else {
                invalid.append(peer)
                continue
            }
            let isRunning = routes.contains {
                $0.member == peer.id && $0.host == host && $0.isRunning
            }
            routes.removeAll { $0.member == peer.id }
            routes.append(Route(member: peer.id, host: host, isListed: true, isRunning: isRunning))
        }
        forgetOldestUnlisted()
        return invalid
    }

    /// Notes that a member has sent a message, or has said that it stopped.
    /// - Returns: Whether the member was known to be running before, or `nil` if it belongs on another host.
    mutating func heard(_ member: MemberID, on host: MemberID, isRunning: Bool) -> Bool? {
        guard let index = routes.firstIndex(where: { $0.member == member }) else {
            routes.append(Route(member: member, host: host, isListed: false, isRunning: isRunning))
            forgetOldestUnlisted()
            return false
        }
        guard routes[index].host == host else { return nil }
        defer { routes[index].isRunning = isRunning }
        return routes[index].isRunning
    }

    private mutating func forgetOldestUnlisted() {
        while routes.count(where: { !$0.isListed }) > Self.maximumUnlisted,
            let oldest = routes.firstIndex(where: { !$0.isListed })
        {
            routes.remove(at: oldest)
        }
    }
}
